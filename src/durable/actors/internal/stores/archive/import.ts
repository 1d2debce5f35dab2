/**
 * The import into a store. It owns all partitions from before its first write until it has read the whole archive, so no
 * host starts with a part of the rows. A later import takes the partitions from one that was cut, and deletes its rows.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Random from "effect/Random"
import * as Stream from "effect/Stream"
import { ActorArchiveError } from "../../../../../cluster/internal/backup/error.js"
import { Decoder, decoding } from "../../../../../cluster/internal/backup/format.js"
import type { Manifest } from "../../../../../cluster/internal/backup/manifest.js"
import * as ObservedLog from "../../../../../fibers/ObservedLog.js"
import { importerOf, isIncomplete, isUnused } from "../../../../../protocols/durable-actors/Imports.js"
import type { Ownership, Write } from "../../../../../protocols/durable-actors/Rows.js"
import { isNote, overheadBytes, ownedTables } from "../../../../../protocols/durable-actors/Rows.js"
import { markRow } from "../../rows/records.js"
import { pausedStore, pauseKey } from "../../rows/rowKeys.js"
import { eventOffsetKey, identityIn, identityKey, markCopied, note, numberOf, successorOf } from "../lineage.js"
import type { ActorStoreService } from "../types.js"
import { claim, expectOwners, type Failure, idle, inUse, pagesOf, persistently, type Rows, viewOf } from "./access.js"
import { isArchivedNote, isTripwire, outlivedKey } from "./notes.js"

/** A batch ends after this many bytes, so that a slow store commits it in time. */
const batchBytes = 1_048_576

/**
 * Leaves the store paused, because its source may have run the waiting work since.
 * `onBegun` runs as soon as the store itself records that the import is unfinished.
 */
export const importInto = <E, R>(
  store: ActorStoreService,
  archive: Stream.Stream<Uint8Array, E, R>,
  onBegun: Effect.Effect<void, E> = Effect.void
): Effect.Effect<void, E | Failure, R> =>
  Effect.gen(function*() {
    const decoder = new Decoder()
    const notes = new Map<string, Uint8Array>()
    let target: Target | undefined
    let isHead = true
    yield* Stream.runForEach(archive, (piece) =>
      Effect.gen(function*() {
        for (const frame of yield* decoding(() => decoder.push(piece))) {
          if (frame._tag === "Manifest") yield* warnOfOthers(frame.manifest)
          if (frame._tag === "Epochs") target = yield* Effect.tap(begin(store, frame.epochs), onBegun)
          if (frame._tag !== "Rows") continue
          const isOfArchive = ([key]: Rows["rows"][number]) => frame.table === "schemas" && isNote(key)
          // a tripwire among the Schemas is a leftover of an earlier import, and says nothing about these rows
          for (const row of frame.rows.filter(isOfArchive)) if (isHead || !isTripwire(row[0])) notes.set(...row)
          isHead = false
          // the decoder returns the epochs first
          yield* target!.write({ ...frame, rows: frame.rows.filter((row) => !isOfArchive(row)) }, "set")
        }
      }))
    yield* decoding(() => decoder.end())
    if (target === undefined) {
      const detail = "the backup has no durable actors; restore its services with `synod admin restore`"
      return yield* new ActorArchiveError({ reason: "Unused", detail })
    }
    for (let partition = 0; partition < store.partitions; partition++) {
      yield* target!.write(
        { _tag: "Rows", table: "counters", partition, rows: [[pauseKey, markRow.encode({})]] },
        "set"
      )
    }
    const before = numberOf(notes.get(eventOffsetKey))
    const offset = notes.has(outlivedKey) ? yield* successorOf(before) : before
    const kept = [...notes].filter(([key]) => isArchivedNote(key) || isTripwire(key))
      .map(([key, value]) => note(key, numberOf(value)))
    const added = [...yield* markCopied(yield* viewOf(store)), ...offset > 0 ? [note(eventOffsetKey, offset)] : []]
    yield* target!.finish([...kept.filter(({ key }) => added.every((one) => one.key !== key)), ...added])
    yield* Effect.logInfo(`durable actors: ${pausedStore}`)
  })

const warnOfOthers = ({ services }: Manifest): Effect.Effect<void> =>
  services.length === 0 ? Effect.void : ObservedLog.warning(
    `durable actors: the import leaves out the other services of the backup: ${
      services.map(({ name }) => name).join(", ")
    }. \`synod admin restore\` restores all of them`
  )

