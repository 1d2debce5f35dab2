/** Writes the gateway's responses to `node:http`. */
import * as Effect from "effect/Effect"
import { constVoid } from "effect/Function"
import type { HttpServerResponse } from "effect/http/HttpServerResponse"
import * as Stream from "effect/Stream"
import { type IncomingMessage, ServerResponse } from "node:http"
import type { Socket } from "node:net"
import * as Microtask from "../../../../fibers/Microtask.js"

export const write = (
  outgoing: ServerResponse,
  { body, headers, status }: HttpServerResponse
): Effect.Effect<void, unknown> => {
  // a middleware has answered, the client has left, or the connection was a WebSocket
  if (outgoing.writableEnded || outgoing.socket?.writable === false) return Effect.void
  outgoing.writeHead(status, headers)
  if (body._tag !== "Stream") {
    outgoing.end(body._tag === "Uint8Array" ? body.body : undefined)
    return Effect.void
  }
  // the middleware `compression` ignores the callback of a write
  const drained = new Microtask.Latch()
  outgoing.on("drain", () => drained.openUnsafe())
  const written = Stream.runForEach(body.stream, (bytes) => {
    drained.closeUnsafe()
    return outgoing.write(bytes) ? Effect.void : drained.await
  })
  return Effect.map(written, () => void outgoing.end())
}

/** Whether another listener has given an upgrade a response. Node.js has no public way from a socket to its response. */
export const hasResponse = (request: IncomingMessage): boolean =>
  Reflect.get(request.socket, "_httpMessage")?.req === request

/** Returns undefined if an earlier response still uses the connection. */
export const responseToUpgrade = (request: IncomingMessage): ServerResponse | undefined => {
  const [socket, outgoing] = [request.socket.on("error", constVoid), new ServerResponse(request)]
  try {
    outgoing.assignSocket(socket)
  } catch {
    return undefined
  }
  return lastOnSocket(socket, outgoing)
}

/** Node.js no longer looks after the connection of an upgrade. This lets a response stream on it, and then close it. */
export const lastOnSocket = (socket: Socket, outgoing: ServerResponse): ServerResponse => {
  outgoing.shouldKeepAlive = false
  socket.on("drain", () => outgoing.emit("drain"))
  return outgoing.on("finish", () => socket.resume().destroySoon())
}
