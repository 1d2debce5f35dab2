/**
 * Finds the route and the exact key in the target of a request.
 *
 * A usual router normalises paths: it cuts them at `;`, merges slashes and converts letters to lower case. A key is
 * data, so it is read here as the client sent it.
 */
import * as Effect from "effect/Effect"
import * as HttpServerResponse from "effect/http/HttpServerResponse"
import { type Group, groups, type Route } from "../../cluster/contract/api.js"
import type { Objection } from "./requestTerms.js"
import { hasBody, isBlank, isWrite, needlessBody, objectionTo, queryOf } from "./requestTerms.js"
import { text } from "./requestText.js"
import type { App, Response, Serving, Texts } from "./routing.js"

/** The routes for people and their tools, which the API does not describe. */
export const pages = {
  status: { method: "GET", url: "/", successes: [], errors: [] },
  docs: { method: "GET", url: "/docs", successes: [], errors: [] },
  openApi: { method: "GET", url: "/openapi.json", successes: [], errors: [] }
} as const satisfies Group["routes"]

interface Pattern {
  readonly route: Route
  /** A parameter begins with a colon. */
  readonly segments: ReadonlyArray<string>
  /** The names in its query. */
  readonly parameters: ReadonlyArray<string>
}

const patterns = [...Object.values<Group>(groups).map(({ routes }) => routes), pages]
  .flatMap((routes) => Object.values<Route>(routes))
  .map((route): Pattern => ({
    route,
    segments: route.url.split("/").filter((segment) => segment !== ""),
    parameters: Object.keys(route.urlParams?.fields ?? {})
  }))

const isParameter = (segment: string): boolean => segment.startsWith(":")

/** The first segments of routes with a parameter. Everything after them is data. */
const collections = new Set(
  patterns.filter(({ segments }) => segments.some(isParameter)).map(({ segments }) => segments[0])
)

/** Serves the route that the client meant. Refuses a write of which the route would ignore a part. */
export const exactly = (servings: ReadonlyMap<Route, Serving>): App => (request) => {
  const found = find(request.method, request.url)
  if (HttpServerResponse.isHttpServerResponse(found)) return Effect.succeed(found)
  const { route } = found
  const served = servings.get(route)!(request, found)
  if (!isWrite(request.method)) return served
  const objection = objectionTo(request.headers)
  if (objection !== undefined) return Effect.succeed(objecting(objection))
  if (route.payload !== undefined || route.takes !== undefined || !hasBody(request.headers)) return served
  return Effect.flatMap(
    Effect.match(text(request, 64, 64), { onFailure: () => false, onSuccess: isBlank }),
    (isNone) => isNone ? served : Effect.succeed(objecting(needlessBody))
  )
}

/** Returns the target of a request line in its one normal form, or a response if it is invalid. */
export const resolve = (method: string, target: string): string | Response => {
  const found = find(method, target)
  return HttpServerResponse.isHttpServerResponse(found) ? found : found.url
}

interface Found extends Texts {
  readonly route: Route
  readonly url: string
}

const find = (method: string, target: string): Found | Response => {
  const origin = target.replace(/^https?:\/\/[^/?#]*/i, "") // a proxy includes the host here
  const query = origin.indexOf("?")
  const path = query < 0 ? origin : origin.slice(0, query)
  if (path.includes("#")) return refusal(400, "a # in a path must be sent as %23")
  let segments: ReadonlyArray<string>
  try {
    segments = path.split("/").map(decodeURIComponent)
  } catch {
    return refusal(400, "the path is not percent-encoded UTF-8; a % itself must be sent as %25")
  }
  const start = segments.findIndex((segment) => segment !== "")
  const isData = collections.has(segments[start]?.toLowerCase())
  const named = isData ? segments.slice(start) : segments.filter((segment) => segment !== "")
  const found = patterns.filter((pattern) => fits(pattern, named))
  if (found.length === 0) return refusal(404, isData ? slashes : "there is no such route; /docs lists them")
  const pattern = found.find(({ route }) => route.method === method) ??
    found.find(({ route }) => route.method === "GET" && method === "HEAD")
  if (pattern === undefined) return wrongMethod(method, found)
  const known = queryOf(method, pattern.parameters, query < 0 ? "" : origin.slice(query + 1))
  if (typeof known !== "string") return objecting(known)
  const exact = pattern.segments.map((segment, i) => isParameter(segment) ? encodeURIComponent(named[i]!) : segment)
  return {
    route: pattern.route,
    url: `/${exact.join("/")}${known}`,
    path: Object.fromEntries(
      pattern.segments.flatMap((segment, i) => isParameter(segment) ? [[segment.slice(1), named[i]!]] : [])
    ),
    query: valuesIn(new URLSearchParams(known))
  }
}

/** A repeated name has a list, which its Schema refuses. */
const valuesIn = (query: URLSearchParams): Texts["query"] =>
  Object.fromEntries([...query].map(([name, value]) => {
    const all = query.getAll(name)
    return [name, all.length === 1 ? value : all]
  }))

const slashes = "there is no such route: a key or a name is one segment of the path, and a / in it must be sent as %2F"

const fits = ({ segments }: Pattern, named: ReadonlyArray<string>): boolean =>
  segments.length === named.length &&
  segments.every((segment, i) => isParameter(segment) || segment === named[i]!.toLowerCase())

const wrongMethod = (method: string, found: ReadonlyArray<Pattern>): Response => {
  const allowed = new Set([...found.map(({ route }) => route.method), "OPTIONS"])
  if (allowed.has("GET")) allowed.add("HEAD")
  const allow = [...allowed].sort().join(", ")
  return method === "OPTIONS"
    ? HttpServerResponse.empty({ status: 204, headers: { allow } })
    : refusal(405, `this route takes ${allow}, not ${method}`, { allow })
}

const objecting = ({ message, status }: Objection) => refusal(status, `${message}; nothing was executed`)

const refusal = (status: keyof typeof tags, message: string, headers: { readonly [name: string]: string } = {}) =>
  HttpServerResponse.jsonUnsafe({ _tag: tags[status], executed: false, message }, { status, headers })

const tags = { 400: "BadRequest", 404: "NotFound", 405: "MethodNotAllowed", 415: "BadRequest" }
