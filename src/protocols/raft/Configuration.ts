/**
 * Membership changes of Raft as pure functions over plain data.
 *
 * Guarantee: when these functions turn one configuration into the next, any quorum of the first shares a member with
 * any quorum of the second. `simple` changes at most one voter, and a joint configuration needs a majority of both
 * halves.
 * Model: configurations are values. The caller decides when one takes effect, and ensures that at most that one is
 * uncommitted. Flow: `simple`, or `enterJoint` followed by `leaveJoint` once the joint configuration is committed.
 * Non-goals: the progress of peers, log entries, and when to leave a joint configuration or promote a learner.
 * `Changes.ts` does this. `autoLeave` and `promotable` are only stored here.
 * Source: D. Ongaro, "Consensus: Bridging Theory and Practice", 2014, chapter 4; etcd-io/raft `confchange/`.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import * as Quorum from "../../core/Quorum.js"
import type { Change } from "../replication/Types.js"

/**
 * The voters and the learners, which receive the log but do not vote. All lists are sorted and have no duplicates.
 *
 * Invariants: `voters` and `learners` are disjoint, and so are `outgoing` and `learners`. `learnersNext` is a subset of
 * `outgoing` and disjoint from `voters`. If `outgoing` is empty, `learnersNext` is empty and `autoLeave` is false.
 * `promotable` is a subset of `learners`.
 *
 * @since 0.1.0
 * @category models
 */
export interface Configuration {
  readonly voters: ReadonlyArray<NodeId>
  /** The voters of the old half of a joint configuration. Empty outside a joint configuration. */
  readonly outgoing: ReadonlyArray<NodeId>
  readonly learners: ReadonlyArray<NodeId>
  /** Voters of the old half that become learners when the joint configuration ends. */
  readonly learnersNext: ReadonlyArray<NodeId>
  /** Learners that will become voters once they have caught up. */
  readonly promotable: ReadonlyArray<NodeId>
  readonly autoLeave: boolean
}

/**
 * Why a change was refused. The configuration is unchanged.
 *
 * @since 0.1.0
 * @category errors
 */
export type ConfigurationError =
  | { readonly _tag: "NoVoters" }
  | { readonly _tag: "SeveralVoters"; readonly changed: ReadonlyArray<NodeId> }
  | { readonly _tag: "SimpleInJoint"; readonly outgoing: ReadonlyArray<NodeId> }
  | { readonly _tag: "AlreadyJoint"; readonly outgoing: ReadonlyArray<NodeId> }
  | { readonly _tag: "NotJoint" }
  | { readonly _tag: "JointFromNothing" }

/**
 * @since 0.1.0
 * @category models
 */
export type Result =
  | { readonly _tag: "Changed"; readonly configuration: Configuration }
  | { readonly _tag: "Refused"; readonly error: ConfigurationError }

/**
 * Returns the configuration of a new cluster. A node in both lists is a voter.
 *
 * @since 0.1.0
 * @category constructors
 */
export const make = (voters: ReadonlyArray<NodeId>, learners: ReadonlyArray<NodeId> = []): Configuration => ({
  voters: sorted(new Set(voters)),
  outgoing: [],
  learners: sorted(new Set(learners.filter((id) => !voters.includes(id)))),
  learnersNext: [],
  promotable: [],
  autoLeave: false
})

/**
 * Whether the configuration is joint, so that majorities of both halves must agree.
 *
 * @since 0.1.0
 * @category accessors
 */
export const isJoint = (configuration: Configuration): boolean => configuration.outgoing.length > 0

/**
 * Whether a node votes in either half.
 *
 * @since 0.1.0
 * @category accessors
 */
export const isVoter = ({ outgoing, voters }: Configuration, id: NodeId): boolean =>
  voters.includes(id) || outgoing.includes(id)

/**
 * Returns the quorum of a configuration: a majority of the voters, and in a joint configuration also a majority of the
 * old ones. Elections, commits, reads and check-quorum all use it.
 *
 * @since 0.1.0
 * @category accessors
 */
