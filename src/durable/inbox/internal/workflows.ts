/** The bodies of the rows that start an execution, send it a signal, and interrupt it. */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { checkUntestedEffect } from "../../../actor/internal/untestedEffect.js"
import { type AnyDeferred, type AnyWorkflow, parseToken } from "../../workflows/internal/effectWorkflows.js"
import { Execution, Interrupt } from "../../workflows/internal/execution/declaration.js"
import { executionIdOf } from "../../workflows/internal/execution/ids.js"
import type { AnyExit } from "../../workflows/internal/exits.js"
import { idOf, signalOf, startOf } from "../../workflows/internal/requests.js"
import { bodyOf } from "./body.js"

export const startBody = Effect.fnUntraced(function*(workflow: AnyWorkflow, fields: unknown) {
  yield* checkUntestedEffect
  const executionId = yield* workflow.executionId(fields)
  const payload = workflow.payloadSchema.make(fields) as object // the Schema of a payload is a struct
  const { actorId, message } = startOf(workflow, executionId, payload, Infinity)
  return { executionId, body: yield* bodyOf(Execution, actorId, yield* message) }
})

export const signalBody = Effect.fnUntraced(function*(deferred: AnyDeferred, token: string, exit: AnyExit) {
  const schema: Schema.Codec<AnyExit, AnyExit> = Reflect.get(deferred, "exitSchema") as never // Effect's engine encodes with it too
  const encoded = yield* Effect.orDie(Schema.encodeUnknownEffect(schema)(exit))
  const { actorId, message } = signalOf({ ...parseToken(token), exit: encoded }, deferred, Infinity)
  return yield* bodyOf(Execution, actorId, yield* message)
})

/** Nobody would hear that an id is unknown, so a text that cannot be an execution id counts as an idempotency key. */
export const interruptBody = (workflow: AnyWorkflow, idOrKey: string): Effect.Effect<string> =>
  Effect.suspend(() => {
    const name = workflow._tag
    const executionId = /^[\da-f]{32}$/.test(idOrKey) ? idOrKey : executionIdOf(name, idOrKey)
    return bodyOf(Execution, idOf(name, executionId), new Interrupt({ isUnsafe: false }))
  })
