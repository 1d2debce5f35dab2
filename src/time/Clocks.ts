/** The members of a Clock, which have other names in Effect 4. */
import type * as Clock from "effect/Clock"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type * as TestClock from "effect/testing/TestClock"

/** Returns the time of day in milliseconds. */
export const timeOfDay = (clock: Clock.Clock): number => clock.currentTimeMillisUnsafe()

/** `currentTimeNanos` follows the time of day in Effect 4. */
export const monotonic = (clock: Clock.Clock): bigint => clock.monotonicTimeNanosUnsafe()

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

/** The TestClock of Effect 4 sets no real timers. */
export const setTimeAtOnce = (clock: Pick<TestClock.TestClock, "setTime">, millis: number): Effect.Effect<void> =>
  clock.setTime(millis)
