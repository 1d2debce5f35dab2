/**
 * Lets accepted work wait while the consensus is unavailable or full.
 *
 * Effect Cluster waits only with a final reply and with some messages of its workflow engine. It gives up a stream after
 * five attempts to store a chunk, and any other error of the storage inside a workflow becomes its final result.
 *
 * @internal
 */
import type * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { ClientAbort } from "effect/rpc/RpcSchema"
import * as ObservedLog from "../../../fibers/ObservedLog.js"
import * as Durations from "../../../time/Durations.js"
import { OutcomeUnknown, Unavailable } from "../../consensus/ReplicatedStateMachine.js"
import { UnknownKey } from "./inherited.js"

const firstPauseMillis = 200
const longestPauseMillis = 3_200

export const isUnknown = (error: Unavailable | OutcomeUnknown): boolean =>
  error._tag === "OutcomeUnknown" && error.reason !== "Stopped"

/** Whether the same command may succeed later. */
export const isTransient = (error: Unavailable | OutcomeUnknown): boolean =>
  isUnknown(error) || error.reason === "NoLeader" || error.reason === "Overloaded"

/** Whether the state has reached `maxStateBytes`. */
export const isFull = (error: Unavailable | OutcomeUnknown): boolean => error.reason === "Full"

/** Whether an operation may succeed later. An unknown key needs a restart with another option. */
export const isTemporary = (cause: unknown): cause is Error =>
  cause instanceof Unavailable || cause instanceof OutcomeUnknown
    ? isTransient(cause) || isFull(cause)
    : cause instanceof UnknownKey

/**
 * Repeats an operation until its error is permanent, or its entity stops. Finalizers cannot be interrupted, so this
 * looks for an interruption itself.
 */
export const whileRefused = <A, E extends { readonly cause: unknown }>(
  what: string,
  operation: Effect.Effect<A, E>
): Effect.Effect<A, E> => {
  const attempt = (pauseMillis: number): Effect.Effect<A, E> =>
    Effect.catch(operation, (error) =>
      Effect.gen(function*() {
        const { cause } = error
        if (!isTemporary(cause) || (yield* isStopping)) return yield* Effect.fail(error)
        if (2 * pauseMillis === longestPauseMillis) yield* ObservedLog.warning(`${what} waits: ${cause.message}`)
        yield* Durations.sleep(pauseMillis)
      }).pipe(Effect.flatMap(() => attempt(Math.min(longestPauseMillis, 2 * pauseMillis)))))
  return attempt(firstPauseMillis)
}

/** Whether a caller has caused this reason: it has cancelled its request, or has lost its connection. */
const isByCaller = (reason: Cause.Interrupt, handler: number): boolean =>
  reason.annotations.has(ClientAbort.key) || reason.fiberId === handler

/** Whether the fiber of a handler was interrupted, and not only by its caller. */
export const isStop = ({ reasons }: Cause.Cause<unknown>, handler: number): boolean =>
  reasons.some((reason) => reason._tag === "Interrupt" && !isByCaller(reason, handler))

/** `isStop` for the present fiber. A pending interruption ends an interruptible region at once. */
export const isStopping: Effect.Effect<boolean> = Effect.uninterruptible(
  Effect.withFiber(({ id }) =>
    Effect.map(Effect.exit(Effect.interruptible(Effect.void)), (exit) => Exit.isFailure(exit) && isStop(exit.cause, id))
  )
)

/** Whether an entity that stops has waited a whole timeout in vain. Each further attempt would delay the stop as long. */
export const isGivenUp = (cause: unknown): Effect.Effect<boolean> =>
  (cause instanceof Unavailable && cause.reason === "NoLeader") ||
    (cause instanceof OutcomeUnknown && cause.reason === "Deadline")
    ? isStopping
    : Effect.succeed(false)
