/**
 * Holds back what a node has executed until the log has its outcome (`Outcomes.ts`).
 *
 * @internal
 */
import type { Versioned } from "../batch.js"
import type { Outcomes } from "./Outcomes.js"

interface Executed<S> {
  readonly applied: number
  readonly machine: Versioned<S>
}

export class Recorder<S> {
  /** The events for watchers and for the comparison of states, in the order of the log. */
  private events: Array<{ readonly index: number; readonly show: () => void }> = []
  /** What callers could see when the node was overruled. The node goes back further, and they must not. */
  private floor: Executed<S> | undefined

  constructor(private readonly outcomes: Outcomes, private readonly state: () => Executed<S> | undefined) {}

  /** The latest state that callers may see. */
  get shown(): Executed<S> | undefined {
    if (this.outcomes.confirmations.isSuspect) return undefined
    const [state, first] = [this.state(), this.outcomes.firstHidden]
    const recorded = state === undefined || first === undefined || first.index > state.applied
      ? state
      : { applied: first.index - 1, machine: first.before as Versioned<S> } // a state of this machine
    if (recorded === undefined || this.floor === undefined) return recorded
    if (recorded.applied < this.floor.applied) return this.floor
    if (!this.outcomes.isOverruled && recorded.applied > this.floor.applied) this.floor = undefined
    return recorded
  }

  /** The same for readers, who wait during the vote on a migration. They expect the new type, and a state on disk has changed in place. */
  get readable(): Executed<S> | undefined {
    const { shown } = this
    return shown?.machine.version === this.state()?.machine.version ? shown : undefined
  }

  get isHolding(): boolean {
    return this.events.length > 0 || this.floor !== undefined
  }

  /** Calls `show` as soon as the batches up to this index are recorded. */
  hold(index: number, show: () => void): void {
    this.events.push({ index, show })
  }

  /** Drops the events from this index on, because the node will execute their batches again. */
  forgetFrom(index: number): void {
    this.floor = this.shown ?? this.floor
    this.events = this.events.filter((event) => event.index < index)
  }

  /** A snapshot has replaced the log up to this index, so the node cannot learn whether its own outcomes there were the true ones. */
  skipTo(index: number): void {
    const first = this.outcomes.unrecorded[0]?.index ?? Infinity
    this.events = this.events.filter((event) => event.index < first || event.index > index)
    this.outcomes.confirmations.forgetBetween(first, index)
    this.outcomes.keepUnrecorded((one) => one.index > index)
  }

  /** The same for a checkpoint of PBFT. It may also replace a state that was wrong, and the node then executes later batches again. */
  replaceAt(index: number): void {
    this.events = []
    this.skipTo(index)
  }

  /** Shows the events that are recorded now. */
  advance(): void {
    const applied = this.shown?.applied ?? 0
    const held = this.events.findIndex(({ index }) => index > applied)
    for (const { show } of this.events.splice(0, held < 0 ? this.events.length : held)) show()
  }
}
