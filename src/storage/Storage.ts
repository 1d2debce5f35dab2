/**
 * The `Storage` service. It keeps an append-only journal of frames for each node, with group commit and atomic
 * checkpoints.
 *
 * Guarantee: if `onDurable` was called without an error for a frame, every later open recovers this frame completely
 * and in its place, until a checkpoint replaces it. A frame that was never acknowledged is recovered completely or not
 * at all. The recovered frames are always a prefix of those that were appended.
 *
 * Model: processes crash at any time. A crash keeps any subset of the bytes that were written but not yet synced. The
 * disk keeps what it synced.
 *
 * Damage: flipped bytes, missing bytes and missing files are detected. Every frame records what was durable before it,
 * an idle journal marks its last frame as durable, and the folder header knows the newest segment and, after a clean
 * close, the last frame. One case cannot be distinguished. If the *host* crashes, and the disk damages or loses the
 * last acknowledged batch, this looks like a batch that was interrupted by the crash, and is removed. If only the
 * process crashes, this can happen only in the turn of the event loop in which the batch was written.
 *
 * Locks: a journal can be open only once. A second open fails with `StorageLocked`, also from another container on the
 * same volume. The kernel holds the lock. If neither the file system nor the platform supports such locks, a journal
 * that another container has replaced fails at its next append, before it acknowledges.
 *
 * Non-goal: repair of damaged data. A replica does that.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { NodeId, Storage } from "synod"
 *
 * const bytes = (text: string) => new TextEncoder().encode(text)
 * const program = Effect.gen(function*() {
 *   const storage = yield* Storage.Storage
 *   const journal = yield* storage.open({ node: NodeId.make("a"), cluster: "shop" })
 *   const { checkpoint, frames } = journal.recovered // what earlier processes wrote
 *   yield* journal.append([bytes("paid 30")]) // returns when the frame is durable
 *   yield* journal.checkpoint(bytes("balance 70"), journal.stats().lastSequence) // replaces all frames so far
 * })
 * program.pipe(Effect.scoped, Effect.provide(Storage.layerFile({ directory: "data" })))
 * ```
 *
 * @since 0.1.0
 */
import type { ConfigError } from "effect/Config"
import * as Config from "effect/Config"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { checkUntestedEffect } from "../actor/internal/untestedEffect.js"
import { anchored, makeFile } from "./internal/FileStorage.js"
import { nodeFileSystem } from "./internal/FileSystem.js"
import type { FileOptions, StorageService } from "./internal/types.js"
import { make as makeDisk, type MemoryDisk, type Options as MemoryOptions } from "./MemoryDisk.js"

/** @since 0.1.0 */
export type { Frame, Journal, Limits, OpenOptions, Recovered, Stats, StorageService } from "./internal/types.js"

/**
 * The tag of the storage service.
 *
 * @since 0.1.0
 * @category tags
 */
export class Storage extends Context.Service<Storage, StorageService>()("synod/Storage") {}

/** @since 0.1.0 */
export type { FileOptions } from "./internal/types.js"

/**
 * Keeps journals in files. They are segmented, preallocated and checksummed with CRC32C. One synced write at a time
 * runs outside the event loop.
 *
 * @example
 * ```ts
 * import { Storage } from "synod"
 *
 * const storage = Storage.layerFile({ directory: "data" })
 * ```
 *
 * @since 0.1.0
 * @category layers
 */
export const layerFile = (options: FileOptions): Layer.Layer<Storage> =>
  Layer.effect(Storage, Effect.map(checkUntestedEffect, () => makeFile(anchored(options), nodeFileSystem)))

/**
 * `layerFile` with options from Effect's `Config`, such as environment variables.
 *
 * @example
 * ```ts
 * import { Config } from "effect"
 * import { Storage } from "synod"
 *
 * Storage.layerFileConfig({ directory: Config.String("DATA") })
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layerFileConfig = (options: Config.Wrap<FileOptions>): Layer.Layer<Storage, ConfigError> =>
  Layer.unwrap(Effect.map(Config.unwrap(options), layerFile))

/**
 * Keeps journals in memory. They survive when they are closed and opened again, as long as the layer exists.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { NodeId, Storage } from "synod"
 *
 * const bytes = new TextEncoder().encode("first record")
 * const restart = Effect.gen(function*() {
 *   const storage = yield* Storage.Storage
 *   const open = storage.open({ node: NodeId.make("a"), cluster: "example" })
 *   yield* Effect.scoped(Effect.flatMap(open, (journal) => journal.append([bytes])))
 *   return yield* Effect.scoped(Effect.map(open, (journal) => journal.recovered.frames.length))
 * })
 *
 * await Effect.runPromise(Effect.provide(restart, Storage.layerMemory)) // 1
 * ```
 *
 * @since 0.1.0
 * @category layers
 */
export const layerMemory: Layer.Layer<Storage> = Layer.sync(Storage, () => {
  const { storage } = makeDisk()
  return {
    ...storage,
    hasFiles: false,
    open: (of) => Effect.map(storage.open(of), (one) => Object.assign(one, { isVolatile: true }))
  }
})

/**
 * Keeps journals on the given memory disk, which a test can crash.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { KeyValue, MemoryDisk, Network, NodeId, Raft, Storage } from "synod"
 *
 * const disk = MemoryDisk.make()
 * const program = Effect.gen(function*() {
 *   yield* KeyValue.put("colour", "blue")
 *   disk.crash(NodeId.make("a")) // supervision restarts the node from this disk
 *   return yield* KeyValue.get("colour")
 * })
 * program.pipe(
 *   Effect.provide(KeyValue.layer),
 *   Effect.provide(Raft.layer({ node: "a", nodes: ["a"] })),
 *   Effect.provide([Storage.layerMemoryDisk(disk), Network.layerMemory()])
 * )
 * ```
 *
 * @since 0.1.0
 * @category layers
 */
export const layerMemoryDisk = (disk: MemoryDisk): Layer.Layer<Storage> =>
  Layer.succeed(Storage, { ...disk.storage, hasFiles: false })

export type {
  /**
   * @since 0.1.0
   * @category models
   */
  MemoryDisk,
  /**
   * @since 0.1.0
   * @category models
   */
  MemoryOptions
}
