/** The messages by which a caller starts an execution and sends it a signal. What cannot be stored is a defect of that caller. */
import * as Effect from "effect/Effect"
import type * as Schema from "effect/Schema"
import type { DurableDeferred } from "effect/workflow/DurableDeferred"
import { briefOf } from "../../actors/internal/errors.js"
import { type Detail, details } from "./defects.js"
import { type AnyDeferred, type AnyWorkflow, checkExit, type Encoded } from "./effectWorkflows.js"
import { versionOf } from "./Engine.js"
import { actorIdOf, edition } from "./execution/data.js"
import { Signal, Start } from "./execution/declaration.js"
import { encodePayload, exitOf, textOfExit } from "./exits.js"
import { maxNameLength, maxWorkflowLength } from "./settings.js"

export const checked = (what: string, name: string, most = maxNameLength): string => {
  if (name.length <= most) return name
  throw new RangeError(`${what} has ${name.length} characters, and the maximum is ${most}`)
}

export const idOf = (workflow: string, executionId: string): string =>
  actorIdOf(checked("the name of the workflow", workflow, maxWorkflowLength), checked("the execution id", executionId))

export const startOf = (workflow: AnyWorkflow, executionId: string, payload: object, maxBytes: number) => {
  const actorId = idOf(workflow._tag, executionId)
  const version = versionOf(workflow)
  const text = Effect.catch(
    encodePayload(workflow, payload, maxBytes),
    (error) => Effect.die(new Error(`the payload of ${workflow._tag} cannot be stored as JSON: ${briefOf(error)}`))
  )
  const message = Effect.map(text, (json) => new Start({ version, edition, payload: json, parent: null }))
  return { actorId, version, text, message }
}

export const refusedSignal = (actorId: string, name: string, reason: string): Effect.Effect<never> =>
  Effect.die(new Error(`the execution ${actorId} has not got the signal ${name}, because ${reason}`))

const extra = Symbol.for("synod/ActorWorkflows/allowExtraSignals")

export const allowExtraSignals = <S extends Schema.Top, E extends Schema.Top>(
  deferred: DurableDeferred<S, E>
): DurableDeferred<S, E> =>
  Object.assign({ [extra]: true }, deferred, {
    withActivityAttempt: Effect.map(deferred.withActivityAttempt, allowExtraSignals)
  })

/** `exit` is encoded. Without its `deferred`, it is not checked against the Schemas. */
export const signalOf = (
  { deferredName, executionId, exit, workflowName }: Parameters<Encoded["deferredDone"]>[0],
  deferred: AnyDeferred | undefined,
  maxBytes: number,
  detail: Detail = details.none
) => {
  const actorId = idOf(workflowName, executionId)
  const name = checked("the name of the deferred", deferredName)
  // a value such as NaN can be encoded, and would block the execution when it is read back
  const storable = Effect.suspend(() => {
    const text = textOfExit(exit, maxBytes, detail)
    return Effect.as(deferred === undefined ? Effect.void : checkExit(deferred, exitOf(text, "encoded")), text)
  })
  const message = Effect.matchCauseEffect(storable, {
    onFailure: (cause) => refusedSignal(actorId, name, `it cannot be stored as JSON: ${briefOf(cause)}`),
    onSuccess: (text) =>
      Effect.succeed(new Signal({ name, exit: text, ...deferred && extra in deferred && { mayBeExtra: true } }))
  })
  return { actorId, message }
}
