/**
 * The types that all replicated state machines share, for every algorithm: the state machine, the requests of clients
 * and the answers.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import type { Sessions } from "./Sessions.js"

/**
 * The content of a snapshot: a state with its session table.
 *
 * @since 0.2.0
 * @category models
 */
export interface Image<out S, out R> {
  readonly state: S
  readonly sessions: Sessions<R>
}

/**
 * The pure part of a replicated state machine. `apply` is total: a refusal is a result. `encode` is canonical: equal
 * states give equal bytes.
 *
 * @since 0.1.0
 * @category models
 */
export interface StateMachine<S, C, R> {
  readonly initial: S
  /**
   * Set if another node may have another `initial`. A log with a snapshot then lacks its first entry, so that a blank
   * node receives the snapshot. Defaults to false.
   */
  readonly mayInitialChange?: boolean | undefined
  /**
   * `index` is the index of the entry in the log. It appears in messages to people. Nobody uses the states between the
   * commands of a `series`, so each command may change in place what earlier ones of its series have created.
   * `sequence` is the number that the client gave the command in its session.
   */
  readonly apply: (
    state: S,
    command: C,
    index?: number,
    series?: object,
    sequence?: number
  ) => { readonly state: S; readonly result: R }
  /**
   * The present series, if it can continue from one step to the next. `keep` ends it. Call `keep` before a state is
   * used after the step that produced it. Without these functions each step is a series.
   */
  readonly series?: (() => object) | undefined
  readonly keep?: (() => void) | undefined
  /**
   * Encodes a state with the session table, and decodes it. `decode` may throw on bytes that `encode` did not produce.
   */
  readonly encode: (image: Image<S, R>) => Uint8Array
  readonly decode: (bytes: Uint8Array) => Image<S, R>
  /**
   * Returns the number of bytes of commands that are applied before the next image is worth its cost. Defaults to the
   * size of the last image.
   */
  readonly costOf?: ((bytes: Uint8Array) => number) | undefined
  /** Converts bytes that another node encoded in its `layout` into the bytes that `encode` would produce here. */
  readonly renewed?: ((bytes: Uint8Array, layout: string, index: number) => Uint8Array) | undefined
  /**
   * Whether a state only stands for one that the node has lost. Such a node votes and accepts as before. It executes no
   * command and takes no snapshot until it has the state of another node (`Repair.ts`).
   *
   * @internal
   */
  isLost?(state: S): boolean
  /**
   * For a state that an image only names: the most bytes that a peer has read of a present copy of it.
   *
   * @internal
   */
  copiedBytes?(): number
}

/**
 * A snapshot of everything up to `index` is due, and the application makes it. The image never changes, so the
 * application may encode it while the node continues. It answers with `SnapshotMade`.
 *
 * @since 0.2.0
 * @category models
 */
export interface SnapshotDue<out S, out R> {
  readonly _tag: "SnapshotDue"
  readonly index: number
  readonly image: Image<S, R>
}

/**
 * A snapshot is written, and the log before it removed.
 *
 * @since 0.2.0
 * @category models
 */
export interface SnapshotTaken {
  readonly _tag: "SnapshotTaken"
  readonly index: number
  readonly bytes: number
}

/**
 * What a node remembers of a snapshot that it requested: all fields except the data, as they were at the time of the
 * request.
 *
 * @since 0.2.0
 * @category models
 */
export type Due<Snapshot, S, R> = Omit<Snapshot, "data"> & { readonly image: Image<S, R> }

/**
 * The application's answer to `SnapshotDue`. `data` is what the machine's `decode` restores the image from: the image
 * itself, or a reference to it.
 *
 * @since 0.2.0
 * @category models
 */
export interface SnapshotMade {
  readonly _tag: "SnapshotMade"
  readonly index: number
  readonly data: Uint8Array
  /** For PBFT: the digest of the image, which the replica signs. */
  readonly digest?: string
}

/**
 * The application asks for a snapshot of everything that the node has applied, without regard to the limits that make
 * one due. It replaces a snapshot whose image is being made. An application does this before it stops the node, so that
 * the next start applies no command again.
 *
 * @since 0.2.0
 * @category models
 */
export interface TakeSnapshot {
  readonly _tag: "TakeSnapshot"
}

/**
 * How a node answers `SnapshotMade` and `TakeSnapshot`. `SnapshotKept`: the snapshot is durable, and the application
 * need not keep an earlier one. `SnapshotUnwanted`: the node does not wait for this image, because it restarted, has a
 * later snapshot or asked for another one. `SnapshotAwaited`: the node has emitted `SnapshotDue`, and waits for the
 * image.
 *
 * @since 0.2.0
 * @category models
 */
export type SnapshotReply =
  | { readonly _tag: "SnapshotKept" }
  | { readonly _tag: "SnapshotUnwanted" }
  | { readonly _tag: "SnapshotAwaited" }

/**
 * The snapshot of another node arrived, and the application restores its image. The node continues meanwhile. The
 * application answers with `SnapshotRestored` or with `SnapshotLost`.
 *
 * @since 0.2.0
 * @category models
 */
export interface SnapshotArrived {
  readonly _tag: "SnapshotArrived"
  readonly index: number
  readonly data: Uint8Array
  /** How the sender lays out its images, if it differs from this node. */
  readonly layout: string | undefined
  /** The node that sent the snapshot. */
  readonly from: NodeId
  /** For PBFT: the digest that a quorum signed. */
  readonly digest?: string
}

/**
 * A snapshot that arrived, until the application has restored its image or the node has got further without it. It is
 * not durable: after a crash the snapshot is sent again.
 *
 * @since 0.2.0
 * @category models
 */
export interface Arrived<Snapshot> {
  readonly snapshot: Snapshot
  readonly layout: string | undefined
  readonly from: NodeId
}

