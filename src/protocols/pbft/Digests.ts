/**
 * The digests of checkpoints. There are two kinds: the hash of the encoded image, and a hash over the tree of the
 * state, which costs only what has changed.
 *
 * A quorum must sign the same kind, and Synod 0.1.0 knows only one. So a replica that has signed one kind also
 * signs the other one if f + 1 replicas did. The view of the statement is the kind, so the two signatures of a replica
 * do not contradict each other.
 *
 * @since 0.2.0
 */
import type { Kind } from "./internal/checkpointImages.js"
import type { Statement } from "./Types.js"

/** @since 0.2.0 */
export type { Kind } from "./internal/checkpointImages.js"

/** No hash contains a colon. */
const prefix = "tree:"

/**
 * Returns the digest of a checkpoint from a hash over the tree of its state.
 *
 * @since 0.2.0
 * @category constructors
 */
export const ofTree = (hash: string): string => prefix + hash

/**
 * Returns the kind of a digest.
 *
 * @since 0.2.0
 * @category accessors
 */
export const kindOf = (digest: string): Kind => digest.startsWith(prefix) ? "Tree" : "Whole"

/**
 * Returns the statement that a replica makes when it signs a checkpoint.
 *
 * @since 0.2.0
 * @category constructors
 */
export const statementOf = <A extends { readonly sequence: number; readonly digest: string }>(
  signed: A
): A & Pick<Statement, "kind" | "view"> => ({
  ...signed,
  kind: "Checkpoint",
  view: kindOf(signed.digest) === "Tree" ? 1 : 0
})
