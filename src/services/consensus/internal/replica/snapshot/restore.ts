/**
 * Restores the images of snapshots from other nodes, outside the protocol step. A small image is restored at once, and
 * a large one in slices between other work. The node votes and answers meanwhile.
 *
 * ```
 * protocol: SnapshotArrived --> fetch missing pages, slice, pause, slice ... --> SnapshotRestored | SnapshotLost
 * ```
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import type {
  Image,
  SnapshotArrived,
  SnapshotLost,
  SnapshotRestored
} from "../../../../../protocols/replication/Types.js"
import { StorageClosed } from "../../../../../storage/StorageError.js"
import { type Fork, makeFork } from "../background.js"
import type { Made } from "./pagedImages.js"
import type { Making } from "./writer.js"

/** A restoration uses a third of the time. */
const sliceMillis = 4
const pauseMillis = 8

/** An image, and the part of it that the snapshot of this node keeps. */
export interface Restored<S, R> extends Made {
  readonly image: Image<S, R>
  /** Set if the members prove their states to each other. */
  readonly digest?: string
}

/** The functions of its replica that restorations use. */
export interface Port<S, R> {
  readonly restore: (arrived: SnapshotArrived) => Making<Restored<S, R>>
  /**
   * Reports to the protocol. "overloaded" means that the report is repeated later. `onReply` is called with whether the
   * image is installed.
   */
  readonly ask: (
    answer: SnapshotRestored<S, R> | SnapshotLost,
    onReply: (isKept: boolean) => void
  ) => "accepted" | "overloaded" | "stopped"
  /** The image was installed. */
  readonly kept: (restored: Restored<S, R>) => void
  /** Whether another image may be restored after this error. Otherwise the node cannot continue. */
  readonly isLoss: (error: unknown) => boolean
  /** The image was given up after such an error. */
  readonly lost?: (arrived: SnapshotArrived, error: unknown) => void
  readonly fail: (error: unknown) => void
  readonly now: () => number
}

/** An image that is being restored. */
interface Work<S, R> {
  readonly index: number
  readonly arrived: SnapshotArrived
  readonly steps: Making<Restored<S, R>>
  restored: Restored<S, R> | undefined
  interrupt: (() => void) | undefined
}

export class Restorer<S, R> {
  /** The image for which the protocol waits. */
  private current: Work<S, R> | undefined

  constructor(private readonly port: Port<S, R>, private readonly fork: Fork) {}

  /** Called for each event of the protocol. */
  heard(event: SnapshotArrived | { readonly _tag: string }): void {
    if (!hasArrived(event)) return
    this.forget()
    const work: Work<S, R> = {
      index: event.index,
      arrived: event,
      steps: this.port.restore(event),
      restored: undefined,
      interrupt: undefined
    }
    this.current = work
    const next = this.slice(work)
    if (next !== undefined) work.interrupt = this.fork(this.finish(work, next))
  }

  /** Called after each batch of steps with the index of the snapshot for which the protocol waits. */
  see(index: number | undefined): void {
    if (this.current !== undefined && this.current.index !== index) this.forget()
  }

  /** Gives up the current image, because the protocol no longer waits for it. */
  forget(): void {
    const { current } = this
    this.current = undefined
    if (current === undefined) return
    current.interrupt?.()
    if (current.restored === undefined) current.steps.return(undefined as never) // runs the `finally` of the steps
    else current.restored.release()
  }

  /**
   * Works for some milliseconds. Returns what to wait for before the next slice, or `undefined` if nothing is left to
   * do.
   */
  private slice(work: Work<S, R>): Effect.Effect<void, unknown> | undefined {
    if (this.current !== work) return undefined
    const end = this.port.now() + sliceMillis
    try {
      while (work.restored === undefined) {
        const step = work.steps.next()
        if (step.done === true) work.restored = step.value
        else if (step.value !== undefined) return step.value
        else if (this.port.now() >= end) return Effect.void
      }
    } catch (error) {
      return this.failed(work, error)
    }
    return this.tell(work, work.restored)
  }

  private tell(work: Work<S, R>, restored: Restored<S, R>): Effect.Effect<void> | undefined {
    const { data, digest, image } = restored
    const answer = { _tag: "SnapshotRestored", index: work.index, image, data, ...(digest && { digest }) } as const
    const verdict = this.port.ask(answer, (isKept) => {
      if (isKept) this.port.kept(restored)
      else restored.release()
    })
    if (verdict === "overloaded") return Effect.void
    this.current = undefined
    return undefined
  }

  private failed(work: Work<S, R>, error: unknown): Effect.Effect<void> | undefined {
    if (this.current !== work) return undefined
    if (!this.port.isLoss(error)) {
      this.forget()
      if (!(error instanceof StorageClosed)) this.port.fail(error) // otherwise the node has stopped or restarted
      return undefined
    }
    if (this.port.ask({ _tag: "SnapshotLost", index: work.index }, () => {}) === "overloaded") {
      return Effect.flatMap(Effect.sleep(pauseMillis), () => this.failed(work, error) ?? Effect.void)
    }
    this.port.lost?.(work.arrived, error)
    work.interrupt = undefined // this fiber is the one that would be interrupted
    this.forget()
    return undefined
  }

  private finish(work: Work<S, R>, next: Effect.Effect<void, unknown>): Effect.Effect<void> {
    return Effect.matchEffect(Effect.andThen(next, Effect.sleep(pauseMillis)), {
      onFailure: (error) => this.failed(work, error) ?? Effect.void,
      onSuccess: () => {
        const further = this.slice(work)
        return further === undefined ? Effect.void : this.finish(work, further)
      }
    })
  }
}

const hasArrived = (event: SnapshotArrived | { readonly _tag: string }): event is SnapshotArrived =>
  event._tag === "SnapshotArrived"

/** Restores images as long as the Scope is open. */
export const make = <S, R>(port: Port<S, R>): Effect.Effect<Restorer<S, R>, never, Scope.Scope> =>
  Effect.gen(function*() {
    const restorer = new Restorer(port, yield* makeFork)
    yield* Effect.addFinalizer(() => Effect.sync(() => restorer.forget()))
    return restorer
  })
