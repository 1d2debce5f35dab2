/** Resumes the fibers that wait for a batch. `Effect.callback` runs a fiber on the stack of the code that resumes it. */
import type * as Effect from "effect/Effect"
import type * as Fiber from "effect/Fiber"
import { dispatcherOf, hasDefaultScheduler } from "../../../fibers/resumption.js"

type Answer = Effect.Effect<unknown, unknown>

/** A fiber that waits in `Effect.callback`. */
export interface Caller {
  readonly fiber: Fiber.Fiber<unknown, unknown>
  readonly resume: (answer: Answer) => void
}

/** Continues a caller in a task of its own. */
export const resumeLater = ({ fiber, resume }: Caller, answer: Answer): void =>
  dispatcherOf(fiber).scheduleTask(() => resume(answer), 0)

/** Runs a caller until it waits again. One that has a scheduler of its own, such as that of a test, is left to that. */
export const resumeHere = (caller: Caller, answer: Answer): void => {
  if (!hasDefaultScheduler(caller.fiber)) return resumeLater(caller, answer)
  try {
    caller.resume(answer)
  } catch (error) {
    // an observer of the fiber has thrown: the other callers of the batch still get their answers
    void Promise.reject(error)
  }
}
