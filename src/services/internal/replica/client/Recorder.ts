/**
 * Holds back what a node has executed until the log has its outcome (`../upgrade/outcomes.ts`), and proposes those outcomes.
 *
 * The node that has proposed a batch records it at once. It may have failed, or run a release that records nothing. So every other
 * node records the batch too, if it has waited in vain.
 *
 * @internal
 */
import type { Batch, Versioned } from "../batch.js"
import { controlBatch } from "../controlEntries.js"
import type { Outcomes } from "../upgrade/outcomes.js"

/** The time for which a node leaves the recording to others. */
const patienceMillis = 100

const maxOutcomesInEntry = 256

interface Executed<S> {
  readonly applied: number
  readonly machine: Versioned<S>
}

interface Port<S> {
  readonly state: () => Executed<S> | undefined
  readonly now: () => number
  /** Proposes a control entry. Returns undefined if that is not possible now. */
  readonly send: (entry: Batch<never>) => { readonly isDone: boolean } | undefined
}

export class Recorder<S> {
  /** The events for watchers, in the order of the log. */
  private events: Array<{ readonly index: number; readonly show: () => void }> = []
  private flight: { readonly isDone: boolean } | undefined
  /** The last index whose outcome this node has proposed. */
  private proposed = 0
  /** The oldest unrecorded batch, and since when this node has left it to others. */
  private oldest = { index: 0, since: 0 }

  constructor(private readonly outcomes: Outcomes, private readonly port: Port<S>) {}

  get hasWork(): boolean {
    return this.outcomes.unrecorded.length > 0
  }

  /** The latest state that callers may see. */
  get shown(): Executed<S> | undefined {
    const [state, first] = [this.port.state(), this.outcomes.unrecorded[0]]
    return state === undefined || first === undefined || first.index > state.applied
      ? state
      : { applied: first.index - 1, machine: first.before as Versioned<S> } // a state of this machine
  }

  /** Calls `show` as soon as the batches up to this index are recorded. */
  hold(index: number, show: () => void): void {
    this.events.push({ index, show })
  }

  /** A snapshot has replaced the log up to this index, so the node cannot learn whether its own outcomes there were the true ones. */
  skipTo(index: number): void {
    const first = this.outcomes.unrecorded[0]?.index ?? Infinity
    this.events = this.events.filter((event) => event.index < first || event.index > index)
    this.outcomes.keepUnrecorded((one) => one.index > index)
  }

  /** Call it when the node has executed entries, and from time to time while it `hasWork`. */
  advance(isAwaited: boolean): void {
    const { unrecorded } = this.outcomes
    const [applied, first] = [this.shown?.applied ?? 0, unrecorded[0]?.index]
    const ready = this.events.filter(({ index }) => index <= applied)
    this.events = this.events.filter(({ index }) => index > applied)
    for (const { show } of ready) show()
    if (first === undefined) return
    const now = this.port.now()
    if (this.oldest.index !== first || this.flight?.isDone === false) this.oldest = { index: first, since: now }
    if (this.flight?.isDone === false) return
    const isOverdue = now - this.oldest.since >= patienceMillis
    const due = unrecorded.filter(({ index }) =>
      isOverdue || ((isAwaited || this.outcomes.isAwaited) && index > this.proposed)
    )
      .slice(0, maxOutcomesInEntry)
    if (due.length === 0) return
    this.flight = this.port.send(controlBatch({ _tag: "Outcomes", outcomes: due }))
    if (this.flight !== undefined) this.proposed = due.at(-1)!.index
  }
}
