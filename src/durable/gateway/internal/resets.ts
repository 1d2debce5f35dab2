/**
 * Node.js removes its listener for errors from a connection that asks for an upgrade. A reset would then end the
 * process, even while a middleware runs before the gateway. The gateway does not know its server yet, so it listens on
 * the connections of each server that takes upgrades.
 */
import * as Effect from "effect/Effect"
import { constVoid } from "effect/Function"
import { subscribe, unsubscribe } from "node:diagnostics_channel"
import type { Server, Socket } from "node:net"
import type { Duplex } from "node:stream"

const listen = (socket: Duplex): void => {
  if (!socket.listeners("error").includes(constVoid)) socket.on("error", constVoid)
}

/** An upgrade whose body is still arriving gets a stream of its own, which repeats the errors of its connection. */
const onUpgrade = (_request: unknown, stream: Duplex): void => listen(stream)

const onConnection = (message: unknown): void => {
  const socket: Socket & { readonly server?: Server } = Object(message).socket
  const { server } = socket
  if (!server?.listenerCount("upgrade")) return
  listen(socket)
  if (!server.listeners("secureConnection").includes(listen)) server.on("secureConnection", listen)
  if (!server.listeners("upgrade").includes(onUpgrade)) server.on("upgrade", onUpgrade)
}

export const surviveResets = Effect.acquireRelease(
  Effect.sync(() => subscribe("net.server.socket", onConnection)),
  () => Effect.sync(() => unsubscribe("net.server.socket", onConnection))
)
