/**
 * The invariants of every reachable set of Raft nodes. The simulator and the checker call these functions after every
 * step. The first eight are named as in etcd-io/raft `tla/etcdraft.tla`, the others as in raft-tlaplus and openraft, or
 * only here.
 *
 * `StepInvariants.ts` has the invariants of two consecutive sets. `Monitor.ts` checks all of them, at a cost that
 * depends only on what a step changed. These functions are its slow reference. Each returns `undefined` if the
 * invariant holds, or describes the violation.
 *
 * @since 0.1.0
 */
import * as Quorum from "../../../../core/Quorum.js"
import type { AnyLog, Invariant, Live, Member, Told, Violation } from "../../../../protocols/raft/Members.js"
import {
  electorate,
  extendsPrefix,
  firstDifference,
  highestTerm,
  live,
  nothingTold,
  pairs,
  quorumsOf,
  sameEntry
} from "../../../../protocols/raft/Members.js"
import { LeaderHasAllAckedValues, ReadIndexFresh, SessionExactlyOnce } from "./ClientInvariants.js"
import { JointQuorumsMeet, LeaseExclusive, OneUncommittedConfig } from "./MembershipInvariants.js"

/**
 * Of the committed prefixes of any two nodes, one is a prefix of the other.
 *
 * @since 0.1.0
 * @category invariants
 */
export const LogInv: Invariant = {
  name: "LogInv",
  violated: (members) =>
    pairs(members, (a, b) => {
      if (a.self > b.self) return undefined
      const at = firstDifference(a.durable.log, b.durable.log, Math.min(a.commit, b.commit))
      return at === undefined ? undefined : `${a.self} and ${b.self} committed different entries at ${at}`
    })
}

/**
 * A term has at most one leader.
 *
 * @since 0.1.0
 * @category invariants
 */
export const MoreThanOneLeaderInv: Invariant = {
  name: "MoreThanOneLeaderInv",
  violated: (members) =>
    pairs(members, (a, b) =>
      a.role._tag === "Leader" && b.role._tag === "Leader" && a.durable.term === b.durable.term
        ? `${a.self} and ${b.self} both lead term ${a.durable.term}`
        : undefined)
}

const lastIndexOfTerm = (log: AnyLog, term: number): number => {
  for (let i = log.last; i > log.floor; i--) {
    const at = log.termAt(i)!
    if (at === term) return i
    if (at < term) return 0
  }
  return 0
}

/**
 * No node has a higher index of a term than the leader of that term.
 *
 * @since 0.1.0
 * @category invariants
 */
export const ElectionSafetyInv: Invariant = {
  name: "ElectionSafetyInv",
  violated: (members) =>
    pairs(members, (a, b) => {
      if (a.role._tag !== "Leader") return undefined
      const { log, term } = a.durable
      if (log.lastTerm === term && log.last >= b.durable.log.last) return undefined
      return lastIndexOfTerm(b.durable.log, term) > lastIndexOfTerm(log, term)
        ? `${b.self} holds more of term ${term} than its leader ${a.self}`
        : undefined
    })
}

/**
 * If two logs have the same term at an index, they are equal up to that index.
 *
 * @since 0.1.0
 * @category invariants
 */
export const LogMatchingInv: Invariant = {
  name: "LogMatchingInv",
  violated: (members) =>
    pairs(members, (a, b) => {
      if (a.self > b.self) return undefined
      const x = a.durable.log
      const y = b.durable.log
      let i = Math.min(x.last, y.last)
      const floor = Math.max(x.floor, y.floor)
      while (i > floor && x.termAt(i) !== y.termAt(i)) i--
      const at = firstDifference(x, y, i)
      return at === undefined ? undefined : `${a.self} and ${b.self} agree on the term at ${i} but differ at ${at}`
    })
}

const wins = (
  members: ReadonlyArray<Member>,
  quorum: Quorum.Quorum,
  holds: (member: Member) => boolean
): boolean => Quorum.vote(quorum, (id) => holds(members.find((member) => member.id === id)!)) === "Won"

const quorumHolds = (members: ReadonlyArray<Member>, of: Live, holds: (member: Member) => boolean): boolean =>
  wins(members, of.quorum, holds)

