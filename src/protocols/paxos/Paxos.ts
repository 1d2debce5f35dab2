/**
 * Single-decree Paxos: nodes agree on one value, once.
 *
 * Guarantee: at most one value is ever decided, and it was proposed. A client that asks learns it, and a proposing
 * client learns whether it was its own.
 * Model: asynchronous network that may lose, delay, duplicate and reorder; crash with restart from durable storage.
 * Safety holds always. Progress needs a quorum that elects and one that commits, both connected and timely. An acceptor
 * that lost its disk must not return under its old name. No Byzantine faults.
 *
 * Every node is proposer, acceptor and learner:
 * ```
 * proposer -> all:  Prepare(b) ... <- Promise(b, what was accepted) | Refused(b, promised)
 * proposer -> all:  Accept(b, value) ... <- Accepted(b) | Refused(b, promised)
 * proposer -> all:  Decided(value)
 * learner  -> all:  Ask ... <- Decided(value)
 * ```
 * A proposer treats its own acceptor like any other. A refusal does not abort the ballot, because the other acceptors
 * may suffice. It raises the next ballot, which starts after a random pause that grows. If a node has accepted a value
 * and hears no decision, the proposer may have crashed, and the node completes the decision with a ballot of its own.
 *
 * Non-goals: a sequence of values (`protocols/multi-paxos`), a change of the nodes.
 * Source: Lamport, "Paxos made simple", 2001; Howard, Malkhi, Spiegelman, "Flexible Paxos", 2016, for the two quorums.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import * as NodeIds from "../../core/NodeId.js"
import type { Millis, Outbox, Protocol } from "../../core/Protocol.js"
import * as Quorum from "../../core/Quorum.js"
import * as Ballot from "./Ballot.js"
import type { Rules } from "./Rules.js"
import { published } from "./Rules.js"
import type { Durable, Message, Paxos, Phase, Proposal, Record, Reply, State } from "./Types.js"

/**
 * @since 0.1.0
 * @category models
 */
export interface Options {
  /** The acceptors. This list must be the same at all nodes. */
  readonly nodes: ReadonlyArray<NodeId>
  /**
   * The sizes of the quorums that promise and that accept. Together they must be more than all nodes. Defaults to
   * majorities.
   */
  readonly quorums?: { readonly elect: number; readonly commit: number } | undefined
  /**
   * The pause before the second ballot is drawn from [pause, 2 pause]. It doubles with each failed ballot. Defaults to
   * 100 ms.
   */
  readonly pause?: Millis | undefined
  /** Maximum pause. Defaults to 5,000 ms. */
  readonly maxPause?: Millis | undefined
  /** Maximum number of waiting clients at a node. Defaults to 1,024. */
  readonly maxWaiting?: number | undefined
  /** The rules for safety. Only tests that plant a bug replace one. */
  readonly rules?: Rules | undefined
}

interface Config {
  readonly nodes: ReadonlyArray<NodeId>
  readonly pause: Millis
  readonly maxPause: Millis
  readonly rules: Rules
  readonly elect: Quorum.Quorum
  readonly commit: Quorum.Quorum
}

type Out<V> = Outbox<Paxos<V>>

type Draft<V> = { -readonly [K in keyof State<V>]: State<V>[K] }

/**
 * The durable state of a new node.
 *
 * @since 0.1.0
 * @category constants
 */
export const emptyDurable: Durable<never> = {
  begun: Ballot.none,
  promised: Ballot.none,
  accepted: undefined,
  decided: undefined
}

/**
 * Creates the protocol for values of any type. Throws a `RangeError` if two quorums might not intersect.
 *
 * @since 0.1.0
 * @category constructors
 */
