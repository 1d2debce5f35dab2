/**
 * Atomic commit: either all participants of a transaction commit, or none does. Participants are databases, stores or
 * other nodes. `TwoPhaseCommit` has the layers.
 *
 * Guarantee: AC1 to AC4 (see `protocols/two-phase-commit`). The caller gets `Committed` when the decision is on disk,
 * and `Aborted` only if nothing will ever be committed. It gets `InDoubt` if this node does not know the outcome yet;
 * `outcome` returns it later. If a participant reports that its prepared work is lost, the caller gets `PartlyCommitted`.
 * Non-goals: isolation between transactions. Each participant locks or versions the data that it prepares.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { TwoPhaseCommit } from "synod"
 *
 * const transfer = (from: TwoPhaseCommit.Enlisted, to: TwoPhaseCommit.Enlisted) =>
 *   Effect.gen(function*() {
 *     const commit = yield* TwoPhaseCommit.TwoPhaseCommit
 *     return yield* commit.run([from, to]) // both are committed, or none
 *   })
 * ```
 *
 * @since 0.1.0
 */
import * as Context from "effect/Context"
import * as Data from "effect/Data"
import type * as Duration from "effect/Duration"
import type * as Effect from "effect/Effect"
import type * as Stream from "effect/Stream"
import type { NodeId } from "../../core/NodeId.js"
import type { Codec } from "../../network/Codec.js"
import type { Decision } from "../../protocols/two-phase-commit/Durable.js"
import type { TxId } from "../../protocols/two-phase-commit/TxId.js"
import type { AbortReason, Culprit } from "../../protocols/two-phase-commit/Types.js"
import { ownStoreKey } from "./internal/participantKeys.js"

/** @since 0.1.0 */
export type { Decision } from "../../protocols/two-phase-commit/Durable.js"
/** @since 0.1.0 */
export type { TxId } from "../../protocols/two-phase-commit/TxId.js"
/** @since 0.1.0 */
export type { AbortReason, Culprit } from "../../protocols/two-phase-commit/Types.js"

/**
 * A participant refuses its part. `deadlock`: it gave up waiting for a lock of another transaction.
 *
 * @since 0.1.0
 * @category errors
 */
export class VoteNo extends Data.TaggedError("VoteNo")<{
  readonly reason: string
  readonly deadlock?: boolean | undefined
}> {
  override get message(): string {
    return `voted no: ${this.reason}`
  }
}

/**
 * A participant is not available at the moment. The call is repeated with backoff until it succeeds.
 *
 * @since 0.1.0
 * @category errors
 */
export class Transient extends Data.TaggedError("Transient")<{ readonly reason: string; readonly cause?: unknown }> {
  override get message(): string {
    return `temporarily unavailable: ${this.reason}`
  }
}

/**
 * A participant cannot commit, because its prepared work was undone or lost. The call is not repeated, the other
 * participants commit, and `run` fails with `PartlyCommitted`.
 *
 * @since 0.10.0
 * @category errors
 */
export class WorkLost extends Data.TaggedError("WorkLost")<{ readonly reason: string }> {
  override get message(): string {
    return `the prepared work is lost: ${this.reason}`
  }
}

/**
 * A resource that can promise to commit: a database, a store or a queue. One node hosts it, and gets it when its layer
 * is built, so that it knows the participant after a crash.
 *
 * Laws:
 * - `prepare` returns "Prepared" only when no crash can undo the promise. The participant then keeps it until the
 *   decision. `prepare` may be interrupted, and `abort` follows.
 * - `commit` and `abort` are idempotent, and succeed for unknown transactions.
 * - `prepare` never follows `abort` for one transaction, also after crashes.
 * - Calls for one transaction never overlap. Calls for several transactions do.
 * - A defect counts as `VoteNo` in `prepare`, and as `Transient` elsewhere.
 *
 * @since 0.1.0
 * @category models
 */
