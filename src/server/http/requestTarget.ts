/**
 * The route and the exact key in the target of a request.
 *
 * The router normalises paths: it cuts them at `;`, merges slashes and converts letters to lower case. A key is data,
 * so it is read here as the client sent it, and passed to the router in an encoding that the router does not change.
 */
import * as NodeHttpServerRequest from "@effect/platform-node/NodeHttpServerRequest"
import type * as HttpApp from "@effect/platform/HttpApp"
import * as HttpServerRequest from "@effect/platform/HttpServerRequest"
import * as HttpServerResponse from "@effect/platform/HttpServerResponse"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as AST from "effect/SchemaAST"
import { api } from "../../contract/api.js"
import type { Objection } from "./requestTerms.js"
import { hasBody, isBlank, isWrite, needlessBody, objectionTo, queryOf } from "./requestTerms.js"
import { text } from "./requestText.js"

/** The target for the router, or a response if the target is invalid. */
export type Target = string | HttpServerResponse.HttpServerResponse

interface Pattern {
  readonly method: string
  /** `undefined` stands for a parameter. */
  readonly segments: ReadonlyArray<string | undefined>
  /** The names in its query. */
  readonly parameters: ReadonlyArray<string>
  readonly takesBody: boolean
}

const pattern = (method: string, path: string, parameters: ReadonlyArray<string> = [], takesBody = false): Pattern => ({
  method,
  segments: path.slice(1).split("/").map((segment) => segment.startsWith(":") ? undefined : segment),
  parameters,
  takesBody
})

const namesIn = ({ ast }: { readonly ast: AST.AST }): ReadonlyArray<string> =>
  AST.getPropertySignatures(AST.encodedAST(ast)).map(({ name }) => String(name))

const patterns: ReadonlyArray<Pattern> = [
  ...Object.values(api.groups).flatMap((group) =>
    Object.values(group.endpoints).map(({ method, path, payloadSchema, urlParamsSchema }) =>
      pattern(
        method,
        path,
        Option.toArray<{ readonly ast: AST.AST }>(urlParamsSchema).flatMap(namesIn),
        Option.isSome<unknown>(payloadSchema)
      )
    )
  ),
  { ...pattern("GET", "/"), segments: [] }, // the page for people
  pattern("GET", "/docs"),
  pattern("GET", "/openapi.json")
]

/** The first segments of routes with a parameter. Everything after them is data. */
const collections = new Set(
  patterns.filter(({ segments }) => segments.includes(undefined)).map(({ segments }) => segments[0])
)

/** Gives the router the target that the client meant. Refuses a write of which the route would ignore a part. */
export const exactly = (app: HttpApp.Default): HttpApp.Default =>
  Effect.flatMap(HttpServerRequest.HttpServerRequest, (request) => {
    const found = find(request.method, request.url)
    if (HttpServerResponse.isServerResponse(found)) return Effect.succeed(found)
    const served = Effect.provideService(app, HttpServerRequest.HttpServerRequest, request.modify({ url: found.url }))
    if (!isWrite(request.method)) return served
    const { headers } = NodeHttpServerRequest.toIncomingMessage(request)
    const objection = objectionTo(headers)
    if (objection !== undefined) return Effect.succeed(objecting(objection))
    if (found.takesBody || !hasBody(headers)) return served
    return Effect.flatMap(
      Effect.match(text(request, 64, 64), { onFailure: () => false, onSuccess: isBlank }),
      (isNone) => isNone ? served : Effect.succeed(objecting(needlessBody))
    )
  })

/** Resolves the target of a request line. */
export const resolve = (method: string, target: string): Target => {
  const found = find(method, target)
  return HttpServerResponse.isServerResponse(found) ? found : found.url
}

const find = (
  method: string,
  target: string
): HttpServerResponse.HttpServerResponse | { readonly url: string; readonly takesBody: boolean } => {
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
  const route = found.find((pattern) => pattern.method === method) ??
    found.find((pattern) => pattern.method === "GET" && method === "HEAD")
  if (route === undefined) return wrongMethod(method, found)
  const exact = route.segments.map((segment, i) => segment ?? encodeURIComponent(named[i]!))
  const known = queryOf(method, route.parameters, query < 0 ? "" : origin.slice(query + 1))
  return typeof known === "string"
    ? { url: `/${exact.join("/")}${known}`, takesBody: route.takesBody }
    : objecting(known)
}

const slashes = "there is no such route: a key or a name is one segment of the path, and a / in it must be sent as %2F"

const fits = ({ segments }: Pattern, named: ReadonlyArray<string>): boolean =>
  segments.length === named.length &&
  segments.every((segment, i) => segment === undefined || segment === named[i]!.toLowerCase())

const wrongMethod = (method: string, found: ReadonlyArray<Pattern>): HttpServerResponse.HttpServerResponse => {
  const allowed = new Set([...found.map((pattern) => pattern.method), "OPTIONS"])
  if (allowed.has("GET")) allowed.add("HEAD")
  const allow = [...allowed].sort().join(", ")
  return method === "OPTIONS"
    ? HttpServerResponse.empty({ status: 204, headers: { allow } })
    : refusal(405, `this route takes ${allow}, not ${method}`, { allow })
}

const objecting = ({ message, status }: Objection) => refusal(status, `${message}; nothing was executed`)

const refusal = (status: keyof typeof tags, message: string, headers: { readonly [name: string]: string } = {}) =>
  HttpServerResponse.unsafeJson({ _tag: tags[status], executed: false, message }, { status, headers })

const tags = { 400: "BadRequest", 404: "NotFound", 405: "MethodNotAllowed", 415: "BadRequest" }
