/**
 * Bounds the memory of one WebSocket. Effect's `Socket` buffers all that is written, and its server on Node.js collects
 * frames of 100 MiB. So this class watches the connection beneath, if there is one.
 */
import { CloseEvent } from "@effect/platform/Socket"
import * as Effect from "effect/Effect"
import { Buffer } from "node:buffer"
import type { Duplex } from "node:stream"
import { type AnyFiber, ended, fork } from "../../../actor/internal/fiber.js"
import * as Fibers from "../../../edition/Fibers.js"
import { leaving } from "../../../http/budget.js"
import { announcement } from "./frames.js"

/** For pongs and refusals, which do not wait for room. */
const maxUrgentBytes = 32_768

const maxWaitingBytes = 32 * 1_048_576

/** For updates that wait for room. */
const maxKeptBytes = 1_048_576

const largeFrameLength = 16_384

/** What Node.js reads at once. */
const readBytes = 65_536

export class Link {
  /** Why the link has ended. */
  end: CloseEvent | undefined
  /** When the peer has last sent a frame without being behind, or has caught up. */
  activeAt: number
  readonly ended = Effect.unsafeMakeLatch()
  private readonly drained = Effect.unsafeMakeLatch()
  /** The writes that have not returned at once. */
  private writes: Set<AnyFiber> | undefined
  private arriving = 0
  private waiting = 0
  private kept = 0
  private turn: Effect.Semaphore | undefined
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

  /** Writes a small frame at once. A write to a Socket that has just closed never returns, so `close` ends its fiber. */
  write(frame: string): Effect.Effect<void> {
    this.checkUnsent()
    if (this.end !== undefined) return Effect.void
    return Effect.flatMap(Effect.getFiberRefs, (references) => {
      if (this.end !== undefined) return Effect.void
      const fiber = fork(references, Effect.catchAllCause(this.writer(frame), this.fail))
      if (Fibers.poll(fiber) !== null) return Effect.void
      const writes = (this.writes ??= new Set()).add(fiber)
      fiber.addObserver(() => writes.delete(fiber))
      return ended(fiber)
    })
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
      const written = text.length < largeFrameLength
        ? this.write(text)
        : Effect.zipRight(this.write(announcement(Buffer.byteLength(text))), this.write(text))
      return Effect.map(written, () => void (this.granted = this.raw?.writableLength ?? 0))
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

  /** Counts the size of updates until they are `sent`. Returns undefined if they do not fit. */
  keep(bytes: number, sent: Effect.Effect<void>): Effect.Effect<void> | undefined {
    if (this.kept + bytes > maxKeptBytes || !leaving.admits(this.kept + bytes, bytes)) return undefined
    const hold = (change: number) =>
      Effect.sync(() => {
        this.kept += change
        leaving.take(change)
      })
    return Effect.acquireUseRelease(hold(bytes), () => sent, () => hold(-bytes))
  }

  /** Runs one such task at a time, each when there is room. */
  inTurn<A, E>(task: Effect.Effect<A, E>): Effect.Effect<A, E> {
    return (this.turn ??= Effect.unsafeMakeSemaphore(1)).withPermits(1)(
      Effect.zipRight(this.send(() => undefined), task)
    )
  }

  close(code: number, reason: string): void {
    this.end ??= new CloseEvent(code, reason)
    this.writes?.forEach((fiber) => Fibers.interrupt(fiber))
    this.ended.unsafeOpen()
    this.drained.unsafeOpen()
  }

  private readonly fail = () => Effect.sync(() => this.close(1011, "a frame could not be written"))

  get isBehind(): boolean {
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
