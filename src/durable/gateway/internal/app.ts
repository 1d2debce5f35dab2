/** The app of a gateway. It checks the origin, and then gives a request to the sockets or to the routes. */
import * as Effect from "effect/Effect"
import { constVoid } from "effect/Function"
import { HttpServerRequest } from "effect/http/HttpServerRequest"
import * as Response from "effect/http/HttpServerResponse"
import { IncomingMessage } from "node:http"
import type { Duplex } from "node:stream"
import type { App } from "../../../cluster/http/Endpoints.js"
import { connectionOf, Reply } from "./routes/Reply.js"
import type { Serve } from "./rpc/sockets.js"
import { type Failures, refusal } from "./server/failures.js"
import { corsHeaders, isSameOrigin, preflightHeaders } from "./server/origins.js"
import type { Gateway } from "./server/Server.js"

export interface Parts {
  readonly origins: ReadonlySet<string>
  readonly serve: Serve
  readonly routes: App
  readonly server: Gateway
}

const foreign = (origin: string, failures: Failures): App => {
  const detail = `the origin ${JSON.stringify(origin.slice(0, 200))} is not among the gateway's origins`
  return Effect.as(failures.note("origin", detail), Response.jsonUnsafe(refusal("Forbidden", detail), { status: 403 }))
}

const empty = Effect.succeed(Response.empty())

const noSocket = Effect.succeed(
  Response.jsonUnsafe(refusal("Invalid", "this path takes a WebSocket of version 13, without a subprotocol"), {
    status: 400
  })
)

/** The gateway answers any other request itself, with the reason. */
const isHandshake = ({ headers, method }: HttpServerRequest): boolean =>
  method === "GET" && headers["upgrade"]?.toLowerCase() === "websocket" && headers["sec-websocket-version"] === "13" &&
  /^[+/0-9A-Za-z]{22}==$/.test(headers["sec-websocket-key"] ?? "") && headers["sec-websocket-protocol"] === undefined

export const appOf = ({ origins, routes, serve, server }: Parts): App => {
  const answer = (request: HttpServerRequest, response: App): App =>
    Effect.flatMap(response, (one) => Effect.interruptible(new Reply(server, request).send(one)))
  const dispatch = (request: HttpServerRequest, raw: Duplex | undefined): App => {
    if (request.url !== "/socket" && !request.url.startsWith("/socket?")) return routes
    if (!isHandshake(request) || raw?.readable === false || raw?.writable === false) return answer(request, noSocket)
    const { source } = request
    if (source instanceof IncomingMessage && Reflect.get(source, "upgrade") === true) {
      return Effect.andThen(serve(source, request), empty)
    }
    return Effect.matchEffect(request.upgrade, {
      onFailure: () => answer(request, noSocket),
      onSuccess: (socket) => Effect.andThen(serve(socket, request), empty)
    })
  }
  return Effect.flatMap(HttpServerRequest, (request): App => {
    const { headers } = request
    const [origin, raw] = [headers["origin"], connectionOf(request)]
    // Node.js removes its own listener for an upgrade, so a reset would end the process
    if (raw?.listenerCount("error") === 0) raw.on("error", constVoid)
    // Node.js still announces the requests that were pipelined on a connection that has been dropped
    if (raw?.destroyed === true) return answer(request, empty)
    if (origin === undefined) return dispatch(request, raw)
    if (!origins.has(origin)) {
      return isSameOrigin(origin, headers, raw !== undefined && "encrypted" in raw)
        ? dispatch(request, raw)
        : answer(request, foreign(origin, server.failures))
    }
    return request.method === "OPTIONS"
      ? answer(request, Effect.map(empty, Response.setHeaders(preflightHeaders(origin, headers))))
      : Effect.map(dispatch(request, raw), Response.setHeaders(corsHeaders(origin)))
  })
}
