/**
 * Ballots of Paxos Commit: a round and its leader, so that no two leaders share a ballot. Round 0 belongs to the
 * coordinator, and in it the participants propose their own votes.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"

/**
 * @since 0.1.0
 * @category models
 */
export interface Ballot {
  readonly round: number
  readonly leader: NodeId
}

/**
 * Whether `a` is lower than `b`. The higher round is the higher ballot. In one round it is that of the leader with the
 * greater id.
 *
 * @since 0.1.0
 * @category ordering
 */
export const isBelow = (a: Ballot, b: Ballot): boolean =>
  a.round < b.round || (a.round === b.round && a.leader < b.leader)

/**
 * Whether two ballots are equal.
 *
 * @since 0.1.0
 * @category ordering
 */
export const isSame = (a: Ballot, b: Ballot): boolean => a.round === b.round && a.leader === b.leader