export const quorum = (configuration: Configuration): Quorum.Quorum =>
  isJoint(configuration)
    ? Quorum.joint(Quorum.majority(configuration.voters), Quorum.majority(configuration.outgoing))
    : Quorum.majority(configuration.voters)

/**
 * Returns all nodes that receive the log, sorted.
 *
 * @since 0.1.0
 * @category accessors
 */
export const members = ({ learners, outgoing, voters }: Configuration): ReadonlyArray<NodeId> =>
  sorted(new Set([...voters, ...outgoing, ...learners]))

/**
 * Changes at most one voter, and any number of learners, without a joint configuration. Refuses a change of several
 * voters.
 *
 * @since 0.1.0
 * @category changes
 */
export const simple = (configuration: Configuration, changes: ReadonlyArray<Change>): Result => {
  if (isJoint(configuration)) return refused({ _tag: "SimpleInJoint", outgoing: configuration.outgoing })
  const result = apply(configuration, changes)
  if (result._tag === "Refused") return result
  const changed = difference(configuration.voters, result.configuration.voters)
  return changed.length > 1 ? refused({ _tag: "SeveralVoters", changed }) : result
}

/**
 * Enters the joint configuration of the current voters and the voters after the changes. `autoLeave` says that the
 * leader leaves it as soon as it is committed. Refuses a configuration that is joint already.
 *
 * @since 0.1.0
 * @category changes
 */
export const enterJoint = (
  configuration: Configuration,
  changes: ReadonlyArray<Change>,
  autoLeave: boolean
): Result => {
  if (isJoint(configuration)) return refused({ _tag: "AlreadyJoint", outgoing: configuration.outgoing })
  if (configuration.voters.length === 0) return refused({ _tag: "JointFromNothing" })
  return apply({ ...configuration, outgoing: configuration.voters, autoLeave }, changes)
}

/**
 * Removes the old half of a joint configuration. Refuses any other configuration. Voters that the change demoted become
 * learners.
 *
 * @since 0.1.0
 * @category changes
 */
export const leaveJoint = (configuration: Configuration): Result =>
  isJoint(configuration)
    ? changed({
      ...make(configuration.voters, [...configuration.learners, ...configuration.learnersNext]),
      promotable: configuration.promotable
    })
    : refused({ _tag: "NotJoint" })

const changed = (configuration: Configuration): Result => ({ _tag: "Changed", configuration })

const refused = (error: ConfigurationError): Result => ({ _tag: "Refused", error })

const apply = (configuration: Configuration, changes: ReadonlyArray<Change>): Result => {
  const voters = new Set(configuration.voters)
  const learners = new Set(configuration.learners)
  const learnersNext = new Set(configuration.learnersNext)
  const promotable = new Set(configuration.promotable)
  for (const change of changes) {
    const { _tag, id } = change
    for (const list of [voters, learners, learnersNext, promotable]) list.delete(id)
    if (_tag === "AddVoter") voters.add(id)
    // a voter of the old half cannot be a learner yet
    else if (_tag === "AddLearner") (configuration.outgoing.includes(id) ? learnersNext : learners).add(id)
    if (_tag === "AddLearner" && change.promote === true && learners.has(id)) promotable.add(id)
  }
  if (voters.size === 0) return refused({ _tag: "NoVoters" })
  return changed({
    ...configuration,
    voters: sorted(voters),
    learners: sorted(learners),
    learnersNext: sorted(learnersNext),
    promotable: sorted(promotable)
  })
}

const sorted = (ids: ReadonlySet<NodeId>): ReadonlyArray<NodeId> => [...ids].sort()

const difference = (a: ReadonlyArray<NodeId>, b: ReadonlyArray<NodeId>): ReadonlyArray<NodeId> => [
  ...a.filter((id) => !b.includes(id)),
  ...b.filter((id) => !a.includes(id))
]
