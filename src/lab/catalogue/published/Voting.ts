/**
 * Voting, the abstraction of Paxos without messages, as in the TLA+ modules Voting and VoteProof (Lamport, "How to Win
 * a Turing Award"; "Byzantizing Paxos by Refinement", 2011).
 *
 * Guarantee: at most one value is chosen. A value is chosen when a quorum has voted for it in one ballot. An acceptor
 * votes only for a value that a quorum shows to be safe in this ballot. One step looks at all acceptors.
 *
 * Counts, as TLC: `voting` has 6,752 states of 41,017 generated at depth 16 for 3 acceptors, 2 values and ballots 0 to
 * 2. `vote-proof`, which defines safety recursively over every majority, has 6,962 of 318,877 at depth 14 (TLC reports
 * 15). Each quorum that shows safety is an instance. In VoteProof so is each lower ballot on which the proof depends.
 */
import type { ActionModel } from "../../model/ActionModel.js"
import { actionEntry, whole } from "../../model/Entry.js"
import { makeActions } from "../internal/models.js"
import { atoms, majorities, minimalMajorities, upTo } from "./Quorums.js"

interface Acceptor {
  readonly maxBallot: number
  /** The votes by ballot, at most one in each. */
  readonly votes: ReadonlyArray<string | undefined>
}

export type Variables = { readonly [acceptor: `acceptor.${string}`]: Acceptor }

/** The planted bugs by name. */
const mutants = {
  "vote-without-proof": "a vote needs no proof that it is safe",
  "split-ballot": "acceptors of one ballot vote for different values"
} as const

export type Mutant = keyof typeof mutants

export interface Options {
  readonly acceptors: number
  readonly values: number
  readonly maxBallot: number
  readonly mutant?: Mutant | undefined
}

/** Returns in how many ways the acceptors of a quorum show that the value is safe at the ballot. */
type Proofs = (v: Variables, quorum: ReadonlyArray<`acceptor.${string}`>, ballot: number, value: string) => number

const votedIn = (v: Variables, acceptor: `acceptor.${string}`, ballot: number): string | undefined =>
  v[acceptor]!.votes[ballot]

const noVotes = (
  v: Variables,
  quorum: ReadonlyArray<`acceptor.${string}`>,
  from: number,
  below: number
): boolean => quorum.every((a) => v[a]!.votes.slice(from, below).every((vote) => vote === undefined))

/** Returns -1 and the lower ballots, in which the last votes of a quorum may be. */
const below = (ballot: number): ReadonlyArray<number> => upTo(ballot).map((n) => n - 1)

const count = (of: ReadonlyArray<number>): number => of.reduce((sum, n) => sum + n, 0)

/**
 * Either none of them has voted in a lower ballot, or the highest such ballot has votes for the value. Each of these
 * votes is one way.
 */
const showsSafeAt: Proofs = (v, quorum, ballot, value) => {
  if (!quorum.every((a) => v[a]!.maxBallot >= ballot)) return 0
  return count(
    below(ballot).filter((c) => noVotes(v, quorum, c + 1, ballot))
      .map((c) => c === -1 ? 1 : quorum.filter((a) => votedIn(v, a, c) === value).length)
  )
}

/** Builds `voting`, whose quorums are the smallest majorities. */
export const voting = (options: Options): ActionModel<Variables> =>
  build("voting", options, minimalMajorities, 0, showsSafeAt)

/**
 * Builds `vote-proof`, whose quorums are all majorities, and whose safety at a ballot depends on safety at a lower one.
 */
export const voteProof = (options: Options): ActionModel<Variables> => {
  const quorums = majorities(atoms("a", options.acceptors).map((a) => `acceptor.${a}` as const))
  const proofs: Proofs = (v, quorum, ballot, value) => {
    if (!quorum.every((a) => v[a]!.maxBallot >= ballot)) return 0
    return count(
      below(ballot).filter((c) => noVotes(v, quorum, c + 1, ballot)).map((c) => {
        if (c === -1) return 1
        const isForValue = quorum.every((a) => (votedIn(v, a, c) ?? value) === value)
        return isForValue ? safety(v, c, value) : 0
      })
    )
  }
  const safety = (v: Variables, ballot: number, value: string): number =>
    count(quorums.map((quorum) => proofs(v, quorum, ballot, value))) + (ballot === 0 ? 1 : 0)
  return build("vote-proof", options, majorities, 1, proofs)
}

