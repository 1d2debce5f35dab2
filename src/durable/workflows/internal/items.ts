/** What becomes of the defect of a queue's worker. Effect would make its name and message the result of the item. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { withFiber } from "../../../actor/internal/fiber.js"
import { defectsOf, errorsOf } from "../../../fibers/Causes.js"
import { CurrentOrigin } from "../../actors/internal/step/Origin.js"
import { CompletedExit } from "./effectWorkflows.js"
import { queuePrefix } from "./execution/data.js"
import { type AnyExit, causeOf } from "./exits.js"

/** By the fiber of a worker: the deferred of its latest item, if that execution has `CaptureDefects` set to false. */
export const heldItems = new WeakMap<object, string | undefined>()

/** Puts the original defects into an encoded exit. For a held item it dies of them, which fails the worker's attempt. */
export const resultOfItem = (deferred: string, encoded: AnyExit): Effect.Effect<AnyExit> =>
  Effect.flatMap(CompletedExit, (original) =>
    withFiber((fiber): Effect.Effect<AnyExit> => {
      const defects = original?._tag === "Failure" ? [...defectsOf(original.cause)] : []
      // a refused call is no result, whatever its worker has made of it
      const misuse = Context.getOrUndefined(fiber.context, CurrentOrigin)?.misuse
      if (misuse !== undefined) return Effect.die(misuse)
      if (!deferred.startsWith(queuePrefix) || encoded._tag === "Success" || defects.length === 0) {
        return Effect.succeed(encoded)
      }
      return heldItems.get(fiber) === deferred
        ? Effect.die(defects[0])
        : Effect.succeed(Exit.failCause(causeOf([...errorsOf(encoded.cause)], defects)))
    }))