export const protocol = <V>(options: Options): Protocol<Paxos<V>> => {
  const majority = Math.floor(options.nodes.length / 2) + 1
  const { commit, elect } = options.quorums ?? { elect: majority, commit: majority }
  const config: Config = {
    nodes: options.nodes,
    ...Quorum.flexible(options.nodes, elect, commit),
    pause: options.pause ?? 100,
    maxPause: options.maxPause ?? 5_000,
    rules: options.rules ?? published
  }
  const maxWaiting = options.maxWaiting ?? 1_024
  return {
    name: "paxos",
    durable: { empty: emptyDurable, fold: config.rules.fold },
    start: ({ id }, durable, out) => {
      if (durable.accepted !== undefined && durable.decided === undefined) rest(config, 0, out)
      const seen = Math.max(durable.begun, durable.promised)
      return { self: id, durable, phase: idle, wanted: undefined, waiting: [], seen, attempts: 0 }
    },
    onRequest: (state, id, request, out) => {
      const { decided } = state.durable
      if (decided !== undefined) {
        out.now.reply(id, { _tag: "Decided", value: decided.value, isOwn: false })
        return state
      }
      if (state.waiting.length >= maxWaiting) {
        out.now.reply(id, { _tag: "Overloaded" })
        return state
      }
      const draft: Draft<V> = { ...state, waiting: [...state.waiting, id] }
      if (request._tag === "Propose" && state.wanted === undefined) {
        draft.wanted = { value: request.value, node: state.self, request: id }
        begin(config, draft, out)
      } else if (state.phase._tag === "Idle") ask(config, draft, out)
      return draft
    },
    onTimer: (state, _, out) => {
      if (state.durable.decided !== undefined) return state
      const draft: Draft<V> = { ...state }
      if ((state.wanted ?? state.durable.accepted) === undefined) ask(config, draft, out)
      else begin(config, draft, out)
      return draft
    },
    onMessage: (state, from, message, out) => onMessage(config, state, from, message, out)
  }
}

const idle: Phase<never> = { _tag: "Idle" }

/** Writes a record, and updates the durable part that the handlers see. */
const persist = <V>({ rules }: Config, draft: Draft<V>, record: Record<V>, out: Out<V>): void => {
  out.persist(record)
  draft.durable = rules.fold(draft.durable, record)
}

const broadcast = <V>({ nodes }: Config, message: Message<V>, out: Out<V>): void => {
  for (const node of nodes) out.send(node, message)
}

/** Sets a growing pause before the next attempt. Without it, two proposers could refuse each other forever. */
const rest = <V>({ maxPause, pause }: Config, attempts: number, out: Out<V>): void => {
  const least = Math.min(maxPause, pause * 2 ** Math.min(attempts, 32))
  out.setTimer("retry", least, 2 * least)
}

const ask = <V>(config: Config, draft: Draft<V>, out: Out<V>): void => {
  broadcast(config, { _tag: "Ask" }, out)
  rest(config, draft.attempts++, out)
}

/** Starts the first phase, in a ballot of this node that is later than all that it has started or seen. */
const begin = <V>(config: Config, draft: Draft<V>, out: Out<V>): void => {
  const ballot = config.rules.next(draft.durable.begun, draft.seen, config.nodes.indexOf(draft.self))
  persist(config, draft, { _tag: "Begin", ballot }, out)
  draft.seen = ballot
  draft.phase = { _tag: "Preparing", ballot, promises: [] }
  broadcast(config, { _tag: "Prepare", ballot }, out)
  rest(config, draft.attempts++, out)
}

