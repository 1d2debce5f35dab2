/**
 * The decisions of transactions as a replicated state machine: the first request decides, and all later ones get the
 * same answer.
 *
 * Coordinators ask for commits, and participants in doubt ask for aborts. A commit is kept until all participants have
 * carried it out. An abort is kept only as long as its coordinator might still ask for a commit, because an unknown
 * transaction counts as aborted.
 *
 * @since 0.1.0
 */
import { make as nodeId, type NodeId } from "../../core/NodeId.js"
import type { Decision } from "./Durable.js"
import { set, without } from "./Durable.js"
import type { Parts, Position, TxId } from "./TxId.js"
import { coordinatorOf, isBefore, partsOf } from "./TxId.js"

/**
 * @since 0.1.0
 * @category models
 */
export interface Decisions {
  /** The committed transactions, with the participants that must carry them out. */
  readonly commits: ReadonlyMap<TxId, ReadonlyArray<NodeId>>
  readonly aborts: ReadonlySet<TxId>
  /** For each coordinator, the position before which it asks for no more commits. */
  readonly floors: ReadonlyMap<NodeId, Position>
}

/**
 * - `Decide`: `lowest` is the floor of the coordinator, if the coordinator asks.
 * - `Forget`: all participants have carried it out. With the sequence 0, which no transaction has, the coordinator has
 *   left. If its floor is still at this position, it becomes part of one floor for all coordinators without their own.
 *
 * @since 0.1.0
 * @category models
 */
export type Command =
  | {
    readonly _tag: "Decide"
    readonly transaction: TxId
    readonly decision: Decision
    readonly participants: ReadonlyArray<NodeId>
    readonly lowest?: Position | undefined
  }
  | { readonly _tag: "Forget"; readonly transaction: TxId }

/**
 * The decision, and the participants that must carry it out.
 *
 * @since 0.1.0
 * @category models
 */
export interface Result {
  readonly decision: Decision
  readonly participants: ReadonlyArray<NodeId>
}

/**
 * @since 0.1.0
 * @category constants
 */
export const initial: Decisions = { commits: new Map(), aborts: new Set(), floors: new Map() }

/**
 * The name under which the log keeps what belongs to no coordinator.
 *
 * @internal
 */
export const nobody: NodeId = nodeId("two-phase-commit-decisions")

/**
 * Returns the floor of a coordinator. It never falls, also when the log forgets the coordinator.
 *
 * @internal
 */
export const floorOf = ({ floors }: Decisions, coordinator: NodeId): Position | undefined =>
  floors.get(coordinator) ?? floors.get(nobody)

const aborted: Result = { decision: "abort", participants: [] }

/**
 * Executes one command. Returns the next state, and the decision, which is that of the first request.
 *
 * @since 0.1.0
 * @category semantics
 */
export const apply = (state: Decisions, command: Command): readonly [Decisions, Result] => {
  const { transaction } = command
  if (command._tag === "Forget") {
    return [retire({ ...state, commits: without(state.commits, transaction) }, partsOf(transaction)), aborted]
  }
  const { decision, lowest, participants } = command
  const coordinator = coordinatorOf(transaction)
  const raised = lowest === undefined ? state : raise(state, coordinator, lowest)
  const before = raised.commits.get(transaction)
  if (before !== undefined) return [raised, { decision: "commit", participants: before }]
  const floor = floorOf(raised, coordinator)
  if (raised.aborts.has(transaction) || (floor !== undefined && isBefore(partsOf(transaction), floor))) {
    return [raised, aborted]
  }
  return decision === "commit"
    ? [{ ...raised, commits: set(raised.commits, transaction, participants) }, { decision, participants }]
    : [{ ...raised, aborts: new Set(raised.aborts).add(transaction) }, aborted]
}

const retire = (state: Decisions, { coordinator, epoch, sequence }: Parts): Decisions => {
  const floor = state.floors.get(coordinator)
  if (sequence !== 0 || floor?.sequence !== 0 || floor.epoch !== epoch) return state
  return raise({ ...state, floors: without(state.floors, coordinator) }, nobody, floor)
}

const raise = (state: Decisions, coordinator: NodeId, floor: Position): Decisions => {
  const before = floorOf(state, coordinator)
  if (before !== undefined && !isBefore(before, floor)) return state
  const isPast = (transaction: TxId): boolean =>
    coordinatorOf(transaction) === coordinator && isBefore(partsOf(transaction), floor)
  const aborts = [...state.aborts].some(isPast)
    ? new Set([...state.aborts].filter((transaction) => !isPast(transaction)))
    : state.aborts
  return { ...state, aborts, floors: set(state.floors, coordinator, floor) }
}
