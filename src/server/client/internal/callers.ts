/** Effect 4 resumes a fiber on the stack of the caller, so the callers of a batch need no internals. */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { dispatcherOf, hasDefaultScheduler } from "../../../fibers/resumption.js"

type Answer = Effect.Effect<unknown, unknown>

/** Resumes a waiting fiber through its scheduler. */
export interface Resume {
  (effect: Answer): void
  readonly here: (effect: Answer) => void
}

/** The parts of Effect's fiber class that this file uses in addition to the public interface. */
export type Caller = Fiber.Fiber<unknown, unknown>

/** Returns the running fiber. Call it in the function that `park` is given. */
export const currentCaller = (): Caller => Fiber.getCurrent()!

/** Suspends the current fiber until it is resumed or interrupted, as `Effect.async` does. */
export const park = <A, E>(register: (resume: Resume) => void): Effect.Effect<A, E> =>
  Effect.callback<unknown, unknown>((here) => {
    const caller = currentCaller()
    const resume = (effect: Answer) => dispatcherOf(caller).scheduleTask(() => here(effect), 0)
    resume.here = here
    register(resume)
  }) as Effect.Effect<A, E>

/**
 * Runs a parked fiber until it waits again. All unusual cases are left to the scheduler: the fiber was interrupted, it
 * cannot be interrupted, or it has a scheduler of its own, such as that of a test.
 */
export const resumeHere = (caller: Caller, resume: Resume, effect: Answer): void => {
  if (!hasDefaultScheduler(caller)) return resume(effect)
  try {
    resume.here(effect)
  } catch (error) {
    // an observer of the fiber has thrown: the other callers of the batch still get their answers
    void Promise.reject(error)
  }
}
