/**
 * The handlers of an entity whose state is a durable actor. Each request becomes a call whose key stands for the
 * request. So the actor executes it once, however often and at whichever runner the cluster delivers it.
 *
 * The cluster stores every outcome of a persisted request, and never delivers the request again. So a call is repeated
 * until its outcome is final.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type { AnyRequest, Tagged } from "../../../actor/Actor.js"
import { isRequest } from "../../../actor/internal/DeclaredFailures.js"
import { safe } from "../../../core/internal/safeText.js"
import * as ObservedLog from "../../../fibers/ObservedLog.js"
import * as Durations from "../../../time/Durations.js"
import * as DurableActor from "../DurableActor.js"

const pauseMillis = 500

const isPassing = (error: unknown): error is Error =>
  error instanceof DurableActor.OutcomeUnknown ||
  (error instanceof DurableActor.Refused && !["TooLarge", "KeyReused", "AnswerExpired"].includes(error.reason))

/** These do not belong to the declared errors of a request. */
const isUndeclared = (error: unknown): boolean =>
  error instanceof DurableActor.Refused || error instanceof DurableActor.StepFailed

export const execute = (
  ref: DurableActor.Ref<Tagged>,
  message: Tagged,
  key: string
): Effect.Effect<unknown, unknown> =>
  Effect.gen(function*() {
    const options = { key }
    const call: Effect.Effect<unknown, unknown> = isRequest(message)
      ? DurableActor.ask(ref, message as Tagged & AnyRequest, options)
      : DurableActor.tell(ref, message, options)
    for (let attempt = 1;; attempt++) {
      const result = yield* Effect.result(call)
      if (result._tag === "Success" || !isPassing(result.failure)) {
        return yield* Effect.catchIf(Effect.fromResult(result), isUndeclared, Effect.die)
      }
      if (attempt === 1) {
        yield* ObservedLog.warning(
          `ActorEntity: ${message._tag} for ${ref.type} is tried again: ${safe(result.failure.message)}`
        )
      }
      yield* Durations.sleep(pauseMillis)
    }
  })
