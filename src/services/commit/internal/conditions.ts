/**
 * Lasting conditions, which are both in the log and in the health of the node.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as ObservedLog from "../../../fibers/ObservedLog.js"
import { CurrentProblems } from "../../../node/internal/Problems.js"

/** `undefined` says that the condition has ended. */
export const setProblem = (key: string, text: string | undefined): Effect.Effect<void> =>
  Effect.map(CurrentProblems, (problems) => problems.set(key, text))

export const warnOf = (key: string, text: string): Effect.Effect<void> =>
  Effect.andThen(setProblem(key, text), ObservedLog.warning(text))
