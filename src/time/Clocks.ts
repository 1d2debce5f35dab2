/** Clocks of our own, and the parts of a TestClock. */
import type * as Clock from "effect/Clock"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type * as TestClock from "effect/testing/TestClock"

/** Makes a Clock from its time of day in milliseconds, and its monotonic time in nanoseconds. */
export const make = (
  millis: () => number,
  nanos: () => bigint,
  sleep: (duration: Duration.Duration) => Effect.Effect<void>
): Clock.Clock => {
  const nanosOfDay = () => BigInt(Math.round(millis())) * 1_000_000n
  return {
    currentTimeMillisUnsafe: millis,
    currentTimeNanosUnsafe: nanosOfDay,
    monotonicTimeNanosUnsafe: nanos,
    currentTimeMillis: Effect.sync(millis),
    currentTimeNanos: Effect.sync(nanosOfDay),
    monotonicTimeNanos: Effect.sync(nanos),
    sleep
  }
}

/** Returns undefined for a Clock that is no TestClock. `sleeps` has the times at which the sleeps end. */
export const asTestClock = (clock: Clock.Clock) => {
  if (!("setTime" in clock && "stateUnsafe" in clock)) return undefined
  const { setTime, stateUnsafe } = clock as TestClock.TestClock
  return { setTime, sleeps: Effect.sync(() => stateUnsafe().sleeps.map(([end]) => end)) }
}
