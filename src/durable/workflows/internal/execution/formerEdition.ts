/**
 * The editions of Effect derive different ids from one idempotency key. In a store that has changed its edition, the mark of a
 * finished execution may thus have the other id. A start looks there too, so that the key does not run again.
 */
import * as Effect from "effect/Effect"
import { actorRow } from "../../../actors/internal/rows/records.js"
import { actorKey, partitionOf, purgedKey } from "../../../actors/internal/rows/rowKeys.js"
import { edition, idempotencyKeyOf } from "../effectWorkflows.js"
import { decodePayload } from "../exits.js"
import { actorIdOf, typeName } from "./data.js"
import type { Start } from "./declaration.js"
import { executionIdOf, keyIn } from "./ids.js"
import { markOf } from "./marks.js"
import type { Step } from "./Step.js"

/** Effect 3 shows no key to an engine, so there it is known only if it is a value of the payload. */
const keyOf = Effect.fnUntraced(function*(step: Step, { payload, version }: Start) {
  const { circumstances: { engine }, self, state: { workflow } } = step
  const plain = keyIn(self.id, payload)
  if (plain !== undefined || edition === 3) return plain

  yield* step.awaitLayer(version)
  const found = engine.find(workflow, version) ?? engine.find(workflow, Math.max(...engine.versionsOf(workflow)))
  if (found === undefined) {
    throw new Error(
      `the execution was not started: the store has changed its edition of Effect, so the host needs the layer of ${workflow} ` +
        "to see whether this key has run before. Provide that layer at all hosts first"
    )
  }
  const decoded = yield* Effect.orDie(Effect.provide(decodePayload(found.workflow, payload), found.context))
  const key = idempotencyKeyOf(found.workflow, decoded)
  // a caller may have chosen the id itself
  return key !== undefined && actorIdOf(workflow, executionIdOf(workflow, key)) === self.id ? key : undefined
})

/** Lets the step use the mark that the key of this start has in the other edition, if there is one. */
export const findFormerMark = Effect.fnUntraced(function*(step: Step, message: Start) {
  const { circumstances: { env: { reads, store } }, state: { workflow } } = step
  const key = yield* keyOf(step, message)
  if (key === undefined) return

  const id = actorIdOf(workflow, executionIdOf(workflow, key, edition === 3 ? 4 : 3))
  const row = actorKey(typeName, id)
  const partition = partitionOf(row, store.partitions)
  const read = reads.patient.get([row, purgedKey(row)].map((one) => ({ table: "actors", partition, key: one })))
  const [own, tombstone] = yield* Effect.orDie(read) // a patient read does not fail
  const value = own ?? tombstone
  const text = value && actorRow.decode(value).mark
  if (text !== undefined) step.former = { id, mark: markOf(text) }
})
