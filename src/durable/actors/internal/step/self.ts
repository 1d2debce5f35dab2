/** The `self` of an actor. It passes each call to the running step, if the calling code belongs to that step. */
import * as Context from "effect/Context"
import * as Data from "effect/Data"
import { contextHere } from "../../../../actor/internal/fiber.js"
import type { Tagged } from "../../../../actor/internal/types.js"
import type { Self } from "../Feature.js"
import { assertListed } from "../partition/Environment.js"
import { ownCode } from "../runtime/ownCode.js"
import { typeOf } from "../schemas/ActorType.js"
import type { Type } from "../types.js"
import { currentOwner } from "./asyncContext.js"
import type { Stepper } from "./commit.js"
import type { Draft } from "./Draft.js"
import { assertName, encodeMessage } from "./messages.js"
import { CurrentOrigin, StartedIn } from "./Origin.js"

/** Ends a handler that has ignored its interruption. It has made no mistake, so a simulation reports no defect. */
class StepCutOff extends Data.TaggedError("synod/StepCutOff")<{ readonly message: string }> {}

const originHere = () => {
  const context = contextHere()
  return context && (Context.getOrUndefined(context, CurrentOrigin) ?? Context.getOrUndefined(context, StartedIn))
}

/** While a step waits, the fibers, promises and timers of earlier steps may run. */
const isInside = (draft: Draft): boolean => {
  if (draft.origin === undefined) return true
  const origin = originHere()
  return origin === undefined ? (currentOwner() ?? draft.owner) === draft.owner : origin === draft.origin
}

export const send = (draft: Draft, to: Type<never>, id: string, message: Tagged): void => {
  const { actor: { epoch, key }, trace } = draft
  assertName("the id", id)
  const type = typeOf(to.declared)
  assertListed(epoch.env, type)
  draft.sends.push(epoch.sendOf(key, { type: to.name, id, message: encodeMessage(epoch, type, message), trace }))
  draft.recording?.send(type, id, message)
  draft.footprint.check()
}

/** Undefined means the server's own code, so a view of the gateway must not get it. */
const callerOf = ({ input: { call } }: Draft, type: string): string | undefined => {
  if (call?.body.isView === true && call.body.caller === undefined) {
    throw new Error(
      `a view of ${type} has read self.caller, but all users share the answer of a view. Put the user's id into the ` +
        "request and check it in authorize, or expose the request in messages instead of views"
    )
  }
  return call?.body.caller === ownCode ? undefined : call?.body.caller
}

const currentDraft = Symbol("draft")

/** Returns the draft of the running step, for a type of Synod that sends messages which it cannot decode. */
export const draftOf = (self: object): Draft => (Reflect.get(self, currentDraft) as () => Draft)() // `selfOf` has put it there

export const selfOf = (actor: Stepper, running: { readonly draft: Draft | undefined }): Self => {
  const { services: { features }, type } = actor
  const current = (): Draft => {
    const { draft } = running
    if (draft !== undefined && isInside(draft)) {
      // a handler that has caught this error must not go on adding to its step
      if (draft.excess !== undefined) throw draft.excess
      return draft
    }
    if (originHere()?.isCutOff === true) {
      throw new StepCutOff({ message: `the step of ${type.name} has been interrupted` })
    }
    throw new Error(`self of ${type.name} was used outside of a step. Tell the actor a message instead`)
  }
  const self: Partial<Self> & { readonly [currentDraft]: () => Draft } = {
    [currentDraft]: current,
    id: actor.id,
    send: (to, id, message) => send(current(), to, id, message as Tagged), // a type has only such messages
    delete: () => current().delete()
  }
  for (const feature of features) Object.assign(self, feature.self?.(actor, current))
  // it is not enumerable, because a spread of `self` outside of a step must not throw
  Object.defineProperty(self, "caller", { get: () => callerOf(current(), type.name), configurable: true })
  return self as Self // the features have added the other members
}
