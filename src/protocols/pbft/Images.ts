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
import { kindOf } from "./Digests.js"
import type { Kind, Own } from "./internal/checkpointImages.js"
import type { Draft, Out } from "./Node.js"

/** @since 0.2.0 */
export type { Asking, Due, Own } from "./internal/checkpointImages.js"

/** Returns the kind of digest that others use for this checkpoint, if this replica has not signed that kind. */
const lacking = <S, C, R>(
  { rules, weak }: Config<S, C, R>,
  { checkpoints, transfer }: Draft<S, C, R>,
  { digests, sequence }: Own<S, R>
): Kind | undefined => {
  const isSigned = (digest: string) => digests.some((own) => kindOf(own) === kindOf(digest))
  const proved = transfer?.checkpoint.sequence === sequence ? transfer.checkpoint.digest : undefined
  if (proved !== undefined && !isSigned(proved)) return kindOf(proved)
  const alike = checkpoints.filter((one) => one.sequence === sequence)
  const found = alike.find(({ digest }) => !isSigned(digest) && rules.isVouched(weak, alike, digest))
  return found && kindOf(found.digest)
}

/**
 * Whether the application still computes the digest that decides if this replica has the state of a proved checkpoint.
 *
 * @internal
 */
export const isComparing = <S, C, R>(config: Config<S, C, R>, draft: Draft<S, C, R>): boolean =>
  config.snapshotsBy === "application" &&
  draft.images.some((own) => own.sequence === draft.transfer?.checkpoint.sequence && isWanted(config, draft, own))

const isWanted = <S, C, R>(config: Config<S, C, R>, draft: Draft<S, C, R>, own: Own<S, R>): boolean =>
  own.data === undefined || lacking(config, draft, own) !== undefined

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
  const own = images.find((one) => one.sequence >= first && isWanted(config, draft, one))
  if (own?.image === undefined) return
  const settled = lacking(config, draft, own)
  const kind = settled ?? kindOf(draft.durable.checkpoint.digest)
  draft.due = { index: own.sequence, image: own.image, kind, isSettled: settled !== undefined }
  out.now.emit({ _tag: "SnapshotDue", ...draft.due })
}
