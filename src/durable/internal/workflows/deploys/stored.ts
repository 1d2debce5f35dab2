/** Reads executions from the store itself. That wakes no actor and needs no host, so it also works on a restored backup. */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { readValue, targetOf } from "../../calls/calls.js"
import { briefOf } from "../../errors.js"
import type { Node } from "../../node.js"
import { actorRow, collectionRow } from "../../rows/records.js"
import { addressOf, generationPrefix, part } from "../../rows/rowKeys.js"
import { beyondAll } from "../../rows/sortKeys.js"
import { entryOf, typeOf } from "../../schemas/ActorType.js"
import { rowsOf } from "../../stores/listings.js"
import type { ActorStoreError } from "../../stores/types.js"
import { type Entry, hasEnded, type State, typeName } from "../execution/data.js"
import { Execution } from "../execution/declaration.js"

/** An execution that has started and not ended. */
export interface Open {
  readonly actorId: string
  readonly state: State
  /** Its history is stored under this name. */
  readonly generation: string | undefined
}

export interface Unreadable {
  readonly actorId: string
  readonly cause: string
}

const pageSize = 256

/** Returns undefined unless the row of an actor has an open execution. Dies if it cannot be read. */
const openIn = Effect.fnUntraced(function*(node: Node, row: Uint8Array | undefined) {
  if (row === undefined) return undefined
  const { collections, id: actorId, state: value } = actorRow.decode(row)
  if (value === undefined) return undefined
  const state = (yield* readValue(node, typeOf(Execution.declared), "state", value, actorId)) as State // its Schema has decoded it
  if (state.status === "absent" || state.status === "early" || hasEnded(state.status)) return undefined
  return { actorId, state, generation: collections?.find(({ name }) => name === "history")?.generation } satisfies Open
})

/**
 * Lists by the ids, and not by the index of the statuses. An execution whose status changes moves within that index, so a long
 * query can miss it. The index also refuses queries while some hosts lack the engine.
 */
export const listOpen = (node: Node): Stream.Stream<Open | Unreadable | undefined, ActorStoreError> =>
  Stream.mapEffect(
    rowsOf(node.env.store, "actors", part(typeName)),
    ([, key, row]): Effect.Effect<Open | Unreadable | undefined, ActorStoreError> =>
      Effect.catchAllDefect(
        openIn(node, row),
        (error) => Effect.succeed({ actorId: addressOf(key).id, cause: `its state cannot be read: ${briefOf(error)}` })
      )
  )

/** Returns a state and the history that belongs to it, or undefined if the execution has ended. Dies if they cannot be read. */
export const readOpen = Effect.fnUntraced(function*(node: Node, actorId: string) {
  const { store } = node.env
  const { key, partition, type } = targetOf(node, Execution, actorId)
  const read = Effect.flatMap(store.get([{ table: "actors", partition, key }]), ([row]) => openIn(node, row))
  const open = yield* read
  if (open === undefined) return undefined
  const { generation = "", state } = open
  const [prefix, entries] = [generationPrefix(generation), new Array<Entry>()]
  // entries are only appended, so the first `length` of them stay as they were
  for (let after = prefix; entries.length < state.length;) {
    const limit = Math.min(pageSize, state.length - entries.length)
    const [page] = yield* store.scan([{ table: "actors", partition, after, before: prefix + beyondAll, limit }])
    const before = entries.length
    for (const [rowKey, row] of page!.rows) {
      const { bytes, format } = collectionRow.decode(row)
      const [position, entry] = entryOf(yield* readValue(node, type, "collection", { format, tag: "history", bytes }))
      if (position !== entries.length) break
      entries.push(entry as Entry) // its Schema has decoded it
      after = rowKey
    }
    if (entries.length > before) continue
    if ((yield* read) === undefined) return undefined
    return yield* Effect.die(new Error(`its history lacks entry ${before} of ${state.length}`))
  }
  return { state, entries }
})
