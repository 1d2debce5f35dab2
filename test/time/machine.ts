/**
 * The clocks of a machine, which a test controls. The time of day can be set, and the monotonic time only advances.
 * Timers are those of Node: one of more than 2^31 - 1 ms never ends.
 */
import type * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as OldClock from "../old/Clock.js"
import { settle } from "../virtualTime.js"

export interface Machine {
  readonly clock: Clock.Clock
  /** Sets the time of day forward, or back by a negative number of milliseconds. */
  readonly setForward: (millis: number) => Effect.Effect<void>
  /** Lets time pass: every timer that is due meanwhile ends at its time. */
  readonly pass: (duration: Duration.Input) => Effect.Effect<void>
}

export const machine = (): Machine => {
  let steady = 0
  let timeOfDay = 1_700_000_000_000
  const timers = new Set<{ readonly due: number; readonly end: () => void }>()
  const nanos = () => BigInt(Math.round(steady * 1e6))
  const clock: Clock.Clock = {
    [OldClock.ClockTypeId]: OldClock.ClockTypeId,
    unsafeCurrentTimeMillis: () => timeOfDay,
    unsafeCurrentTimeNanos: nanos,
    currentTimeMillis: Effect.sync(() => timeOfDay),
    currentTimeNanos: Effect.sync(nanos),
    sleep: (duration) =>
      Effect.callback<void>((resume) => {
        const millis = Duration.toMillis(duration)
        const timer = { due: steady + millis, end: () => resume(Effect.void) }
        if (millis < 2 ** 31) timers.add(timer)
        return Effect.sync(() => timers.delete(timer))
      })
  }
  const pass = (until: number): Effect.Effect<void> =>
    Effect.suspend(() => {
      const due = [...timers].filter((timer) => timer.due <= until).toSorted((a, b) => a.due - b.due)[0]
      const now = due?.due ?? until
      timeOfDay += now - steady
      steady = now
      if (due === undefined) return Effect.void
      timers.delete(due)
      due.end()
      return Effect.andThen(settle, pass(until))
    })
  return {
    clock,
    setForward: (millis) =>
      Effect.sync(() => {
        timeOfDay += millis
      }),
    pass: (duration) => Effect.andThen(settle, Effect.suspend(() => pass(steady + Duration.toMillis(duration))))
  }
}