/**
 * `atZero` says whether the safety of every value at ballot 0 is a separate instance, in addition to the quorums that
 * show it.
 */
const build = (
  name: string,
  { acceptors, maxBallot, mutant, values }: Options,
  quorumsOf: typeof majorities,
  atZero: 0 | 1,
  proofs: Proofs
): ActionModel<Variables> => {
  const allAcceptors = atoms("a", acceptors)
  const allValues = atoms("v", values)
  const slots = allAcceptors.map((a) => `acceptor.${a}` as const)
  const quorums = quorumsOf(slots)
  const ballots = upTo(maxBallot)
  const instances = (v: Variables, ballot: number, value: string): number => {
    if (mutant === "vote-without-proof") return 1
    return count(quorums.map((quorum) => proofs(v, quorum, ballot, value))) + (ballot === 0 ? atZero : 0)
  }
  const chosen = (v: Variables): ReadonlyArray<string> =>
    allValues.filter((value) =>
      ballots.some((ballot) => quorums.some((quorum) => quorum.every((a) => votedIn(v, a, ballot) === value)))
    )
  return makeActions<Variables>({
    name,
    initial: [Object.fromEntries(slots.map((a) => [a, { maxBallot: -1, votes: ballots.map(() => undefined) }]))],
    actions: slots.flatMap((a) =>
      ballots.flatMap((ballot) => [
        {
          name: `IncreaseMaxBal(${a}, ${ballot})`,
          reads: [a],
          step: (v: Variables) => ballot > v[a]!.maxBallot ? [{ [a]: { ...v[a]!, maxBallot: ballot } }] : []
        },
        ...allValues.map((value) => ({
          name: `VoteFor(${a}, ${ballot}, ${value})`,
          reads: slots,
          step: (v: Variables) => {
            const { maxBallot, votes } = v[a]!
            if (maxBallot > ballot || votes[ballot] !== undefined) return []
            if (
              mutant !== "split-ballot" && slots.some((other) => (votedIn(v, other, ballot) ?? value) !== value)
            ) return []
            const after = { [a]: { maxBallot: ballot, votes: votes.with(ballot, value) } }
            return Array.from({ length: instances(v, ballot, value) }, () => after)
          }
        }))
      ])
    ),
    symmetry: [allAcceptors, allValues],
    properties: [
      { name: "agreement", kind: "always", holds: (v) => chosen(v).length <= 1 },
      {
        name: "one value a ballot",
        kind: "always",
        holds: (v) => ballots.every((ballot) => new Set(slots.flatMap((a) => votedIn(v, a, ballot) ?? [])).size <= 1)
      },
      { name: "value chosen", kind: "sometimes", holds: (v) => chosen(v).length > 0 }
    ]
  })
}

const parameters = {
  acceptors: whole("number of acceptors", 3, 1, 7),
  values: whole("number of values that may be chosen", 2, 1, 5),
  "max-ballot": whole("highest ballot; the lowest is 0", 2, 0, 8)
}

/** The entries for the catalogue. */
export const votingEntries = [
  actionEntry(
    {
      name: "voting",
      summary: "Paxos without messages: acceptors that see each other's votes",
      elsewhere: "TLA+ Voting (Paxos, PaxosHowToWinATuringAward)",
      parameters,
      mutants
    },
    ({ acceptors, "max-ballot": maxBallot, values }, mutant) => voting({ acceptors, values, maxBallot, mutant })
  ),
  actionEntry(
    {
      name: "vote-proof",
      summary: "voting whose safety is stated by recursion over ballots",
      elsewhere: "TLA+ VoteProof (byzpaxos)",
      parameters,
      mutants
    },
    ({ acceptors, "max-ballot": maxBallot, values }, mutant) => voteProof({ acceptors, values, maxBallot, mutant })
  )
]