export interface Participant<in P> {
  /** Unique at its node, and the same after a restart. */
  readonly id: string
  /** Does the work, and locks the data. After "ReadOnly" there is nothing to commit, and no decision follows. */
  readonly prepare: (tx: TxId, payload: P) => Effect.Effect<"Prepared" | "ReadOnly", VoteNo>
  /** Fails with `WorkLost` only if it knows that it has prepared the transaction, and will never commit it. */
  readonly commit: (tx: TxId) => Effect.Effect<void, Transient | WorkLost>
  readonly abort: (tx: TxId) => Effect.Effect<void, Transient>
  /**
   * Prepares and commits as the only participant. `Transient`: the outcome is unknown. It is interrupted only if it still
   * runs 5 seconds after its caller was.
   */
  readonly commitOnePhase?: ((tx: TxId, payload: P) => Effect.Effect<void, VoteNo | Transient>) | undefined
  /** The outcome of a `commitOnePhase` whose answer was lost. Without it the transaction stays in doubt. */
  readonly outcome?: ((tx: TxId) => Effect.Effect<Decision, Transient>) | undefined
  /** The prepared and undecided transactions, after a restart. The node reads them all before it answers requests. */
  readonly recover: Stream.Stream<TxId, Transient>
  /** Called when the transaction has ended at all nodes. Its records may be deleted. */
  readonly forget?: ((tx: TxId) => Effect.Effect<void>) | undefined
  /**
   * Runs as long as the node. Where several nodes host a participant, it ends what a failed one has prepared. `host` is
   * the node that prepared the transaction. Paxos Commit needs it to abort one on which no node has voted.
   */
  readonly attend?:
    | ((outcome: (tx: TxId, host?: NodeId) => ReturnType<TwoPhaseCommitService["outcome"]>) => Effect.Effect<never>)
    | undefined
}

/**
 * A participant that other nodes may enlist too. Created by `shared`.
 *
 * @since 0.1.0
 * @category models
 */
export interface SharedParticipant {
  readonly participant: Participant<never>
  readonly payload: Codec<unknown>
}

/**
 * Lets other nodes enlist a participant. `payload` is the codec of its work.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { NodeId, TransactionalStore, TwoPhaseCommit } from "synod"
 *
 * const { payload } = TransactionalStore
 * // node b hosts a store, and lets the others use it
 * const hosted = Effect.map(TransactionalStore.make({ node: "b", name: "stock" }), (stock) =>
 *   TwoPhaseCommit.layer({ node: "b", nodes: ["a", "b"], participants: [TwoPhaseCommit.shared(stock, payload)] }))
 * // node a includes it in a transaction
 * const stock = { node: NodeId.make("b"), id: "stock", payload }
 * const work = TwoPhaseCommit.enlist(stock, [{ _tag: "Add", key: "apples", amount: -1, least: 0 }])
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const shared = <P>(participant: Participant<P>, payload: Codec<P>): SharedParticipant => ({
  participant,
  payload: payload as Codec<unknown> // what it reads goes to the participant beside it
})

/**
 * A participant that another node hosts.
 *
 * @since 0.1.0
 * @category models
 */
export interface RemoteParticipant<in out P> {
  readonly node: NodeId
  readonly id: string
  readonly payload: Codec<P>
  /**
   * Whether to use its `commitOnePhase` if it is the only participant. This saves a write and a round of messages. If
   * the answer is lost, the caller may get `InDoubt`, where two phases would have an outcome. Defaults to false.
   */
  readonly isOnePhase?: boolean | undefined
}

/**
 * A participant with its part of the work. Created by `enlist`.
 *
 * @since 0.1.0
 * @category models
 */
export interface Enlisted {
  /** The node of the participant. `undefined`: the coordinator. */
  readonly node: NodeId | undefined
  readonly participant: string
  readonly payload: unknown
  /** The codec of the payload, for remote participants. */
  readonly codec: Codec<unknown> | undefined
  readonly isOnePhase: boolean
}

