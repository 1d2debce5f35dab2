/** The members of a Clock, which have other names in Effect 4. */
import * as Clock from "effect/Clock"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type * as TestClock from "effect/TestClock"

/** Returns the time of day in milliseconds. */
export const timeOfDay = (clock: Clock.Clock): number => clock.unsafeCurrentTimeMillis()

/** Returns the nanoseconds of a clock that is never set. Only differences have a meaning. */
export const monotonic = (clock: Clock.Clock): bigint => clock.unsafeCurrentTimeNanos()

export const make = (
  millis: () => number,
  nanos: () => bigint,
  sleep: (duration: Duration.Duration) => Effect.Effect<void>
): Clock.Clock => ({
  [Clock.ClockTypeId]: Clock.ClockTypeId,
  unsafeCurrentTimeMillis: millis,
  unsafeCurrentTimeNanos: nanos,
  currentTimeMillis: Effect.sync(millis),
  currentTimeNanos: Effect.sync(nanos),
  sleep
})

/** Returns undefined for a Clock that is no TestClock. `sleeps` has the times at which the sleeps end. */
export const asTestClock = (clock: Clock.Clock) =>
  "setTime" in clock && "sleeps" in clock ? clock as TestClock.TestClock : undefined

/** `setTime` of a TestClock without its three real timers before each step. The caller must wait for the fibers itself. */
export const setTimeAtOnce = (clock: TestClock.TestClock, millis: number): Effect.Effect<void> =>
  Object.create(clock, { awaitSuspended: { value: () => Effect.void } }).setTime(millis)
