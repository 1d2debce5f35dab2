/** Effect 4 resumes a fiber on the stack of the caller, so the callers of a batch need no internals. */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { dispatcherOf, hasDefaultScheduler } from "../../../edition/resumption.js"

type Answer = Effect.Effect<unknown, unknown>

export interface Resume {
  (effect: Answer): void
  readonly here: (effect: Answer) => void
}

export type Caller = Fiber.Fiber<unknown, unknown>

export const currentCaller = (): Caller => Fiber.getCurrent()!

export const park = <A, E>(register: (resume: Resume) => void): Effect.Effect<A, E> =>
  Effect.callback<unknown, unknown>((here) => {
    const caller = currentCaller()
    const resume = (effect: Answer) => dispatcherOf(caller).scheduleTask(() => here(effect), 0)
    resume.here = here
    register(resume)
  }) as Effect.Effect<A, E>

export const resumeHere = (caller: Caller, resume: Resume, effect: Answer): void => {
  if (!hasDefaultScheduler(caller)) return resume(effect)
  try {
    resume.here(effect)
  } catch (error) {
    // an observer of the fiber has thrown: the other callers of the batch still get their answers
    void Promise.reject(error)
  }
}
