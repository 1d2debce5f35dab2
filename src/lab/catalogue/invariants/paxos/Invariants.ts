/**
 * The invariants of Paxos. They depend on the past, because an acceptor keeps only its last vote. `Cast` therefore
 * remembers the value and the votes of every ballot, as the messages showed them. Each invariant returns `undefined` if
 * it holds, and otherwise describes the violation.
 *
 * Source: Lamport's Voting.tla and Paxos.tla for `OneValuePerBallot` and `VotesSafe`.
 *
 * @since 0.1.0
 */
import { encode } from "../../../../core/Canonical.js"
import type { NodeId } from "../../../../core/NodeId.js"
import * as Quorum from "../../../../core/Quorum.js"
import * as Ballot from "../../../../protocols/paxos/Ballot.js"
import type { Durable, Message } from "../../../../protocols/paxos/Types.js"

/**
 * The values that the owner of a ballot proposed, which must be one, and the acceptors that accepted it.
 *
 * @since 0.1.0
 * @category models
 */
export interface Polled {
  readonly ballot: Ballot.Ballot
  readonly values: ReadonlyArray<string>
  readonly voters: ReadonlyArray<NodeId>
}

/**
 * Every ballot that reached its second phase, in order, and the first promise that was not on its sender's disk.
 *
 * @since 0.1.0
 * @category models
 */
export interface Cast {
  readonly ballots: ReadonlyArray<Polled>
  readonly broken: string | undefined
}

/**
 * @since 0.1.0
 * @category constants
 */
export const nothingCast: Cast = { ballots: [], broken: undefined }

/**
 * Records a message that leaves a node. `durable` is the content of the disk of that node.
 *
 * @since 0.1.0
 * @category transitions
 */
export const note = (cast: Cast, from: NodeId, message: Message<unknown>, durable: Durable<unknown>): Cast => {
  const broken = cast.broken ?? brokenPromise(from, message, durable)
  const after = broken === cast.broken ? cast : { ...cast, broken }
  switch (message._tag) {
    case "Accept": {
      const value = encode(message.proposal)
      return polled(
        after,
        message.ballot,
        (of) => of.values.includes(value) ? of : { ...of, values: [...of.values, value].sort() }
      )
    }
    case "Accepted":
      return polled(
        after,
        message.ballot,
        (of) => of.voters.includes(from) ? of : { ...of, voters: [...of.voters, from].sort() }
      )
    default:
      return after
  }
}

const polled = (cast: Cast, ballot: Ballot.Ballot, change: (of: Polled) => Polled): Cast => {
  const before = cast.ballots.find((one) => one.ballot === ballot)
  const after = change(before ?? { ballot, values: [], voters: [] })
  if (after === before) return cast
  const others = cast.ballots.filter((one) => one !== before)
  return { ...cast, ballots: [...others, after].sort((a, b) => a.ballot - b.ballot) }
}

/** What a message promises must be on its sender's disk when it leaves. A later promise on disk is sufficient. */
const brokenPromise = (from: NodeId, message: Message<unknown>, durable: Durable<unknown>): string | undefined => {
  switch (message._tag) {
    case "Prepare":
      return durable.begun >= message.ballot ? undefined : `${from} began a ballot that is not on its disk`
    case "Promise":
      return durable.promised >= message.ballot ? undefined : `${from} gave a promise that is not on its disk`
    case "Accepted":
      return (durable.accepted?.ballot ?? Ballot.none) >= message.ballot
        ? undefined
        : `${from} accepted what is not on its disk`
    default:
      return undefined
  }
}

/**
 * A node as the invariants see it, which is its durable state.
 *
 * @since 0.1.0
 * @category models
 */
export interface Member {
  readonly id: NodeId
  readonly durable: Durable<unknown>
}

/**
 * @since 0.1.0
 * @category models
 */
export interface Invariant {
  readonly name: string
  readonly violated: (members: ReadonlyArray<Member>, cast: Cast, commit: Quorum.Quorum) => string | undefined
}

