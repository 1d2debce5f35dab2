/**
 * Lets accepted work wait while the consensus is unavailable or full.
 *
 * @effect/cluster does not wait. It forgets a reply that it could not store, while the caller still waits. And an error
 * of the storage inside a workflow becomes the final result of that workflow.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as HashSet from "effect/HashSet"
import { fiberIdClientInterrupt } from "effect/rpc/RpcServer"
import * as ObservedLog from "../../../fibers/ObservedLog.js"
import * as Durations from "../../../time/Durations.js"
import { OutcomeUnknown, Unavailable } from "../../consensus/ReplicatedStateMachine.js"

const firstPauseMillis = 200
const longestPauseMillis = 3_200

export const isUnknown = (error: Unavailable | OutcomeUnknown): boolean =>
  error._tag === "OutcomeUnknown" && error.reason !== "Stopped"

/** Whether the same command may succeed later. */
export const isTransient = (error: Unavailable | OutcomeUnknown): boolean =>
  isUnknown(error) || error.reason === "NoLeader" || error.reason === "Overloaded"

/** Whether the state has reached `maxStateBytes`. */
export const isFull = (error: Unavailable | OutcomeUnknown): boolean => error.reason === "Full"

/**
 * Repeats an operation until its error is permanent, or its entity stops. The package stores replies without
 * interruption, so this looks for an interruption itself. A caller that has left is no reason to give up the reply.
 */
export const whileRefused = <A, E extends { readonly cause: unknown }>(
  what: string,
  operation: Effect.Effect<A, E>
): Effect.Effect<A, E> => {
  const attempt = (pauseMillis: number): Effect.Effect<A, E> =>
    Effect.catch(operation, (error) =>
      Effect.gen(function*() {
        const { cause } = error
        const isTemporary = (cause instanceof Unavailable || cause instanceof OutcomeUnknown) &&
          (isTransient(cause) || isFull(cause))
        if (!isTemporary || (yield* isStopping)) return yield* Effect.fail(error)
        if (2 * pauseMillis === longestPauseMillis) yield* ObservedLog.warning(`${what} waits: ${cause.message}`)
        yield* Durations.sleep(pauseMillis)
      }).pipe(Effect.flatMap(() => attempt(Math.min(longestPauseMillis, 2 * pauseMillis)))))
  return attempt(firstPauseMillis)
}

export const isStopping = Effect.map(
  Effect.descriptor,
  ({ interruptors }) => HashSet.size(HashSet.remove(interruptors, fiberIdClientInterrupt)) > 0
)

/** Whether an entity that stops has waited a whole timeout in vain. Each further attempt would delay the stop as long. */
export const isGivenUp = (cause: unknown): Effect.Effect<boolean> =>
  (cause instanceof Unavailable && cause.reason === "NoLeader") ||
    (cause instanceof OutcomeUnknown && cause.reason === "Deadline")
    ? isStopping
    : Effect.succeed(false)