/**
 * Assigns a participant its part of the work. For a `TransactionalStore` or a remote participant it copies the arrays
 * and plain objects of the payload. Other participants get the payload itself.
 *
 * @example
 * ```ts
 * import type { TransactionalStore } from "synod"
 * import { TwoPhaseCommit } from "synod"
 *
 * const pay = (account: TransactionalStore.TransactionalStore, amount: number) =>
 *   TwoPhaseCommit.enlist(account, [{ _tag: "Add", key: "balance", amount: -amount, least: 0 }])
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const enlist = <P>(participant: Participant<P> | RemoteParticipant<P>, payload: NoInfer<P>): Enlisted => ({
  node: "node" in participant ? participant.node : undefined,
  participant: participant.id,
  payload: "node" in participant || ownStoreKey in participant ? copyOf(payload) : payload,
  // it is only ever given the payload beside it
  codec: "node" in participant ? participant.payload as Codec<unknown> : undefined,
  isOnePhase: "node" in participant && participant.isOnePhase === true,
  ...(ownStoreKey in participant && { [ownStoreKey]: participant[ownStoreKey] })
})

const copyOf = (value: unknown, parents: ReadonlyArray<unknown> = []): unknown => {
  if (typeof value !== "object" || value === null || parents.includes(value)) return value
  const [prototype, path] = [Object.getPrototypeOf(value), [...parents, value]]
  if (Array.isArray(value) && prototype === Array.prototype) return value.map((item) => copyOf(item, path))
  if (prototype !== Object.prototype) return value
  const copy: Record<string, unknown> = { ...value }
  for (const key of Object.keys(copy)) copy[key] = copyOf(copy[key], path)
  return copy
}

/**
 * @since 0.1.0
 * @category models
 */
export class Committed extends Data.TaggedClass("Committed")<{
  readonly tx: TxId
  /** When the decision became durable: milliseconds since 1970, by the coordinator's clock. */
  readonly at: number
}> {}

/**
 * @since 0.1.0
 * @category models
 */
export class Aborted extends Data.TaggedClass("Aborted")<{
  readonly tx: TxId
  readonly reason: AbortReason
  readonly culprit?: Culprit | undefined
}> {}

/**
 * The outcome of a transaction. An abort is an outcome and not an error.
 *
 * @since 0.1.0
 * @category models
 */
export type Outcome = Committed | Aborted

/**
 * The transaction of a `transact` was aborted although its body succeeded.
 *
 * @since 0.1.0
 * @category errors
 */
export class TxAborted extends Data.TaggedError("TxAborted")<{ readonly outcome: Aborted }> {
  override get message(): string {
    const { culprit, reason, tx } = this.outcome
    const who = culprit === undefined ? "" : ` by ${culprit.participant ?? "a participant"} at ${culprit.node}`
    const detail = culprit?.detail === undefined ? "" : `: ${culprit.detail}`
    return `transaction ${tx} was aborted (${reason}${who})${detail}`
  }
}

/**
 * This node does not know the outcome yet. It will be the same at all participants, and `outcome(tx)` returns it later.
 *
 * @since 0.1.0
 * @category errors
 */
export class InDoubt extends Data.TaggedError("InDoubt")<{ readonly tx: TxId }> {
  override get message(): string {
    return `whether transaction ${this.tx} commits is not known yet`
  }
}

/**
 * A participant whose part of a committed transaction was undone.
 *
 * @since 0.10.0
 * @category models
 */
export interface LostPart {
  readonly node: NodeId
  readonly participant: string
}

/**
 * The transaction has committed, except at the participants in `lost`. Repair their data, and do not run it again.
 *
 * @since 0.10.0
 * @category errors
 */