/**
 * The application's answer to `SnapshotArrived`. `data` is what the snapshot of this node keeps: `decode` must restore
 * the image from it after a restart. The answer is `SnapshotKept`, or `SnapshotUnwanted` if the node restarted or got
 * further meanwhile.
 *
 * @since 0.2.0
 * @category models
 */
export interface SnapshotRestored<out S, out R> {
  readonly _tag: "SnapshotRestored"
  readonly index: number
  readonly image: Image<S, R>
  readonly data: Uint8Array
  /** For PBFT: the digest of the image, of the same kind as that of the snapshot. */
  readonly digest?: string
}

/**
 * The application cannot restore the snapshot, because a part of it no longer exists. The node takes the next snapshot
 * that it is sent. The answer is `SnapshotUnwanted`.
 *
 * @since 0.2.0
 * @category models
 */
export interface SnapshotLost {
  readonly _tag: "SnapshotLost"
  readonly index: number
}

/**
 * The requests of a client to its local node.
 *
 * @since 0.1.0
 * @category models
 */
export type Request<C> =
  | { readonly _tag: "OpenSession" }
  | {
    readonly _tag: "Propose"
    readonly session: number
    readonly sequence: number
    readonly lowest: number
    readonly command: C
  }
  /**
   * `byLease`: the read may be answered without messages if the node has a lease. Otherwise it is handled like any
   * other read.
   */
  | { readonly _tag: "Read"; readonly byLease?: true }

/**
 * The answers to a client. `NotLeader` and `Overloaded` guarantee that the command was not executed and will not be. If
 * `forwarded` is set, the answer came from another node and concerns only the copy of the request that it received: on
 * a network that duplicates messages, another copy may be in a log. `LeadershipLost` guarantees nothing.
 *
 * @since 0.1.0
 * @category models
 */
export type Reply<R> =
  | { readonly _tag: "SessionOpened"; readonly session: number }
  | { readonly _tag: "Applied"; readonly index: number; readonly result: R }
  | { readonly _tag: "SessionExpired" }
  | { readonly _tag: "SessionSuperseded" }
  /** The local state machine contains at least every command that was acknowledged before the read began. */
  | { readonly _tag: "Readable"; readonly index: number; readonly byLease?: true }
  | { readonly _tag: "NotLeader"; readonly leader: NodeId | undefined; readonly forwarded?: true }
  | { readonly _tag: "Overloaded"; readonly forwarded?: true }
  | { readonly _tag: "LeadershipLost" }

/**
 * One step of a membership change. Every step is idempotent. If several steps concern the same node, the last one
 * counts. A learner receives the log and has no vote. A learner with `promote` becomes a voter once it has caught up,
 * unless it already votes.
 *
 * @since 0.1.0
 * @category models
 */
export type Change =
  | { readonly _tag: "AddVoter"; readonly id: NodeId }
  | { readonly _tag: "AddLearner"; readonly id: NodeId; readonly promote?: boolean }
  | { readonly _tag: "Remove"; readonly id: NodeId }

/**
 * The requests of an operator to a cluster.
 *
 * @since 0.1.0
 * @category models
 */
export type Administration =
  /** `id` identifies the change. A change that was already made is not repeated. */
  | { readonly _tag: "ChangeMembership"; readonly id: string; readonly changes: ReadonlyArray<Change> }
  /** Transfers the leadership to the given voter, or to the one with the most entries. */
  | { readonly _tag: "TransferLeadership"; readonly to: NodeId | undefined }

/**
 * Why an operator's request was refused. Nothing was changed. `NotReady`: the leader is too new, or the same change is
 * in progress. `Busy`: another change or transfer is in progress. `NoVoters`: no voter would remain. `NotAVoter`: only
 * a voter can lead. `Abandoned`: the successor was not elected within an election timeout. `TooMany`: the algorithm
 * does not support this many members.
 *
 * @since 0.1.0
 * @category models
 */
export type Refusal = "NotReady" | "Busy" | "NoVoters" | "NotAVoter" | "Abandoned" | "TooMany"

/**
 * The answers to an operator. `NotLeader`, `Overloaded` and `LeadershipLost` have the same meaning as for clients.
 *
 * @since 0.1.0
 * @category models
 */
export type Administered =
  | { readonly _tag: "MembershipChanged"; readonly index: number }
  | { readonly _tag: "LeadershipTransferred" }
  | { readonly _tag: "Refused"; readonly refusal: Refusal }

/**
 * The effect of a log entry on the machine and its sessions. A session's id is the index of the entry that opened it.
 *
 * @since 0.1.0
 * @category models
 */
export type Operation<C> =
  | { readonly _tag: "OpenSession" }
  | {
    readonly _tag: "Command"
    readonly session: number
    /** The number of the command within its session: 1, 2, ... */
    readonly sequence: number
    /** Every command with a lower sequence was answered and will not be sent again. */
    readonly lowest: number
    readonly command: C
  }

/**
 * The event of an executed command. Every node emits it once, in the order of the log.
 *
 * @since 0.1.0
 * @category models
 */
export interface Applied<out C, out R> {
  readonly _tag: "Applied"
  readonly index: number
  readonly command: C
  readonly result: R
}

/**
 * All local requests to a node: those of clients, of operators and of its application.
 *
 * @since 0.2.0
 * @category models
 */
export type Asked<C, S = unknown, R = unknown> =
  | Request<C>
  | Administration
  | SnapshotMade
  | TakeSnapshot
  | SnapshotRestored<S, R>
  | SnapshotLost

/**
 * The answers to these requests.
 *
 * @since 0.2.0
 * @category models
 */
export type Answered<R> = Reply<R> | Administered | SnapshotReply