/**
 * The owner of a ballot proposes one value in it, and acceptors remember this value. Each ballot has one owner, so this
 * also says that two nodes never share a ballot (BallotUnique).
 *
 * @since 0.1.0
 * @category invariants
 */
export const OneValuePerBallot: Invariant = {
  name: "OneValuePerBallot",
  violated: (members, { ballots }) => {
    const found = ballots.find(({ values }) => values.length > 1)
    if (found !== undefined) return `ballot ${found.ballot} proposed ${found.values.join(" and ")}`
    const wrong = members.find(({ durable: { accepted } }) =>
      accepted !== undefined &&
      !ballots.some(({ ballot, values }) => ballot === accepted.ballot && values.includes(encode(accepted.proposal)))
    )
    return wrong && `${wrong.id} has a vote for a value that its ballot did not propose`
  }
}

/**
 * If an acceptor accepted a value, no other value was or can be chosen in an earlier ballot, because too many acceptors
 * have promised not to vote in it.
 *
 * @since 0.1.0
 * @category invariants
 */
export const VotesSafe: Invariant = {
  name: "VotesSafe",
  violated: (members, { ballots }, commit) => {
    for (const later of ballots) {
      if (later.voters.length === 0) continue
      for (const earlier of ballots) {
        if (earlier.ballot >= later.ballot || earlier.values.every((value) => later.values.includes(value))) continue
        const mayVote = (id: NodeId): boolean =>
          earlier.voters.includes(id) ||
          members.some((member) => member.id === id && member.durable.promised <= earlier.ballot)
        if (Quorum.vote(commit, mayVote) === "Won") {
          return `${later.values.join()} was accepted in ${later.ballot}, and ${earlier.values.join()} can be chosen in ${earlier.ballot}`
        }
      }
    }
    return undefined
  }
}

/**
 * At most one value is chosen, in all ballots together.
 *
 * @since 0.1.0
 * @category invariants
 */
export const ChosenAtMostOne: Invariant = {
  name: "ChosenAtMostOne",
  violated: (_, { ballots }, commit) => {
    const chosen = new Set(chosenOf(ballots, commit))
    return chosen.size > 1 ? `chosen are ${[...chosen].join(" and ")}` : undefined
  }
}

const chosenOf = (ballots: Cast["ballots"], commit: Quorum.Quorum): ReadonlyArray<string> =>
  ballots.flatMap(({ values, voters }) => Quorum.vote(commit, (id) => voters.includes(id)) === "Won" ? values : [])

/**
 * What a node reports as decided was chosen by a quorum.
 *
 * @since 0.1.0
 * @category invariants
 */
export const DecidedWasChosen: Invariant = {
  name: "DecidedWasChosen",
  violated: (members, { ballots }, commit) => {
    const wrong = members.find(({ durable: { decided } }) =>
      decided !== undefined && !chosenOf(ballots, commit).includes(encode(decided))
    )
    return wrong && `${wrong.id} decided what no quorum accepted in one ballot`
  }
}

/**
 * An acceptor has promised at least the ballot in which it accepted.
 *
 * @since 0.1.0
 * @category invariants
 */
export const AcceptedWithinPromised: Invariant = {
  name: "AcceptedWithinPromised",
  violated: (members) => {
    const wrong = members.find(({ durable: { accepted, promised } }) => accepted && accepted.ballot > promised)
    return wrong && `${wrong.id} accepted in a later ballot than it promised`
  }
}

/**
 * No message promises something that a crash could undo.
 *
 * @since 0.1.0
 * @category invariants
 */
export const PromisesAreDurable: Invariant = {
  name: "PromisesAreDurable",
  violated: (_, { broken }) => broken
}

/**
 * All invariants.
 *
 * @since 0.1.0
 * @category invariants
 */
export const all: ReadonlyArray<Invariant> = [
  OneValuePerBallot,
  VotesSafe,
  ChosenAtMostOne,
  DecidedWasChosen,
  AcceptedWithinPromised,
  PromisesAreDurable
]
