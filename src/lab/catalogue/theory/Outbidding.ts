/**
 * Two proposers of Paxos that outbid each other. Ballots are represented by their rank, because only their order
 * matters. Each step renumbers them, so a run that continues forever returns to an earlier state.
 *
 * Guarantee: agreement.
 * Model: asynchronous, ordered channels that lose nothing. A request is a call: it may be in flight
 * forever, and its answer arrives with it. A node calls itself immediately. A refused proposer takes any ballot above
 * the one that refused it. Bounds: 3 acceptors, of which two propose. A request that was not received before the next
 * one of its proposer is lost. A request below the promise of its acceptor, for which no proposer waits, has no effect
 * and is removed.
 * Source: Lamport, The part-time parliament (1998); Fischer, Lynch, Paterson (1985).
 *
 * @since 0.1.0
 */
import type { ActionModel } from "../../model/ActionModel.js"
import type { FairActions } from "../../model/Fairness.js"
import { each } from "../../model/Fairness.js"
import { makeActions } from "../internal/models.js"

interface Vote {
  readonly ballot: number
  readonly value: string
}

interface Acceptor {
  readonly promised: number
  readonly accepted: Vote | null
}

/**
 * `votes` has the reported votes by acceptor, and `accepts` the acceptors that have accepted. `refusedBy` is the ballot
 * that the next one must exceed, or 0 at the start.
 */
interface Proposer {
  readonly phase: "begin" | "prepare" | "accept" | "decided"
  readonly ballot: number
  readonly refusedBy: number
  readonly value: string
  readonly votes: { readonly [acceptor: string]: Vote | null }
  readonly accepts: ReadonlyArray<string>
}

type Request = { readonly _tag: "Prepare" | "Accept"; readonly ballot: number; readonly value: string }

/**
 * `requests` has a queue for each proposer and acceptor. `isStable` says that the global stabilisation time (GST) has
 * come.
 *
 * @since 0.1.0
 * @category models
 */
export interface World {
  readonly [variable: string]: unknown
  readonly proposers: { readonly [name: string]: Proposer }
  readonly acceptors: { readonly [name: string]: Acceptor }
  readonly requests: { readonly [channel: string]: ReadonlyArray<Request> }
  readonly isStable: boolean
}

const nodes = ["n1", "n2", "n3"]
const quorum = 2

const channel = (proposer: string, acceptor: string): string => `${proposer} ${acceptor}`

const map = <A, B>(of: { readonly [key: string]: A }, to: (value: A, key: string) => B): { [key: string]: B } =>
  Object.fromEntries(Object.entries(of).map(([key, value]) => [key, to(value, key)]))

/** Removes what has no more effect, and renumbers the remaining ballots in their order: 1, 2, ... */
const byRank = (world: World): World => {
  const { acceptors, proposers } = world
  const pruned: World = {
    ...world,
    requests: map(world.requests, (queue, key) => {
      const [proposer, acceptor] = key.split(" ") as [string, string]
      return queue.filter(({ ballot }) =>
        ballot === proposers[proposer]!.ballot || ballot >= acceptors[acceptor]!.promised
      )
    })
  }
  const ballots = new Set<number>()
  renumber(pruned, (ballot) => {
    if (ballot > 0) ballots.add(ballot)
    return ballot
  })
  const ranks = new Map([...ballots].toSorted((a, b) => a - b).map((ballot, i) => [ballot, i + 1]))
  return renumber(pruned, (ballot) => ranks.get(ballot) ?? 0)
}

const renumber = (world: World, rank: (ballot: number) => number): World => {
  const vote = (of: Vote | null): Vote | null => of === null ? null : { ...of, ballot: rank(of.ballot) }
  return {
    ...world,
    acceptors: map(
      world.acceptors,
      ({ accepted, promised }) => ({ promised: rank(promised), accepted: vote(accepted) })
    ),
    proposers: map(world.proposers, (proposer) => ({
      ...proposer,
      ballot: rank(proposer.ballot),
      refusedBy: rank(proposer.refusedBy),
      votes: map(proposer.votes, vote)
    })),
    requests: map(world.requests, (queue) => queue.map((one) => ({ ...one, ballot: rank(one.ballot) })))
  }
}

const send = (world: World, proposer: string, request: Request): World => ({
  ...world,
  requests: map(world.requests, (queue, key) => key.startsWith(`${proposer} `) ? [request] : queue)
})

const withProposer = (world: World, name: string, proposer: Proposer): World => ({
  ...world,
  proposers: { ...world.proposers, [name]: proposer }
})

/**
 * Starts any ballot above the node's own one, its promise and the one that refused it: between two others, or above
 * all.
 */
const begin = (world: World, name: string): ReadonlyArray<World> => {
  const proposer = world.proposers[name]!
  if (proposer.phase !== "begin") return []
  const taken: Array<number> = []
  renumber(world, (ballot) => taken.push(ballot) && ballot)
  const least = Math.max(proposer.ballot, proposer.refusedBy, world.acceptors[name]!.promised)
  return [...new Set([least, ...taken.filter((ballot) => ballot > least)])].map((below) => {
    const ballot = below + 0.5
    const own: Proposer = { ...proposer, phase: "prepare", ballot, refusedBy: 0, votes: {}, accepts: [] }
    const request: Request = { _tag: "Prepare", ballot, value: "" }
    return byRank(call(send(withProposer(world, name, own), name, request), name, name, request))
  })
}

