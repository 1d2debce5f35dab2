/** Finds the idempotency key of an execution, from which both of its ids follow. */
import * as Effect from "effect/Effect"
import { briefOf } from "../../../actors/internal/errors.js"
import type { Engine } from "../Engine.js"
import { workflowIn } from "../execution/data.js"
import type { Start } from "../execution/declaration.js"
import { isKeyOf, keyIn, oldIdOf } from "../execution/ids.js"
import { decodePayload } from "../exits.js"

export interface UnknownKey {
  readonly reason: "NoLayer" | "Misfit"
  readonly detail: string
}

/** Finds a key that is a value of the payload, and so needs no code of the application. */
export const plainKeyOf = (actorId: string, payload: string): string | undefined =>
  keyIn(actorId, payload) ?? keyIn(actorId, payload, oldIdOf)

/** Asks the registered workflow. Returns undefined if the id does not follow from the key, because a caller has chosen it. */
export const computedKeyOf = (
  engine: Engine,
  actorId: string,
  { edition, payload, version }: Pick<Start, "edition" | "payload" | "version">
): Effect.Effect<string | undefined, UnknownKey> => {
  const name = workflowIn(actorId)
  const found = engine.find(name, version) ?? engine.find(name, Math.max(...engine.versionsOf(name)))
  if (found === undefined) {
    const detail = `the host needs the layer of ${name} to compute the idempotency key of ${actorId}. ` +
      "Provide that layer at all hosts"
    return Effect.fail({ reason: "NoLayer", detail })
  }
  return Effect.suspend(() => decodePayload(found.workflow, payload, edition)).pipe(
    Effect.provideContext(found.context),
    Effect.map((decoded) => found.workflow.idempotencyKey(decoded)),
    Effect.map((key) => isKeyOf(actorId, key) ? key : undefined),
    Effect.catchCause((cause) =>
      Effect.fail<UnknownKey>({
        reason: "Misfit",
        detail: `this release cannot compute the idempotency key of ${actorId} from its payload: ${briefOf(cause)}`
      })
    )
  )
}
