/**
 * A naive Paxos as a protocol, with a rule for each of its omissions. `asWritten` has none of the rules, and
 * `corrected` has all.
 *
 * Guarantee: with all rules, no two different values are ever returned.
 * Model: asynchronous. Messages may be delayed forever and overtake each other. Acceptors crash and return.
 * Message flow: Prepare -> Prepared, then Accept -> Accepted. A proposer proposes once, with numbers that grow and
 * are its own. An acceptor promises to the highest number, and accepts what no promise forbids. The proposer counts
 * the answers by value.
 * Non-goals: retries and learners. `protocols/paxos` has the complete algorithm.
 *
 * @since 0.1.0
 */
import { encode } from "../../../../core/Canonical.js"
import type { NodeId } from "../../../../core/NodeId.js"
import * as NodeIds from "../../../../core/NodeId.js"
import type { Outbox, Protocol, Types } from "../../../../core/Protocol.js"
import * as NetworkModel from "../../../model/NetworkModel.js"
import type { System, SystemModel, Used } from "../../../model/SystemModel.js"
import { noHistory } from "../../../model/SystemModel.js"
import { makeSystem } from "../../internal/models.js"

/**
 * The rules that the naive algorithm lacks.
 *
 * @since 0.1.0
 * @category models
 */
export interface Rules {
  /** The accept phase uses the number of the prepare phase. Without this rule, it takes a new one. */
  readonly oneNumber: boolean
  /**
   * The accept phase waits for promises of a majority. Without this rule, any responses count, even refusals.
   */
  readonly promiseQuorum: boolean
  /**
   * The proposer takes the value of the highest reported number. Without this rule, it takes its own value.
   */
  readonly valueRule: boolean
  /** The promises and values of an acceptor survive its crash. Without this rule, they are in memory. */
  readonly durable: boolean
}

/**
 * The rules of the naive algorithm.
 *
 * @since 0.1.0
 * @category constants
 */
export const asWritten: Rules = { oneNumber: false, promiseQuorum: false, valueRule: false, durable: false }

/**
 * The rules of the corrected algorithm.
 *
 * @since 0.1.0
 * @category constants
 */
export const corrected: Rules = { oneNumber: true, promiseQuorum: true, valueRule: true, durable: true }

interface Accepted {
  readonly number: number
  readonly value: string
}

/**
 * An acceptor: the number that it has promised, or 0, and what it accepted last.
 *
 * @since 0.1.0
 * @category models
 */
export interface Acceptor {
  readonly _tag: "Acceptor"
  readonly promised: number
  readonly accepted: Accepted | undefined
}

/**
 * A proposer. `answers` has the promises to its number by acceptor, and `accepts` the acceptors that have accepted.
 *
 * @since 0.1.0
 * @category models
 */
export interface Proposer {
  readonly _tag: "Proposer"
  readonly phase: "idle" | "prepare" | "accept" | "returned"
  readonly value: string
  readonly answers: ReadonlyMap<NodeId, Accepted | undefined>
  readonly accepts: ReadonlySet<NodeId>
}

type Message =
  | { readonly _tag: "Prepare"; readonly number: number }
  | { readonly _tag: "Prepared"; readonly number: number; readonly accepted: Accepted | undefined }
  | { readonly _tag: "Accept"; readonly number: number; readonly value: string }
  | { readonly _tag: "Accepted"; readonly number: number }

/**
 * The vocabulary of the protocol.
 *
 * @since 0.1.0
 * @category models
 */
export type Words = Types<{
  state: Acceptor | Proposer
  message: Message
  timer: "propose" | "accept"
  record: Acceptor
  durable: Acceptor
}>

/**
 * @since 0.1.0
 * @category models
 */
export interface Options {
  readonly rules: Rules
  readonly acceptors?: number
  /** The size of a quorum. Defaults to a majority. */
  readonly quorum?: number
  /** The value of each proposer. Defaults to two different values. */
  readonly values?: ReadonlyArray<string>
  readonly faults?: Partial<Used>
}

const blank: Acceptor = { _tag: "Acceptor", promised: 0, accepted: undefined }

const acceptor = ({ durable }: Rules): Protocol<Words> => {
  const keep = (state: Acceptor, out: Outbox<Words>): Acceptor => {
    if (durable) out.persist(state)
    return state
  }
  return {
    name: "acceptor",
    durable: { empty: blank, fold: (_, record) => record },
    start: (_, disk) => disk,
    onMessage: (any, from, message, out) => {
      const state = any as Acceptor // this node is an acceptor
      if (message._tag === "Prepare") {
        if (message.number <= state.promised) return state
        const next = keep({ ...state, promised: message.number }, out)
        out.send(from, { _tag: "Prepared", number: message.number, accepted: state.accepted })
        return next
      }
      if (message._tag !== "Accept" || message.number < state.promised) return state
      const { number, value } = message
      const next = keep({ ...state, promised: number, accepted: { number, value } }, out)
      out.send(from, { _tag: "Accepted", number })
      return next
    }
  }
}

