/**
 * The two ways to read one moment of a store. A backup reads a snapshot. An export ends the epoch of each partition, reads
 * the rows, and checks that no later epoch has begun. Nobody can have written in between. Only then does it write `End`.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import { ActorArchiveError } from "../../../../../cluster/internal/backup/error.js"
import { type Frame, makeEncoder } from "../../../../../cluster/internal/backup/format.js"
import type { ActorSource } from "../../../../../cluster/internal/backup/moment.js"
import { isIncomplete, isSeal, moved, rolledBack } from "../../../../../protocols/durable-actors/Imports.js"
import type { Ownership, View } from "../../../../../protocols/durable-actors/Rows.js"
import { BackupFailed } from "../../../../../services/internal/backup.js"
import type { ActorStoreService, SnapshotLevel } from "../types.js"
import type { Failure, Source } from "./access.js"
import { claim, expectOwners, idle, incomplete, inUse, pagesOf, persistently, viewOf } from "./access.js"
import { clusterKey, isArchivedNote, isTripwire, omittedKey, outlivedKey } from "./notes.js"
import { seal } from "./seal.js"

export const exportOf = (store: ActorStoreService): Stream.Stream<Uint8Array, Failure> =>
  Stream.unwrap(Effect.gen(function*() {
    const before = yield* idle(store)
    yield* expectData(store, before)
    const partitions = yield* claim(store, before, "", (partition) => !isSeal(before[partition]!.owner))
    const isOutlived = partitions.some(({ owner }) => owner === rolledBack)
    return archiveOf(store, { ...yield* viewOf(store), partitions }, isOutlived, expectOwners(store, partitions))
  }))

export const backupOf = (store: ActorStoreService, how: SnapshotLevel | "seal"): Stream.Stream<Uint8Array, Failure> =>
  Stream.unwrap(Effect.gen(function*() {
    if (how === "seal") {
      yield* Effect.scoped(open(store, "latest")) // a store that can give no backup keeps serving
      yield* seal(store)
    }
    const { source, view } = yield* open(store, how === "seal" ? "latest" : how)
    if (how !== "seal") return archiveOf(source, view, true, Effect.void)
    if (!view.partitions.every(({ owner }) => isSeal(owner))) return yield* inUse
    const isOutlived = view.partitions.some(({ owner }) => owner !== moved)
    return archiveOf(source, view, isOutlived, expectOwners(store, view.partitions))
  }))

/** The share of the durable actors in the backup of a whole node. */
export const actorSourceOf = (store: ActorStoreService): ActorSource => (level) => {
  const failed = ({ message }: Failure) => new BackupFailed({ detail: message })
  return Effect.mapBoth(open(store, level), {
    onFailure: failed,
    onSuccess: ({ source, view }) => Stream.mapError(framesOf(source, view, true, []), failed)
  })
}

/** Each attempt to take a snapshot waits for an election. */
const snapshotAttempts = 3

const open = (store: ActorStoreService, level: SnapshotLevel) =>
  Effect.gen(function*() {
    const { scan, view } = yield* persistently(store.snapshot(level), snapshotAttempts)
    const source: Source = { ...store, partitions: view.partitions.length, scan }
    yield* expectData(source, view.partitions)
    return { source, view }
  })

const expectData = (source: Source, owners: ReadonlyArray<Ownership>): Effect.Effect<void, Failure> =>
  Effect.gen(function*() {
    if (owners.some(({ owner }) => isIncomplete(owner))) return yield* incomplete
    if (Option.isSome(yield* Stream.runHead(pagesOf(source)))) return
    const detail = "no node has used this store, so it has nothing to export; check its folder, database and schema"
    return yield* new ActorArchiveError({ reason: "Unused", detail })
  })

const archiveOf = (
  source: Source,
  view: View<Uint8Array>,
  isOutlived: boolean,
  check: Effect.Effect<void, Failure>
) =>
  framesOf(source, view, isOutlived, source.services?.withOtherData ?? []).pipe(
    Stream.concat(Stream.fromEffect(Effect.map(check, (): Frame => ({ _tag: "End" })))),
    Stream.map(makeEncoder())
  )

const framesOf = (source: Source, view: View<Uint8Array>, isOutlived: boolean, omitted: ReadonlyArray<string>) => {
  const rows = view.members.filter(([key]) => isArchivedNote(key) || isTripwire(key))
  if (isOutlived) rows.push([outlivedKey, Uint8Array.of(1)])
  if (source.cluster !== undefined) rows.push([clusterKey, new TextEncoder().encode(source.cluster)])
  if (omitted.length > 0) rows.push([omittedKey, new TextEncoder().encode(JSON.stringify(omitted))])
  const head: Array<Frame> = [{ _tag: "Epochs", epochs: view.partitions.map(({ epoch }) => epoch) }]
  if (rows.length > 0) head.push({ _tag: "Rows", table: "schemas", partition: 0, rows })
  return Stream.concat(Stream.fromIterable(head), pagesOf(source))
}
