/**
 * Protects machines and durable actors from the writes of an activation whose host has lost its lease. A tenure acts as the session
 * of a lock (`core/internal/fence.ts`). Its fence says that all earlier tenures of the partition have ended, except those
 * that still run some ids.
 */
import * as Effect from "effect/Effect"
import { admits, type Fence } from "../../core/internal/fence.js"
import * as Microtask from "../../fibers/Microtask.js"
import type { Fences, Holder, Introduction, Lease } from "../../services/internal/heldLocks.js"
import * as Durations from "../../time/Durations.js"
import type { Site } from "./Site.js"

/** The revisions of fences that each epoch has. Its fence rises each time that a predecessor ends. */
const revisionsPerEpoch = 1_024

interface Fenced {
  readonly site: Site
  readonly partition: number
  readonly epoch: number
  readonly phase: string
  readonly isOver: boolean
  readonly cutoff: number
  readonly predecessors: ReadonlyMap<string, { readonly epochs: ReadonlyArray<number> } | undefined>
}

const sessionOf = (epoch: number): number => epoch * revisionsPerEpoch

export class TenureFence implements Lease {
  readonly name = "host of this virtual actor"
  readonly isTerm = true
  /** The commands of a tenure share it, so that a batch names it once. */
  private last: Holder | undefined = undefined

  constructor(private readonly tenure: Fenced, private readonly readEpoch: (onRead: (epoch: number) => void) => void) {}

  get isOver(): boolean {
    return this.tenure.isOver
  }

  /** It reads the clock, so a process that was frozen knows at once. */
  get isLost(): boolean {
    const { cutoff, isOver, phase, site } = this.tenure
    return (phase === "lost" || !isOver) && site.system.now() >= cutoff
  }

  get holder(): Holder {
    const { epoch, partition, phase, predecessors } = this.tenure
    // a lost tenure no longer follows its predecessors
    if (phase === "lost" && this.last !== undefined) return this.last
    const session = sessionOf(epoch)
    const earlier = [...predecessors.values()].flatMap((remains) => remains?.epochs ?? [])
    const fence: Fence = {
      revision: session + Math.max(0, revisionsPerEpoch - 1 - predecessors.size),
      open: [session, ...earlier.map(sessionOf)]
    }
    if (this.last?.fence.revision === fence.revision) return this.last
    return this.last = { service: `virtual actors/${partition}`, session, fence, replaces: 0 }
  }

  /** Call it before a lost tenure forgets its predecessors. Its last writes would otherwise fence those that still run. */
  freeze(): void {
    this.last = this.holder
  }

  introduce(fences: Fences | undefined, timeout: number): Effect.Effect<Introduction | undefined, "Unreachable"> {
    // without a lease, no other node can use the store
    if (this.tenure.cutoff === Infinity || this.isLost) return Effect.succeed(undefined)
    const { holder } = this
    const theirs = fences?.get(holder.service)
    const introduction = { holder, isNews: (theirs?.revision ?? 0) < holder.fence.revision }
    if (theirs === undefined || admits(theirs, holder.session)) return Effect.succeed(introduction)

    // The machine knows a later tenure. If the store does not, it was reset or restored, and that fence must go.
    const read = Microtask.callback<Introduction>((resume) =>
      this.readEpoch((epoch) => {
        const isForeign = theirs.revision >= sessionOf(epoch + 1)
        resume(
          Effect.succeed(isForeign ? { holder: { ...holder, replaces: theirs.revision }, isNews: true } : introduction)
        )
      })
    )
    return Effect.raceFirst(read, Effect.andThen(Durations.sleep(timeout), Effect.fail("Unreachable" as const)))
  }

  /** The ids of a tenure share it, so none can delay its end or give it up. */
  beginWrite(): () => void {
    return () => {}
  }

  lose(): void {}
}
