/**
 * Makes the images of a node's snapshots while its protocol continues: a small one at once, a large one in slices
 * between other work. The state is immutable, so commands that are applied meanwhile do not affect the image.
 *
 * ```
 * protocol: SnapshotDue --> slice, pause, slice ... --> SnapshotMade
 * ```
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import { Writer } from "../../../../../network/Codec.js"
import type { SnapshotDue } from "../../../../../protocols/replication/Types.js"
import { turn } from "../../../../../time/EventLoop.js"
import { type Fork, makeFork } from "../background.js"

/** An image uses a third of the time, and a ninth while the node applies commands. */
const sliceMillis = 4
const pauseMillis = 8
const busyPauseMillis = 32

/**
 * An image that falls behind the commands uses up to half of the time: its slice is as long as the pause before it, up
 * to this limit. This slows the growth of the log under a heavy load, but does not bound it.
 */
const longestSliceMillis = 16

/** Bytes that are collected in one array, and copied between two pauses. */
const pieceBytes = 1_048_576

type Steps = (writer: Writer) => Iterable<void>

/** The steps of an image. They yield where they can pause, and yield an effect if they must wait for it. */
export type Making<A> = Generator<Effect.Effect<void, unknown> | void, A>

/** Returns the bytes that `steps` write, or `undefined` if there are more than `limit`. */
export function* bytesOf(steps: Steps, limit = Infinity): Generator<void, Uint8Array | undefined> {
  const writer = new Writer(4_096)
  const pieces: Array<Uint8Array> = []
  let size = 0
  for (const _ of steps(writer)) {
    if (size + writer.length > limit) return undefined
    if (writer.length >= pieceBytes) {
      size += writer.length
      pieces.push(writer.finish())
      writer.reset()
    }
    yield
  }
  size += writer.length
  if (size > limit) return undefined
  pieces.push(writer.finish())
  if (pieces.length === 1) return pieces[0]!
  const whole = new Uint8Array(size)
  let at = 0
  for (const piece of pieces) {
    whole.set(piece, at)
    at += piece.length
    yield
  }
  return whole
}

/** Returns the number of bytes that `steps` write. */
export function* lengthOf(steps: Steps): Generator<void, number> {
  const writer = new Writer(4_096)
  let size = 0
  for (const _ of steps(writer)) {
    size += writer.length
    writer.reset()
    yield
  }
  return size + writer.length
}

/** Returns the bytes that `steps` write, without a pause. */
export const allOf = (steps: Steps): Uint8Array => {
  const bytes = bytesOf(steps)
  for (;;) {
    const step = bytes.next()
    if (step.done === true) return step.value! // there is no limit
  }
}

/** What the images need of their replica. */
export interface Port<A> {
  /**
   * Tells the protocol. "overloaded" means that it is told again later. `onReply` is called when the node has answered
   * or ended.
   */
  readonly ask: (index: number, made: A, onReply: () => void) => "accepted" | "overloaded" | "stopped"
  /**
   * Whether the image must not slow down for commands, because too many were applied since it was requested. By default
   * it never slows down.
   */
  readonly isLate?: () => boolean
  /** Whether the commands must slow down for the image, because the log becomes too long. By default they never do. */
  readonly isBehind?: () => boolean
  /** Called for an image that is complete when the protocol no longer waits for it. */
  readonly drop?: (made: A) => void
  /** The image cannot be made. */
  readonly fail: (error: unknown) => void
  readonly now: () => number
}

/** An image that is being made. */
class Work<A> {
  made: { readonly image: A } | undefined
  /** What the next slice waits for, besides a pause. */
  next: Effect.Effect<void, unknown> = Effect.void
  /** When the last slice ended. */
  pausedAt: number | undefined

  /** `applied` is the index of the newest command that was applied before the last pause. */
  constructor(private readonly index: number, readonly steps: Making<A>, public applied: number) {}

  /** Works for some milliseconds. Returns whether the protocol has the image. */
  advance({ ask, now }: Port<A>, millis: number, onReply: () => void): boolean {
    const end = now() + millis
    this.next = Effect.void
    while (this.made === undefined) {
      const step = this.steps.next()
      if (step.done === true) this.made = { image: step.value }
      else if (step.value !== undefined) {
        this.next = step.value
        return false
      } else if (now() >= end) return false
    }
    return ask(this.index, this.made.image, onReply) !== "overloaded"
  }
}

