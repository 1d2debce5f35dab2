/**
 * Signatures and hashes, the only cryptography that PBFT uses. Signatures are opaque texts that are kept in
 * certificates.
 *
 * Signing and checking are functions of their arguments, like everything in a protocol: Ed25519 always gives the same
 * signature for the same bytes.
 *
 * @since 0.1.0
 */
import * as Canonical from "../../core/Canonical.js"
import type { NodeId } from "../../core/NodeId.js"

/**
 * @since 0.1.0
 * @category models
 */
export type Signature = string

/**
 * The identity of one replica, and the keys with which it checks others.
 *
 * @since 0.1.0
 * @category models
 */
export interface Authenticator {
  /** A collision-resistant hash. */
  readonly hash: (data: string | Uint8Array) => string
  /** Signs in the name of this replica. */
  readonly sign: (text: string) => Signature
  readonly verify: (signer: NodeId, text: string, signature: Signature) => boolean
}

/**
 * Returns symbolic signatures for the checker and the simulator. They give no protection: anyone could write them, but
 * a simulated liar signs only in its own name.
 *
 * @since 0.1.0
 * @category constructors
 */
export const symbolic = (self: NodeId): Authenticator => ({
  hash: Canonical.fingerprint,
  sign: (text) => `${self}:${text}`,
  // compares without creating a string, because a simulation spends its time here
  verify: (signer, text, signature) =>
    signature.length === signer.length + 1 + text.length && signature.startsWith(signer) &&
    signature[signer.length] === ":" && signature.endsWith(text)
})
