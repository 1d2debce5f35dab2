/**
 * Two-phase commit with presumed abort: all participants of a transaction commit, or none does.
 *
 * Guarantee: AC1 to AC4 under crashes, restarts, losses and repetitions, if disks keep what was written. A transaction
 * is never both committed and aborted. It commits only if all participants voted yes, and aborts only after a no, a
 * crash, a loss or a timeout. No decision is taken back. A participant that voted yes waits while its coordinator is
 * down and no other participant knows the decision: this protocol blocks, unless a log that survives the coordinator
 * decides (`Config.decision`).
 * Model: asynchronous, crash-recovery. Any node may be a coordinator, a participant, or both.
 * ```
 * Begin -> Prepare to all at once, repeated for those that do not vote -> each application prepares, each node writes Prepared -> Vote
 *       -> all yes: the coordinator writes Commit, with the participants -> answer to the client, Decision -> each application commits -> Ack -> End
 *       -> a no, or a missing vote: Decision. Nothing is written or awaited, because an unknown transaction counts as aborted
 * ```
 * A participant in doubt sends Inquire to the coordinator. When it has waited longer than a coordinator would, it also
 * asks the other participants.
 * Non-goals: deciding without the coordinator's disk or a log (use Paxos Commit); the isolation of the application.
 * Source: Gray, "Notes on Data Base Operating Systems", 1978; Mohan, Lindsay and Obermarck (R*), TODS 11(4), 1986;
 * Bernstein, Hadzilacos and Goodman, 1987, 7.4 (termination).
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import type { NodeContext, Outbox, Protocol, RequestId } from "../../core/Protocol.js"
import { coordinator, statusOf } from "./Coordinator.js"
import * as Durable from "./Durable.js"
import { changed } from "./internal/state.js"
import { participant } from "./Participant.js"
import type { TxId } from "./TxId.js"
import { coordinatorOf, isTxId } from "./TxId.js"
import type { Config, Message, Rules, State, Words } from "./Types.js"

type Out<W> = Outbox<Words<W>>

const defaults: Config = {
  maxTransactions: 65_536,
  voteTimeout: 5_000,
  resendInterval: 500,
  inquireInterval: 500,
  maxInterval: 8_000,
  decision: "own"
}

/**
 * Maximum number of clients that wait for another node's answer about one transaction, and of such transactions. Beyond
 * it, the longest waiting one is refused.
 */
const maxAsking = 1_024

/**
 * Creates the protocol. Throws a `RangeError` if a limit or a time is not positive.
 *
 * @since 0.1.0
 * @category constructors
 */
export const protocol = <W>(options: Partial<Config> = {}): Protocol<Words<W>> => {
  const config = configOf(options)
  const rules: Rules<W> = {
    config,
    tell: (state, to, message, out, via = out) => {
      if (to === state.self.id) return receive(state, to, message, out)
      via.send(to, message)
      return state
    }
  }
  const asCoordinator = coordinator(rules)
  const asParticipant = participant(rules)

  const receive = (state: State<W>, from: NodeId, message: Message<W>, out: Out<W>): State<W> => {
    const { transaction } = message
    if (!isTxId(transaction)) return state
    const isOurs = coordinatorOf(transaction) === state.self.id
    switch (message._tag) {
      case "Prepare":
        return asParticipant.onPrepare(state, from, message, out)
      case "Vote":
        return isOurs ? asCoordinator.onVote(state, from, message, out) : state
      case "Decision":
        return asParticipant.onDecision(state, from, transaction, message.decision, out)
      case "Ack":
        return asCoordinator.onAck(state, from, transaction, out)
      case "Inquire":
        return isOurs
          ? asCoordinator.onInquire(state, from, transaction, out)
          : asParticipant.onInquire(state, from, message, out)
      case "Query": {
        const status = isOurs ? statusOf(state, transaction) : undefined
        return status === undefined ? state : rules.tell(state, from, { _tag: "Status", transaction, status }, out)
      }
      case "Status": {
        if (from !== coordinatorOf(transaction)) return state
        for (const id of state.asking.get(transaction) ?? []) out.reply(id, { _tag: "Status", status: message.status })
        return changed(state, { asking: Durable.without(state.asking, transaction) })
      }
    }
  }

  return {
    name: "two-phase commit",
    durable: { empty: Durable.empty, fold: Durable.fold },
    start: (self, durable, out) => start(config, self, durable, out),
    onDurable: (state, durable) =>
      state.isOpen || durable.epoch !== state.epoch ? state : changed(state, { isOpen: true }),
    onMessage: receive,
    onRequest: (state, id, request, out) => {
      switch (request._tag) {
        case "Begin":
          return asCoordinator.onBegin(state, id, request, out)
        case "Leave":
          out.reply(id, { _tag: "Noted" })
          return asCoordinator.onLeave(state, request.transaction, out)
        case "Ask":
          return onAsk(rules, state, id, request.transaction, out)
        case "Settled": {
          out.reply(id, { _tag: "Noted" })
          const { decision, transaction } = request
          const from = coordinatorOf(transaction)
          const settled = from === state.self.id ? asCoordinator.onSettled(state, request, out) : state
          const isBystander = decision === "commit" && !request.participants.includes(state.self.id)
          if (isBystander && config.mayForget === true) return settled
          return asParticipant.onDecision(settled, from, transaction, decision, out)
        }
        case "Vote":
          return asParticipant.onVote(state, id, request, out)
        case "Done":
          return asParticipant.onDone(state, id, request.transaction, out)
        case "Recovered":
          return asParticipant.onRecovered(state, id, request.transactions, out)
        case "Resolve":
          return asParticipant.onResolve(state, id, request, out)
      }
    },
    onTimer: (state, [name, transaction], out) => {
      switch (name) {
        case "collect":
          return asCoordinator.giveUp(state, transaction, "PrepareTimeout", out)
        case "resend":
          return asCoordinator.resend(state, transaction, out)
        case "inquire":
          return asParticipant.inquire(state, transaction, out)
      }
    }
  }
}

