import * as Clock from "effect/Clock"
import type * as Effect from "effect/Effect"
import { extendTestClock } from "../fibers/testClock.js"

export * from "effect/Clock"
/** In Effect 3 this clock never goes back. */
export { monotonicTimeNanos as currentTimeNanos } from "effect/Clock"
export { sleep } from "effect/Effect"

export const clockWith = <A, E, R>(use: (clock: Clock.Clock) => Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Clock.clockWith((clock) => {
    extendTestClock(clock)
    return use(clock)
  })

export const make = (): Clock.Clock => Clock.Clock.defaultValue()
