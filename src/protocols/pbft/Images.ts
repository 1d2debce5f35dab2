/**
 * Checkpoints whose states the application encodes, digests and restores besides the protocol (`Config.snapshotsBy`).
 *
 * ```
 * replica -> application:  SnapshotDue     ... <- SnapshotMade                      then the replica signs the digest
 * replica -> application:  SnapshotArrived ... <- SnapshotRestored | SnapshotLost   then the replica compares the digest
 * ```
 * The application makes one image at a time, in the order of the checkpoints. It is never more than two behind, because
 * the watermarks move only with stable checkpoints. The replica answers `SnapshotMade` when the checkpoint is durable,
 * or when no checkpoint will need this image.
 *
 * After a crash the replica executes the same batches again, and requests the same images.
 *
 * @since 0.2.0
 */
import type { Config } from "./Config.js"
import type { Draft, Out } from "./Node.js"

/** @since 0.2.0 */
export type { Asking, Due, Own } from "./internal/checkpointImages.js"

/**
 * Whether the application still computes the digest that decides if this replica has the state of a proved checkpoint.
 *
 * @internal
 */
export const isComparing = <S, C, R>(config: Config<S, C, R>, draft: Draft<S, C, R>): boolean =>
  config.snapshotsBy === "application" &&
  draft.images.some((own) => own.sequence === draft.transfer?.checkpoint.sequence && own.data === undefined)

/**
 * Requests the next image from the application, unless it makes one. Images before a proved checkpoint that this
 * replica has reached are not needed.
 *
 * @internal
 */
export const requestImage = <S, C, R>(config: Config<S, C, R>, draft: Draft<S, C, R>, out: Out<S, C, R>): void => {
  if (config.snapshotsBy === "protocol" || draft.due !== undefined) return
  const { images, transfer } = draft
  const first = images.find(({ sequence }) => sequence === transfer?.checkpoint.sequence)?.sequence ?? 0
  const own = images.find((one) => one.sequence >= first && one.data === undefined)
  if (own?.image === undefined) return
  draft.due = { index: own.sequence, image: own.image }
  out.now.emit({ _tag: "SnapshotDue", ...draft.due })
}
