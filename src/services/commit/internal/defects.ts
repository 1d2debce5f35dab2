/**
 * The defects of participants, which the node turns into a vote or a retry.
 *
 * @internal
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Microtask from "../../../fibers/Microtask.js"

/**
 * Leaves a defect in a failed fiber that nobody joins. A simulation then fails for an assertion, and only warns of another
 * defect. It would fail for each defect in the log, although a participant may throw.
 */
export const reported = <A, E>(participant: string, call: Effect.Effect<A, E>): Effect.Effect<A, E> =>
  Effect.onError(call, (cause) =>
    Cause.hasDies(cause)
      ? Effect.asVoid(
        Microtask.forkDetach(Effect.fail(new Error(`the participant ${participant} has thrown`, { cause })))
      )
      : Effect.void)
