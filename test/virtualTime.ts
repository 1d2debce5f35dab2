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
  next(48) // under a TestClock each task takes a turn
})

/** Moves the time. */
export const adjust: typeof TestClock.adjust = TestClock.adjust

/** Runs an effect while virtual time advances in steps of `step` milliseconds. */
export const going = <A, E, R>(effect: Effect.Effect<A, E, R>, step = 10): Effect.Effect<A, E, R> =>
  Effect.raceFirst(effect, Effect.forever(TestClock.adjust(step)))
