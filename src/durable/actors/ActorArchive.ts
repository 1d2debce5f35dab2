/**
 * Backups of durable actors, and their moves from any store to any other one. An archive has the states, the
 * waiting messages, the reminders, the keys, the events, the jobs and the dead letters of one moment. It has a version
 * and checksums. Both directions need little memory, whatever the size of the store.
 *
 * A backup is taken while the actors serve. During an export or an import, no node may host actors of the store: provide
 * the `ActorStore`, but not `DurableActors.layer`.
 *
 * An archive holds no data of the other services of a `ClusterNode`. It names them, and a backup logs a warning.
 * `ClusterNode.backupFile` backs up all services.
 *
 * @example
 * ```ts
 * import { Effect, Stream } from "effect"
 * import { ActorArchive, ActorStore } from "synod"
 *
 * const [source, target] = [ActorStore.layerMemoryWith({}), ActorStore.layerMemoryWith({})]
 * const move = ActorArchive.importStream(Stream.provide(ActorArchive.exportStream, source))
 * Effect.runPromise(Effect.provide(move, target))
 * ```
 *
 * @since 0.3.0
 */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { resolve } from "node:path"
import type { ActorArchiveError } from "../../cluster/internal/backup/error.js"
import * as Files from "../../cluster/internal/backup/files.js"
import { bytesOfBackup, recordIfComplete } from "./internal/stores/archive/backup.js"
import { exportOf } from "./internal/stores/archive/export.js"
import { importInto } from "./internal/stores/archive/import.js"
import * as Seals from "./internal/stores/archive/seal.js"
import { ActorStore, type ActorStoreError } from "./internal/stores/types.js"

/** @since 0.3.0 */
export { ActorArchiveError } from "../../cluster/internal/backup/error.js"

/**
 * @since 0.4.0
 * @category models
 */
export interface BackupOptions {
  /**
   * Reads one replica, and needs no majority. The backup has the whole log of that replica, and lacks the steps that
   * have not reached it. A store without replicas ignores the option.
   */
  readonly stale?: boolean | undefined
  /**
   * Seals the store first, so that the backup has its last step. No host serves the store until `unseal`, also if the
   * backup fails. It needs a majority, so it excludes `stale`.
   */
  readonly seal?: boolean | undefined
  /**
   * Accepts that a move leaves the data of the node's other services behind. If there are such data, a backup with
   * `seal` and without this option fails with the reason `InUse`, and seals nothing.
   *
   * @since 0.5.0
   */
  readonly actorsOnly?: boolean | undefined
}

/**
 * The bytes of an archive of one moment, while the actors serve. It has each step that was answered before it began.
 * A node takes four backups at a time, and may end one that nobody has read for a minute.
 *
 * @example
 * ```ts
 * import { Stream } from "effect"
 * import { ActorArchive } from "synod"
 *
 * const pieces = Stream.runCollect(ActorArchive.backupStream()) // needs an ActorStore
 * ```
 *
 * @since 0.4.0
 * @category backup
 */
export const backupStream = (
  options: BackupOptions = {}
): Stream.Stream<Uint8Array, ActorArchiveError | ActorStoreError, ActorStore> =>
  Stream.concat(bytesOfBackup(options), Stream.drain(Stream.fromEffect(recordIfComplete(options))))

/**
 * Writes a backup into a file, which only its owner may read. An existing file is replaced when the new one is whole
 * and durable.
 *
 * @example
 * ```ts
 * import { ActorArchive } from "synod"
 *
 * const backup = ActorArchive.backupFile("shop.actors") // needs an ActorStore
 * ```
 *
 * @since 0.4.0
 * @category backup
 */
export const backupFile = (
  path: string,
  options: BackupOptions = {}
): Effect.Effect<void, ActorArchiveError | ActorStoreError, ActorStore> =>
  Effect.andThen(Files.write(path, bytesOfBackup(options)), recordIfComplete(options))

/**
 * Lets hosts serve a sealed store again, and returns whether it was sealed. This cancels a move, or accepts that
 * PostgreSQL has lost commits. Do not cancel a move whose target has served. The store is then paused, as after an import.
 *
 * @since 0.4.0
 * @category backup
 */
export const unseal: Effect.Effect<boolean, ActorArchiveError | ActorStoreError, ActorStore> = Effect.flatMap(
  ActorStore,
  Seals.unseal
)

/**
 * The bytes of an archive of the store. The stream fails if a node hosts actors, or begins to before its end. What it has
 * emitted by then is no whole archive, and an import refuses it. The store keeps its data.
 *
 * @since 0.3.0
 * @category export
 */
export const exportStream: Stream.Stream<Uint8Array, ActorArchiveError | ActorStoreError, ActorStore> = Stream.unwrap(
  Effect.map(ActorStore, exportOf)
)

/**
 * Writes an archive into a file, which only its owner may read. An existing file is replaced when the new one is whole
 * and durable.
 *
 * @example
 * ```ts
 * import { ActorArchive } from "synod"
 *
 * const backup = ActorArchive.exportFile("shop.actors") // needs an ActorStore
 * ```
 *
 * @since 0.3.0
 * @category export
 */
export const exportFile = (path: string): Effect.Effect<void, ActorArchiveError | ActorStoreError, ActorStore> =>
  Files.write(path, exportStream)

/**
 * Fills an empty store that has the same number of partitions as the source. If an import fails after its first write,
 * no node can host actors of the store until another import has succeeded. That one deletes what the first has written.
 * The store gets a new identity, so it refuses the running nodes of its source. It begins paused: it serves calls, and runs
 * no job, reminder, workflow or queue item until `synod actors resume-store`.
 *
 * @example
 * ```ts
 * import { Stream } from "effect"
 * import { ActorArchive } from "synod"
 *
 * const restore = ActorArchive.importStream(Stream.fromAsyncIterable<Uint8Array, unknown>(process.stdin, (error) => error))
 * ```
 *
 * @since 0.3.0
 * @category import
 */
export const importStream = <E, R>(
  archive: Stream.Stream<Uint8Array, E, R>
): Effect.Effect<void, ActorArchiveError | ActorStoreError | E, ActorStore | R> =>
  Effect.flatMap(ActorStore, (store) => importInto(store, archive))

/**
 * `importStream` with the bytes of a file, which may be compressed by gzip.
 *
 * @example
 * ```ts
 * import { ActorArchive } from "synod"
 *
 * const restore = ActorArchive.importFile("shop.actors") // needs an ActorStore
 * ```
 *
 * @since 0.3.0
 * @category import
 */
export const importFile = (path: string): Effect.Effect<void, ActorArchiveError | ActorStoreError, ActorStore> => {
  const open = Effect.flatMap(
    Effect.promise(() => import("../../cluster/internal/backup/open.js")),
    ({ openBackup }) => openBackup(resolve(path), "application", "once")
  )
  return importStream(Stream.unwrap(open))
}
