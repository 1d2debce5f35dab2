/** Runs the app of a gateway for `node:http`, with one fiber for each request. */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { HttpServerRequest } from "effect/http/HttpServerRequest"
import * as Response from "effect/http/HttpServerResponse"
import * as Scope from "effect/Scope"
import type { EventEmitter } from "node:events"
import type { IncomingMessage, ServerResponse } from "node:http"
import type { Duplex } from "node:stream"
import { type AnyFiber, closeEmpty, forkerOf, interruptAll } from "../../../../actor/internal/fiber.js"
import type { App } from "../../../../cluster/http/Endpoints.js"
import { interrupt } from "../../../../fibers/resumption.js"
import { appOf, type Parts } from "../app.js"
import { requestOf } from "../routes/NodeRequest.js"
import { refuse } from "../routes/routes.js"
import { serverStop } from "../routes/serverStop.js"
import { type Failures, stopped } from "../server/failures.js"
import { hasResponse, lastOnSocket, responseToUpgrade, write } from "./outgoing.js"
import { urlBelow } from "./paths.js"

export const listenerOf = Effect.fnUntraced(function*(parts: Parts, prefix: string) {
  const fork = forkerOf(yield* Effect.context<never>())
  const running = new Set<AnyFiber>()
  const upgradesByServer = new Map<unknown, Set<AnyFiber>>()
  const notFound = Effect.succeed(Response.text(`the gateway serves only paths below ${prefix}/`, { status: 404 }))
  let app = appOf(parts)

  // the server belongs to the application, and may outlive this Scope
  yield* Effect.addFinalizer(() => {
    app = appOf({ ...parts, routes: Effect.map(HttpServerRequest, (request) => refuse(request, stopped)) })
    return interruptAll([...running])
  })

  const start = (incoming: IncomingMessage, outgoing: ServerResponse): AnyFiber => {
    const url = urlBelow(prefix, incoming)
    const request = requestOf(incoming, outgoing, { url: url ?? "" })
    const fiber = fork(respond(url === undefined ? notFound : app, request, outgoing, parts.server.failures))
    outgoing.on("close", () => outgoing.writableEnded || interrupt(fiber))
    track(running, fiber)
    return fiber
  }

  /** A server that closes would wait for its WebSockets forever. */
  const endWithServer = (socket: Duplex, fiber: AnyFiber): void => {
    const server: unknown = Reflect.get(socket, "server")
    const upgrades = upgradesByServer.get(server) ?? new Set()
    track(upgrades, fiber)
    if (upgradesByServer.has(server)) return
    upgradesByServer.set(server, upgrades)
    const end = Effect.flatMap(serverStop(socket), () => {
      upgradesByServer.delete(server)
      return interruptAll([...upgrades])
    })
    track(running, fork(Effect.interruptible(end)))
  }

  const onRequest = (incoming: IncomingMessage, outgoing: ServerResponse): void => {
    // `@fastify/websocket` routes an upgrade like a request
    if (Reflect.get(incoming, "upgrade") === true) {
      endWithServer(incoming.socket, start(incoming, lastOnSocket(incoming.socket, outgoing)))
    } else start(incoming, outgoing)
  }

  const onUpgrade = (incoming: IncomingMessage, socket: Duplex, head: Uint8Array): void => {
    if (hasResponse(incoming)) return
    const outgoing = responseToUpgrade(incoming)
    if (outgoing === undefined) return void socket.destroy()
    if (incoming.headers.upgrade?.toLowerCase() !== "websocket") return declineOffer(incoming, outgoing)
    if (head.length > 0) socket.unshift(head)
    endWithServer(incoming.socket, start(incoming, outgoing))
  }

  return Object.assign(onRequest, {
    upgrade: (incoming: IncomingMessage, socket: Duplex, head: Uint8Array): void => {
      // another listener may route the upgrade, so all others come first
      queueMicrotask(() => onUpgrade(incoming, socket, head))
    }
  })
})

/** Hands a request that offers another protocol, as those of `curl --http2` and of Java do, to the server's own routes. */
const declineOffer = (incoming: IncomingMessage, outgoing: ServerResponse): void => {
  Reflect.set(incoming, "upgrade", false) // body parsers skip an upgrade
  delete incoming.headers.upgrade
  if (incoming.headers.expect?.toLowerCase() === "100-continue") outgoing.writeContinue()
  const server: EventEmitter | null = Reflect.get(incoming.socket, "server")
  server?.emit("request", incoming, outgoing)
}

const track = (fibers: Set<AnyFiber>, fiber: AnyFiber): void => {
  fibers.add(fiber)
  fiber.addObserver(() => fibers.delete(fiber))
}

/** A response that is cut short loses its connection, so that no client takes it for complete. */
const respond = (app: App, request: HttpServerRequest, outgoing: ServerResponse, failures: Failures) => {
  const scope = Scope.makeUnsafe()
  const written = Effect.flatMap(app, (response) => write(outgoing, response))
  const served = Effect.updateContext(
    written,
    (own: Context.Context<never>) => Context.add(Context.add(own, Scope.Scope, scope), HttpServerRequest, request)
  )
  return Effect.onExit(Effect.interruptible(served), (exit) => {
    const close = closeEmpty(scope, exit) ? Effect.void : Scope.close(scope, exit)
    if (exit._tag === "Success") return close
    if (!outgoing.writableEnded) outgoing.destroy()
    return Cause.hasInterruptsOnly(exit.cause)
      ? close
      : Effect.andThen(Effect.ignore(failures.broken(Cause.squash(exit.cause))), close)
  })
}
