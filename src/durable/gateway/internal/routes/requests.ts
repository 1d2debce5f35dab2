/** Reads the head of a request. A misspelt or repeated parameter is refused, because it would change the meaning. */
import type { HttpServerRequest } from "effect/http/HttpServerRequest"
import type { Failure, Payload } from "../rpc/group.js"
import { refusal } from "../server/failures.js"
import { headerNames, unescaped } from "./wire.js"

export type Route =
  | { readonly _tag: "User" | "OpenApi" }
  | { readonly _tag: "List"; readonly kind: "calls" | "streams" | "poll" }
  | { readonly _tag: "Call" | "Read"; readonly payload: Payload<"Call"> }
  | { readonly _tag: "Events"; readonly payload: Payload<"Events"> }
  | { readonly _tag: "Watch"; readonly payload: Payload<"Watch"> }

const noRoute = refusal("NotExposed", "there is no such route; openapi.json lists all")

class Malformed extends Error {}

export const routeOf = (request: HttpServerRequest): Route | Failure => {
  try {
    return read(request) ?? noRoute
  } catch (error) {
    return refusal("Invalid", error instanceof Malformed ? error.message : "the URL or a header has a malformed escape")
  }
}

const read = ({ headers, method, url }: HttpServerRequest): Route | undefined => {
  const mark = url.indexOf("?")
  const [path, search] = mark < 0 ? [url, ""] : [url.slice(0, mark), url.slice(mark + 1)]
  if (method === "GET" && path === "/user") return { _tag: "User" }
  if (method === "GET" && path === "/openapi.json") return { _tag: "OpenApi" }
  if (method === "POST" && path === "/streams") {
    return { _tag: "List", kind: flagIn(queryOf(search, ["poll"]), "poll") ? "poll" : "streams" }
  }
  if (method === "POST" && url === "/calls") return { _tag: "List", kind: "calls" }
  const parts = path.split("/")
  if (parts.length < 4 || parts.length > 5 || parts[0] !== "") return undefined
  const type = unescaped(parts[1]!, percentDecoded)
  const id = unescaped(parts[2]!, percentDecoded)
  const tag = unescaped(parts[3]!, percentDecoded)
  if (method === "POST" && parts.length === 4) {
    queryOf(search, [])
    const [key, user] = [headers[headerNames.key], headers[headerNames.user]]
    const payload = {
      type,
      id,
      tag,
      json: "",
      key: key && unescaped(key),
      user: user && unescaped(user),
      order: headers[headerNames.order],
      age: numberIn(headers, headerNames.age),
      timeout: numberIn(headers, headerNames.timeout),
      isTell: flagIn(headers, headerNames.isTell)
    }
    return { _tag: "Call", payload }
  }
  if (method !== "GET") return undefined
  // an EventSource reconnects with its first URL
  const after = (query: Texts) => numberIn(headers, "last-event-id") ?? numberIn(query, "after")
  if (parts[4] === "watch") {
    const query = queryOf(search, ["fields", "incremental"])
    const [json, isIncremental] = [query["fields"] ?? "{}", flagIn(query, "incremental")]
    return { _tag: "Watch", payload: { type, id, tag, json, isIncremental } }
  }
  if (parts.length > 4) return undefined
  return parts[3] === "events"
    ? { _tag: "Events", payload: { type, id, after: after(queryOf(search, ["after"])) } }
    : { _tag: "Read", payload: { type, id, tag, json: queryOf(search, ["fields"])["fields"] ?? "{}" } }
}

const percentDecoded = (text: string): string => text.includes("%") ? decodeURIComponent(text) : text

type Texts = Readonly<Record<string, string | undefined>>

const queryOf = (search: string, known: ReadonlyArray<string>): Texts => {
  const query: Record<string, string> = {}
  if (search === "") return query
  decodeURIComponent(search) // throws where `URLSearchParams` would replace a character
  for (const [name, value] of new URLSearchParams(search)) {
    if (!known.includes(name)) {
      throw new Malformed(`${name.slice(0, 100)}: is unexpected; the query takes ${known.join(", ") || "nothing"}`)
    }
    if (name in query) throw new Malformed(`${name}: is given twice`)
    query[name] = value
  }
  return query
}

const numberIn = (texts: Texts, name: string): number | undefined => {
  const text = texts[name]
  if (text === undefined) return undefined
  if (!/^\d+(\.\d+)?(e[+-]\d+)?$/.test(text)) throw new Malformed(`${name}: expected a number that is not negative`)
  return Number(text)
}

const flagIn = (texts: Texts, name: string): boolean => {
  const text = texts[name] ?? "false"
  if (text !== "true" && text !== "false") throw new Malformed(`${name}: expected true or false`)
  return text === "true"
}

/** `authenticate` finds any other scheme in the request. */
export const tokenOf = ({ headers }: HttpServerRequest): string | undefined =>
  /^Bearer +(.+)/i.exec(headers["authorization"] ?? "")?.[1]
