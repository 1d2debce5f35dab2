/**
 * Durations, measured on a clock that is never set back. `Clock.currentTimeMillis` is the time of day, which people and
 * time servers set. All functions here follow the Clock of the fiber, so a `TestClock` and the deterministic runtime drive them.
 *
 * @internal
 */
import * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import { clampedMillis } from "../fibers/clamping.js"
import { settlingClock } from "../fibers/testClock.js"
import * as Clocks from "./Clocks.js"

/**
 * Reads a clock that is never set back, in milliseconds. Only differences between two readings of the same function
 * have a meaning.
 *
 * @internal
 */
export const stopwatch = (clock: Clock.Clock): () => number => {
  const begin = clock.monotonicTimeNanosUnsafe()
  return () => Number(clock.monotonicTimeNanosUnsafe() - begin) / 1e6
}

/** `stopwatch` of the fiber's Clock. */
export const makeStopwatch: Effect.Effect<() => number> = Effect.map(settlingClock, stopwatch)

const sleepOn = (clock: Clock.Clock, duration: Duration.Input): Effect.Effect<void> => {
  const millis = clampedMillis(duration)
  return millis === Infinity ? Effect.never : clock.sleep(Duration.millis(millis))
}

/**
 * `Effect.sleep` that sets no timer for an infinite duration, and counts a negative one or NaN as 0.
 *
 * @internal
 */
export const sleep = (duration: Duration.Input): Effect.Effect<void> =>
  Effect.clockWith((clock) => sleepOn(clock, duration))

/** Whether only a test moves the time of this clock. */
export const isTestClock = (clock: Clock.Clock): boolean =>
  "isManual" in clock || Clocks.asTestClock(clock) !== undefined

/**
 * Returns `own`, which sleeps on `clock`. If that is a TestClock, `own` then counts as one too.
 *
 * @internal
 */
export const derivedFrom = (clock: Clock.Clock, own: Clock.Clock): Clock.Clock =>
  isTestClock(clock) ? Object.assign(own, { isManual: true }) : own

/**
 * Runs an effect on a clock whose time of day is never set back: for retries, and for schedules whose limit is a
 * duration (`Schedule.upTo`).
 *
 * @internal
 */
export const steadily = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.clockWith((clock) => {
    const nanos = () => clock.monotonicTimeNanosUnsafe()
    const steady = Clocks.make(() => Number(nanos() / 1_000_000n), nanos, (duration) => sleepOn(clock, duration))
    return Effect.provideService(effect, Clock.Clock, derivedFrom(clock, steady))
  })
