/**
 * Finds the waiting rows of single actors. A host has at most one such read in flight, and all who arrive
 * meanwhile share the next. Nobody joins a read that has begun, because that may miss a row which has committed since.
 */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Microtask from "../../../fibers/Microtask.js"
import type { Environment } from "../../actors/internal/partition/Environment.js"
import { answered } from "./polls.js"
import type { Range, Table } from "./Table.js"

type Ranges = ReadonlyArray<Range | undefined>

interface Lookup {
  readonly prefixes: ReadonlyArray<string>
  readonly result: Deferred.Deferred<Ranges, unknown>
}

interface Lookups {
  /** Each stands for an open call, and leaves when that gives up. */
  readonly waiting: Set<Lookup>
  isReading: boolean
}

const hosts = new WeakMap<Environment, Lookups>()

const maxLookupsInRead = 256

const readNext = (env: Environment, table: Table, lookups: Lookups): void => {
  if (lookups.isReading || lookups.waiting.size === 0) return
  lookups.isReading = true
  const batch = [...lookups.waiting].slice(0, maxLookupsInRead)
  for (const lookup of batch) lookups.waiting.delete(lookup)
  const read = answered(table.rangesOf(batch.flatMap(({ prefixes }) => prefixes)))
  env.tasks.run(Effect.withTracerEnabled(read, false), (exit) => {
    for (const { prefixes, result } of batch) {
      Deferred.doneUnsafe(result, Exit.map(exit, (found) => prefixes.map((prefix) => found.get(prefix))))
    }
    lookups.isReading = false
    readNext(env, table, lookups)
  })
}

/** Returns the first and the last `seq` of the rows whose bodies begin with each prefix, if there are any. */
export const lookUp = (
  env: Environment,
  table: Table,
  prefixes: ReadonlyArray<string>
): Effect.Effect<Ranges, unknown> => {
  if (prefixes.length === 0) return Effect.succeed([])
  const lookups = hosts.getOrInsertComputed(env, () => ({ waiting: new Set<Lookup>(), isReading: false }))
  return Effect.acquireUseRelease(
    Effect.map(Deferred.make<Ranges, unknown>(), (result): Lookup => ({ prefixes, result })),
    (lookup) => {
      lookups.waiting.add(lookup)
      readNext(env, table, lookups)
      return Microtask.awaitDeferred(lookup.result)
    },
    (lookup) => Effect.sync(() => lookups.waiting.delete(lookup))
  )
}
