/** Lets a gate put off the fibers of an effect when they continue after a wait. Effect 4 has another Scheduler. */
import * as Effect from "effect/Effect"
import * as FiberRef from "effect/FiberRef"

export interface Gate {
  /** Whether a fiber may continue now. */
  isOpen(): boolean
  /** Runs a task later. The gate is open meanwhile. */
  defer(task: () => void): void
}

export const paced = <A, E, R>(effect: Effect.Effect<A, E, R>, gate: Gate): Effect.Effect<A, E, R> =>
  Effect.locallyWith(effect, FiberRef.currentScheduler, (inner) => ({
    shouldYield: (fiber) => inner.shouldYield(fiber),
    scheduleTask: (task, priority, fiber) =>
      inner.scheduleTask(() => gate.isOpen() ? task() : gate.defer(task), priority, fiber)
  }))