/**
 * Like `quorumHolds`. Entries committed just before a membership change may instead be on a quorum of the earlier
 * members.
 */
const someQuorumHolds = (members: ReadonlyArray<Member>, of: Live, holds: (member: Member) => boolean): boolean =>
  quorumHolds(members, of, holds) || quorumsOf(members).some((quorum) => wins(members, quorum, holds))

const memberLog = (member: Member): AnyLog => member.state?.durable.log ?? member.durable.log

/**
 * The node with the highest commit index among those that know the voters. A property of its committed prefix holds for
 * all others, because committed prefixes extend each other (LogInv, which is checked first).
 */
const mostCommitted = (members: ReadonlyArray<Member>): Live | undefined => {
  let most: Live | undefined
  for (const { state } of members) {
    if (state !== undefined && state.commit > (most?.commit ?? 0) && Quorum.members(state.quorum).length > 0) {
      most = state
    }
  }
  return most
}

/**
 * Every quorum has a member whose log extends the committed prefix of each node. Equivalently, the members without that
 * prefix form no quorum.
 *
 * @since 0.1.0
 * @category invariants
 */
export const QuorumLogInv: Invariant = {
  name: "QuorumLogInv",
  violated: (members) => {
    const node = mostCommitted(members)
    if (node === undefined) return undefined
    const lacking = (member: Member) => !extendsPrefix(memberLog(member), node.durable.log, node.commit)
    return quorumHolds(members, node, lacking)
      ? `a quorum lacks what ${node.self} committed up to ${node.commit}`
      : undefined
  }
}

/**
 * A node that is at least as up to date as another one has its committed prefix.
 *
 * @since 0.1.0
 * @category invariants
 */
export const MoreUpToDateCorrectInv: Invariant = {
  name: "MoreUpToDateCorrectInv",
  violated: (members) =>
    pairs(members, (a, b) => {
      const x = a.durable.log
      const y = b.durable.log
      if (x.lastTerm < y.lastTerm || (x.lastTerm === y.lastTerm && x.last < y.last)) return undefined
      return extendsPrefix(x, y, b.commit)
        ? undefined
        : `${a.self} is as up to date as ${b.self} but lacks what it committed up to ${b.commit}`
    })
}

/**
 * A node that could win an election by its log has all committed entries. Without the rule of the current term, this is
 * the first invariant that breaks (figure 8 of the paper), long before a wrong leader is elected. A node that is down
 * could win by the log on its disk.
 *
 * @since 0.1.0
 * @category invariants
 */
export const ElectableHasCommitted: Invariant = {
  name: "ElectableHasCommitted",
  violated: (members) => {
    const node = mostCommitted(members)
    if (node === undefined) return undefined
    const lacking = members.find((member) => {
      const log = memberLog(member)
      if (extendsPrefix(log, node.durable.log, node.commit)) return false
      const voters = electorate(member, node.quorum)
      return voters !== undefined && wins(members, voters, (voter) => {
        const other = memberLog(voter)
        return log.lastTerm > other.lastTerm || (log.lastTerm === other.lastTerm && log.last >= other.last)
      })
    })
    return lacking && `${lacking.id} could be elected, and lacks what ${node.self} committed up to ${node.commit}`
  }
}

/**
 * A leader that no higher term superseded has all committed entries.
 *
 * @since 0.1.0
 * @category invariants
 */
export const LeaderCompletenessInv: Invariant = {
  name: "LeaderCompletenessInv",
  violated: (members) => {
    const most = mostCommitted(members)
    if (most === undefined) return undefined
    const highest = highestTerm(members)
    for (const { state } of members) {
      if (state?.role._tag !== "Leader" || state.durable.term < highest) continue
      if (!extendsPrefix(state.durable.log, most.durable.log, most.commit)) {
        return `the leader ${state.self} lacks what ${most.self} committed up to ${most.commit}`
      }
    }
    return undefined
  }
}

/**
 * Every committed index is durable at a commit quorum. This holds although a leader sends entries while it writes them.
 *
 * @since 0.1.0
 * @category invariants
 */
