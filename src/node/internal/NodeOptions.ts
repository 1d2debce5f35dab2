/** The options of a node. `ProtocolNode` exports them. */
import type * as Duration from "effect/Duration"
import type * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import type * as Supervision from "../../actor/Supervision.js"
import type { NodeId } from "../../core/NodeId.js"
import type { Protocol, Vocabulary } from "../../core/Protocol.js"
import type { Codec, Writer } from "../../network/Codec.js"
import type { Journal } from "../../storage/Storage.js"
import type { OpenError } from "../../storage/StorageError.js"
import type { RecoveryFailed } from "../NodeError.js"
import type { DiskPolicy } from "./identity/policy.js"

/**
 * The protocol to run, with its options.
 *
 * @since 0.1.0
 * @category models
 */
export interface NodeOptions<P extends Vocabulary> {
  readonly protocol: Protocol<P>
  readonly node: NodeId
  /** The initial nodes. */
  readonly nodes: ReadonlyArray<NodeId>
  /** The name of the cluster in the data. Data of another cluster are refused. */
  readonly cluster: string
  /**
   * The channel on the network, and the name of the node's journal. By default the channel is "main" and the journal
   * has no name. Several nodes with one id in one process need different channels.
   */
  readonly channel?: string | undefined
  readonly codecs: {
    readonly message: Codec<P["message"]>
    readonly record: Codec<P["record"]>
    readonly durable: Codec<P["durable"]> & {
      /**
       * Writes the same as `encode`, in steps, so that the checkpoint of a large state is written between other work.
       */
      readonly steps?: ((durable: P["durable"], writer: Writer) => Iterable<void>) | undefined
    }
    /**
     * Whether a record is a note. Notes are a part of their own in a frame, and are read before its other records.
     */
    readonly isNote?: ((record: P["record"]) => boolean) | undefined
    /**
     * Estimates the size of a checkpoint in bytes. With it, a checkpoint of more than 16 MiB is written only when the
     * journal is more than twice as large. It may be called after each batch of steps, so it must be fast.
     */
    readonly sizeOf?: ((durable: P["durable"]) => number) | undefined
    /** Returns what the checkpoint of `durable` does not contain. These records are written again before it. */
    readonly uncheckpointed?: ((durable: P["durable"]) => ReadonlyArray<P["record"]>) | undefined
    /**
     * Called with the frames of a journal in order, before its checkpoint and its records are decoded. A frame starts
     * with the first record of a step.
     */
    readonly onRecovery?: ((frames: ReadonlyArray<Uint8Array>) => void) | undefined
    /**
     * Called with what the journal holds, once all of it is decoded. Returns what the protocol starts from. A
     * `CodecError` that it throws ends the start.
     */
    readonly onRecovered?: ((durable: P["durable"]) => P["durable"]) | undefined
  }
  /**
   * Called when the journal of a lifetime was opened, before its data are decoded. The scope is that of the journal.
   */
  readonly onOpen?: ((journal: Journal) => Effect.Effect<void, OpenError, Scope.Scope>) | undefined
  /**
   * Called with the recovered state before the node joins the network. If it returns an error, the node does not start.
   */
  readonly inspect?: ((durable: P["durable"]) => RecoveryFailed | undefined) | undefined
  /**
   * Receives each message first. Returns true for a message that is not for the protocol, which then does not see it.
   * Called on the event loop, and must not throw.
   */
  readonly aside?: ((from: NodeId, message: P["message"]) => boolean) | undefined
  /**
   * Whether a timer measures how long other nodes have been silent. If the process was held up, such a timer waits once
   * more, so that messages that have arrived meanwhile are handled first. Do not name timers that end a lease.
   */
  readonly measuresSilence?: ((timer: P["timer"]) => boolean) | undefined
  /**
   * True for a request that may never be answered, because the network can lose it. It ends without a reply after some
   * minutes, since it would otherwise count against `maxRequests` forever.
   *
   * @internal
   */
  readonly mayBeLost?: ((request: P["request"]) => boolean) | undefined
  /** Called for each event of the protocol, on the event loop. Must not throw. */
  readonly onEvent?: ((event: P["event"]) => void) | undefined
  /** Called with the state at the end of each batch, on the event loop. Must not throw. */
  readonly onBatch?: ((state: P["state"]) => void) | undefined
  /** Called when the node has crashed or ended. */
  readonly onLifeEnd?: (() => void) | undefined
  /** For timers and `choose`. Defaults to a seed from Effect's Random. */
  readonly seed?: number | undefined
  /**
   * Whether the request ids of a lifetime begin at a random number. A blank disk counts the lifetimes from the start, so
   * a late answer could otherwise match a new request.
   *
   * @internal
   */
  readonly hasRandomIds?: boolean | undefined
  /**
   * A checkpoint is written when the journal exceeds this size, and twice the size of the last checkpoint. See also
   * `codecs.sizeOf`. Defaults to 64 MiB.
   */
  readonly checkpointBytes?: number | undefined
  /**
   * Compares the disk with what the peers remember. The first two bytes of a message must then not be 239 and 0.
   *
   * @internal
   */
  readonly disks?: DiskPolicy<P> | undefined
  /** Maximum number of requests in progress. Defaults to 65,536. */
  readonly maxRequests?: number | undefined
  /**
   * Maximum number of restarts in a period. Defaults to 10 in 10 seconds, with delays of 0, 10, 20, 40 ... 1,000 ms.
   */
  readonly restarts?: {
    readonly intensity?: number | undefined
    readonly period?: Duration.Input | undefined
    readonly backoff?: Supervision.Backoff | undefined
  } | undefined
}
