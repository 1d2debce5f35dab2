/**
 * A journal on a disk with simulated faults. Acknowledgements of the real journal wait here, in order, until the
 * simulated disk releases them. A failure is reported to everything that waits.
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import * as Microtask from "../../fibers/Microtask.js"
import type { Pages } from "../Pages.js"
import type { AppendError, StorageFailed } from "../StorageError.js"
import type { Frame, Journal } from "./types.js"

export interface FaultyDisk {
  readonly stats: { failedJournals: number; delayed: number }
  readonly isStalled: boolean
  /** Set by the open journal. Called when a stall ends. */
  onRelease: () => void
  /** Returns the failure of an operation now, or undefined. */
  readonly failure: (operation: string) => StorageFailed | undefined
  /** Whether the failed frame reached the disk anyway. */
  readonly survives: (failure: StorageFailed) => boolean
  readonly delay: () => number
}

export const faultyJournal = (
  below: Journal,
  disk: FaultyDisk,
  sleep: (millis: number) => Effect.Effect<void>
): Effect.Effect<Journal, never, Scope.Scope> =>
  Effect.gen(function*() {
    const scope = yield* Effect.scope
    const runtime = yield* Effect.context<never>()
    const after = (millis: number, then: () => void): void => {
      Effect.runForkWith(runtime)(Microtask.forkIn(Effect.map(sleep(millis), then), scope))
    }
    const journal = new Faulty(below, disk, after)
    disk.onRelease = journal.tell
    yield* Effect.addFinalizer(() => Effect.sync(journal.close))
    const slowly = <A, E>(operation: string, work: Effect.Effect<A, E>): Effect.Effect<A, E | StorageFailed> =>
      Effect.suspend(() => journal.strike(operation)).pipe(
        Effect.andThen(Effect.suspend(() => sleep(disk.delay()))),
        Effect.andThen(work)
      )
    return {
      ...(below.pages !== undefined && {
        pages: Effect.map(below.pages, (pages): Pages => ({
          ...pages,
          flush: slowly("the write of pages", pages.flush),
          retain: (roots) => slowly("the removal of pages", pages.retain(roots))
        }))
      }),
      recovered: below.recovered,
      id: below.id,
      unsafeAppend: journal.append,
      append: (frame) =>
        Microtask.callback((resume) => {
          journal.append(frame, (error) => resume(error === undefined ? Effect.void : Effect.fail(error)))
        }),
      checkpoint: (bytes, upTo) =>
        Effect.gen(function*() {
          // the real journal rejects a number that was never assigned
          if (upTo <= below.stats().lastSequence) yield* journal.told(upTo)
          yield* Effect.suspend(() => journal.strike("the checkpoint"))
          yield* Effect.suspend(() => sleep(disk.delay()))
          yield* Effect.suspend(() => journal.healthy())
          yield* below.checkpoint(bytes, upTo)
        }),
      scrub: below.scrub,
      isRepairedBy: below.isRepairedBy,
      size: below.size,
      stats: () => ({ ...below.stats(), ...journal.sequences() })
    }
  })

interface Waiting {
  sequence: number
  readonly done: (error?: AppendError) => void
  /**
   * `writing`: the real journal has not answered. `held`: it has answered, and the delay is running. `due`: it can be
   * acknowledged when its turn comes.
   */
  phase: "writing" | "held" | "due"
  error: AppendError | undefined
}

class Faulty {
  private failed: StorageFailed | undefined
  /**
   * A failure that takes effect after the current task, because the append that met it must not be rejected
   * synchronously.
   */
  private striking: StorageFailed | undefined
  private waiting: Array<Waiting> = []
  private listeners: Array<() => void> = []
  private last: number
  private durable: number
  private isClosed = false

  constructor(
    private readonly below: Journal,
    private readonly disk: FaultyDisk,
    private readonly after: (millis: number, then: () => void) => void
  ) {
    this.last = this.durable = below.stats().lastSequence
  }

  readonly append = (frame: Frame, done: (error?: AppendError) => void): number => {
    if (this.failed !== undefined) {
      done(this.failed)
      return 0
    }
    if (this.isClosed) return this.below.unsafeAppend(frame, done)
    const failure = this.striking === undefined ? this.disk.failure("the write") : undefined
    if (failure !== undefined) {
      this.striking = failure
      queueMicrotask(() => this.fail(failure))
    }
    const isWritten = this.striking === undefined || (failure !== undefined && this.disk.survives(failure))
    const entry: Waiting = { sequence: 0, done, phase: "writing", error: undefined }
    const sequence = isWritten ? this.write(frame, entry) : this.last + 1
    if (sequence === 0) return 0
    this.last = entry.sequence = sequence
    this.waiting.push(entry)
    return sequence
  }

  /** Acknowledges what is due, in order, unless the disk is stalled. */
  readonly tell = (): void => {
    for (
      let first = this.waiting[0];
      first?.phase === "due" && (this.isClosed || !this.disk.isStalled);
      first = this.waiting[0]
    ) {
      this.waiting.shift()
      if (first.error === undefined) this.durable = first.sequence
      first.done(first.error)
    }
    this.notify()
  }

  /** Called before the real journal closes. Its remaining answers are passed on immediately. */
  readonly close = (): void => {
    this.isClosed = true
    for (const entry of this.waiting) if (entry.phase === "held") entry.phase = "due"
    this.tell()
  }

  /** Waits until this frame was acknowledged, or until the journal has failed. */
  told(upTo: number): Effect.Effect<void> {
    return Microtask.callback((resume) => {
      const check = (): void => {
        if (this.failed !== undefined || this.durable >= upTo) resume(Effect.void)
        else this.listeners.push(check)
      }
      check()
    })
  }

  strike(operation: string): Effect.Effect<void, StorageFailed> {
    if (this.failed === undefined) {
      const failure = this.disk.failure(operation)
      if (failure !== undefined) this.fail(failure)
    }
    return this.healthy()
  }

  healthy(): Effect.Effect<void, StorageFailed> {
    return this.failed === undefined ? Effect.void : Effect.fail(this.failed)
  }

  sequences(): { readonly lastSequence: number; readonly durableSequence: number } {
    return { lastSequence: this.last, durableSequence: this.durable }
  }

  /** Returns 0 if the real journal rejects the frame, after reporting the error. */
  private write(frame: Frame, entry: Waiting): number {
    return this.below.unsafeAppend(frame, (error) => {
      if (entry.sequence === 0) return entry.done(error)
      entry.error = error
      const millis = error === undefined && !this.isClosed ? this.disk.delay() : 0
      entry.phase = millis > 0 ? "held" : "due"
      if (millis === 0) return this.tell()
      this.disk.stats.delayed++
      this.after(millis, () => {
        entry.phase = "due"
        this.tell()
      })
    })
  }

  private fail(failure: StorageFailed): void {
    if (this.failed !== undefined) return
    this.failed = failure
    this.disk.stats.failedJournals++
    const lost = this.waiting
    this.waiting = []
    for (const { done } of lost) done(failure)
    this.notify()
  }

  private notify(): void {
    const listeners = this.listeners
    this.listeners = []
    for (const listener of listeners) listener()
  }
}
