import * as Effect from "effect/Effect"
import * as Scheduler from "effect/Scheduler"
import { hasDefaultScheduler, microtasks } from "./resumption.js"

export interface Gate {
  isOpen(): boolean
  defer(task: () => void): void
}

/** A fiber continues on the stack of the code that resumes it, so it must yield before its first operation. */
export const paced = <A, E, R>(effect: Effect.Effect<A, E, R>, gate: Gate): Effect.Effect<A, E, R> =>
  Effect.withFiber((parent) => {
    const inner = parent.cache.scheduler
    const isDefault = hasDefaultScheduler(parent)
    return Effect.provideService(effect, Scheduler.Scheduler, {
      executionMode: inner.executionMode,
      shouldYield: (fiber) => inner.shouldYield(fiber) || (fiber.currentOpCount <= 1 && !gate.isOpen()),
      makeDispatcher: () => {
        const dispatcher = isDefault ? microtasks : inner.makeDispatcher()
        return {
          scheduleTask: (task, ...rest) =>
            dispatcher.scheduleTask(() => gate.isOpen() ? task() : gate.defer(task), ...rest),
          flush: () => dispatcher.flush()
        }
      }
    })
  })
