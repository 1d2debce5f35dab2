/**
 * The clock of the node under test. A TestClock takes milliseconds for each sleep that it ends, also for an interrupted
 * one, and does not wait for commits.
 */
import type * as Clock from "effect/Clock"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import { clampedMillis } from "../../../../fibers/clamping.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import * as Clocks from "../../../../time/Clocks.js"

interface Sleep {
  readonly due: number
  readonly end: () => void
}

export class ManualClock {
  readonly service: Clock.Clock
  /** In the order of their times, and then of their beginnings. */
  private sleeps: Array<Sleep> = []

  /** `onSleep` runs in the fiber that begins to sleep. */
  constructor(public now: number, onSleep: () => void) {
    const nanos = () => BigInt(Math.floor(this.now)) * 1_000_000n + BigInt(Math.round(this.now % 1 * 1e6))
    const sleep = (duration: Duration.Duration) =>
      Microtask.callback<void>((resume) => {
        const own = { due: this.now + clampedMillis(duration), end: () => resume(Effect.void) }
        this.sleeps.splice(this.sleeps.findLastIndex(({ due }) => due <= own.due) + 1, 0, own)
        onSleep()
        return Effect.sync(() => void (this.sleeps = this.sleeps.filter((other) => other !== own)))
      })
    this.service = Object.assign(Clocks.make(() => this.now, nanos, sleep), { isManual: true })
  }

  /** The time at which the next sleep ends. */
  get next(): number {
    return this.sleeps[0]?.due ?? Infinity
  }

  /** Ends the sleeps that are due. Returns whether there were any. */
  wake(): boolean {
    const due = this.sleeps.splice(0, this.sleeps.findLastIndex(({ due }) => due <= this.now) + 1)
    for (const { end } of due) end()
    return due.length > 0
  }
}
