/**
 * The digests of the images of checkpoints, which the replicas of PBFT sign and compare. They are computed in slices,
 * besides the protocol.
 *
 * The digest over the tree of a state costs only what has changed. It is used once every member is known to support it.
 * A member that has restarted and does not reach all others continues with the kind that the cluster uses.
 *
 * @internal
 */
import { createHash } from "node:crypto"
import { digestOf, wholeDigestOf } from "../../../../codec/pages/shortForm.js"
import type { Codec } from "../../../../network/Codec.js"
import type { Kind } from "../../../../protocols/pbft/Digests.js"
import { kindOf, ofTree } from "../../../../protocols/pbft/Digests.js"
import type { Due } from "../../../../protocols/pbft/Images.js"
import type { Image } from "../../../../protocols/replication/Types.js"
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
  private due: Pick<Due<S, R>, "isSettled" | "kind"> = { kind: "Whole", isSettled: false }

  /** `mayUseTree` is called with the kind of the last stable checkpoint. */
  constructor(
    private readonly codec: Codec<Image<S, R>>,
    private readonly mayUseTree: (kind: Kind) => boolean,
    /** Maximum size of a restored image. */
    readonly maxImageBytes: number
  ) {}

  /** Called for each event of the protocol, before its image is made. */
  heard(event: Due<S, R> | { readonly _tag: string }): void {
    if ("isSettled" in event) this.due = event
  }

  /** Returns the digest of the image that the protocol requested last. */
  ofDue(image: Image<S, R>, data: Uint8Array): Generator<void, string> {
    const { isSettled, kind } = this.due
    return this.of(image, data, isSettled ? kind : this.mayUseTree(kind) ? "Tree" : "Whole")
  }

  /** Returns the digest of a restored image, to be compared with the one that a quorum has signed. */
  ofRestored(image: Image<S, R>, data: Uint8Array, signed: string): Generator<void, string> {
    return this.of(image, data, kindOf(signed))
  }

  private *of(image: Image<S, R>, data: Uint8Array, kind: Kind): Generator<void, string> {
    if (kind === "Tree") return ofTree(yield* digestOf(this.codec, image))
    return isReference(data) ? yield* wholeDigestOf(this.codec, image) : yield* hashOf(data)
  }
}
