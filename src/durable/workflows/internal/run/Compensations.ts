/** Notes which step each compensation undoes, and how it ends. After a retry, it skips those that have succeeded. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import type { Origin } from "../../../actors/internal/step/Origin.js"
import { type Compensation, isSleep, keys, queuePrefix } from "../execution/data.js"
import { type Finalizer, intercept } from "../finalizers.js"
import type { Trace } from "./History.js"
import type { Run } from "./Run.js"
import type { Use } from "./Uses.js"

const isStep = (key: string): boolean =>
  (/^(activity|child|start) /.test(key) && !isSleep(key)) || key.startsWith(keys.deferred(queuePrefix))

export class Compensations {
  /** The activity whose compensation is running. */
  step: Use | undefined = undefined
  private readonly ended: Array<Compensation> = []
  /** The last step among the first `turns` turns, and the number of finalizers that were added since. */
  private last: { turns: number; step: Trace | undefined; count: number } = { turns: 0, step: undefined, count: 0 }

  /** The latest compensation of each use, by its name and by the number of those that were added after its result. */
  private readonly ofUses = new Map<string, Finalizer>()
  private readonly counts = new WeakMap<object, number>()

  /** `origin` is that of the calls which compensations make outside of activities. */
  constructor(private readonly run: Run, private readonly origin: Origin) {
    // `withCompensation` adds its finalizer in an uninterruptible region, and `Workflow.addFinalizer` does not
    intercept(
      run.setup.instance.scope,
      (finalizer, isInterruptible) => isInterruptible ? this.watch(finalizer, false) : this.oncePerUse(finalizer)
    )
  }

  /** The attempts of a use share their keys, so they have one effect. The last one's compensation runs in the place of the first. */
  private oncePerUse(compensation: Finalizer): Finalizer {
    const { counts, ofUses, run: { history, isEnding, uses: { lastStep } } } = this
    if (lastStep === undefined || isEnding || !history.hasPresentRules) return this.watch(compensation, true)
    this.run.assertOwnName(lastStep.use, undefined)
    const count = counts.get(lastStep) ?? 0
    counts.set(lastStep, count + 1)
    const key = `${count} ${lastStep.name}`
    const isRepeated = ofUses.has(key)
    ofUses.set(key, compensation)
    return isRepeated ? () => Effect.void : this.watch((exit) => ofUses.get(key)!(exit), true)
  }

  /** Names the running finalizer, in the same way in each replay. */
  get label(): string {
    return this.origin.part
  }

  /** The fields of `End` for an execution that has failed. */
  get report(): { readonly needsAttention: boolean; readonly compensations?: ReadonlyArray<Compensation> } {
    const { ended: compensations, run: { setup: { link } } } = this
    const fits = JSON.stringify(compensations).length <= link.line.maxValueBytes / 2
    return { needsAttention: compensations.some(({ hasFailed }) => hasFailed), ...fits && { compensations } }
  }

  /** Returns the turns that the body has taken after this many. */
  private turnsSince(taken: number): ReadonlyArray<Trace> {
    return this.run.history.turns.slice(taken, this.run.turns.taken)
  }

  /** A result has its final position only when it is stored, which may be after its compensation was added. */
  private positionOf({ key, position }: Trace): number {
    return this.run.history.results.get(key)?.position ?? position
  }

  private watch(finalizer: Finalizer, isCompensation: boolean): Finalizer {
    const { last, origin, run, run: { history, turns } } = this
    const step = this.turnsSince(last.turns).findLast(({ key }) => isStep(key)) ?? last.step
    const use = isCompensation ? run.uses.lastStep?.use : undefined
    const index = step === last.step ? last.count : 0
    this.last = { turns: turns.taken, step, count: index + 1 }
    return (exit) =>
      Effect.suspend(() => {
        if (!run.isEnding) return finalizer(exit)
        const after = step === undefined ? -1 : this.positionOf(step)
        this.step = use
        run.uses.beginFinalizer(origin.part = `finalizer ${after}.${index}`)
        const earlier = history.compensated.find((one) => one.after === after && one.index === index)
        if (earlier !== undefined) return Effect.sync(() => this.ended.push(earlier))
        const { taken } = turns
        const calls = origin.changes
        return Effect.onExit(Effect.suspend(() => finalizer(exit)), (result) =>
          Effect.sync(() =>
            this.ended.push({
              after,
              index,
              undoes: isCompensation && exit._tag === "Failure",
              results: this.turnsSince(taken).map((turn) => this.positionOf(turn)),
              hasCalls: origin.changes > calls,
              hasFailed: result._tag === "Failure" && Cause.hasDies(result.cause)
            })
          ))
      })
  }
}
