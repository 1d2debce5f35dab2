/** The app of a gateway. It checks the origin, and then gives a request to the sockets or to the routes. */
import { HttpServerRequest } from "@effect/platform/HttpServerRequest"
import * as Response from "@effect/platform/HttpServerResponse"
import * as Effect from "effect/Effect"
import { constVoid } from "effect/Function"
import { Duplex } from "node:stream"
import type { App } from "../../edition/Endpoints.js"
import type { Serve } from "./rpc/sockets.js"
import { type Failures, refusal } from "./server/failures.js"
import { corsHeaders, isSameOrigin, preflightHeaders } from "./server/origins.js"

const foreign = (origin: string, failures: Failures): App => {
  const detail = `the origin ${JSON.stringify(origin.slice(0, 200))} is not among the gateway's origins`
  return Effect.as(failures.note("origin", detail), Response.unsafeJson(refusal("Forbidden", detail), { status: 403 }))
}

const noSocket = Effect.succeed(
  Response.unsafeJson(refusal("Invalid", "this path takes a WebSocket of version 13, without a subprotocol"), {
    status: 400
  })
)

/** Returns the connection of a request to a server of Node.js. */
const connectionOf = ({ source }: HttpServerRequest): Duplex | undefined => {
  const socket: unknown = Reflect.get(Object(source), "socket")
  return socket instanceof Duplex ? socket : undefined
}

/** After a handshake that its WebSocket refuses, Effect 3 would wait forever. */
const isHandshake = ({ headers, method }: HttpServerRequest): boolean =>
  method === "GET" && headers["upgrade"]?.toLowerCase() === "websocket" && headers["sec-websocket-version"] === "13" &&
  /^[+/0-9A-Za-z]{22}==$/.test(headers["sec-websocket-key"] ?? "") && headers["sec-websocket-protocol"] === undefined

export const appOf = (origins: ReadonlySet<string>, serve: Serve, routes: App, failures: Failures): App => {
  // the server closes such a connection after its answer, and does not say so
  const closing = Effect.map(routes, Response.setHeaders({ connection: "close" }))
  const dispatch = (request: HttpServerRequest, raw: Duplex | undefined): App => {
    if (request.url !== "/socket" && !request.url.startsWith("/socket?")) {
      return request.headers["upgrade"] === undefined ? routes : closing
    }
    if (!isHandshake(request) || raw?.readable === false || raw?.writable === false) return noSocket
    return Effect.matchEffect(request.upgrade, {
      onFailure: () => noSocket,
      onSuccess: (socket) => Effect.as(serve(socket, request, raw), Response.empty())
    })
  }
  return Effect.flatMap(HttpServerRequest, (request): App => {
    const { headers } = request
    const [origin, raw] = [headers["origin"], connectionOf(request)]
    // Node.js removes its own listener for an upgrade, so a reset would end the process
    if (raw?.listenerCount("error") === 0) raw.on("error", constVoid)
    if (origin === undefined) return dispatch(request, raw)
    if (!origins.has(origin)) {
      return isSameOrigin(origin, headers, raw !== undefined && "encrypted" in raw)
        ? dispatch(request, raw)
        : foreign(origin, failures)
    }
    return request.method === "OPTIONS"
      ? Effect.succeed(Response.setHeaders(Response.empty(), preflightHeaders(origin, headers)))
      : Effect.map(dispatch(request, raw), Response.setHeaders(corsHeaders(origin)))
  })
}