export class ImageWriter<S, R, A> {
  /** The image for which the protocol waits. */
  private current: Work<A> | undefined
  /** The index of the newest command that was applied. */
  applied = 0
  /** The index of the newest snapshot of this lifetime. */
  private taken = 0
  /** Set when the node is about to stop. Called when it has answered an image. */
  private onLast: (() => void) | undefined

  constructor(
    private readonly making: (image: SnapshotDue<S, R>["image"]) => Making<A>,
    private readonly port: Port<A>,
    private readonly fork: Fork
  ) {}

  /** Called for each event of the protocol. */
  heard(event: SnapshotDue<S, R> | { readonly _tag: string }): void {
    this.taken = Math.max(this.taken, takenAt(event))
    if (event._tag === "SnapshotInstalled") return this.forget() // it is later than the current image
    if (!isDue(event)) return
    this.forget()
    const work = this.current = new Work(event.index, this.making(event.image), this.applied)
    if (!this.advance(work)) this.fork(this.finish(work))
  }

  /** Whether the newest snapshot contains all commands that were applied. */
  get isComplete(): boolean {
    return this.applied <= this.taken
  }

  /** Makes images without pauses from now on. `onLast` is called when the node has answered one, or cannot. */
  hurry(onLast: () => void): void {
    this.onLast = onLast
  }

  /** Gives up the current image, because the protocol no longer waits for it. */
  forget(): void {
    const { current } = this
    this.current = undefined
    if (current === undefined) return
    if (current.made === undefined) current.steps.return(undefined as never) // runs the `finally` of the steps
    else this.port.drop?.(current.made.image)
  }

  /** Returns whether nothing is left to do. */
  private advance(work: Work<A>): boolean {
    if (this.current !== work) return true
    try {
      const { onLast } = this
      const isDone = work.advance(this.port, onLast === undefined ? this.sliceOf(work) : Infinity, () => onLast?.())
      work.pausedAt = this.port.now()
      if (!isDone) return false
      this.current = undefined
    } catch (defect) {
      this.failed(defect)
    }
    return true
  }

  private failed(error: unknown): void {
    this.forget()
    this.port.fail(error)
    this.onLast?.()
  }

  private sliceOf({ pausedAt }: Work<A>): number {
    if (pausedAt === undefined || this.port.isBehind?.() !== true) return sliceMillis
    return Math.min(this.port.now() - pausedAt, longestSliceMillis)
  }

  private pauseOf(work: Work<A>): number {
    const isBusy = this.applied > work.applied
    work.applied = this.applied
    return isBusy && this.port.isLate?.() === false ? busyPauseMillis : pauseMillis
  }

  private finish(work: Work<A>): Effect.Effect<void> {
    return Effect.matchEffect(Effect.suspend(() => work.next), {
      onFailure: (error) => Effect.sync(() => this.current === work && this.failed(error)),
      onSuccess: () =>
        Effect.flatMap(
          this.onLast === undefined ? Effect.sleep(this.pauseOf(work)) : turn,
          () => this.advance(work) ? Effect.void : this.finish(work)
        )
    })
  }
}

const isDue = <S, R>(event: SnapshotDue<S, R> | { readonly _tag: string }): event is SnapshotDue<S, R> =>
  event._tag === "SnapshotDue"

/** The index of the snapshot that a node tells to have; 0 for another event. */
const takenAt = (event: { readonly _tag: string; readonly index?: number }): number =>
  event._tag === "SnapshotTaken" || event._tag === "SnapshotInstalled" ? event.index ?? 0 : 0

/** Makes images as long as the Scope is open. */
export const make = <S, R, A>(
  making: (image: SnapshotDue<S, R>["image"]) => Making<A>,
  port: Port<A>
): Effect.Effect<ImageWriter<S, R, A>, never, Scope.Scope> =>
  Effect.gen(function*() {
    const fork = yield* makeFork
    const imageWriter = new ImageWriter<S, R, A>(making, port, fork)
    yield* Effect.addFinalizer(() => Effect.sync(() => imageWriter.forget()))
    return imageWriter
  })