export class PartlyCommitted extends Data.TaggedError("PartlyCommitted")<{
  readonly tx: TxId
  readonly lost: ReadonlyArray<LostPart>
}> {
  override get message(): string {
    const names = this.lost.map(({ node, participant }) => `${participant} at ${node}`).join(", ")
    return `transaction ${this.tx} has committed, but its prepared work was undone or lost by ${names}. Repeat only ` +
      "that work, because the other participants have applied theirs"
  }
}

/**
 * Nothing was begun, or the coordinator could not be asked. `NoQuorum`: too few of the nodes that keep the decisions
 * are up.
 *
 * @since 0.1.0
 * @category errors
 */
export class CoordinatorUnavailable extends Data.TaggedError("CoordinatorUnavailable")<{
  readonly reason: "Overloaded" | "Stopped" | "NoQuorum" | "Unreachable"
  /** The transaction for which `outcome` has asked. */
  readonly tx?: TxId | undefined
}> {
  override get message(): string {
    if (this.tx !== undefined) {
      return `the outcome of ${this.tx} is unknown (${this.reason}), and it may have committed. The nodes that decide ` +
        "it are down, or have no record of it after a change of their disk or layer. Ask again, or look at its participants"
    }
    return `the coordinator is unavailable (${this.reason}); no transaction was started`
  }
}

/**
 * A defect: the transaction is invalid. No participant was called.
 *
 * @since 0.1.0
 * @category errors
 */
export class IllegalTransaction extends Data.TaggedError("IllegalTransaction")<{
  readonly reason: "NoParticipant" | "DuplicateParticipant" | "UnknownParticipant" | "UnknownNode" | "InVirtualActor"
  readonly participant?: string | undefined
}> {
  override get message(): string {
    const subject = this.participant === undefined ? this.reason : `${this.reason}: ${this.participant}`
    return `${subject}. ${illegalities[this.reason]}`
  }
}

const illegalities: Record<IllegalTransaction["reason"], string> = {
  NoParticipant: "A transaction must enlist at least one participant",
  DuplicateParticipant: "The transaction enlists this participant twice. Enlist it once, with all of its work",
  UnknownParticipant: "This node does not host that participant. If it is this node's, add it to the option " +
    "`participants`. If it belongs to another node, host it there with TwoPhaseCommit.shared, and enlist it as " +
    "{ node, id, payload }",
  UnknownNode: "The node of this participant is not among the `nodes` of the layer. Correct its name, or add it there",
  InVirtualActor: "A virtual actor cannot fence an atomic commit, so that of a frozen host could overwrite what its " +
    "successor has written. Let the participants check what the transaction depends on, as `Expect` does, and wrap the " +
    "call in DistributedLock.unfenced"
}

/**
 * A transaction that a participant of this node has promised to commit, and whose decision is not known yet.
 *
 * @since 0.1.0
 * @category models
 */
export interface InDoubtTx {
  readonly tx: TxId
  /** The participants of this node. */
  readonly participants: ReadonlyArray<string>
  /** The other nodes of the transaction, which may know the decision. */
  readonly peers: ReadonlyArray<NodeId>
  /** The decision of an operator. Listed until the real decision is known, and equals it or was given to `resolve`. */
  readonly heuristic?: Decision | undefined
  /** The real decision, if it differs from that of the operator. */
  readonly decision?: Decision | undefined
}

/**
 * The result of `resolve`. `mismatch`: the other participants decided otherwise, and the data must be repaired.
 *
 * @since 0.1.0
 * @category models
 */
export interface HeuristicOutcome {
  readonly tx: TxId
  readonly resolved: Decision
  readonly decision: Decision | "pending"
  readonly mismatch: boolean
}

/**
 * An event at this node. `Decided`: this node decided as the coordinator. `Ended`: all participants are done.
 * `Mismatch`: the decision of an operator was wrong.
 *
 * @since 0.1.0
 * @category models
 */
