/** The limit and the delays of restarts, for one actor or for a group. */
import type * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Durations from "../../time/Durations.js"
import { driverOf, type ScheduleDriver } from "../../time/ScheduleDriver.js"
import { Ring } from "./Ring.js"
import type { Supervision } from "./types.js"

type Limits = Omit<Supervision, "decide">

export class Restarts {
  /** The times of the crashes within the last period. */
  private readonly crashes = new Ring<number>()
  private driver: ScheduleDriver<unknown, Cause.Cause<unknown>> | undefined = undefined
  /** When the last restart was complete. Undefined during a restart, whose backoff and `initial` are no quiet time. */
  private runningSince: number | undefined = undefined

  constructor(private readonly limits: Limits, private readonly now: () => number) {}

  /** Counts a crash. Returns whether it is within the limit. */
  allows(): boolean {
    const { crashes, limits } = this
    const now = this.now()
    crashes.push(now)
    while (crashes.length > 1 && now - crashes.peek()! >= limits.periodMillis) crashes.shift()
    return crashes.length <= limits.intensity
  }

  /** Begins a restart. The backoff starts again if the actor ran for a whole period. */
  begin(): void {
    const { runningSince } = this
    if (runningSince !== undefined && this.now() - runningSince >= this.limits.periodMillis) this.driver = undefined
    this.runningSince = undefined
  }

  /** Waits for the next delay of the backoff. Returns false if its Schedule has ended. */
  delay(cause: Cause.Cause<unknown>): Effect.Effect<boolean> {
    return Effect.gen({ self: this }, function*() {
      if (this.limits.backoff === undefined) return true
      this.driver ??= yield* driverOf(this.limits.backoff)
      return (yield* Effect.exit(Durations.steadily(this.driver.next(cause))))._tag === "Success"
    })
  }

  complete(): void {
    this.runningSince = this.now()
  }
}
