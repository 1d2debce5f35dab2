/**
 * The invariants of every reachable set of Multi-Paxos nodes. The checker calls these functions in every state.
 * `Monitor.ts` checks the same at a cost that depends only on what a step changed. Each function returns `undefined` if
 * the invariant holds, or describes the violation.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../../../core/NodeId.js"
import * as Quorum from "../../../../core/Quorum.js"
import { published } from "../../../../protocols/multi-paxos/Rules.js"
import type { Durable, Entry, Epoch, Message, Rank, State } from "../../../../protocols/multi-paxos/Types.js"
import * as Ballots from "../../../../protocols/paxos/Ballot.js"

/**
 * A node as the invariants see it. `state` is `undefined` while it is down, and `durable` is the content of its disk.
 *
 * @since 0.1.0
 * @category models
 */
export interface Member {
  readonly id: NodeId
  readonly state: State<unknown, unknown, unknown> | undefined
  readonly durable: Durable<unknown>
}

/**
 * @since 0.1.0
 * @category models
 */
export interface Invariant {
  readonly name: string
  readonly violated: (members: ReadonlyArray<Member>) => string | undefined
}

/**
 * Returns the log that a node would report. A promise waits until it is on the disk, so memory counts while the node is
 * up.
 *
 * @internal
 */
export const logOf = ({ durable, state }: Member): Durable<unknown>["log"] => (state?.durable ?? durable).log

/**
 * Returns the ballot and the length by which logs are compared.
 *
 * @internal
 */
export const rankOf = (member: Member): Rank => {
  const { last, lastTerm } = logOf(member)
  return { accepted: lastTerm, last }
}

/**
 * Whether two entries are the same. Only a stop sign is proposed again in another ballot.
 *
 * @internal
 */
export const sameEntry = (a: Entry<unknown>, b: Entry<unknown>): boolean => {
  if (a === b) return true
  if (a._tag === "StopSign" && b._tag === "StopSign") return sameMembers(a, b)
  return a._tag === b._tag && a.term === b.term && (a._tag !== "Command" || b._tag !== "Command" ||
    (a.session === b.session && a.sequence === b.sequence))
}

type StopSign = Extract<Entry<unknown>, { readonly _tag: "StopSign" }>

const sameMembers = ({ changes, configuration: a }: StopSign, { changes: others, configuration: b }: StopSign) =>
  a.voters.join() === b.voters.join() && a.learners.join() === b.learners.join() && changes.join() === others.join()

type Live = State<unknown, unknown, unknown>

/**
 * The node with the highest decided index. A property of its decided prefix holds for all others, because decided
 * prefixes extend each other (DecidedPrefix, which is checked first).
 */
const furthest = (members: ReadonlyArray<Member>): Live | undefined => {
  let most: Live | undefined
  for (const { state } of members) if (state !== undefined && state.decided > (most?.decided ?? 0)) most = state
  return most
}

/**
 * Of the decided prefixes of any two nodes, one is a prefix of the other.
 *
 * @since 0.1.0
 * @category invariants
 */
export const DecidedPrefix: Invariant = {
  name: "DecidedPrefix",
  violated: (members) => {
    const most = furthest(members)
    if (most === undefined) return undefined
    for (const { state } of members) {
      if (state === undefined || state === most) continue
      const x = state.durable.log
      const y = most.durable.log
      for (let i = Math.max(x.floor, y.floor) + 1; i <= state.decided; i++) {
        const a = x.at(i)
        const b = y.at(i)
        if (a !== undefined && b !== undefined && !sameEntry(a, b)) {
          return `${state.self} and ${most.self} decided different entries at ${i}`
        }
      }
    }
    return undefined
  }
}

/**
 * Entries of one ballot at one index are the same entry, with the same log before it.
 *
 * @since 0.1.0
 * @category invariants
 */
export const OneValuePerBallot: Invariant = {
  name: "OneValuePerBallot",
  violated: (members) => {
    for (const [at, a] of members.entries()) {
      for (const b of members.slice(at + 1)) {
        const x = logOf(a)
        const y = logOf(b)
        const floor = Math.max(x.floor, y.floor)
        let i = Math.min(x.last, y.last)
        while (i > floor && x.termAt(i) !== y.termAt(i)) i--
        for (; i > floor; i--) {
          if (!sameEntry(x.at(i)!, y.at(i)!)) return `${a.id} and ${b.id} share a later ballot, and differ at ${i}`
        }
      }
    }
    return undefined
  }
}

