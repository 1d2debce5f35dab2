/**
 * Virtual time that passes without waiting for the real one, and the turns of the event loop in which what it woke
 * runs.
 */
import * as Effect from "effect/Effect"
import * as TestClock from "effect/testing/TestClock"

/** One turn of the event loop, for deliveries by microtask. */
export const turn: Effect.Effect<void> = Effect.callback((resume) => {
  setImmediate(() => resume(Effect.void))
})

/** Lets everything that is ready run to its end: some turns of the event loop, no time. */
export const settle: Effect.Effect<void> = Effect.callback((resume) => {
  const next = (left: number) => left === 0 ? resume(Effect.void) : void setImmediate(next, left - 1)
  next("forkChild" in Effect ? 48 : 8) // under the TestClock of Effect 4 each task takes a turn
})

/**
 * Before it wakes a fiber, the clock of Effect forks a watchdog, compares snapshots of the supervised fibers, and lets
 * three timers of a real millisecond pass. That was most of the time of a test that moves the clock often.
 */
const quick = TestClock.testClockWith((clock) =>
  Effect.sync(() => Object.assign(clock, { awaitSuspended: () => settle }))
)

/** Moves the time. */
export const adjust: typeof TestClock.adjust = (duration) => Effect.andThen(quick, TestClock.adjust(duration))

/** Runs an effect while virtual time advances in steps of `step` milliseconds. */
export const going = <A, E, R>(effect: Effect.Effect<A, E, R>, step = 10): Effect.Effect<A, E, R> =>
  Effect.andThen(quick, Effect.raceFirst(effect, Effect.forever(TestClock.adjust(step))))
