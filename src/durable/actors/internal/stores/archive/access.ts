/** What an export and an import do with a store: they find hosts, take all partitions, and read all rows. */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { Buffer } from "node:buffer"
import { ActorArchiveError } from "../../../../../cluster/internal/backup/error.js"
import { archivedTables, type Frame } from "../../../../../cluster/internal/backup/format.js"
import {
  isNote,
  type Ownership,
  type Table,
  type View,
  type Write
} from "../../../../../protocols/durable-actors/Rows.js"
import * as Durations from "../../../../../time/Durations.js"
import { rowsIn } from "../listings.js"
import type { ActorStoreError, ActorStoreService, Range } from "../types.js"

export type Failure = ActorArchiveError | ActorStoreError

/** A host writes several heartbeats in this time. */
const watchMillis = 3_000
const pollMillis = 250

/** The pauses between the attempts of a call. They outlast an election. */
const pausesMillis = [100, 200, 400, 800, 1_600, 3_200, 6_400]

/** Rows of one page. A store ends a page earlier if they are large. */
const pageRows = 1_024

export const persistently = <A, R>(
  call: Effect.Effect<A, ActorStoreError, R>,
  attempts = Infinity
): Effect.Effect<A, ActorStoreError, R> =>
  pausesMillis.slice(0, attempts - 1).reduce(
    (earlier, pause) => Effect.catch(earlier, () => Effect.andThen(Durations.sleep(pause), call)),
    call
  )

export const inUse = new ActorArchiveError({
  reason: "InUse",
  detail: "a node hosts actors of this store, or another export or import runs; stop it, and try again"
})

export const incomplete = new ActorArchiveError({
  reason: "Incomplete",
  detail: "an import into this store has not been completed; run the import again"
})

export const viewOf = (store: ActorStoreService): Effect.Effect<View<Uint8Array>, ActorStoreError> =>
  persistently(store.coordinate([], []))

const areEqual = (a: ReadonlyArray<Ownership>, b: ReadonlyArray<Ownership>): boolean =>
  a.every(({ epoch, owner }, partition) => epoch === b[partition]?.epoch && owner === b[partition].owner)

export const expectOwners = (
  store: ActorStoreService,
  owners: ReadonlyArray<Ownership>
): Effect.Effect<void, Failure> =>
  Effect.flatMap(viewOf(store), ({ partitions }) => areEqual(owners, partitions) ? Effect.void : inUse)

/**
 * Returns the owners, unless a host runs. It changes nothing, so that a mistaken export does not disturb the hosts. The
 * row of a host that has crashed stays, but does not change. A paused host is found later, by the epochs.
 */
export const idle = (store: ActorStoreService): Effect.Effect<ReadonlyArray<Ownership>, Failure> =>
  Effect.gen(function*() {
    const hosts = Effect.map(
      viewOf(store),
      (view) => ({ ...view, members: view.members.filter(([key]) => !isNote(key)) })
    )
    const first = yield* hosts
    // its host writes no heartbeats while it is idle, and cannot crash without the store
    if (store.isExclusive === true && first.members.length > 0) return yield* inUse
    const before = new Map(first.members)
    for (let waited = 0; before.size > 0 && waited < watchMillis; waited += pollMillis) {
      yield* Durations.sleep(pollMillis)
      const { members } = yield* hosts
      if (members.some(([key, value]) => !before.has(key) || Buffer.compare(before.get(key)!, value) !== 0)) {
        return yield* inUse
      }
    }
    return first.partitions
  })

/** Gives partitions to an owner and returns all owners. Fails if another claim came first. */
export const claim = (
  store: ActorStoreService,
  known: ReadonlyArray<Ownership>,
  owner: string,
  isWanted: (partition: number) => boolean = () => true,
  notes: ReadonlyArray<Write<Uint8Array>> = []
): Effect.Effect<ReadonlyArray<Ownership>, Failure> => {
  const claims = known.flatMap(({ epoch }, partition) => isWanted(partition) ? [{ partition, epoch, owner }] : [])
  const expected = known.map((one, partition) => isWanted(partition) ? { owner, epoch: one.epoch + 1 } : one)
  return Effect.flatMap(
    persistently(store.coordinate(notes, claims)),
    ({ partitions }) => areEqual(expected, partitions) ? Effect.succeed(expected) : inUse
  )
}

export type Source = Pick<ActorStoreService, "cluster" | "partitions" | "scan" | "services">

export type Rows = Extract<Frame, { readonly _tag: "Rows" }>

/** The pages that have rows. The Schemas come last, so that they describe all rows before them. */
export const pagesOf = (
  store: Source,
  tables: ReadonlyArray<Table> = archivedTables
): Stream.Stream<Rows, ActorStoreError> => {
  const scan = (ranges: ReadonlyArray<Range>) => persistently(store.scan(ranges))
  const pages = (range: Range) =>
    Stream.map(Stream.chunks(rowsIn({ scan }, [range])), (all): Rows => (
      { _tag: "Rows", table: range.table, partition: range.partition, rows: all.map(([, key, value]) => [key, value]) }
    ))
  return Stream.flatMap(Stream.fromIterable(tables), (table) => {
    const ranges = Array.from(
      { length: table === "schemas" ? 1 : store.partitions },
      (_, partition): Range => ({ table, partition, after: "", before: undefined, limit: pageRows })
    )
    // one call finds the partitions that have rows
    return Effect.map(
      scan(ranges.map((range) => ({ ...range, limit: 1 }))),
      (firsts) => ranges.filter((_, i) => firsts[i]!.rows.length > 0)
    ).pipe(Stream.fromIterableEffect, Stream.flatMap(pages))
  })
}