/** A request arrives. */
const arrive = (world: World, name: string, acceptor: string): ReadonlyArray<World> => {
  const key = channel(name, acceptor)
  const [request] = world.requests[key]!
  if (request === undefined) return []
  return [byRank(call({ ...world, requests: { ...world.requests, [key]: [] } }, name, acceptor, request))]
}

/** A request is answered. */
const call = (world: World, name: string, acceptor: string, request: Request): World => {
  const { accepted, promised } = world.acceptors[acceptor]!
  const { _tag, ballot, value } = request
  const isTaken = _tag === "Prepare" ? ballot > promised : ballot >= promised
  const kept = _tag === "Accept" ? { ballot, value } : accepted
  const after: World = {
    ...world,
    acceptors: isTaken ? { ...world.acceptors, [acceptor]: { promised: ballot, accepted: kept } } : world.acceptors
  }
  const proposer = world.proposers[name]!
  const isAwaited = ballot === proposer.ballot && proposer.phase === (_tag === "Prepare" ? "prepare" : "accept")
  if (!isAwaited) return after
  if (!isTaken) {
    const refused: Proposer = { ...proposer, phase: "begin", refusedBy: promised, votes: {}, accepts: [] }
    return withProposer(after, name, refused)
  }
  return _tag === "Prepare" ? promise(after, name, acceptor, accepted) : accept(after, name, acceptor)
}

const promise = (world: World, name: string, acceptor: string, vote: Vote | null): World => {
  const proposer = world.proposers[name]!
  const votes = { ...proposer.votes, [acceptor]: vote }
  if (Object.keys(votes).length < quorum) return withProposer(world, name, { ...proposer, votes })
  const best = Object.values(votes).reduce((a, b) => (a?.ballot ?? 0) >= (b?.ballot ?? 0) ? a : b, null)
  const value = best?.value ?? proposer.value
  const asking: Proposer = { ...proposer, phase: "accept", value, votes: {} }
  const request: Request = { _tag: "Accept", ballot: proposer.ballot, value }
  return call(send(withProposer(world, name, asking), name, request), name, name, request)
}

const accept = (world: World, name: string, acceptor: string): World => {
  const proposer = world.proposers[name]!
  const accepts = [...proposer.accepts, acceptor].toSorted()
  const isDecided = accepts.length >= quorum
  return withProposer(
    world,
    name,
    isDecided ? { ...proposer, phase: "decided", accepts: [] } : { ...proposer, accepts }
  )
}

/**
 * Returns the values that the proposers have decided.
 *
 * @since 0.1.0
 * @category accessors
 */
export const decisions = ({ proposers }: World): ReadonlyArray<string> => [
  ...new Set(Object.values(proposers).flatMap(({ phase, value }) => phase === "decided" ? [value] : []))
]

/**
 * Creates the model for those of n1, n2 and n3 that propose, with their proposals. After `stability` only the first
 * proposer outbids, as if the timeout of the other one were longer than its round. It may come (`possible`), or always
 * comes (`sure`).
 *
 * @since 0.1.0
 * @category constructors
 */
export const outbidding = (
  proposals: { readonly [name: string]: string },
  stability: "never" | "possible" | "sure" = "never"
): ActionModel<World> => {
  const names = Object.keys(proposals)
  const channels = names.flatMap((name) => nodes.filter((node) => node !== name).map((node) => [name, node] as const))
  const reads = ["proposers", "acceptors", "requests", "isStable"]
  const quiet = Object.fromEntries(channels.map(([name, acceptor]) => [channel(name, acceptor), []]))
  const steps = [
    ...names.map((name, place) => ({
      name: `begin ${name}`,
      reads,
      step: (world: World) => place > 0 && world.isStable ? [] : begin(world, name)
    })),
    ...channels.map(([name, acceptor]) => ({
      name: `${name} calls ${acceptor}`,
      reads,
      step: (world: World) => arrive(world, name, acceptor)
    }))
  ]
  const stabilise = {
    name: "stabilise",
    reads: ["isStable"],
    step: ({ isStable }: World) => isStable ? [] : [{ isStable: true }]
  }
  const owed: ReadonlyArray<FairActions> = each("weak", [
    ...steps.map(({ name }) => name),
    ...(stability === "sure" ? ["stabilise"] : [])
  ])
  return makeActions<World>({
    name: "outbidding",
    initial: [{
      proposers: map(proposals, (value): Proposer => ({
        phase: "begin",
        ballot: 0,
        refusedBy: 0,
        value,
        votes: {},
        accepts: []
      })),
      acceptors: Object.fromEntries(nodes.map((node) => [node, { promised: 0, accepted: null }])),
      requests: quiet,
      isStable: false
    }],
    actions: stability === "never" ? steps : [...steps, stabilise],
    fairness: owed,
    properties: [
      { name: "agreement", kind: "always", holds: (world) => decisions(world).length <= 1 },
      {
        name: "validity",
        kind: "always",
        holds: (world) => decisions(world).every((value) => Object.values(proposals).includes(value))
      },
      { name: "termination", kind: "eventually", holds: (world) => decisions(world).length > 0 },
      ...Object.values(proposals).map((value) => ({
        name: `${value} may be decided`,
        kind: "sometimes" as const,
        holds: (world: World) => decisions(world).includes(value)
      }))
    ]
  })
}