interface Target {
  readonly write: (page: Rows, how: "set" | "delete") => Effect.Effect<void, Failure>
  readonly finish: (notes: ReadonlyArray<Write<Uint8Array>>) => Effect.Effect<void, Failure>
}

/** Takes the partitions of an empty store, with at least the epochs of the source, and gives it a new identity. */
const begin = (store: ActorStoreService, epochs: ReadonlyArray<number>): Effect.Effect<Target, Failure> =>
  Effect.gen(function*() {
    if (epochs.length !== store.partitions) {
      const detail = `the archive has ${epochs.length} partitions, and the store has ${store.partitions}; ` +
        `import it into a new store with the option partitions: ${epochs.length}`
      return yield* new ActorArchiveError({ reason: "Partitions", detail })
    }
    let owners = yield* idle(store)
    if (!owners.every(({ owner }) => isIncomplete(owner))) {
      yield* expectEmpty(store) // a store with data is refused before any change
      // An unused store has no paused host. If the import were cut after this claim, it would pass for a used one.
      if (!isUnused(owners)) {
        owners = yield* claim(store, owners, "")
        yield* expectEmpty(store) // a paused host may have written before the claim
      }
    }
    const importer = importerOf(yield* Random.nextIntBetween(0, Number.MAX_SAFE_INTEGER, { halfOpen: true }))
    owners = yield* claim(store, owners, importer)
    const identity = yield* successorOf(identityIn(yield* viewOf(store)))
    yield* persistently(store.coordinate([note(identityKey, identity)], []))
    const isBehind = (partition: number) => owners[partition]!.epoch < epochs[partition]!
    while (epochs.some((_, partition) => isBehind(partition))) owners = yield* claim(store, owners, importer, isBehind)
    const target = targetOf(store, owners, identity)
    yield* Stream.runForEach(pagesOf(store), (page) => target.write(page, "delete"))
    return target
  })

/** Schemas without actors are no data: a node records them when it starts. */
const expectEmpty = (store: ActorStoreService): Effect.Effect<void, Failure> =>
  Effect.flatMap(
    Stream.runHead(pagesOf(store, ownedTables)),
    Option.match({
      onNone: () => Effect.void,
      onSome: ({ table }) =>
        new ActorArchiveError({
          reason: "NotEmpty",
          detail: `the store has rows in its table ${table}; import into a new store`
        })
    })
  )

const targetOf = (store: ActorStoreService, owners: ReadonlyArray<Ownership>, identity: number): Target => {
  let sequence = 0
  const noRoom = (detail: string) =>
    new ActorArchiveError({ reason: "NoRoom", detail: `${detail}; raise its limit, and run the import again` })

  const commit = ({ partition, table }: Rows, writes: ReadonlyArray<Write<Uint8Array>>) =>
    Effect.gen(function*() {
      if (table === "schemas") {
        // no epoch protects a shared row
        yield* expectOwners(store, owners)
        return yield* Effect.asVoid(persistently(store.coordinate(writes, [])))
      }
      const batch = { partition, epoch: owners[partition]?.epoch ?? 0, sequence: ++sequence, writes }
      const [verdict] = yield* persistently(store.commit([batch], identity))
      if (verdict !== "Committed") return yield* verdict === "Full" ? noRoom("the store is full") : inUse
    })

  const write: Target["write"] = (page, how) =>
    Effect.gen(function*() {
      const room = store.maxCommitBytes - overheadBytes
      let writes: Array<Write<Uint8Array>> = []
      let bytes = 0
      for (const [key, stored] of page.rows) {
        const value = how === "set" ? stored : undefined
        const size = overheadBytes + key.length + (value?.length ?? 0)
        if (size > room) {
          return yield* noRoom(`the row ${key} of ${page.table} has ${size} bytes, and the store accepts ${room}`)
        }
        if (writes.length > 0 && bytes + size > Math.min(room, batchBytes)) {
          yield* commit(page, writes)
          writes = []
          bytes = 0
        }
        writes.push({ table: page.table, key, value })
        bytes += size
      }
      yield* commit(page, writes)
    })

  const finish: Target["finish"] = (notes) =>
    Effect.andThen(expectOwners(store, owners), () => claim(store, owners, "", undefined, notes))

  return { write, finish }
}
