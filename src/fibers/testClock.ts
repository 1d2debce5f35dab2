/**
 * After it wakes a fiber, the TestClock waits only for the tasks that this fiber causes directly. Actors,
 * networks and disks continue in microtasks, so the time would run ahead of them.
 */
import type * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import { nextTurn } from "./resumption.js"

type Step = (...args: Array<unknown>) => Effect.Effect<void>

/** The private parts of a TestClock. */
interface Parts {
  /** Counts the tasks that are scheduled while it is set. */
  currentTracker: { pending: number } | undefined
  run: Step
  wake: Step
}

/** Work has ended after this number of turns of the event loop without a task. */
const quietTurns = 4

/** A fiber that never waits must not stop the time. */
const maxTurns = 1_000

const hasParts = (clock: object): clock is Parts => "currentTracker" in clock && "wake" in clock && "run" in clock

/** Makes a TestClock wait for all tasks before it moves. Other clocks remain as they are. */
export const extendTestClock = (clock: Clock.Clock): void => {
  if (!hasParts(clock) || Object.hasOwn(clock, "wake")) return
  const tracker = { pending: 0 }
  const quiet = Effect.callback<void>((resume) => {
    const look = (turns: number, idle: number): void => {
      clock.currentTracker = tracker
      if (idle === quietTurns || turns === maxTurns) return resume(Effect.void)
      nextTurn(() => look(turns + 1, tracker.pending === 0 ? idle + 1 : 0))
    }
    look(0, 0)
  })
  const { run, wake } = clock
  clock.run = (...args) => Effect.andThen(quiet, run.apply(clock, args))
  clock.wake = (...args) => Effect.andThen(wake.apply(clock, args), quiet)
}

/** The Clock of the fiber. If it is a TestClock, it waits for all tasks from now on. */
export const settlingClock: Effect.Effect<Clock.Clock> = Effect.clockWith((clock) => {
  extendTestClock(clock)
  return Effect.succeed(clock)
})
