/**
 * Bounds the memory of one WebSocket. Effect's `Socket` buffers all that is written, and its server on Node.js collects
 * frames of 100 MiB. So this class watches the connection beneath, if there is one.
 */
import { CloseEvent } from "@effect/platform/Socket"
import * as Effect from "effect/Effect"
import type { Duplex } from "node:stream"
import { leaving } from "../../../http/budget.js"

/** For pongs and refusals, which do not wait for room. */
const maxUrgentBytes = 32_768

const maxWaitingBytes = 32 * 1_048_576

/** What Node.js reads at once. */
const readBytes = 65_536

export class Link {
  /** Why the link has ended. */
  end: CloseEvent | undefined
  /** When the peer has last sent a frame without being behind, or has caught up. */
  activeAt: number
  readonly ended = Effect.unsafeMakeLatch()
  private readonly drained = Effect.unsafeMakeLatch()
  private arriving = 0
  private waiting = 0
  /** What was unsent after the last frame that had waited for room. */
  private granted = 0

  constructor(
    private readonly writer: (frame: string | CloseEvent) => Effect.Effect<void, unknown>,
    private readonly raw: Duplex | undefined,
    private readonly maxFrameBytes: number,
    private readonly now: () => number
  ) {
    this.activeAt = now()
  }

  onOpen(): void {
    this.raw?.prependListener("data", ({ length }: Uint8Array) => {
      this.arriving += length
      if (this.end !== undefined) this.raw?.destroy()
      else if (this.arriving > this.maxFrameBytes + 2 * readBytes) this.refuseSize()
      else this.checkUnsent() // the WebSocket answers its own pings
    }).on("drain", () => {
      this.granted = 0
      this.activeAt = this.now()
      this.drained.unsafeOpen()
    })
  }

  /** Returns whether a frame may be parsed. */
  admits({ length }: string | Uint8Array): boolean {
    this.arriving = 0
    if (!this.isBehind) this.activeAt = this.now()
    if (length > this.maxFrameBytes) this.refuseSize()
    return this.end === undefined
  }

  /** Writes a small frame at once. */
  write(frame: string): Effect.Effect<void> {
    this.checkUnsent()
    return this.end === undefined ? Effect.catchAllCause(this.writer(frame), this.fail) : Effect.void
  }

  /** Writes a frame when there is room, if there still is one then. */
  send(frame: () => string | undefined): Effect.Effect<void> {
    return Effect.suspend(() => {
      if (this.end !== undefined) return Effect.void
      if (this.isBehind) {
        this.drained.unsafeClose()
        return Effect.zipRight(this.drained.await, this.send(frame))
      }
      const text = frame()
      if (text === undefined) return Effect.void
      this.granted = Infinity
      return Effect.map(this.write(text), () => void (this.granted = this.raw?.writableLength ?? 0))
    })
  }

  /** Like `send`, for a frame that no other socket shares. */
  answer(frame: string): Effect.Effect<void> {
    const sent = this.send(() => frame)
    if (!this.isBehind) return sent
    const hold = (bytes: number) =>
      Effect.sync(() => {
        this.waiting += bytes
        leaving.take(bytes)
        if (this.waiting > maxWaitingBytes || !leaving.admits(this.waiting, 0)) this.refuseUnread()
      })
    const bytes = frame.length + 4_096 // its fiber waits too
    return Effect.acquireUseRelease(hold(bytes), () => sent, () => hold(-bytes))
  }

  close(code: number, reason: string): void {
    this.end ??= new CloseEvent(code, reason)
    this.ended.unsafeOpen()
    this.drained.unsafeOpen()
  }

  private readonly fail = () => Effect.sync(() => this.close(1011, "a frame could not be written"))

  private get isBehind(): boolean {
    return this.raw?.writableNeedDrain === true
  }

  private checkUnsent(): void {
    if (this.isBehind && this.raw!.writableLength > this.granted + maxUrgentBytes) this.refuseUnread()
  }

  private refuseUnread(): void {
    this.close(1008, "the client does not read its answers")
  }

  private refuseSize(): void {
    this.close(1009, `a frame has at most ${this.maxFrameBytes} bytes`)
  }
}
