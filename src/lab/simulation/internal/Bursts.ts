/**
 * Decides which events get a fault. A burst is a number of consecutive steps in which faults are dense. Bursts begin at
 * the first requests of clients, and otherwise after gaps that count steps and grow with the run. So a run of twenty steps
 * has faults, and a long one still makes progress.
 *
 * @internal
 */
import type { Choice } from "../../../core/Choice.js"
import { chance } from "../../../core/Choice.js"
import type { FaultPlan } from "../Faults.js"

const kinds = [
  "burstCrash",
  "burstCrashBroadcast",
  "burstRestart",
  "burstHoldLink",
  "burstHoldCompeting",
  "burstHoldNode",
  "burstHoldBroadcast",
  "burstHoldAnswers",
  "burstClockJump",
  "burstDrop",
  "burstDuplicate"
] as const satisfies ReadonlyArray<keyof FaultPlan>

/** The steps of a burst. */
const length = 48

/** The number of requests that begin a burst. */
const firstRequests = 8

/** @internal */
export class Bursts {
  private steps = 0
  private requests = 0
  /** The step at which the present burst ends, and that at which the next one begins. */
  private ends = 0
  private begins = Infinity

  constructor(private readonly plan: FaultPlan, private readonly choice: Choice) {
    if (!kinds.some((kind) => plan[kind] > 0)) return
    this.begins = choice.below(2, "late") === 0 ? 0 : choice.below(length, "first")
    if (this.begins === 0) this.begin()
  }

  step(): void {
    if (++this.steps >= this.begins) this.begin()
  }

  request(): void {
    if (this.begins !== Infinity && this.requests++ < firstRequests) this.ends = this.steps + length
  }

  /** Ends all bursts. */
  end(): void {
    this.ends = 0
    this.begins = Infinity
  }

  /** If the present event gets this fault, returns the stream for the details of the fault. */
  strikes(kind: (typeof kinds)[number]): Choice | undefined {
    if (this.steps >= this.ends || this.plan[kind] === 0) return undefined
    const own = this.choice.fork(kind)
    return chance(own, kind) ? own.fork("details") : undefined
  }

  private begin(): void {
    this.ends = this.steps + length
    this.begins = this.ends + this.choice.fork("gaps").below(this.ends, "gap")
  }
}
