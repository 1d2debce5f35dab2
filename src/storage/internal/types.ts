/** The interfaces of storage. `Storage` exports them. */
import type * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import type { NodeId } from "../../core/NodeId.js"
import type { Pages } from "../Pages.js"
import type { AppendError, CheckpointError, OpenError } from "../StorageError.js"
import type { Scrub } from "./Salvage.js"

/**
 * Several records that survive a crash together or not at all.
 *
 * @since 0.1.0
 * @category models
 */
export type Frame = ReadonlyArray<Uint8Array>

/**
 * What was found when the journal was opened.
 *
 * @since 0.1.0
 * @category models
 */
export interface Recovered {
  /** The bytes of the last checkpoint, or `undefined` before the first one. */
  readonly checkpoint: Uint8Array | undefined
  /** The last sequence number that the checkpoint replaces, or 0. */
  readonly checkpointUpTo: number
  /**
   * The frames after the checkpoint, oldest first. Their sequence numbers start at `checkpointUpTo + 1`. Do not change
   * them.
   */
  readonly frames: ReadonlyArray<Frame>
  /** The number of opens, including this one. It is durable before the open completes. */
  readonly incarnation: number
}

/**
 * Counters of a journal since it was opened.
 *
 * @since 0.1.0
 * @category models
 */
export interface Stats {
  /** The last sequence number that was assigned. */
  readonly lastSequence: number
  /** The last sequence number that is durable. */
  readonly durableSequence: number
  /** Number of group commits. Each is one write with one sync. */
  readonly batches: number
  readonly frames: number
  readonly bytes: number
  readonly queuedBytes: number
  readonly segments: number
  readonly checkpoints: number
}

/**
 * The open journal of a node.
 *
 * @since 0.1.0
 * @category models
 */
export interface Journal {
  readonly recovered: Recovered
  /**
   * A random number from the creation of the journal, which every release keeps.
   *
   * @internal
   */
  readonly id?: number | undefined
  /**
   * Whether the application has chosen a journal that ends with its process.
   *
   * @internal
   */
  readonly isVolatile?: boolean
  /**
   * Appends a frame synchronously: copies it and returns its sequence number. `onDurable` is called once, in order of
   * the sequence numbers, when this frame and all before it are durable, or with an error.
   *
   * Returns 0 if the frame is rejected, because the journal is closed or failed, the frame is too large, or more than
   * `maxQueuedBytes` would wait. The callback is then called before the function returns. `onDurable` must not throw:
   * an error becomes an uncaught exception of the process.
   */
  readonly unsafeAppend: (frame: Frame, onDurable: (error?: AppendError) => void) => number
  /** Appends a frame and waits until it is durable. Interruption stops the waiting, but not the write. */
  readonly append: (frame: Frame) => Effect.Effect<void, AppendError>
  /**
   * Replaces all frames up to and including `upTo` with a checkpoint, atomically. It first waits until `upTo` is
   * durable.
   *
   * `bytes` may be given in pieces. The next piece is requested after the previous one was written, so its buffer can
   * be reused. Appends continue meanwhile. An `upTo` that was never assigned, or that is before the last checkpoint, is
   * a defect (`RangeError`).
   */
  readonly checkpoint: (
    bytes: Uint8Array | Iterable<Uint8Array>,
    upTo: number
  ) => Effect.Effect<void, CheckpointError>
  /** Returns the approximate number of bytes that the next open would replay, which is what a checkpoint would save. */
  readonly size: () => number
  readonly stats: () => Stats
  /**
   * Opens the store of pages of this journal. Open it once, in the scope of the journal, whose lock protects it. Absent
   * if the storage has no pages.
   */
  readonly pages?: Effect.Effect<Pages, OpenError, Scope.Scope>
  /**
   * The folder of the journal, which its lock protects. Further data of the node may be in a subfolder. Absent if the
   * storage has no files.
   */
  readonly folder?: string | undefined
  /**
   * Throws `StorageCorrupt` if the next open would. The checkpoint of a later frame then replaces all present files.
   *
   * @internal
   */
  readonly scrub?: Scrub | undefined
  /**
   * Whether a checkpoint up to this frame would replace damaged files.
   *
   * @internal
   */
  readonly isRepairedBy?: ((upTo: number) => boolean) | undefined
}

/**
 * Maximum sizes for a journal, in bytes.
 *
 * @since 0.2.0
 * @category models
 */
export interface Limits {
  readonly maxFrameBytes: number
  readonly maxQueuedBytes: number
  readonly maxCheckpointBytes: number
}

/**
 * Opens journals. This is the service behind the tag `Storage`.
 *
 * @since 0.1.0
 * @category models
 */
export interface StorageService {
  /** The limits of its journals. Defaults to the default limits of `layerFile`. */
  readonly limits?: Limits | undefined
  /**
   * False if its journals have no folder, so that no state can be kept on disk beside them.
   *
   * @internal
   */
  readonly hasFiles?: boolean | undefined
  /** Opens the journal of a node. When the scope closes, the journal is flushed and released. */
  readonly open: (options: OpenOptions) => Effect.Effect<Journal, OpenError, Scope.Scope>
  /**
   * Opens a journal for reading, which also works on a full disk. Absent if `open` needs no room.
   *
   * @internal
   */
  readonly openUnchanged?: StorageService["open"] | undefined
  /**
   * Returns the names of a node's journals, apart from those in `except` and the one without a name.
   *
   * @internal
   */
  readonly journals?:
    | ((node: NodeId, except: ReadonlyArray<string>) => Effect.Effect<ReadonlyArray<string>, OpenError>)
    | undefined
}

/**
 * The journal to open.
 *
 * @since 0.1.0
 * @category models
 */
export interface OpenOptions {
  readonly node: NodeId
  readonly cluster: string
  /** The name of a journal, if the node has several. Each is independent. Defaults to the journal without a name. */
  readonly journal?: string | undefined
}

/**
 * Location and limits of file journals.
 *
 * @since 0.1.0
 * @category models
 */
export interface FileOptions {
  /**
   * The folder of the node, or a function that returns it if a process hosts several nodes. It is created if it does
   * not exist. A journal with a name gets a subfolder. A relative path starts at the working directory that the process
   * has when the layer is built.
   */
  readonly directory: string | ((node: NodeId) => string)
  /**
   * The size in bytes to which the preallocated segment files grow. The first has at most 256 KiB, and each further one
   * four times as much. Defaults to 16 MiB, and is at least 4 KiB.
   */
  readonly segmentBytes?: number
  /** Maximum frame size in bytes. Defaults to 8 MiB. */
  readonly maxFrameBytes?: number
  /**
   * Maximum number of bytes that may wait for the disk. Defaults to 64 MiB. Further appends fail with
   * `StorageOverloaded`.
   */
  readonly maxQueuedBytes?: number
  /**
   * Maximum checkpoint size in bytes. Defaults to the size of Node's largest buffer, which is also the upper limit: 4
   * GiB in Node 20 (`buffer.constants.MAX_LENGTH`).
   */
  readonly maxCheckpointBytes?: number
}
