/**
 * Messages that have reached the end of their link, and wait there. A hold ends after some steps of the nodes, and at the
 * latest at its deadline, so it delays messages but never starves a link. Those of one link keep their order, unless
 * a hold covers a single message.
 *
 * @internal
 */
import type { Clock } from "./Timers.js"

interface Hold<M> {
  readonly covers: (message: M) => boolean
  stepsLeft: number
}

/** @internal */
export class Holds<M> {
  private holds: ReadonlyArray<Hold<M>> = []
  private waiting: Array<M> = []

  /** `deliver` is called again for each waiting message when something has changed. */
  constructor(private readonly clock: Clock, private readonly deliver: (message: M) => void) {}

  get isEmpty(): boolean {
    return this.holds.length === 0
  }

  add(covers: (message: M) => boolean, steps: number, micros: number): void {
    const hold = { covers, stepsLeft: steps }
    this.holds = [...this.holds, hold]
    this.clock.at(micros, () => this.end(hold))
  }

  covers(message: M): boolean {
    return this.holds.length > 0 && this.holds.some((hold) => hold.covers(message))
  }

  keep(message: M): void {
    this.waiting.push(message)
  }

  /** Keeps messages that had arrived before all others. */
  keepFirst(messages: ReadonlyArray<M>): void {
    this.waiting = [...messages, ...this.waiting]
  }

  /** Counts a step of any node. */
  step(): void {
    for (const hold of this.holds) if (--hold.stepsLeft === 0) this.clock.at(0, () => this.end(hold))
  }

  /** Ends all holds. */
  clear(): void {
    this.holds = []
    this.retry()
  }

  retry(): void {
    const { waiting } = this
    this.waiting = []
    for (const message of waiting) this.deliver(message)
  }

  private end(hold: Hold<M>): void {
    if (!this.holds.includes(hold)) return
    this.holds = this.holds.filter((other) => other !== hold)
    this.retry()
  }
}
