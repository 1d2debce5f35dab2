/**
 * The clocks of a machine, which a test controls. The time of day can be set, and the monotonic time only advances.
 */
import type * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Clocks from "synod/time/Clocks"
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
  const clock = Clocks.make(() => timeOfDay, nanos, (duration) =>
    Effect.callback<void>((resume) => {
      const timer = { due: steady + Duration.toMillis(duration), end: () => resume(Effect.void) }
      timers.add(timer)
      return Effect.sync(() => timers.delete(timer))
    }))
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