/**
 * The last entry that was decided in a configuration, or the stop sign before it.
 *
 * @since 0.1.0
 * @category models
 */
export interface Decision {
  readonly index: number
  readonly term: Ballots.Ballot
  readonly isStopSign: boolean
}

/**
 * Returns the last decision of one node.
 *
 * @internal
 */
export const decisionOf = (log: Durable<unknown>["log"], index: number, epoch: Epoch): Decision | undefined => {
  const term = log.termAt(index)
  return term === undefined || index === 0 ? undefined : { index, term, isStopSign: index === epoch.index }
}

/**
 * Whether a log lacks the entry that was decided at an index, and so also the entries before it.
 *
 * @internal
 */
export const lacks = (log: Durable<unknown>["log"], { index, isStopSign, term }: Decision): boolean =>
  log.floor < index && log.termAt(index) !== term && !(isStopSign && log.at(index)?._tag === "StopSign")

/**
 * For each configuration that some node is in: one of those nodes, and the last decision there. Configurations before
 * the last two are not known any more.
 */
const present = (members: ReadonlyArray<Member>): ReadonlyArray<readonly [Live, Decision]> => {
  const most = furthest(members)
  if (most === undefined) return []
  const { decided, durable: { log }, epoch } = most
  const of = (number: number, index: number): ReadonlyArray<readonly [Live, Decision]> => {
    const live = members.find(({ state }) => state?.epoch.number === number && Quorum.members(state.elect).length > 0)
    const decision = decisionOf(log, index, epoch)
    return live?.state === undefined || decision === undefined ? [] : [[live.state, decision]]
  }
  return [...of(epoch.number, decided), ...epoch.number === 0 ? [] : of(epoch.number - 1, epoch.index)]
}

/**
 * VotesSafe, for whole logs: of any quorum that promises to the next leader, the furthest log has all decided entries.
 * So a log that lacks a decided entry is never as far as those of an electing quorum.
 *
 * @since 0.1.0
 * @category invariants
 */
export const AdoptableHasDecided: Invariant = {
  name: "AdoptableHasDecided",
  violated: (members) => {
    for (const [state, decision] of present(members)) {
      const found = adoptable(members, state, decision)
      if (found !== undefined) return found
    }
    return undefined
  }
}

/**
 * Returns a node that could be adopted in the configuration of another one although it lacks a decided entry.
 *
 * @internal
 */
export const adoptable = (
  members: ReadonlyArray<Member>,
  { elect, epoch: { number } }: Live,
  decision: Decision
): string | undefined => {
  const lacking = members.find((member) => {
    if (!lacks(logOf(member), decision)) return false
    const rank = rankOf(member)
    // a node of another configuration promises nothing in this one
    const promises = (id: NodeId): boolean => {
      const one = members.find((other) => other.id === id)!
      return numberOf(one) === number && published.compare(rankOf(one), rank) <= 0
    }
    return Quorum.vote(elect, promises) === "Won"
  })
  return lacking && `${lacking.id} could be adopted, and lacks what was decided up to ${decision.index}`
}

/** The configuration of a node. For a node that is down, it follows from its promise. */
const numberOf = ({ durable, state }: Member): number =>
  state?.epoch.number ?? Ballots.configurationOf(durable.promised)

/**
 * Decided entries are on the disks of a committing quorum of their configuration.
 *
 * @since 0.1.0
 * @category invariants
 */
export const DecidedIsDurable: Invariant = {
  name: "DecidedIsDurable",
  violated: (members) => {
    for (const [{ commit, epoch }, decision] of present(members)) {
      if (decision.index <= epoch.index) continue // decided by the previous configuration
      const holds = (id: NodeId): boolean => !lacks(members.find((member) => member.id === id)!.durable.log, decision)
      if (Quorum.vote(commit, holds) !== "Won") return `${decision.index} is decided, and no quorum has it on disk`
    }
    return undefined
  }
}

