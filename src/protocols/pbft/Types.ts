/**
 * The types of PBFT: durable state, messages, requests and events.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import type { RequestId, Types } from "../../core/Protocol.js"
import type { Sessions } from "../replication/Sessions.js"
import type { Report } from "../replication/Snapshots.js"
import type { Applied, Arrived, Operation, Reply, Request, SnapshotReply } from "../replication/Types.js"
import type { Signature } from "./Authenticator.js"
import type { Asking, Due, Own } from "./internal/checkpointImages.js"

/**
 * A request of a replica's client, signed by this replica. A read is ordered like a command, and changes nothing.
 *
 * @since 0.1.0
 * @category models
 */
export interface Order<C> {
  readonly origin: NodeId
  readonly id: RequestId
  readonly operation: Operation<C> | { readonly _tag: "Read" }
  readonly signature: Signature
}

/**
 * The orders of one sequence number. The empty batch is the null request.
 *
 * @since 0.1.0
 * @category models
 */
export type Batch<C> = ReadonlyArray<Order<C>>

/**
 * A signature with its signer. Signatures of different replicas for one statement form a certificate.
 *
 * @since 0.1.0
 * @category models
 */
export interface Voucher {
  readonly signer: NodeId
  readonly signature: Signature
}

/**
 * A pre-prepare without its batch.
 *
 * @since 0.1.0
 * @category models
 */
export interface Proposal {
  readonly view: number
  readonly sequence: number
  readonly digest: string
  /** The signature of the primary. */
  readonly signature: Signature
}

/**
 * The proof that a quorum accepted a proposal. No other proposal can be prepared for its sequence in its view.
 *
 * @since 0.1.0
 * @category models
 */
export interface Prepared extends Proposal {
  /** The signatures of the backups, ordered by id. */
  readonly prepares: ReadonlyArray<Voucher>
}

/**
 * A stable checkpoint: a quorum had this state after the sequence. The one at sequence 0 needs no signatures.
 *
 * @since 0.1.0
 * @category models
 */
export interface Checkpoint {
  readonly sequence: number
  readonly digest: string
  readonly vouchers: ReadonlyArray<Voucher>
}

/**
 * A replica leaves all views before `view`, and reports what may have been committed in them.
 *
 * @since 0.1.0
 * @category models
 */
export interface ViewChange {
  readonly view: number
  readonly signer: NodeId
  readonly checkpoint: Checkpoint
  /** The certificate of the highest view for each sequence after the checkpoint that has one, in ascending order. */
  readonly prepared: ReadonlyArray<Prepared>
  readonly signature: Signature
}

/**
 * The new primary starts its view with what a quorum of view changes implies, and includes them.
 *
 * @since 0.1.0
 * @category models
 */
export interface NewView {
  readonly view: number
  readonly changes: ReadonlyArray<ViewChange>
  readonly proposals: ReadonlyArray<Proposal>
  readonly signature: Signature
}

/**
 * What a replica knows about a sequence number.
 *
 * @since 0.1.0
 * @category models
 */
export interface Slot<C> {
  /** The latest accepted proposal. It is the only one of its view that this replica ever supports. */
  readonly proposal: Proposal | undefined
  /** The certificate of the highest view. */
  readonly prepared: Prepared | undefined
  /** The digest of the executed batch. */
  readonly executed: string | undefined
  /**
   * The known batches by digest, usually one. They are kept until a stable checkpoint covers the sequence, because a
   * later view may propose any of them again.
   */
  readonly batches: ReadonlyArray<{ readonly digest: string; readonly batch: Batch<C> }>
}

/**
 * The durable state of a replica.
 *
 * @since 0.1.0
 * @category models
 */
export interface Durable<C> {
  readonly view: number
  /** The own view change, until its view begins. Meanwhile this replica does not vote. */
  readonly leaving: ViewChange | undefined
  /** The start of the last view that began here. View 0 begins by itself. */
  readonly entered: NewView | undefined
  /** The low watermark with its proof. */
  readonly checkpoint: Checkpoint
  /** The state at the checkpoint. Undefined at sequence 0. */
  readonly image: Uint8Array | undefined
  /** The slots of the sequences after the checkpoint, in order. */
  readonly slots: ReadonlyArray<Slot<C>>
}

/**
 * The records of the journal.
 *
 * @since 0.1.0
 * @category models
 */
export type Record<C> =
  | { readonly _tag: "Accepted"; readonly proposal: Proposal; readonly batch: Batch<C> }
  | { readonly _tag: "Prepared"; readonly prepared: Prepared }
  | { readonly _tag: "Executed"; readonly sequence: number; readonly digest: string }
  | { readonly _tag: "Fetched"; readonly sequence: number; readonly digest: string; readonly batch: Batch<C> }
  | { readonly _tag: "Left"; readonly change: ViewChange }
  | { readonly _tag: "Entered"; readonly newView: NewView }
  | { readonly _tag: "Stable"; readonly checkpoint: Checkpoint; readonly image: Uint8Array }

