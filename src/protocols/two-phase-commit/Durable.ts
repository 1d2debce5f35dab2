/**
 * The durable state of a node in two-phase commit: as a participant its promises and their outcomes, and as a
 * coordinator the commits for which it may still be asked.
 *
 * @since 0.1.0
 */
import { set, without } from "../../core/internal/versioned.js"
import type { NodeId } from "../../core/NodeId.js"
import { isSameDisk } from "./internal/epochs.js"
import type { Position, TxId } from "./TxId.js"
import { isBefore, partsOf } from "./TxId.js"

/**
 * @since 0.1.0
 * @category models
 */
export type Decision = "commit" | "abort"

/**
 * A participant, as its coordinator knew it when the transaction began. `life` is the last epoch of that node that the
 * coordinator had heard of, or 0. If the node is still in this epoch, it was first asked in it.
 *
 * @since 0.1.0
 * @category models
 */
export interface Peer {
  readonly node: NodeId
  readonly life: number
}

/**
 * - `Epoch`: a lifetime of the node began.
 * - `Prepared`: this participant will carry out the decision. `Outcome`: it has, or never will. `Heuristic`: a person
 *   decided in its place. `Repaired`: a person has repaired a wrong decision.
 * - `Floor`: a coordinator waits for no more votes on its transactions before this position.
 * - `Commit`: the coordinator's commit point, with the participants that must carry it out. `End`: all have.
 *
 * @since 0.1.0
 * @category models
 */
export type Record =
  | { readonly _tag: "Epoch"; readonly epoch: number }
  | { readonly _tag: "Prepared"; readonly transaction: TxId; readonly peers: ReadonlyArray<Peer> }
  | { readonly _tag: "Outcome" | "Heuristic"; readonly transaction: TxId; readonly decision: Decision }
  | { readonly _tag: "Commit"; readonly transaction: TxId; readonly participants: ReadonlyArray<NodeId> }
  | { readonly _tag: "End" | "Repaired"; readonly transaction: TxId }
  | { readonly _tag: "Floor"; readonly coordinator: NodeId; readonly floor: Position }

/**
 * The decision of a person, and the true decision if it was wrong.
 *
 * @since 0.1.0
 * @category models
 */
export interface Heuristic {
  readonly resolved: Decision
  readonly decision: Decision | undefined
}

/**
 * @since 0.1.0
 * @category models
 */
export interface Durable {
  /** The epoch of the last lifetime that began. */
  readonly epoch: number
  /** Transactions that were promised and not carried out, with all their participants. */
  readonly prepared: ReadonlyMap<TxId, ReadonlyArray<Peer>>
  /** Outcomes of transactions that are not before the floor of their coordinator. */
  readonly outcomes: ReadonlyMap<TxId, Decision>
  readonly heuristics: ReadonlyMap<TxId, Heuristic>
  /** By coordinator. */
  readonly floors: ReadonlyMap<NodeId, Position>
  /** Commits that some participants have not carried out, with these participants. */
  readonly commits: ReadonlyMap<TxId, ReadonlyArray<NodeId>>
  /** The last commits that all participants have carried out, for later questions. */
  readonly ended: ReadonlyArray<TxId>
  /** The latest position among commits that were removed from `ended`. */
  readonly forgotten: Position | undefined
}

/**
 * The state of a new node.
 *
 * @since 0.1.0
 * @category constants
 */
export const empty: Durable = {
  epoch: 0,
  prepared: new Map(),
  outcomes: new Map(),
  heuristics: new Map(),
  floors: new Map(),
  commits: new Map(),
  ended: [],
  forgotten: undefined
}

/** Minimum number of completed commits to remember. Up to twice as many are kept. */
const keptCommits = 256

/**
 * Applies a record of the journal to the durable state.
 *
 * @since 0.1.0
 * @category folding
 */
export const fold = (durable: Durable, record: Record): Durable => {
  switch (record._tag) {
    case "Epoch":
      return changed(durable, { epoch: record.epoch })
    case "Prepared":
      return changed(durable, { prepared: set(durable.prepared, record.transaction, record.peers) })
    case "Outcome":
      return outcome(durable, record.transaction, record.decision)
    case "Heuristic": {
      const heuristic: Heuristic = { resolved: record.decision, decision: undefined }
      return changed(durable, { heuristics: set(durable.heuristics, record.transaction, heuristic) })
    }
    case "Repaired":
      return changed(durable, { heuristics: without(durable.heuristics, record.transaction) })
    case "Commit":
      return changed(durable, { commits: set(durable.commits, record.transaction, record.participants) })
    case "End":
      return end(durable, record.transaction)
    case "Floor":
      return raise(durable, record.coordinator, record.floor)
  }
}

/** Returns `{ ...durable, ...changes }`, always with the same hidden class of V8. */
const changed = (durable: Durable, changes: Partial<Durable>): Durable => {
  const { commits, ended, epoch, floors, forgotten, heuristics, outcomes, prepared } = durable
  const copy: Durable = { epoch, prepared, outcomes, heuristics, floors, commits, ended, forgotten }
  return Object.assign(copy, changes)
}

const outcome = (durable: Durable, transaction: TxId, decision: Decision): Durable => {
  const { heuristics, outcomes, prepared } = durable
  const heuristic = heuristics.get(transaction)
  return changed(durable, {
    prepared: without(prepared, transaction),
    outcomes: set(outcomes, transaction, decision),
    heuristics: heuristic === undefined
      ? heuristics
      : heuristic.resolved === decision
      ? without(heuristics, transaction)
      : set(heuristics, transaction, { ...heuristic, decision })
  })
}

const end = (durable: Durable, transaction: TxId): Durable => {
  const ended = durable.ended.concat([transaction])
  const commits = without(durable.commits, transaction)
  if (ended.length <= 2 * keptCommits) return changed(durable, { commits, ended })
  const forgotten = ended.slice(0, keptCommits).map(partsOf)
    .reduce((last, one) => isBefore(last, one) ? one : last, durable.forgotten ?? { epoch: 0, sequence: 0 })
  const { epoch, sequence } = forgotten
  return changed(durable, { commits, ended: ended.slice(keptCommits), forgotten: { epoch, sequence } })
}

const raise = (durable: Durable, coordinator: NodeId, floor: Position): Durable => {
  let { outcomes } = durable
  durable.outcomes.forEach((_, transaction) => {
    const parts = partsOf(transaction)
    if (parts.coordinator === coordinator && isBefore(parts, floor)) outcomes = without(outcomes, transaction)
  })
  return changed(durable, { outcomes, floors: set(durable.floors, coordinator, floor) })
}

/**
 * Whether the coordinator has told this node that it waits for no more votes on a transaction.
 *
 * @internal
 */
export const isBelowFloor = ({ floors }: Durable, transaction: TxId): boolean => {
  const parts = partsOf(transaction)
  const floor = floors.get(parts.coordinator)
  return floor !== undefined && isBefore(parts, floor) && isSameDisk(parts.epoch, floor.epoch)
}

/** @internal */
export { set, without }
