/**
 * Reads the rows with which a host begins an epoch of a partition.
 *
 * An attempt continues where the last one has failed. Otherwise a large partition would never load from a store that fails
 * a share of its calls. The pages fit together, because the epoch fences all other writers.
 */
import * as Effect from "effect/Effect"
import type { Write } from "../../../../protocols/durable-actors/Rows.js"
import { loadedTables } from "../../../../protocols/durable-actors/Types.js"
import type { ActorStoreError, ActorStoreService } from "../stores/types.js"

type Row = Write<Uint8Array> & { readonly value: Uint8Array }

const tables = [...loadedTables, "jobs"] as const

export class Load {
  /** True if a read has failed, and none has succeeded since. */
  isStuck = false
  private readonly parts = tables.map((table) => ({ table, rows: new Array<Row>(), hasMore: true }))

  constructor(private readonly partition: number, readonly epoch: number) {}

  attempt(store: ActorStoreService): Effect.Effect<ReadonlyArray<Row>, ActorStoreError> {
    const { partition, parts } = this
    return Effect.gen({ self: this }, function*() {
      for (let open = parts.filter(hasMore); open.length > 0; open = open.filter(hasMore)) {
        const pages = yield* store.scan(open.map(({ rows, table }) => (
          { table, partition, after: rows.at(-1)?.key ?? "", before: undefined, limit: 1_000 }
        )))
        this.isStuck = false
        for (const [i, part] of open.entries()) {
          const page = pages[i]! // a store returns one page for each range
          for (const [key, value] of page.rows) part.rows.push({ table: part.table, key, value })
          part.hasMore = page.hasMore
        }
      }
      return parts.flatMap(({ rows }) => rows)
    })
  }
}

const hasMore = (part: { readonly hasMore: boolean }): boolean => part.hasMore
