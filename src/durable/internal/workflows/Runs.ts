/**
 * The runs of one registered body. A program closes the layers of its workflows, and the services that only they use, before its
 * node. An activity that ran on would fail for a closed connection, and its workflow would then undo valid work. So the layer
 * closes only when its runs have left, as they do at a handover.
 */
import * as Effect from "effect/Effect"
import * as Fibers from "../../../edition/Fibers.js"
import * as Standstill from "../../../time/Standstill.js"

export interface Leaver {
  /** Lets running activities end, and begins no further one. */
  leave(): void
  /** Abandons the run at once. */
  cut(): void
}

export class Runs {
  private readonly all = new Map<Leaver, { readonly patience: number }>()
  private onEmpty: (() => void) | undefined = undefined

  /** Counts a run until its effect ends. It gets `patience` milliseconds to leave. */
  include<A, E, R>(run: Leaver, patience: number, effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    this.all.set(run, { patience })
    return Effect.ensuring(
      effect,
      Effect.sync(() => {
        this.all.delete(run)
        if (this.all.size === 0) this.onEmpty?.()
      })
    )
  }

  /** Does not wait for the finalizers of runs that it has cut, because those can record nothing. */
  readonly close: Effect.Effect<void> = Effect.suspend(() => {
    const [first] = this.all.values()
    if (first === undefined) return Effect.void
    for (const run of this.all.keys()) run.leave()
    const empty = Effect.async<void>((resume) => {
      if (this.all.size === 0) resume(Effect.void)
      else this.onEmpty = () => resume(Effect.void)
    })
    const wait = Effect.raceFirst(
      Effect.interruptible(empty),
      Effect.interruptible(Standstill.deadline(first.patience))
    )
    // the closing fiber may have been interrupted, so the race needs one of its own
    return Effect.forkDaemon(wait).pipe(
      Effect.flatMap(Fibers.exitOf),
      Effect.map(() => this.all.forEach((_, run) => run.cut()))
    )
  })
}