/** Creates the proposer at a position. It takes part in one `propose`, and needs at most two numbers. */
const proposer = (
  { oneNumber, promiseQuorum, valueRule }: Rules,
  place: number,
  of: number,
  own: string,
  acceptors: ReadonlyArray<NodeId>,
  quorum: number
): Protocol<Words> => {
  const number = of + place
  const second = oneNumber ? number : 2 * of + place
  const accept = (state: Proposer, out: Outbox<Words>): Proposer => {
    const value = valueRule ? highest(state.answers.values())?.value ?? own : own
    for (const to of acceptors) out.send(to, { _tag: "Accept", number: second, value })
    // the answers are not needed any more
    return { ...state, phase: "accept", value, answers: new Map() }
  }
  return {
    name: "proposer",
    durable: { empty: blank, fold: (_, record) => record },
    start: (_, __, out) => {
      out.setTimer("propose", 1)
      return { _tag: "Proposer", phase: "idle", value: own, answers: new Map(), accepts: new Set() }
    },
    onTimer: (any, timer, out) => {
      const state = any as Proposer // this node is a proposer
      if (timer === "accept") return accept(state, out)
      for (const to of acceptors) out.send(to, { _tag: "Prepare", number })
      if (!promiseQuorum) out.setTimer("accept", 1)
      return { ...state, phase: "prepare" }
    },
    onMessage: (any, from, message, out) => {
      const state = any as Proposer
      if (message._tag === "Prepared" && state.phase === "prepare" && message.number === number) {
        const answers = new Map(state.answers).set(from, message.accepted)
        const next = { ...state, answers }
        return promiseQuorum && answers.size >= quorum ? accept(next, out) : next
      }
      if (message._tag === "Accepted" && state.phase === "accept" && message.number === second) {
        const accepts = new Set(state.accepts).add(from)
        return accepts.size >= quorum
          ? { ...state, phase: "returned", accepts: new Set() }
          : { ...state, accepts }
      }
      return state
    }
  }
}

const highest = (all: Iterable<Accepted | undefined>): Accepted | undefined => {
  let best: Accepted | undefined
  for (const one of all) if (one !== undefined && one.number > (best?.number ?? 0)) best = one
  return best
}

/**
 * Returns the values that the proposers returned.
 *
 * @since 0.1.0
 * @category accessors
 */
export const returned = ({ nodes }: System<Words, unknown>): ReadonlyArray<string> => [
  ...new Set(
    nodes.flatMap(({ state }) => state?._tag === "Proposer" && state.phase === "returned" ? [state.value] : [])
  )
]

/**
 * Builds the model with proposers p1, p2, ... and their values, and acceptors a1, a2, ...
 *
 * @since 0.1.0
 * @category constructors
 */
export const paxos = (options: Options): SystemModel<Words, undefined> => {
  const { faults, rules, values = ["x", "y"] } = options
  const acceptors = Array.from({ length: options.acceptors ?? 3 }, (_, i) => NodeIds.make(`a${i + 1}`))
  const proposers = values.map((_, i) => NodeIds.make(`p${i + 1}`))
  const quorum = options.quorum ?? Math.floor(acceptors.length / 2) + 1
  return makeSystem<Words, undefined>({
    name: "the naive Paxos",
    nodes: [...proposers, ...acceptors],
    protocol: (id) => {
      const place = proposers.indexOf(id)
      return place < 0
        ? acceptor(rules)
        : proposer(rules, place, proposers.length, values[place]!, acceptors, quorum)
    },
    network: NetworkModel.unordered(),
    faults,
    history: noHistory,
    properties: [
      { name: "agreement", kind: "always", reads: "nodes", holds: (system) => returned(system).length <= 1 },
      {
        name: "validity",
        kind: "always",
        reads: "nodes",
        holds: (system) => returned(system).every((value) => values.includes(value))
      },
      {
        name: "integrity",
        kind: "alwaysStep",
        reads: "nodes",
        holds: ({ after, before }) => returned(before).every((value) => returned(after).includes(value))
      },
      {
        name: "an acceptor is what its disk says",
        kind: "always",
        reads: "nodes",
        holds: ({ nodes }) =>
          nodes.every(({ durable, state }) => state?._tag !== "Acceptor" || encode(state) === encode(durable))
      },
      { name: "termination", kind: "eventually", reads: "nodes", holds: (system) => returned(system).length > 0 },
      ...values.map((value) => ({
        name: `${value} may be decided`,
        kind: "sometimes" as const,
        reads: "nodes" as const,
        holds: (system: System<Words, undefined>) => returned(system).includes(value)
      }))
    ]
  })
}
