/**
 * The time for which the store has held up a step. A quick read counts as work of the handler, so that one that reads forever
 * still crashes.
 */
import type { Environment } from "../partition/Environment.js"

/** A read is slow from this time on, or from this share of the timeout. */
const slowMillis = 250
const share = 0.1

export class Stalls {
  private readonly open = new Set<(hasValue: boolean) => void>()
  private millis = 0
  /** Reads may overlap. */
  private countedUntil = -Infinity

  constructor(private readonly env: Environment, private readonly timeout: number) {}

  /** Call it when a step begins. */
  reset(): void {
    if (this.open.size > 0) this.open.clear()
    this.millis = 0
  }

  /** Call it when a read begins, and its result when that ends. */
  begin(): (hasValue: boolean) => void {
    const { reads, reads: { failures }, tasks } = this.env
    const beganAt = tasks.now()
    const end = (hasValue: boolean): void => {
      if (!this.open.delete(end)) return
      const now = tasks.now()
      if (!hasValue && reads.failures > failures) this.millis = Infinity
      if (now - beganAt < Math.min(slowMillis, share * this.timeout)) return
      this.millis += now - Math.max(beganAt, this.countedUntil)
      this.countedUntil = now
    }
    this.open.add(end)
    return end
  }

  /** Whether the step that has ended might have been in time with a healthy store. */
  explainTimeout(): boolean {
    for (const end of this.open) end(false)
    return this.millis >= share * this.timeout
  }
}
