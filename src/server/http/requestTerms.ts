/**
 * What a request asks for besides its route: parameters, conditions and codings. A write that the node would execute
 * without one of them is refused. Reads ignore unknown parameters, which programs add to get past a cache.
 */
import type * as Http from "node:http"

/** Why a request is refused. */
export interface Objection {
  readonly status: 400 | 415
  readonly message: string
}

export const isWrite = (method: string): boolean => method === "PUT" || method === "POST" || method === "DELETE"

/** Returns the query with only the `known` parameters, or why it is refused. */
export const queryOf = (method: string, known: ReadonlyArray<string>, query: string): string | Objection => {
  const kept: Array<string> = []
  for (const pair of query.split("&")) {
    if (pair === "") continue
    const mark = `${pair}=`.indexOf("=")
    const [name = pair.slice(0, mark), value] = [decode(pair.slice(0, mark)), decode(pair.slice(mark + 1))]
    if (known.includes(name)) {
      if (value === undefined) return bad(`${name} is not percent-encoded UTF-8; send a % as %25, and a # as %23`)
      kept.push(`${name}=${encodeURIComponent(value)}`)
    } else if (isWrite(method) ? pair !== "level=linearizable" : name === "revision") {
      const takes = known.length === 0 ? "none" : known.join(", ")
      return bad(`this route has no parameter ${JSON.stringify(name)}; it takes ${takes}${hints.get(name) ?? ""}`)
    }
  }
  return kept.length === 0 ? "" : `?${kept.join("&")}`
}

const decode = (text: string): string | undefined => {
  try {
    return text.includes("#") ? undefined : decodeURIComponent(text.replaceAll("+", " "))
  } catch {
    return undefined
  }
}

const hints = new Map([
  ["lease", ". To write a key with a lease, use PUT /kv/{key}/bytes?lease= or POST /txn"],
  ["revision", ". The store keeps no earlier values; GET /watch?from= has the latest changes"]
])

const conditions = ["if-match", "if-none-match", "if-unmodified-since", "if-modified-since", "if-range"]

/** Returns why the headers of a write are refused. */
export const objectionTo = (headers: Http.IncomingHttpHeaders): Objection | undefined => {
  const condition = conditions.find((name) => headers[name] !== undefined)
  if (condition !== undefined) {
    return bad(`a write cannot have the header ${condition}; for conditions, use POST /kv/{key}/cas or POST /txn`)
  }
  if (headers["content-range"] !== undefined) return bad("a write cannot have the header content-range; send all of it")
  if (!isOnly(headers["transfer-encoding"], "chunked")) return bad("the only transfer-encoding is chunked")
  return isOnly(headers["content-encoding"], "identity")
    ? undefined
    : { status: 415, message: "a write cannot have a content-encoding; send the body as it is" }
}

const isOnly = (header: string | undefined, coding: string): boolean =>
  header === undefined || header === "" || header.toLowerCase() === coding

/** Whether a request announces a body. */
export const hasBody = (headers: Http.IncomingHttpHeaders): boolean =>
  headers["transfer-encoding"] !== undefined || Number(headers["content-length"] ?? 0) > 0

/** Whether a body says nothing. Some HTTP clients send these instead of none. */
export const isBlank = (body: string): boolean => /^(\{\s*\}|null|)$/.test(body.trim())

/** The refusal of a body at a route that takes none. */
export const needlessBody: Objection = {
  status: 400,
  message: "this route takes no body; its options are in the query"
}

const bad = (message: string): Objection => ({ status: 400, message })
