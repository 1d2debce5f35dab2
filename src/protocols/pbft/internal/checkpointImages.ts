/** The images of the state at checkpoints. `Images` exports these types. */
import type { RequestId } from "../../../core/Protocol.js"
import type { Image, SnapshotArrived, SnapshotDue } from "../../replication/Types.js"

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
  /** The digest that this replica has signed. Undefined until the data are made. */
  readonly digest: string | undefined
  /** The request of the application that brought the data. */
  readonly asked: RequestId | undefined
}

/**
 * An image that the application makes.
 *
 * @since 0.2.0
 * @category models
 */
export interface Due<S, R> {
  readonly index: number
  readonly image: Image<S, R>
}

/**
 * What a replica requests from its application.
 *
 * @since 0.2.0
 * @category models
 */
export type Asking<S, R> = (SnapshotDue<S, R> & Due<S, R>) | SnapshotArrived
