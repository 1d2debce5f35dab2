/**
 * The bytes of each table. A store that cannot tell is counted a few pages at a time, partition after partition and
 * round after round. Until the first round ends, the counted partitions stand for the others.
 */
import * as Effect from "effect/Effect"
import * as Microtask from "../../../../fibers/Microtask.js"
import { ownedTables, sharedTables, type Table } from "../../../../protocols/durable-actors/Rows.js"
import type { ActorStoreError, ActorStoreService, Usage } from "../stores/types.js"

/** What one call reads of one table, apart from the rest of its last page. */
const budget = { rows: 8_192, bytes: 2 * 1_048_576, pages: 128 }
const pageRows = 256

type Store = Pick<ActorStoreService, "partitions" | "scan" | "sizes">

/** Each run of the effect continues the count. Two runs must not overlap. */
export const sizesOf = (store: Store): Effect.Effect<Usage["tables"], ActorStoreError> =>
  store.sizes ?? Effect.all(Object.fromEntries([
    ...ownedTables.map((table) => [table, counting(store, table, store.partitions)] as const),
    ...sharedTables.map((table) => [table, counting(store, table, 1)] as const)
  ]))

const counting = (store: Store, table: Table, partitions: number): Effect.Effect<number, ActorStoreError> => {
  const counted: Array<number> = []
  let at = { partition: 0, after: "", bytes: 0 }
  return Effect.gen(function*() {
    const left = { ...budget, partitions }
    while (Object.values(left).every((rest) => rest > 0)) {
      const { after, partition } = at
      const [page] = yield* store.scan([{ table, partition, after, before: undefined, limit: pageRows }])
      const { hasMore, rows } = page! // one for each range
      const bytes = rows.reduce((sum, [key, value]) => sum + key.length + value.length, 0)
      at = { partition, after: rows.at(-1)?.[0] ?? after, bytes: at.bytes + bytes }
      left.rows -= rows.length
      left.bytes -= bytes
      left.pages--
      yield* Microtask.yieldNow
      if (hasMore && rows.length > 0) continue
      counted[partition] = at.bytes
      at = { partition: (partition + 1) % partitions, after: "", bytes: 0 }
      left.partitions--
    }
    const mean = counted.length === 0 ? at.bytes : counted.reduce((sum, bytes) => sum + bytes) / counted.length
    return Math.round(mean * partitions + Math.max(0, at.bytes - (counted[at.partition] ?? mean)))
  })
}