export type TxEvent =
  | { readonly _tag: "Voted"; readonly tx: TxId; readonly vote: "yes" | "no" | "read-only" }
  | {
    readonly _tag: "Decided"
    readonly tx: TxId
    readonly decision: Decision
    readonly reason?: AbortReason | undefined
  }
  | { readonly _tag: "Applied"; readonly tx: TxId; readonly decision: Decision }
  | { readonly _tag: "Ended"; readonly tx: TxId }
  | { readonly _tag: "Mismatch"; readonly tx: TxId; readonly heuristic: Decision; readonly decision: Decision }

/**
 * @since 0.1.0
 * @category models
 */
export interface RunOptions {
  /** Maximum time for all votes. After it the transaction aborts. Defaults to that of the layer. */
  readonly prepareTimeout?: Duration.Input | undefined
  /**
   * By default, `run` returns when reads see the commit. With `allAcked` it always waits for every participant, and with
   * `decision` for none, so it never fails with `PartlyCommitted`. A node that stops or is removed does not wait for the participants.
   */
  readonly await?: "decision" | "allAcked" | undefined
}

/**
 * An open transaction. The enlisted work is done when the body has succeeded. A later `enlist` is a defect.
 *
 * @since 0.1.0
 * @category models
 */
export interface TxScope {
  readonly enlist: (...work: ReadonlyArray<Enlisted>) => Effect.Effect<void>
}

/**
 * @since 0.1.0
 * @category models
 */
export interface TwoPhaseCommitService {
  /**
   * Runs a transaction: all work is committed, or none. An interruption aborts it until the decision is written. After
   * that `run` returns when the outcome is known, or with `InDoubt` after 5 seconds. An empty list, or a participant that
   * occurs twice, is an `IllegalTransaction` (a defect).
   */
  readonly run: (
    work: ReadonlyArray<Enlisted>,
    options?: RunOptions
  ) => Effect.Effect<Outcome, InDoubt | CoordinatorUnavailable | PartlyCommitted>
  /** Runs the transaction that the body has enlisted, unless the body fails or is interrupted. */
  readonly transact: <A, E, R>(
    body: (tx: TxScope) => Effect.Effect<A, E, R>,
    options?: RunOptions
  ) => Effect.Effect<A, E | TxAborted | InDoubt | CoordinatorUnavailable | PartlyCommitted, R>
  /** The outcome of any transaction. `Forgotten`: it ended at all participants, and its record was deleted. */
  readonly outcome: (
    tx: TxId
  ) => Effect.Effect<"Committed" | "Aborted" | "Pending" | "Forgotten", CoordinatorUnavailable | PartlyCommitted>
  /** The transactions that this node's participants have promised to commit, and whose decision they wait for. */
  readonly inDoubt: Effect.Effect<ReadonlyArray<InDoubtTx>>
  /** Ends a transaction at this node's participants by an operator's decision, which may be wrong. */
  readonly resolve: (tx: TxId, decision: Decision) => Effect.Effect<HeuristicOutcome, CoordinatorUnavailable>
  /** Events from now on. A consumer that falls 1,024 events behind misses the oldest. */
  readonly events: Stream.Stream<TxEvent>
  /** Crashes the node with a defect. Its supervision restarts it from storage. For tests and demos. */
  readonly crash: (defect: unknown) => Effect.Effect<void>
}

/**
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { TwoPhaseCommit } from "synod"
 *
 * // `transact` is for work that is known only while the body runs
 * const order = (stock: TwoPhaseCommit.Enlisted, gift: Effect.Effect<TwoPhaseCommit.Enlisted>) =>
 *   Effect.flatMap(TwoPhaseCommit.TwoPhaseCommit, ({ transact }) =>
 *     transact((tx) => Effect.flatMap(gift, (found) => tx.enlist(stock, found))))
 * ```
 *
 * @since 0.1.0
 * @category tags
 */
export class TwoPhaseCommit extends Context.Service<TwoPhaseCommit, TwoPhaseCommitService>()("synod/TwoPhaseCommit") {}
