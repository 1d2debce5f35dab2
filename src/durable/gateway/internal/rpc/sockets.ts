/**
 * Serves the WebSockets of a gateway. The fiber of the HTTP request waits until its socket closes, so that the services of
 * the application's middleware stay open for `authorize`, and a server that stops ends its sockets.
 */
import * as Effect from "effect/Effect"
import type { HttpServerRequest } from "effect/http/HttpServerRequest"
import type { Scope } from "effect/Scope"
import type { Socket } from "effect/socket/Socket"
import { IncomingMessage } from "node:http"
import type { Gateway } from "../server/Server.js"
import { Connection, type Transport } from "./Connection.js"
import { serveEffectSocket } from "./effectSocket.js"
import { maxFrameBytes } from "./frames.js"
import { nodeSockets } from "./nodeSocket.js"

/** Serves a socket until it closes. On Node.js it takes the request for the upgrade, and answers the handshake itself. */
export type Serve = (socket: Socket | IncomingMessage, request: HttpServerRequest) => Effect.Effect<void>

export const makeSockets = (server: Gateway): Effect.Effect<Serve, never, Scope> =>
  Effect.suspend(() => {
    const strangers = new Map<Connection, number>()
    const serveNodeSocket = nodeSockets(maxFrameBytes(server.limits.maxMessageBytes))
    let isStopped = false
    const serve: Serve = (socket, request) =>
      Effect.flatMap(Effect.context<never>(), (references) => {
        const connect = (transport: Transport) => {
          const connection = new Connection(transport, request, references, server, strangers)
          if (isStopped) connection.stop()
          return connection
        }
        return socket instanceof IncomingMessage ? serveNodeSocket(socket, connect) : serveEffectSocket(socket, connect)
      })
    const stopAll = Effect.sync(() => {
      isStopped = true
      for (const connection of server.connections) if (connection instanceof Connection) connection.stop()
    })
    return Effect.as(Effect.addFinalizer(() => stopAll), serve)
  })
