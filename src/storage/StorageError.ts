/**
 * The errors of `Storage`. Each has the data that is needed to act on it.
 *
 * @since 0.1.0
 */
import * as Data from "effect/Data"
import { isNoRoom } from "./internal/noRoom.js"

/**
 * A file is damaged in a way that no crash can cause. Nothing was overwritten.
 *
 * @since 0.1.0
 * @category errors
 */
export class StorageCorrupt extends Data.TaggedError("StorageCorrupt")<{
  readonly file: string
  /** The byte offset in `file` from which the data is invalid. */
  readonly offset: number
  readonly detail: string
}> {
  override get message(): string {
    return `${this.file} is damaged at byte ${this.offset}: ${this.detail}; nothing was overwritten`
  }
}

/**
 * The owner of a folder, and the version of its format.
 *
 * @since 0.1.0
 * @category models
 */
export interface Identity {
  readonly cluster: string
  readonly node: string
  readonly version: number
}

/**
 * The data belongs to another node or cluster, or has another format version. Nothing was overwritten.
 *
 * @since 0.1.0
 * @category errors
 */
export class StorageForeign extends Data.TaggedError("StorageForeign")<{
  readonly file: string
  readonly expected: Identity
  readonly found: Identity
}> {
  override get message(): string {
    const say = (i: Identity) =>
      `cluster ${JSON.stringify(i.cluster)}, node ${JSON.stringify(i.node)}, format ${i.version}`
    return `${this.file} belongs to ${say(this.found)}, not to ${say(this.expected)}; nothing was overwritten`
  }
}

/**
 * The journal is already open, in another process or in this one. `pid` is the process id of the holder in its own PID
 * namespace, or 0 if it is unknown.
 *
 * @since 0.1.0
 * @category errors
 */
export class StorageLocked extends Data.TaggedError("StorageLocked")<{
  readonly file: string
  readonly pid: number
  /**
   * Set if this process cannot tell whether the holder is alive. It says why, and what to do.
   *
   * @since 0.5.0
   */
  readonly detail?: string
}> {
  override get message(): string {
    if (this.detail !== undefined) return `${this.file} may be held by process ${this.pid}: ${this.detail}`
    const holder = this.pid === 0 ? "another process" : `process ${this.pid}`
    const advice = this.pid === process.pid || this.file.startsWith("memory:")
      ? ". If its node has just stopped, wait until the disk has closed its files. If a state machine of yours has " +
        "the name of another service of this node, give it another name"
      : ""
    return `${this.file} is held by ${holder}: a journal can be open only once${advice}`
  }
}

/**
 * A file operation failed. The journal stays failed and retries nothing, because the content of the disk is unknown
 * after a failed write or sync. Open the journal again to see what was written.
 *
 * @since 0.1.0
 * @category errors
 */
export class StorageFailed extends Data.TaggedError("StorageFailed")<{
  readonly operation: string
  readonly file: string
  /** The system's error code, such as `ENOSPC` or `EIO`. */
  readonly code: string
  readonly cause: unknown
}> {
  override get message(): string {
    const why = isNoRoom(this.code)
      ? `the disk is full (${this.code})`
      : this.cause instanceof Error
      ? this.cause.message
      : this.code
    return `${this.operation} of ${this.file} failed: ${why}`
  }
}

/**
 * The scope of the journal is closed, or its memory disk has crashed.
 *
 * @since 0.1.0
 * @category errors
 */
export class StorageClosed extends Data.TaggedError("StorageClosed")<{ readonly node: string }> {
  override get message(): string {
    return `the journal of ${JSON.stringify(this.node)} is closed`
  }
}

/**
 * More than `maxQueuedBytes` would wait for the disk. The frame was not appended, and the journal still works. Append
 * more slowly.
 *
 * @since 0.1.0
 * @category errors
 */
export class StorageOverloaded
  extends Data.TaggedError("StorageOverloaded")<{ readonly queuedBytes: number; readonly limit: number }>
{
  override get message(): string {
    return `${this.queuedBytes} bytes are waiting for the disk (limit ${this.limit}): the frame was not appended`
  }
}

/**
 * A frame or checkpoint is larger than its limit. It was not written, and the journal still works.
 *
 * @since 0.1.0
 * @category errors
 */
export class StorageTooLarge
  extends Data.TaggedError("StorageTooLarge")<{ readonly what: string; readonly bytes: number; readonly limit: number }>
{
  override get message(): string {
    return `a ${this.what} of ${this.bytes} bytes exceeds the limit of ${this.limit}`
  }
}

/**
 * The errors of opening a journal.
 *
 * @since 0.1.0
 * @category errors
 */
export type OpenError = StorageCorrupt | StorageForeign | StorageLocked | StorageFailed

/**
 * The errors of an append. After `StorageFailed`, the frame may or may not exist at the next open.
 *
 * @since 0.1.0
 * @category errors
 */
export type AppendError = StorageFailed | StorageClosed | StorageOverloaded | StorageTooLarge

/**
 * The errors of a checkpoint. The frames that it would have replaced still exist.
 *
 * @since 0.1.0
 * @category errors
 */
export type CheckpointError = StorageFailed | StorageClosed | StorageTooLarge

/**
 * Every error of `Storage`.
 *
 * @since 0.1.0
 * @category errors
 */
export type StorageError = OpenError | AppendError | CheckpointError
