/**
 * The digests of the images of checkpoints, which the replicas of PBFT sign and compare. They are computed in slices,
 * besides the protocol.
 *
 * A replica signs the digest over the tree of its state, which costs only what has changed. A stored checkpoint may have
 * the hash of the whole image instead, as all of format 1 do.
 *
 * @internal
 */
import { createHash } from "node:crypto"
import type { Codec } from "../../../../../network/Codec.js"
import { digestOf, wholeDigestOf } from "../../../../../network/codec/pages/shortForm.js"
import { kindOf, ofTree } from "../../../../../protocols/pbft/Digests.js"
import type { Image } from "../../../../../protocols/replication/Types.js"
import { isReference } from "../snapshot/pagedImages.js"

/** The number of bytes that are hashed between two pauses. */
const partBytes = 262_144

function* hashOf(data: Uint8Array): Generator<void, string> {
  const hash = createHash("sha256")
  for (let at = 0; at < data.length; at += partBytes) {
    hash.update(data.subarray(at, at + partBytes))
    yield
  }
  return hash.digest("base64")
}

export class CheckpointDigests<S, R> {
  constructor(
    private readonly codec: Codec<Image<S, R>>,
    /** Maximum size of a restored image. */
    readonly maxImageBytes: number
  ) {}

  /** Returns the digest of an image that the protocol has requested. */
  *ofDue(image: Image<S, R>): Generator<void, string> {
    return ofTree(yield* digestOf(this.codec, image))
  }

  /** Returns the digest of a restored image, to be compared with the one that a quorum has signed. */
  *ofRestored(image: Image<S, R>, data: Uint8Array, signed: string): Generator<void, string> {
    if (kindOf(signed) === "Tree") return yield* this.ofDue(image)
    return isReference(data) ? yield* wholeDigestOf(this.codec, image) : yield* hashOf(data)
  }
}
