/**
 * The invariants of Raft during membership changes, as further properties of a set of nodes.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../../../core/NodeId.js"
import * as Quorum from "../../../../core/Quorum.js"
import * as Configuration from "../../../../protocols/raft/Configuration.js"
import type { Invariant, Live, Member } from "../../../../protocols/raft/Members.js"
import { live } from "../../../../protocols/raft/Members.js"

/**
 * All configurations in a log except the latest are committed: a quorum of each has it on its disks.
 *
 * @since 0.1.0
 * @category invariants
 */
export const OneUncommittedConfig: Invariant = {
  name: "OneUncommittedConfig",
  violated: (members) => {
    for (const { durable: { log }, membership, self } of live(members)) {
      for (let i = 1; i < membership.length - 1; i++) {
        const { configuration, index } = membership[i]!
        if (index > log.floor && !isOnDisks(members, configuration, index, log.termAt(index)!)) {
          return `${self} holds a configuration after the one at ${index}, which is not committed`
        }
      }
    }
    return undefined
  }
}

const isOnDisks = (
  members: ReadonlyArray<Member>,
  configuration: Configuration.Configuration,
  index: number,
  term: number
): boolean =>
  Quorum.vote(Configuration.quorum(configuration), (id) => {
    const log = members.find((member) => member.id === id)?.durable.log
    return log !== undefined && (index < log.floor || log.termAt(index) === term)
  }) === "Won"

/**
 * Any quorum that a node uses shares a member with any quorum of the previous configuration.
 *
 * @since 0.1.0
 * @category invariants
 */
export const JointQuorumsMeet: Invariant = {
  name: "JointQuorumsMeet",
  violated: (members) => {
    for (const state of live(members)) {
      const before = state.membership.at(-2)
      // a new node had no previous quorum
      if (before === undefined || before.configuration.voters.length === 0) continue
      const apart = disjoint(state, Configuration.quorum(before.configuration))
      if (apart !== undefined) {
        return `${state.self}: ${apart.join()} are a quorum of the new configuration, and the other voters ` +
          "are one of the previous configuration"
      }
    }
    return undefined
  }
}

/** A quorum of the one whose complement is a quorum of the other. */
const disjoint = ({ quorum }: Live, old: Quorum.Quorum): ReadonlyArray<NodeId> | undefined => {
  const voters = [...new Set([...Quorum.members(quorum), ...Quorum.members(old)])]
  for (let set = 0; set < 2 ** voters.length; set++) {
    const has = (id: NodeId): boolean => (set >> voters.indexOf(id) & 1) === 1
    if (Quorum.vote(quorum, has) === "Won" && Quorum.vote(old, (id) => !has(id)) === "Won") return voters.filter(has)
  }
  return undefined
}

/**
 * A node that answers a read under its lease was the latest leader when the read began.
 *
 * @since 0.1.0
 * @category invariants
 */
export const LeaseExclusive: Invariant = {
  name: "LeaseExclusive",
  violated: (_, { reads }) => {
    const late = reads.find(({ isSuperseded }) => isSuperseded)
    return late && `${late.node} answered a read by its lease after another node had become the leader of a later term`
  }
}