const onMessage = <V>(config: Config, state: State<V>, from: NodeId, message: Message<V>, out: Out<V>): State<V> => {
  const { durable: { accepted, decided, promised }, phase } = state
  const { rules } = config
  if (!config.nodes.includes(from)) return state
  if (decided !== undefined) {
    const isAsking = message._tag === "Ask" || message._tag === "Prepare" || message._tag === "Accept"
    if (isAsking && from !== state.self) out.send(from, { _tag: "Decided", proposal: decided })
    return state
  }
  switch (message._tag) {
    case "Ask":
      return state
    case "Prepare": {
      const { ballot } = message
      if (!rules.mayPromise(promised, ballot)) {
        out.send(from, { _tag: "Refused", ballot, promised })
        return state
      }
      const draft: Draft<V> = { ...state, seen: Math.max(state.seen, ballot) }
      if (ballot !== promised) persist(config, draft, { _tag: "Promise", ballot }, out)
      out.send(from, { _tag: "Promise", ballot, accepted: draft.durable.accepted })
      return ballot === promised ? state : draft
    }
    case "Accept": {
      const { ballot, proposal } = message
      if (!rules.mayAccept(promised, ballot)) {
        out.send(from, { _tag: "Refused", ballot, promised })
        return state
      }
      if (accepted?.ballot === ballot) {
        out.send(from, { _tag: "Accepted", ballot })
        return state
      }
      const draft: Draft<V> = { ...state, seen: Math.max(state.seen, ballot) }
      persist(config, draft, { _tag: "Accept", vote: { ballot, proposal } }, out)
      out.send(from, { _tag: "Accepted", ballot })
      if (state.wanted === undefined) rest(config, 1, out) // the proposer may crash before it reports the decision
      return draft
    }
    case "Refused":
      return message.promised > state.seen ? { ...state, seen: message.promised } : state
    case "Promise":
      return phase._tag === "Preparing" && rules.isAnswer(phase.ballot, message.ballot)
        ? onPromise(config, state, phase, from, message.accepted, out)
        : state
    case "Accepted": {
      if (phase._tag !== "Accepting" || !rules.isAnswer(phase.ballot, message.ballot)) return state
      const heard = rules.count(phase.accepted, from)
      if (heard === phase.accepted) return state
      const draft: Draft<V> = { ...state, phase: { ...phase, accepted: heard } }
      if (!rules.isChosen(config.commit, heard)) return draft
      for (const node of config.nodes) {
        // a quorum has it on disk, so this needs no write of this node
        if (node !== state.self) out.now.send(node, { _tag: "Decided", proposal: phase.proposal })
      }
      return decide(config, draft, phase.proposal, out)
    }
    case "Decided":
      return decide(config, { ...state }, message.proposal, out)
  }
}

const onPromise = <V>(
  config: Config,
  state: State<V>,
  phase: Extract<Phase<V>, { readonly _tag: "Preparing" }>,
  from: NodeId,
  accepted: State<V>["durable"]["accepted"],
  out: Out<V>
): State<V> => {
  const { rules } = config
  if (phase.promises.some(([node]) => node === from)) return state
  const promises = [...phase.promises, [from, accepted] as const].sort(([a], [b]) => NodeIds.compare(a, b))
  if (!rules.isPromised(config.elect, promises.map(([node]) => node))) {
    return { ...state, phase: { ...phase, promises } }
  }
  const proposal = rules.value(promises.map(([, vote]) => vote), state.wanted ?? state.durable.accepted?.proposal)
  // unreachable: a node that starts a ballot has something to propose
  if (proposal === undefined) return { ...state, phase: idle }
  const ballot = rules.second(phase.ballot)
  broadcast(config, { _tag: "Accept", ballot, proposal }, out)
  return { ...state, phase: { _tag: "Accepting", ballot, proposal, accepted: rules.atFirst(phase) } }
}

const decide = <V>(config: Config, draft: Draft<V>, proposal: Proposal<V>, out: Out<V>): State<V> => {
  const { node, request, value } = proposal
  const told = (id: typeof request): Reply<V> => ({
    _tag: "Decided",
    value,
    isOwn: node === draft.self && id === request
  })
  for (const id of draft.waiting) out.now.reply(id, told(id))
  persist(config, draft, { _tag: "Decide", proposal }, out)
  out.emit({ _tag: "Decided", value })
  out.cancelTimer("retry")
  draft.phase = idle
  draft.wanted = undefined
  draft.waiting = []
  draft.attempts = 0
  return draft
}