/**
 * The relation of a replica to its view.
 *
 * @since 0.1.0
 * @category models
 */
export interface Standing {
  readonly view: number
  /** The view has begun at the replica. */
  readonly isActive: boolean
  /** The patience of the replica with the primary has ended. */
  readonly isDoubting: boolean
}

/**
 * The messages between replicas. `isAsking` says that the sender makes no progress, and accepts everything that helps.
 * The sender is known from the channel. A message is also signed if other replicas must be able to check it.
 *
 * @since 0.1.0
 * @category models
 */
export type Message<C> =
  | { readonly _tag: "Order"; readonly order: Order<C> }
  | { readonly _tag: "PrePrepare"; readonly proposal: Proposal; readonly batch: Batch<C> }
  | {
    readonly _tag: "Prepare"
    readonly view: number
    readonly sequence: number
    readonly digest: string
    readonly signature: Signature
  }
  | { readonly _tag: "Commit"; readonly view: number; readonly sequence: number; readonly digest: string }
  | { readonly _tag: "Reply"; readonly id: RequestId; readonly digest: string }
  | {
    readonly _tag: "Checkpoint"
    readonly sequence: number
    readonly digest: string
    readonly signature: Signature
  }
  | { readonly _tag: "ViewChange"; readonly change: ViewChange }
  | { readonly _tag: "NewView"; readonly newView: NewView }
  | ({ readonly _tag: "Status"; readonly reached: number; readonly isAsking: boolean } & Standing)
  /** The sender has executed this digest. If f + 1 replicas say so, it is true. */
  | { readonly _tag: "Executed"; readonly sequence: number; readonly digest: string }
  | { readonly _tag: "Stable"; readonly checkpoint: Checkpoint }
  | { readonly _tag: "FetchBatch"; readonly sequence: number; readonly digest: string }
  | { readonly _tag: "Fetched"; readonly sequence: number; readonly batch: Batch<C> }
  | { readonly _tag: "FetchImage"; readonly sequence: number; readonly offset: number }
  | {
    readonly _tag: "Image"
    readonly sequence: number
    readonly size: number
    readonly offset: number
    readonly data: Uint8Array
  }

/**
 * A signed statement about a kind, a view and a sequence.
 *
 * @since 0.1.0
 * @category models
 */
export interface Statement {
  readonly kind: "PrePrepare" | "Prepare" | "Checkpoint" | "ViewChange" | "NewView"
  /** For a checkpoint, the kind of its digest (`Digests`). */
  readonly view: number
  /** 0 for a view change and a new view. */
  readonly sequence: number
  readonly digest: string
  readonly signature: Signature
}

/**
 * Something that no correct replica does, with a proof that every node can check (`Certificates.isSound`).
 *
 * @since 0.1.0
 * @category models
 */
export type Evidence =
  /** Two different statements about one thing. */
  | {
    readonly _tag: "Equivocation"
    readonly signer: NodeId
    readonly one: Statement
    readonly other: Statement
  }
  /** A new view that does not follow from its view changes. */
  | { readonly _tag: "FalseNewView"; readonly signer: NodeId; readonly newView: NewView }

/**
 * The events of a replica.
 *
 * @since 0.1.0
 * @category models
 */
export type Event<C, R> =
  | Applied<C, R>
  | { readonly _tag: "ViewLeft"; readonly view: number }
  | { readonly _tag: "ViewEntered"; readonly view: number; readonly primary: NodeId }
  | { readonly _tag: "CheckpointStable"; readonly sequence: number }
  | { readonly _tag: "StateInstalled"; readonly sequence: number }
  | { readonly _tag: "Evidence"; readonly evidence: Evidence }

/**
 * `propose` ends a batch. `progress` ends the patience with a view. `status` sends the status of this replica to the
 * others, and repeats what may have been lost.
 *
 * @since 0.1.0
 * @category models
 */
export type Timer = "propose" | "progress" | "status" | "execute"

/**
 * The votes of the present view for a sequence, and the reports of replicas that have executed it. Only the first of
 * each replica counts.
 *
 * @since 0.1.0
 * @category models
 */
export interface Votes {
  readonly prepares: ReadonlyArray<Voucher & { readonly digest: string }>
  readonly commits: ReadonlyArray<Vote>
  readonly executed: ReadonlyArray<Vote>
}

/**
 * @since 0.1.0
 * @category models
 */
export interface Vote {
  readonly signer: NodeId
  readonly digest: string
}

/**
 * A known order that is not completed. An order of an own client waits for f + 1 equal answers.
 *
 * @since 0.1.0
 * @category models
 */
export interface Waiting<C, R> {
  readonly order: Order<C>
  /** The own answer, after the order was executed here. Only for orders of own clients. */
  readonly reply: Reply<R> | undefined
  /** The answers by replica, including the own one. */
  readonly answers: ReadonlyArray<Vote>
  /** The number of status timers since the order arrived, or since it was executed. */
  readonly age: number
}

/**
 * An image that is being fetched in parts from one source. `source` counts the sources that were tried.
 *
 * @since 0.1.0
 * @category models
 */
