/**
 * The writer of one connection. It encodes messages into one frame in a pooled buffer. The frame is sent once or twice
 * per turn of the event loop, or when the buffer is full. Measured: 8 to 13 M messages a second in one direction, and
 * 0.3 M with a write for each message. Small flushes are copied. A large buffer is given to the socket, and returns to
 * the pool when the socket has written it.
 */
import { Buffer } from "node:buffer"
import { Writer } from "../../Bytes.js"
import type { Codec } from "../../Codec.js"
import type { TcpLimits } from "../../TcpOptions.js"
import { shortened } from "../channels/declarations.js"
import { callAll } from "../channels/inbox.js"
import type { DropReason } from "../types.js"
import type { Link } from "./connection.js"
import { beat, headerBytes, seal } from "./frame.js"

const flushBytes = 64 * 1024
const copyBytes = 4 * 1024
const sizeBytes = 4
/** Maximum number of unused buffers per connection, of the usual size and of larger ones. */
const maxPooled = 4
const pooledBytes = flushBytes + copyBytes
/** A buffer that grew beyond this size is not used again. */
const maxGrownBytes = 4 * 1024 * 1024
/** With this number of bytes waiting, the connection is busy. A message that is sent then waits behind them. */
export const busyAbove = (maxBufferedBytes: number): number => Math.min(1024 * 1024, maxBufferedBytes / 4)

export class Outbound {
  private writer = new Writer(pooledBytes)
  private readonly pool: Array<Writer> = []
  /** Unused buffers that grew for large messages. The garbage collector takes them from an idle connection. */
  private readonly grown: Array<WeakRef<Writer>> = []
  private readonly channels = new Map<string, number>()
  private isArmed = false
  /**
   * Whether the first messages of a turn are sent immediately. After a turn with more messages this is off, because one
   * write is better for them.
   */
  private isEager = true
  private isOpen = true
  private readonly drains = new Set<() => void>()
  /** The process of the peer, from the handshake. */
  process = ""

  constructor(
    private readonly socket: Link,
    private readonly limits: TcpLimits,
    private readonly onFlush: (bytes: number) => void
  ) {}

  get remoteHost(): string {
    return this.socket.remoteAddress ?? ""
  }

  /** Returns `undefined` if the message was accepted, or the reason why it was dropped. */
  send<M>(channel: string, codec: Pick<Codec<M>, "encode">, message: M): DropReason | undefined {
    if (!this.isOpen) return "unreachable"
    const { limits } = this
    const before = this.writer.length
    if (before + this.socket.writableLength > limits.maxBufferedBytes) return "buffer-full"
    const known = this.channels.get(channel)
    const id = known ?? this.channels.size + 1
    if (id > limits.maxChannels) return "unknown-channel"
    const start = this.begin()
    const { writer } = this
    if (known === undefined) this.name(id, channel, undefined)
    const at = writer.skip(sizeBytes)
    try {
      writer.varint(id)
      codec.encode(message, writer)
    } catch {
      // a CodecError, or an exception of a user's codec
      writer.truncate(before)
      return "unencodable"
    }
    if (writer.length - start > limits.maxFrameBytes) {
      writer.truncate(before)
      return "oversized"
    }
    writer.patchU32(at, writer.length - at - sizeBytes)
    if (known === undefined) this.channels.set(channel, id)
    this.end(start)
    return undefined
  }

  /** Sends the declaration of a channel. The peer uses it from the next message on. */
  introduce(channel: string, declaration: string | undefined): void {
    const id = this.channels.get(channel) ?? this.channels.size + 1
    if (!this.isOpen || id > this.limits.maxChannels) return
    const start = this.begin()
    this.name(id, channel, declaration)
    this.channels.set(channel, id)
    this.end(start)
  }

  /** `Endpoint.isBusy`. Most of the buffer remains for messages that cannot wait. */
  isBusy(onDrain: () => void): boolean {
    const { drains, limits, socket, writer } = this
    const waiting = writer.length + socket.writableLength
    if (!this.isOpen || waiting <= busyAbove(limits.maxBufferedBytes)) return false
    if (drains.size === 0) {
      this.leave()
      // "drain" is not emitted if the limit is below that of the socket
      socket.write(beat, () => callAll(drains))
    }
    drains.add(onDrain)
    return true
  }

  /**
   * Sends what is buffered, and ends the connection. The peer closes its side when it has read everything. Then, or
   * after `millis`, `done` is called with whether everything has left this process.
   */
  finish(millis: number, done: (isSent: boolean) => void): void {
    const { socket } = this
    this.leave()
    this.close()
    const wasSent = socket.writableLength === 0
    const timer = setTimeout(() => socket.destroy(), millis)
    socket.once("close", () => {
      clearTimeout(timer)
      done(wasSent || socket.writableFinished)
    })
    socket.end()
  }

  close(): void {
    this.isOpen = false
    this.writer.reset()
    this.pool.length = 0
    callAll(this.drains)
  }

  /** The position of the next message. */
  private begin(): number {
    if (this.writer.length > 0) return this.writer.length
    const grown = this.grown.pop()?.deref()
    if (grown !== undefined) {
      this.release(this.writer)
      this.writer = grown
    }
    return this.writer.skip(headerBytes) + headerBytes
  }

  /** Completes the message that started at `start`. */
  private end(start: number): void {
    if (this.writer.length - headerBytes > this.limits.maxFrameBytes) this.carry(start)
    if (this.writer.length >= flushBytes) this.flush()
    else this.arm()
  }

  /** Channel 0 names the others. A name is sent once per connection, with the declaration of the channel. */
  private name(id: number, channel: string, declaration: string | undefined): void {
    const { limits, writer } = this
    const at = writer.skip(sizeBytes)
    writer.varint(0)
    writer.varint(id)
    writer.string(channel)
    writer.string(declaration === undefined ? "" : shortened(declaration, limits.maxFrameBytes >> 2))
    writer.patchU32(at, writer.length - at - sizeBytes)
  }

  /** The last message, which starts at `start`, made the frame too large. It moves to the next frame. */
  private carry(start: number): void {
    const last = this.writer.bytes.slice(start, this.writer.length)
    this.writer.truncate(start)
    this.flush()
    this.writer.skip(headerBytes)
    this.writer.raw(last)
  }

  private arm(): void {
    if (this.isArmed) return
    this.isArmed = true
    if (this.isEager) queueMicrotask(this.leave)
    setImmediate(this.onTurn)
  }

  private readonly leave = (): void => {
    if (this.isOpen && this.writer.length > 0) this.flush()
  }

  private readonly onTurn = (): void => {
    this.isArmed = false
    this.isEager = !this.isEager || this.writer.length === 0
    this.leave()
  }

  private flush(): void {
    const { pool, socket, writer } = this
    const size = writer.length
    const bytes = writer.bytes.subarray(0, size)
    seal(bytes)
    this.onFlush(size)
    if (size > copyBytes) {
      this.writer = pool.pop() ?? new Writer(pooledBytes)
      socket.write(bytes, () => this.release(writer))
      return
    }
    socket.write(Buffer.from(bytes))
    if (writer.bytes.length <= pooledBytes) return writer.reset()
    this.writer = pool.pop() ?? new Writer(pooledBytes)
    this.release(writer)
  }

  private release(writer: Writer): void {
    if (!this.isOpen) return
    const { grown, pool } = this
    const { length } = writer.bytes
    writer.reset()
    if (length <= pooledBytes) {
      if (pool.length < maxPooled) pool.push(writer)
    } else if (length <= maxGrownBytes && grown.length < maxPooled) grown.push(new WeakRef(writer))
  }
}