const configOf = (options: Partial<Config>): Config => {
  const config = { ...defaults, ...options }
  for (const [name, value] of Object.entries(config)) {
    if (typeof value === "number" && !(value > 0)) {
      throw new RangeError(`two-phase commit: ${name} must be positive, got ${value}`)
    }
  }
  return config
}

/** Begins a lifetime of the node, and continues what the last one promised or decided. */
const start = <W>(config: Config, self: NodeContext, durable: Durable.Durable, out: Out<W>): State<W> => {
  const epoch = durable.epoch + 1
  out.persist({ _tag: "Epoch", epoch })
  for (const transaction of durable.prepared.keys()) out.setTimer(["inquire", transaction], config.inquireInterval)
  for (const transaction of durable.commits.keys()) out.setTimer(["resend", transaction], config.resendInterval)
  return {
    self,
    durable: Durable.fold(durable, { _tag: "Epoch", epoch }),
    epoch,
    isOpen: false,
    begun: 0,
    rounds: new Map(),
    lives: new Map(),
    deliveries: new Map(
      [...durable.commits].map(([transaction, participants]) => [
        transaction,
        { to: new Set(participants), wait: config.resendInterval }
      ])
    ),
    asked: new Map(),
    doubts: new Map(Array.from(durable.prepared.keys(), (transaction) => [transaction, config.inquireInterval])),
    committing: new Set(),
    asking: new Map()
  }
}

/** Answers a client that asks for the outcome of a transaction, or asks the coordinator of the transaction. */
const onAsk = <W>(rules: Rules<W>, state: State<W>, id: RequestId, transaction: TxId, out: Out<W>): State<W> => {
  const to = coordinatorOf(transaction)
  if (to === state.self.id) {
    const status = statusOf(state, transaction)
    out.reply(id, status === undefined ? { _tag: "Refused", reason: "unknown" } : { _tag: "Status", status })
    return state
  }
  const waiting = state.asking.get(transaction) ?? []
  if (!state.self.nodes.includes(to) || waiting.length >= maxAsking) {
    out.reply(id, { _tag: "Refused", reason: state.self.nodes.includes(to) ? "overloaded" : "unknown" })
    return state
  }
  if (waiting.length === 0 && state.asking.size >= maxAsking) {
    const [longest, clients] = state.asking.entries().next().value! // the map is not empty
    for (const one of clients) out.reply(one, { _tag: "Refused", reason: "overloaded" })
    return onAsk(rules, changed(state, { asking: Durable.without(state.asking, longest) }), id, transaction, out)
  }
  return rules.tell(
    changed(state, { asking: Durable.set(state.asking, transaction, [...waiting, id]) }),
    to,
    { _tag: "Query", transaction },
    out,
    out.now
  )
}
