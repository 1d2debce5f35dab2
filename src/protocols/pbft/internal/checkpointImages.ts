/** The images of the state at checkpoints. `Images` and `Digests` export these types. */
import type { RequestId } from "../../../core/Protocol.js"
import type { Image, SnapshotArrived, SnapshotDue } from "../../replication/Types.js"

/**
 * `Whole`: the hash of the encoded image. `Tree`: a hash over the tree of the state.
 *
 * @since 0.2.0
 * @category models
 */
export type Kind = "Whole" | "Tree"

/**
 * The state of this replica at a checkpoint that is not stable.
 *
 * @since 0.2.0
 * @category models
 */
export interface Own<S, R> {
  readonly sequence: number
  /** Undefined if the protocol encodes the states. */
  readonly image: Image<S, R> | undefined
  /** What the replica keeps of it. Undefined until the application has made it. */
  readonly data: Uint8Array | undefined
  /** The digests that this replica has signed, at most one of each kind. */
  readonly digests: ReadonlyArray<string>
  /** The request of the application that brought the data. */
  readonly asked: RequestId | undefined
}

/**
 * An image that the application makes. `kind` is the kind of digest that the other replicas use. If `isSettled` is not
 * set, the application may choose the other kind.
 *
 * @since 0.2.0
 * @category models
 */
export interface Due<S, R> {
  readonly index: number
  readonly image: Image<S, R>
  readonly kind: Kind
  readonly isSettled: boolean
}

/**
 * What a replica requests from its application.
 *
 * @since 0.2.0
 * @category models
 */
export type Asking<S, R> = (SnapshotDue<S, R> & Due<S, R>) | SnapshotArrived