export interface Transfer {
  readonly checkpoint: Checkpoint
  readonly source: number
  readonly received: number
  readonly chunks: ReadonlyArray<Uint8Array>
  /** A part has arrived since the last status timer. */
  readonly isMoving: boolean
  /** The number of status timers for which the source has sent nothing before that. */
  readonly silence?: number
  /**
   * The number of status timers since this replica began to fetch a state, even if it was that of another checkpoint.
   */
  readonly age: number
}

/**
 * What a replica measures after a failed view, in status timers.
 *
 * @since 0.5.0
 * @category models
 */
export interface Backoff {
  /** The time of the oldest waiting order. For the first one of a view, it includes the view change. */
  readonly waited: number
  /** The time without any execution. */
  readonly stalled: number
  /** The number of doublings of the patience that earlier waits have needed. */
  readonly kept: number
  /** The time since a wait has needed all of them. */
  readonly calm: number
  /** The time for which this view has had them. */
  readonly held: number
}

/**
 * What a replica sends again: its answer to a status, a batch, its view change, or waiting orders.
 *
 * @since 0.5.0
 * @category models
 */
export type Repeated = "answer" | "batch" | "change" | "orders"

/**
 * What a replica has measured on its link to another one. Times are values of `Pacing.clock`.
 *
 * @since 0.5.0
 * @category models
 */
export interface Link {
  readonly node: NodeId
  /** The time of the last probe that was sent. */
  readonly probedAt: number
  /** The time at which the latest probe that has returned was sent. */
  readonly echoed: number
  /** The number of status timers that this probe took. */
  readonly roundTrip: number
  /** The lowest such number so far. */
  readonly shortest: number
  /** The last repetition of each kind: its time, what it was about, and how often that was repeated. */
  readonly repeated: {
    readonly [Kind in Repeated]?: { readonly at: number; readonly subject: number | undefined; readonly count: number }
  }
}

/**
 * The measurements by which a replica fits its repetitions to slow links. They stay empty if `maxStatusGap` is 1.
 *
 * @since 0.5.0
 * @category models
 */
export interface Pacing {
  /** The number of status timers since the start. */
  readonly clock: number
  /** The time at which the replica has last sent its status. */
  readonly roundAt: number
  readonly links: ReadonlyArray<Link>
}

/**
 * The state of a replica.
 *
 * Invariants: checkpoint <= executed <= checkpoint + window. `durable` is the fold of all written records, which the
 * disk may not have yet. `votes` has the same positions as its slots.
 *
 * @since 0.1.0
 * @category models
 */
export interface State<S, C, R> {
  readonly self: NodeId
  readonly durable: Durable<C>
  readonly votes: ReadonlyArray<Votes>
  /** The sequence up to which everything was executed. */
  readonly executed: number
  /** The timer `execute` is set, and nothing is executed before it fires. */
  readonly isPausing: boolean
  /** The index of the last position of this sequence. */
  readonly applied: number
  readonly machine: S
  readonly sessions: Sessions<R>
  /** The orders that wait for a sequence number, at the primary. */
  readonly queue: ReadonlyArray<Order<C>>
  readonly waiting: ReadonlyArray<Waiting<C, R>>
  /** The latest view change of each replica for a view that has not begun. */
  readonly changes: ReadonlyArray<ViewChange>
  /** The patience of this replica with the primary has ended, but too few others agree. */
  readonly isDoubting: boolean
  /** The last status of each other replica. */
  readonly standings: ReadonlyArray<Standing & { readonly node: NodeId }>
  /** Signed checkpoints above the stable one. */
  readonly checkpoints: ReadonlyArray<Voucher & { readonly sequence: number; readonly digest: string }>
  /** The own states for these checkpoints. */
  readonly images: ReadonlyArray<Own<S, R>>
  /** The image that the application makes. */
  readonly due: Due<S, R> | undefined
  /** A proved checkpoint that this replica has not reached. */
  readonly transfer: Transfer | undefined
  /** The state for it, which the application restores. */
  readonly arrived: Arrived<{ readonly index: number; readonly data: Uint8Array }> | undefined
  /** The image that each other replica is fetching. `idle` counts the status timers since its last request. */
  readonly lent: ReadonlyArray<
    { readonly node: NodeId; readonly sequence: number; readonly data: Uint8Array; readonly idle: number }
  >
  /** How often the patience is doubled. Each view that fails adds one, and progress removes those that it has not needed. */
  readonly failures: number
  readonly backoff: Backoff
  readonly pacing: Pacing
  /** The value of `executed` when the replica last sent its status. */
  readonly told: number
}

/**
 * The vocabulary of PBFT for a state machine with states S, commands C and results R.
 *
 * @since 0.1.0
 * @category models
 */
export type Pbft<S, C, R> = Types<{
  state: State<S, C, R>
  message: Message<C>
  timer: Timer
  request: Request<C> | Report<S, R>
  reply: Reply<R> | SnapshotReply
  event: Event<C, R> | Asking<S, R>
  record: Record<C>
  durable: Durable<C>
}>
