/** How full a store with its rows in memory is. */
import * as Effect from "effect/Effect"
import type { Batch } from "../../../../protocols/durable-actors/Rows.js"
import { overheadBytes } from "../../../../protocols/durable-actors/Rows.js"
import { writesOf } from "./arguments.js"
import type { ActorStoreError, ActorStoreService, Usage } from "./types.js"

/** What a store with a maximum knows about its size. */
export interface Gauge {
  /** It gives `undefined` while the size is not known. */
  readonly size: Effect.Effect<Pick<Usage, "bytes" | "maxBytes"> | undefined>
  readonly tables: Effect.Effect<Usage["tables"], ActorStoreError>
  readonly now: () => number
}

/** From this part of the maximum on, the tables are estimated. */
const notablePart = 0.7

/** An estimate is kept for this long, unless the size changes by this part of the maximum. */
const keptMillis = 30_000
const keptPart = 0.05

/** A larger batch may be refused by a store that is not full. */
const maxNeededPart = 0.1

/** A row is encoded with the name of its section and two lengths, and its key is also in the index. */
export const rowBytes = (key: string, value: Uint8Array): number => 2 * key.length + value.length + 8

/**
 * Adds `usage` to a store. The rows seldom end at the maximum exactly. So a store that has refused a batch counts as full
 * until it has room for that batch.
 */
export const withUsage = (store: ActorStoreService, { now, size, tables }: Gauge): ActorStoreService => {
  let needed = 0
  let kept: { readonly at: number; readonly bytes: number; readonly tables: Usage["tables"] } | undefined
  const tablesAt = (bytes: number, maxBytes: number): Effect.Effect<Usage["tables"], ActorStoreError> => {
    if (bytes < notablePart * maxBytes) return Effect.succeed({})
    if (kept !== undefined && now() - kept.at < keptMillis && Math.abs(bytes - kept.bytes) < keptPart * maxBytes) {
      return Effect.succeed(kept.tables)
    }
    return Effect.map(tables, (found) => (kept = { at: now(), bytes, tables: found }).tables)
  }
  return {
    ...store,
    sizes: tables,
    commit: (batches) =>
      Effect.map(store.commit(batches), (verdicts) => {
        if (verdicts.includes("Full")) {
          needed = Math.min(...batches.filter((_, i) => verdicts[i] === "Full").map(needOf))
        }
        return verdicts
      }),
    usage: Effect.flatMap(size, (known) => {
      if (known === undefined) return Effect.succeed(undefined)
      const { bytes, maxBytes } = known
      const isFull = maxBytes - bytes < Math.max(overheadBytes, Math.min(needed, maxNeededPart * maxBytes))
      if (!isFull) needed = 0
      return Effect.map(tablesAt(bytes, maxBytes), (tables) => ({ bytes, maxBytes, isFull, tables }))
    })
  }
}

/** The most that a batch can add, apart from new nodes of the index. */
const needOf = (batch: Batch<Uint8Array>): number =>
  writesOf(batch).reduce((sum, { key, value }) => value === undefined ? sum : sum + rowBytes(key, value), overheadBytes)
