/** The `self` of an actor. It passes each call to the running step, if the calling code belongs to that step. */
import * as Context from "effect/Context"
import * as Data from "effect/Data"
import * as Option from "effect/Option"
import { contextHere } from "../../../actor/internal/fiber.js"
import type { Tagged } from "../../../actor/internal/types.js"
import type { CollectionSchemas } from "../../../declare/internal/collections.js"
import { CurrentOrigin, StartedIn } from "../calls/Origin.js"
import { collectionOf } from "../collections/collection.js"
import type { Recording } from "../journal/Recording.js"
import { typeOf } from "../schemas/ActorType.js"
import type { SelfWith } from "../types.js"
import { currentOwner } from "./asyncContext.js"
import type { Draft } from "./Draft.js"
import type { Subject } from "./Subject.js"

/** Ends a handler that has ignored its interruption. It has made no mistake, so a simulation reports no defect. */
class StepCutOff extends Data.TaggedError("synod/StepCutOff")<{ readonly message: string }> {}

const originHere = () => {
  const context = contextHere()
  return context && Option.getOrUndefined(
    Option.orElse(Context.getOption(context, CurrentOrigin), () => Context.getOption(context, StartedIn))
  )
}

/** While a step waits, the fibers, promises and timers of earlier steps may run. */
const isInside = (draft: Draft): boolean => {
  if (draft.origin === undefined) return true
  const origin = originHere()
  return origin === undefined ? (currentOwner() ?? draft.owner) === draft.owner : origin === draft.origin
}

export const selfOf = (
  steps: Subject & { readonly draft: Draft | undefined; readonly recording: Recording | undefined }
): SelfWith<Tagged, unknown, Tagged, CollectionSchemas> => {
  const current = (): Draft => {
    const { draft, type } = steps
    if (draft !== undefined && isInside(draft)) return draft
    if (originHere()?.isCutOff === true) {
      throw new StepCutOff({ message: `the step of ${type.name} has been interrupted` })
    }
    throw new Error(`self of ${type.name} was used outside of a step. Tell the actor a message instead`)
  }
  const self: ReturnType<typeof selfOf> = {
    id: steps.id,
    get caller() {
      const { item } = current()
      return item._tag === "Call" ? item.body.caller : undefined
    },
    collections: Object.fromEntries(
      Object.keys(steps.type.declared.collections ?? {}).map((name) => [
        name,
        collectionOf(name, () => current().changes, steps)
      ])
    ),
    send: (type, id, message) => {
      const tagged = message as Tagged // a type has only such messages
      current().send(type, id, tagged)
      steps.recording?.send(typeOf(type.declared), id, tagged)
    },
    remind: (name, when, message) => current().remind(name, when, message),
    cancel: (name) => {
      current().reminders.cancel(`:${name}`)
      steps.recording?.cancel(name)
    },
    publish: (event) => current().publish(event),
    run: (job: Tagged, options?: { readonly name?: string | undefined }) => current().run(job, options),
    cancelJob: (name) => current().cancelJob(name),
    delete: () => current().delete()
  }
  // a spread of `self` outside of a step must not throw
  return Object.defineProperty(self, "caller", { enumerable: false })
}