export const CommittedIsDurableInv: Invariant = {
  name: "CommittedIsDurableInv",
  violated: (members) => {
    const node = mostCommitted(members)
    if (node === undefined) return undefined
    const onDisk = (member: Member) => extendsPrefix(member.durable.log, node.durable.log, node.commit)
    return someQuorumHolds(members, node, onDisk)
      ? undefined
      : `${node.self} committed ${node.commit}, no quorum has it on disk`
  }
}

/**
 * floor <= snapshot <= applied <= commit <= last.
 *
 * @since 0.1.0
 * @category invariants
 */
export const StateOrdering: Invariant = {
  name: "StateOrdering",
  violated: (members) => {
    for (const { applied, commit, durable: { log, snapshot }, self } of live(members)) {
      const taken = snapshot?.index ?? 0
      if (!(log.floor <= taken && taken <= applied && applied <= commit && commit <= log.last)) {
        return `${self}: floor ${log.floor}, snapshot ${taken}, applied ${applied}, commit ${commit}, last ${log.last}`
      }
    }
    return undefined
  }
}

/**
 * A snapshot contains what the log lacks, on the disk too, and the configuration that was in effect at its index.
 *
 * @since 0.2.0
 * @category invariants
 */
export const SnapshotCoversLog: Invariant = {
  name: "SnapshotCoversLog",
  violated: (members) => {
    for (const { durable, id, state } of members) {
      for (const { log, snapshot } of [durable, state?.durable ?? durable]) {
        const index = snapshot?.index ?? 0
        if (log.floor > index) return `${id}: the log begins after ${log.floor}, and the snapshot ends at ${index}`
        const since = snapshot?.placed.index ?? 0
        if (since > index) return `${id}: the snapshot of ${index} has the members of ${since}`
      }
    }
    return undefined
  }
}

/**
 * Two nodes that both committed an index have the same entry there: equal kind, term, request and command.
 *
 * @since 0.1.0
 * @category invariants
 */
export const NoLogDivergence: Invariant = {
  name: "NoLogDivergence",
  violated: (members) =>
    pairs(members, (a, b) => {
      const upTo = Math.min(a.commit, b.commit)
      for (let i = Math.max(a.durable.log.floor, b.durable.log.floor) + 1; i <= upTo; i++) {
        const x = a.durable.log.at(i)
        const y = b.durable.log.at(i)
        if (x !== undefined && y !== undefined && !sameEntry(x, y)) return `${a.self} and ${b.self} diverge at ${i}`
      }
      return undefined
    })
}

/**
 * Committed entries are in the logs of a commit quorum: in memory if a node is up, on its disk if it is down.
 *
 * @since 0.1.0
 * @category invariants
 */
export const CommittedEntriesReachMajority: Invariant = {
  name: "CommittedEntriesReachMajority",
  violated: (members) => {
    const node = mostCommitted(members)
    if (node === undefined) return undefined
    const holds = (member: Member) => extendsPrefix(memberLog(member), node.durable.log, node.commit)
    return someQuorumHolds(members, node, holds)
      ? undefined
      : `${node.self} committed ${node.commit}, no quorum holds it`
  }
}

/**
 * The invariants of one set of nodes.
 *
 * @since 0.1.0
 * @category invariants
 */
export const all: ReadonlyArray<Invariant> = [
  LogInv,
  MoreThanOneLeaderInv,
  ElectionSafetyInv,
  LogMatchingInv,
  QuorumLogInv,
  MoreUpToDateCorrectInv,
  LeaderCompletenessInv,
  ElectableHasCommitted,
  CommittedIsDurableInv,
  NoLogDivergence,
  CommittedEntriesReachMajority,
  LeaderHasAllAckedValues,
  StateOrdering,
  SnapshotCoversLog,
  ReadIndexFresh,
  SessionExactlyOnce,
  OneUncommittedConfig,
  JointQuorumsMeet,
  LeaseExclusive
]

/**
 * Returns the first invariant that a set of nodes violates, or `undefined` if all hold. `told` has the answers that
 * clients have received, and defaults to none.
 *
 * @since 0.1.0
 * @category invariants
 */
export const check = (members: ReadonlyArray<Member>, told: Told = nothingTold): Violation | undefined => {
  for (const { name, violated } of all) {
    const detail = violated(members, told)
    if (detail !== undefined) return { property: name, detail }
  }
  return undefined
}
