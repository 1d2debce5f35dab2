/**
 * The digests of checkpoints. There are two kinds: the hash of the encoded image, and a hash over the tree of the
 * state, which costs only what has changed.
 *
 * All replicas sign the same kind, but a stored certificate may have the other one. The view of the statement is the
 * kind, so what a replica has signed with one kind does not contradict what it signs with the other.
 *
 * @since 0.2.0
 */
import type { Statement } from "./Types.js"

/**
 * `Whole`: the hash of the encoded image. `Tree`: a hash over the tree of the state.
 *
 * @since 0.2.0
 * @category models
 */
export type Kind = "Whole" | "Tree"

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
