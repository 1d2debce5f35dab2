/**
 * Export and import of durable actors: for a backup, or to move them to another store. An archive has the states, the
 * waiting messages, the reminders, the keys, the events, the jobs and the dead letters of one moment. It has a version
 * and checksums. Both directions need little memory, whatever the size of the store.
 *
 * No node may host actors of the store meanwhile: provide the `ActorStore`, but not `DurableActors.layer`.
 *
 * @example
 * ```ts
 * import { Effect, Stream } from "effect"
 * import { ActorArchive, ActorStore } from "synod"
 *
 * const [source, target] = [ActorStore.layerMemoryWith({}), ActorStore.layerMemoryWith({})]
 * const move = ActorArchive.importStream(Stream.provideLayer(ActorArchive.exportStream, source))
 * Effect.runPromise(Effect.provide(move, target))
 * ```
 *
 * @since 0.3.0
 */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import type { ActorArchiveError } from "./internal/stores/archive/error.js"
import { exportOf } from "./internal/stores/archive/export.js"
import * as Files from "./internal/stores/archive/files.js"
import { importInto } from "./internal/stores/archive/import.js"
import { ActorStore, type ActorStoreError } from "./internal/stores/types.js"

/** @since 0.3.0 */
export { ActorArchiveError } from "./internal/stores/archive/error.js"

/**
 * The bytes of an archive of the store. The stream fails if a node hosts actors, or begins to before its end. What it has
 * emitted by then is no whole archive, and an import refuses it. The store keeps its data.
 *
 * @since 0.3.0
 * @category export
 */
export const exportStream: Stream.Stream<Uint8Array, ActorArchiveError | ActorStoreError, ActorStore> = Stream.flatMap(
  ActorStore,
  exportOf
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
 * `importStream` with the bytes of a file.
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
export const importFile = (path: string): Effect.Effect<void, ActorArchiveError | ActorStoreError, ActorStore> =>
  importStream(Files.read(path))
