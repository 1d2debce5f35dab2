/** The declared failures of requests. Such a failure answers the asker, and the actor keeps its state. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { defectsOf } from "../../fibers/Causes.js"
import { requestMark } from "../declare/internal/messageClass.js"

/** A declared failure of a request's handler. */
export class Declared {
  constructor(readonly error: unknown) {}
}

/**
 * Returns whether a message is a request, and so can declare failures. This also holds for a request that was told: its
 * declared failure does not crash the actor.
 */
export const isRequest = (message: object): boolean => requestMark in message

/**
 * The defect that ends a handler whose asker no longer waits. It is a defect so that the handler's own error handling
 * does not catch it.
 */
export const askerGone = Symbol("synod/asker gone")

/** Returns a declared failure as a value, and also `askerGone`. Fails with every other cause, which is a crash. */
export const declared = (cause: Cause.Cause<unknown>): Effect.Effect<unknown, unknown> => {
  const defects = defectsOf(cause)
  if (defects.length > 0 && defects.every((defect) => defect === askerGone)) {
    return Effect.succeed(new Declared(askerGone))
  }
  // a concurrent operator adds the interruptions of its other fibers to a failure
  const failure = Cause.hasDies(cause) ? Option.none() : Cause.findErrorOption(cause)
  return Option.isSome(failure) ? Effect.succeed(new Declared(failure.value)) : Effect.failCause(cause)
}
