/** Reads executions from the store itself. That wakes no actor and needs no host, so it also works on a restored backup. */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { targetOf } from "../../../actors/internal/calls/calls.js"
import { briefOf, OperationRefused } from "../../../actors/internal/errors.js"
import type { Node } from "../../../actors/internal/node.js"
import { addressOf, part } from "../../../actors/internal/rows/rowKeys.js"
import { rowsOf } from "../../../actors/internal/stores/listings.js"
import type { ActorStoreError } from "../../../actors/internal/stores/types.js"
import { hasEnded, typeName } from "../execution/data.js"
import { Execution } from "../execution/declaration.js"
import { type Collections, executionIn } from "../operations/collections.js"
import { historyOf } from "../operations/stored.js"

export interface Unreadable {
  readonly actorId: string
  readonly cause: string
}

/** Returns undefined unless the row of an actor has an execution that has started and not ended. Dies if it cannot be read. */
const openIn = Effect.fnUntraced(function*(node: Node, row: Uint8Array | undefined) {
  const found = yield* executionIn(node, row)
  if (found === undefined) return undefined
  const { status } = found.state
  return status === "absent" || status === "early" || hasEnded(status) ? undefined : found
})

/**
 * Lists by the ids, and not by the index of the statuses. An execution whose status changes moves within that index, so a long
 * query can miss it. The index also refuses queries while some hosts lack the engine.
 */
export const listOpen = (node: Node): Stream.Stream<Collections | Unreadable | undefined, ActorStoreError> =>
  Stream.mapEffect(
    rowsOf(node.env.store, "actors", part(typeName)),
    ([, key, row]): Effect.Effect<Collections | Unreadable | undefined, ActorStoreError> =>
      Effect.catchDefect(
        openIn(node, row),
        (error) => Effect.succeed({ actorId: addressOf(key).id, cause: `its state cannot be read: ${briefOf(error)}` })
      )
  )

/** Returns a state and the history that belongs to it, or undefined if the execution has ended. Dies if they cannot be read. */
export const readOpen = Effect.fnUntraced(function*(node: Node, actorId: string) {
  const target = targetOf(node, Execution, actorId)
  const { key, partition } = target
  const read = Effect.flatMap(node.env.store.get([{ table: "actors", partition, key }]), ([row]) => openIn(node, row))
  const open = yield* read
  if (open === undefined) return undefined
  const history = historyOf({ ...open, target })
  const entries = yield* Effect.catchTag(history, "OperationRefused", (error) => Effect.succeed(error))
  if (!(entries instanceof OperationRefused)) return { state: open.state, entries }
  return (yield* read) === undefined ? undefined : yield* Effect.die(entries)
})
