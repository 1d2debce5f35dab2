import * as Data from "effect/Data"

/**
 * An export or an import was refused.
 *
 * @since 0.3.0
 * @category errors
 */
export class ActorArchiveError extends Data.TaggedError("ActorArchiveError")<{
  /**
   * - `InUse`: a node hosts actors of the store, or another export or import has begun.
   * - `Incomplete`: the source of an export has an import that was not completed.
   * - `Unused`: no node has used the source of an export.
   * - `NotEmpty`: the target has data.
   * - `Partitions`: the target has another number of partitions.
   * - `NoRoom`: the target is full, or a row is too large for it.
   * - `Damaged`: the bytes are not a whole archive.
   * - `Version`: a later release has written the archive.
   * - `File`: the file cannot be read or written.
   */
  readonly reason:
    | "InUse"
    | "Incomplete"
    | "Unused"
    | "NotEmpty"
    | "Partitions"
    | "NoRoom"
    | "Damaged"
    | "Version"
    | "File"
  /** What went wrong, and what a person can do about it. */
  readonly detail: string
}> {
  override get message(): string {
    return this.detail
  }
}
