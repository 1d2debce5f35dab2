/**
 * A WebSocket on a server of Node.js, directly on the package `ws`. Effect's `Socket` takes several fibers, collects frames
 * of up to 100 MiB, and does not say when its connection is full.
 */
import * as Effect from "effect/Effect"
import { Buffer } from "node:buffer"
import type { IncomingMessage } from "node:http"
import type { Duplex } from "node:stream"
import { type WebSocket, WebSocketServer } from "ws"
import * as Microtask from "../../../../fibers/Microtask.js"
import { pieceLength } from "../links/Link.js"
import type { Connection, Transport } from "./Connection.js"
import { ReadMeter } from "./ReadMeter.js"

const nothing = Buffer.alloc(0)

/** A message that arrives in very small parts may take this many times the memory of the largest whole one. */
const maxOverhead = 16

type Connect = (transport: Transport) => Connection

const attach = (socket: WebSocket, raw: Duplex, maxFrameBytes: number, connect: Connect, onEnd: () => void) => {
  const connection: Connection = connect({
    send: (message) => {
      socket.send(message)
      if (raw.writableLength < pieceLength) return true
      // the event `drain` would come only above a much higher mark
      raw.write(nothing, () => connection.link.onDrain())
      return false
    },
    ping: () => socket.ping(),
    // it does not wait for the peer, which may be gone
    close: (code, reason) => {
      socket.close(code, reason)
      socket.terminate()
      onEnd()
    }
  })
  const { link } = connection
  const meter = new ReadMeter()
  raw.on("data", (read: Buffer) => {
    meter.add(read)
    if (meter.bytes > maxOverhead * maxFrameBytes) link.close(1009, "a frame has too many fragments")
    connection.onBytes(meter.bytes)
  })
  socket.on("message", (data: Buffer) => connection.onFrame(data))
    .on("close", () => link.close(1000, ""))
    .on("error", () => link.close(1007, "a frame is malformed or too large")) // `ws` has sent its own code
  // a server of Effect that stops ends the connection, and no event comes in time to tell the client why
  const { end } = raw
  raw.end = (...args: Array<unknown>): Duplex => {
    if (socket.readyState === socket.OPEN) connection.stop()
    return Reflect.apply(end, raw, args)
  }
  return connection
}

export const nodeSockets = (maxFrameBytes: number) => {
  const server = new WebSocketServer({ noServer: true, clientTracking: false, maxPayload: maxFrameBytes })
  return (request: IncomingMessage, connect: Connect): Effect.Effect<void> =>
    Effect.interruptible(Microtask.callback<void>((resume) => {
      const end = () => resume(Effect.void)
      let connection: Connection | undefined
      // a client sends no frame before the answer to its handshake. Without `verifyClient`, `ws` calls back at once
      server.handleUpgrade(request, request.socket, nothing, (socket) => {
        connection = attach(socket, request.socket, maxFrameBytes, connect, end)
      })
      if (connection === undefined) end()
      return Effect.sync(() => connection?.stop())
    }))
}
