/**
 * The simulated network. There is a link for every ordered pair of nodes. It is FIFO unless a message is reordered. A
 * message is lost if its link is cut when it is sent or when it arrives.
 *
 * @internal
 */
import type { Choice } from "../../../core/Choice.js"
import { chance } from "../../../core/Choice.js"
import type { FaultPlan } from "../Faults.js"

/** Returns microseconds below 2^`octaves` ms. Each power of two is equally likely. */
export const anyDelay = (choice: Choice, octaves: number): number =>
  choice.below(1_000 * 2 ** (1 + choice.below(octaves, "octave")), "delay")

/** Applies the faults of a run to single messages. */
export class Links {
  /** The latest arrival on the link from i to j, at i * n + j. */
  // an array keeps small integers; with a Float64Array every time in the queue would be a boxed double
  private readonly latest: Array<number>
  private readonly delay: Choice
  private readonly dropping: Choice
  private readonly duplicating: Choice
  private readonly reordering: Choice
  private readonly slow: Choice

  constructor(
    private readonly size: number,
    private readonly plan: FaultPlan,
    private readonly longestDelay: number,
    private readonly counters: { reordered: number },
    choice: Choice
  ) {
    this.latest = Array.from({ length: size * size }, () => 0)
    this.delay = choice.fork("delay")
    this.dropping = choice.fork("drop")
    this.duplicating = choice.fork("duplicate")
    this.reordering = choice.fork("reorder")
    this.slow = choice.fork("slowLink")
  }

  drops(): boolean {
    return this.plan.drop > 0 && chance(this.dropping, "drop")
  }

  duplicates(): boolean {
    return this.plan.duplicate > 0 && chance(this.duplicating, "duplicate")
  }

  /** Returns the latency of a message that is sent at `now`, in microseconds. */
  latency(from: number, to: number, now: number, isCalm: boolean): number {
    const link = from * this.size + to
    const { plan } = this
    let arrival = now + Math.min(200 + this.delay.below(5_000, "delay"), this.longestDelay)
    if (!isCalm && plan.slowLink > 0 && chance(this.slow, "slowLink")) arrival += this.slow.below(1_000_000, "slow")
    if (!isCalm && plan.anyOrder > 0) arrival += anyDelay(this.slow, this.slow.below(4, "late") === 3 ? 10 : 5)
    const last = this.latest[link]!
    if (arrival <= last) {
      if (!isCalm && plan.reorder > 0 && chance(this.reordering, "reorder")) {
        this.counters.reordered++
        return arrival - now
      }
      arrival = last + 1
    }
    this.latest[link] = arrival
    return arrival - now
  }
}
