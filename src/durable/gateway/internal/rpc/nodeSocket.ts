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

class NodeSocket implements Transport {
  private connection!: Connection

  constructor(private readonly socket: WebSocket, private readonly raw: Duplex, private readonly onEnd: () => void) {}

  attach(connection: Connection, maxFrameBytes: number, stop: (connection: Connection) => void): void {
    const [{ raw, socket }, { link }, meter] = [this, this.connection = connection, new ReadMeter()]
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
      if (socket.readyState === socket.OPEN) stop(connection)
      return Reflect.apply(end, raw, args)
    }
  }

  send(message: string): boolean {
    const { raw, socket } = this
    socket.send(message)
    if (raw.writableLength < pieceLength) return true
    // the event `drain` would come only above a much higher mark
    raw.write(nothing, () => this.connection.link.onDrain())
    return false
  }

  ping(): void {
    this.socket.ping()
  }

  /** It does not wait for the peer, which may be gone. */
  close(code: number, reason: string): void {
    this.socket.close(code, reason)
    this.socket.terminate()
    this.onEnd()
  }
}

export const nodeSockets = (maxFrameBytes: number) => {
  const server = new WebSocketServer({ noServer: true, clientTracking: false, maxPayload: maxFrameBytes })
  return (
    request: IncomingMessage,
    connect: (transport: Transport) => Connection,
    stop: (connection: Connection) => void
  ): Effect.Effect<void> =>
    Effect.interruptible(Microtask.callback<void>((resume) => {
      const end = () => resume(Effect.void)
      let connection: Connection | undefined
      // a client sends no frame before the answer to its handshake. Without `verifyClient`, `ws` calls back at once
      server.handleUpgrade(request, request.socket, nothing, (socket) => {
        const transport = new NodeSocket(socket, request.socket, end)
        transport.attach(connection = connect(transport), maxFrameBytes, stop)
      })
      if (connection === undefined) end()
      return Effect.sync(() => connection && stop(connection))
    }))
}
