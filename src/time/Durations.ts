/**
 * Durations, for everything that runs on Effect: measured on a clock that is never set back, and waited for however
 * long they are.
 *
 * `Clock.currentTimeMillis` is the time of day, which people and time servers set; `setTimeout` takes at most 2^31 - 1
 * ms, and the live Clock of Effect never ends a longer `sleep`. Both functions here follow the Clock of the fiber, so a
 * `TestClock` and the deterministic runtime drive them.
 *
 * @internal
 */
import * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import { clampedMillis } from "../fibers/clamping.js"
import * as Microtask from "../fibers/Microtask.js"
import { settlingClock } from "../fibers/testClock.js"
import * as Clocks from "./Clocks.js"

/** The longest wait of one timer, in milliseconds: a little less than 25 days. */
const longestTimer = 2 ** 31 - 1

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

const forever: Effect.Effect<void> = Microtask.callback<void>((_resume) => {})

const sleepOn = (clock: Clock.Clock, millis: number): Effect.Effect<void> =>
  millis <= longestTimer
    ? clock.sleep(Duration.millis(millis))
    : millis === Infinity
    ? forever
    : Effect.flatMap(clock.sleep(Duration.millis(longestTimer)), () => sleepOn(clock, millis - longestTimer))

/**
 * `Effect.sleep` for any duration. An infinite one never ends; a negative one or NaN ends at once.
 *
 * @internal
 */
export const sleep = (duration: Duration.Input): Effect.Effect<void> =>
  Effect.clockWith((clock) => sleepOn(clock, clampedMillis(duration)))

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

const clockOf = (clock: Clock.Clock, millis: () => number): Clock.Clock => {
  const own = Clocks.make(
    millis,
    () => clock.monotonicTimeNanosUnsafe(),
    (duration) => sleepOn(clock, clampedMillis(duration))
  )
  return derivedFrom(clock, own)
}

/**
 * Runs an effect whose `Effect.sleep`, `Effect.timeout` and `Schedule` may be of any length. `Schedule.cron` follows
 * the time of day.
 *
 * @internal
 */
export const patiently = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.clockWith((clock) =>
    Effect.provideService(effect, Clock.Clock, clockOf(clock, () => clock.currentTimeMillisUnsafe()))
  )

/**
 * `patiently`, on a clock that is never set back: for retries, and for schedules whose limit is a duration
 * (`Schedule.upTo`).
 *
 * @internal
 */
export const steadily = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.clockWith((clock) =>
    Effect.provideService(
      effect,
      Clock.Clock,
      clockOf(clock, () => Number(clock.monotonicTimeNanosUnsafe() / 1_000_000n))
    )
  )