/**
 * A leader whose ballot is the latest one has all decided entries.
 *
 * @since 0.1.0
 * @category invariants
 */
export const LeaderHasDecided: Invariant = {
  name: "LeaderHasDecided",
  violated: (members) => {
    const most = furthest(members)
    const decision = most && decisionOf(most.durable.log, most.decided, most.epoch)
    if (decision === undefined) return undefined
    const highest = Math.max(...members.map(({ durable, state }) => (state?.durable ?? durable).promised))
    const wrong = members.find((member) =>
      member.state?.role._tag === "Leader" && member.state.durable.promised === highest &&
      lacks(logOf(member), decision)
    )
    return wrong && `the leader ${wrong.id} lacks what was decided up to ${decision.index}`
  }
}

/**
 * A stop sign is the last entry of its configuration.
 *
 * @since 0.1.0
 * @category invariants
 */
export const NothingAfterStopSign: Invariant = {
  name: "NothingAfterStopSign",
  violated: (members) => {
    for (const member of members) {
      const log = logOf(member)
      for (let i = log.floor + 2; i <= log.last; i++) {
        if (follows(log, i)) {
          return `${member.id} holds an entry of the same configuration after the stop sign at ${i - 1}`
        }
      }
    }
    return undefined
  }
}

/**
 * Whether the entry at an index follows the stop sign of its own configuration.
 *
 * @internal
 */
export const follows = (log: Durable<unknown>["log"], index: number): boolean => {
  const before = log.at(index - 1)
  return before?._tag === "StopSign" &&
    Ballots.configurationOf(before.term) === Ballots.configurationOf(log.termAt(index)!)
}

/**
 * No node accepted an entry in a later ballot than it promised.
 *
 * @since 0.1.0
 * @category invariants
 */
export const AcceptedWithinPromised: Invariant = {
  name: "AcceptedWithinPromised",
  violated: (members) => {
    const wrong = members.find(({ durable: { log, promised } }) => log.lastTerm > promised)
    return wrong &&
      `${wrong.id} accepted in ballot ${wrong.durable.log.lastTerm}, and promised ${wrong.durable.promised}`
  }
}

/**
 * floor <= snapshot <= applied <= decided <= last.
 *
 * @since 0.1.0
 * @category invariants
 */
export const StateOrdering: Invariant = {
  name: "StateOrdering",
  violated: (members) => {
    for (const { id, state } of members) {
      if (state === undefined) continue
      const { applied, decided, durable: { log, snapshot } } = state
      const taken = snapshot?.index ?? 0
      if (!(log.floor <= taken && taken <= applied && applied <= decided && decided <= log.last)) {
        return `${id}: floor ${log.floor}, snapshot ${taken}, applied ${applied}, decided ${decided}, last ${log.last}`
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
        const since = snapshot?.epoch.index ?? 0
        if (since > index) return `${id}: the snapshot of ${index} has the members of ${since}`
      }
    }
    return undefined
  }
}

/**
 * Returns the promise of a message that is not on the sender's disk when the message leaves (PromisesAreDurable).
 *
 * @internal
 */
export const brokenPromise = (
  from: NodeId,
  { log, promised }: Durable<unknown>,
  message: Message<unknown, unknown>
): string | undefined => {
  switch (message._tag) {
    case "Prepare":
    case "Promise":
      return promised >= message.ballot
        ? undefined
        : `${from} spoke of ballot ${message.ballot}, which is not on its disk`
    case "Accepted":
      return promised > message.ballot || (promised === message.ballot && log.last >= message.match)
        ? undefined
        : `${from} accepted ${message.match} in ballot ${message.ballot}, which is not on its disk`
    default:
      return undefined
  }
}

/**
 * All invariants of one set of nodes.
 *
 * @since 0.1.0
 * @category invariants
 */
export const all: ReadonlyArray<Invariant> = [
  DecidedPrefix,
  OneValuePerBallot,
  AdoptableHasDecided,
  DecidedIsDurable,
  LeaderHasDecided,
  NothingAfterStopSign,
  AcceptedWithinPromised,
  StateOrdering,
  SnapshotCoversLog
]
