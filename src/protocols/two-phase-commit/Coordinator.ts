/**
 * The coordinator of two-phase commit. It asks for votes, decides, and sends the decision until all participants have
 * carried it out.
 *
 * Presumed abort: a commit is one forced record. An abort writes nothing, and an unknown transaction counts as aborted.
 * So messages about aborts leave at once, and those about commits wait for the disk.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import type { Outbox, RequestId } from "../../core/Protocol.js"
import { set, without } from "./Durable.js"
import { isSameDisk } from "./internal/epochs.js"
import { changed, persist } from "./internal/state.js"
import type { TxId } from "./TxId.js"
import { firstAlone, isBefore, parse, partsOf } from "./TxId.js"
import type { AbortReason, Culprit, Message, Reply, Request, Round, Rules, State, Status, Words } from "./Types.js"

/**
 * Returns what this node knows about a transaction that it coordinates, or `undefined` if this disk never started it.
 *
 * @internal
 */
export const statusOf = ({ begun, durable, epoch, rounds }: State, transaction: TxId): Status | undefined => {
  if (rounds.has(transaction)) return "pending"
  const parts = partsOf(transaction)
  if (parts.sequence >= firstAlone) return "forgotten"
  if (isBefore({ epoch, sequence: begun }, parts)) return undefined
  if (durable.commits.has(transaction) || durable.ended.includes(transaction)) return "committed"
  if (!isSameDisk(parts.epoch, epoch)) return undefined
  return durable.forgotten !== undefined && !isBefore(durable.forgotten, parts) ? "forgotten" : "aborted"
}

type Out<W> = Outbox<Words<W>>
type Of<Tag extends string> = { readonly _tag: Tag }

/** Why a round has ended, and which participant caused it. */
interface Cause {
  readonly reason: AbortReason
  readonly culprit?: Culprit | undefined
}

/**
 * Creates the handlers of the coordinator.
 *
 * @internal
 */
export const coordinator = <W>(rules: Rules<W>): Coordinator<W> => new Coordinator(rules)

/** Each handler takes the state of the node and returns the next one. */
class Coordinator<W> {
  constructor(private readonly rules: Rules<W>) {}

  private isFull({ durable, rounds }: State<W>): boolean {
    return rounds.size + durable.commits.size >= this.rules.config.maxTransactions
  }

  onBegin(state: State<W>, client: RequestId, request: Request<W> & Of<"Begin">, out: Out<W>): State<W> {
    const { transaction, voteTimeout, work } = request
    const participants = work.map(({ node }) => node)
    const answer = (reply: Reply): State<W> => {
      out.reply(client, reply)
      return state
    }
    const isSound = parse(transaction)?.coordinator === state.self.id && participants.length > 0 &&
      new Set(participants).size === participants.length &&
      participants.every((one) => state.self.nodes.includes(one))
    if (!isSound) return answer({ _tag: "Refused", reason: "participants" })
    const { epoch, sequence } = partsOf(transaction)
    switch (statusOf(state, transaction)) {
      case "committed":
        return answer({ _tag: "Committed" })
      case "aborted":
        return answer({ _tag: "Aborted", reason: epoch < state.epoch ? "CoordinatorRecovered" : "Resolved" })
      case "pending":
      case "forgotten":
        return answer({ _tag: "Refused", reason: "known" })
      case undefined:
        if (epoch !== state.epoch) return answer({ _tag: "Refused", reason: "unknown" })
    }
    if (this.isFull(state)) return answer({ _tag: "Refused", reason: "overloaded" })
    out.setTimer(["collect", transaction], voteTimeout ?? this.rules.config.voteTimeout)
    out.setTimer(["resend", transaction], this.rules.config.resendInterval)
    const peers = participants.map((node) => ({ node, life: state.lives.get(node) ?? 0 }))
    const [first = transaction] = state.rounds.keys() // rounds are in the order in which they began
    const lowest = partsOf(first).epoch === epoch ? partsOf(first).sequence : 0
    const questions = new Map(
      work.map(({ node, work }) => [node, { _tag: "Prepare", transaction, peers, lowest, work } as const])
    )
    const round: Round<W> = {
      questions,
      wait: this.rules.config.resendInterval,
      votes: new Map(),
      client,
      isProposed: false
    }
    return this.question(changed(state, { begun: sequence, rounds: set(state.rounds, transaction, round) }), round, out)
  }

  /** Asks the participants that have not voted. */
  private question(state: State<W>, { questions, votes }: Round<W>, out: Out<W>): State<W> {
    // the question depends only on the epoch being durable
    const via = state.isOpen ? out.now : out
    let next = state
    for (const [node, question] of questions) {
      if (!votes.has(node)) next = this.rules.tell(next, node, question, out, via)
    }
    return next
  }

  onVote(before: State<W>, from: NodeId, message: Message<W> & Of<"Vote">, out: Out<W>): State<W> {
    const { life: incarnation, refusal, transaction, vote } = message
    const isNew = incarnation > (before.lives.get(from) ?? 0) && before.self.nodes.includes(from)
    const state = isNew ? changed(before, { lives: set(before.lives, from, incarnation) }) : before
    const round = state.rounds.get(transaction)
    // a participant that votes yes on a finished transaction waits for the decision
    if (round === undefined) return vote === "yes" ? this.onInquire(state, from, transaction, out) : state
    if (round.isProposed || !round.questions.has(from) || round.votes.has(from)) return state
    const votes = set(round.votes, from, vote)
    if (vote === "no") {
      const reason = refusal?.isDeadlock === true ? "Deadlock" : "VotedNo"
      return this.abort(state, transaction, { ...round, votes }, { reason, culprit: { node: from, ...refusal } }, out)
    }
    if (votes.size < round.questions.size) {
      return changed(state, { rounds: set(state.rounds, transaction, { ...round, votes }) })
    }
    const writers = [...round.questions.keys()].filter((one) => votes.get(one) === "yes")
    if (writers.length === 0) {
      const concluded = conclude(state, transaction, round.client, undefined, out, out.now)
      out.now.emit({ _tag: "Ended", transaction })
      return concluded
    }
    if (this.rules.config.decision === "own") return this.commit(state, transaction, writers, round.client, out)
    out.cancelTimer(["collect", transaction])
    out.cancelTimer(["resend", transaction])
    out.emit({ _tag: "Proposed", transaction, decision: "commit", participants: writers })
    return changed(state, { rounds: set(state.rounds, transaction, { ...round, votes, isProposed: true }) })
  }

  /** Writes the record that is the commit point, unless a log has decided. Everything that follows waits for it. */
  private commit(
    state: State<W>,
    transaction: TxId,
    participants: ReadonlyArray<NodeId>,
    client: RequestId | undefined,
    out: Out<W>
  ): State<W> {
    const written = persist(state, { _tag: "Commit", transaction, participants }, out)
    const via = this.rules.config.decision === "own" ? out : out.now
    const delivery = { to: new Set(participants), wait: this.rules.config.resendInterval }
    const deciding = changed(written, { deliveries: set(state.deliveries, transaction, delivery) })
    const concluded = conclude(deciding, transaction, client, undefined, out, via)
    out.setTimer(["resend", transaction], this.rules.config.resendInterval)
    return participants.reduce(
      (state, to) => this.rules.tell(state, to, { _tag: "Decision", transaction, decision: "commit" }, out, via),
      concluded
    )
  }

  private abort(state: State<W>, transaction: TxId, round: Round<W>, cause: Cause, out: Out<W>): State<W> {
    const mayHavePrepared = [...round.questions.keys()].filter((one) => (round.votes.get(one) ?? "yes") === "yes")
    return mayHavePrepared.reduce(
      (state, to) => this.rules.tell(state, to, { _tag: "Decision", transaction, decision: "abort" }, out, out.now),
      conclude(state, transaction, round.client, cause, out, out.now)
    )
  }

  onAck(state: State<W>, from: NodeId, transaction: TxId, out: Out<W>): State<W> {
    const delivery = state.deliveries.get(transaction)
    if (delivery?.to.has(from) !== true) return state
    const to = new Set(delivery.to)
    to.delete(from)
    if (to.size > 0) return changed(state, { deliveries: set(state.deliveries, transaction, { ...delivery, to }) })
    out.cancelTimer(["resend", transaction])
    const ended = persist(state, { _tag: "End", transaction }, out)
    // a log that decides forgets it then, and only this disk knows that it was not an abort
    const via = this.rules.config.decision === "own" ? out.now : out
    via.emit({ _tag: "Ended", transaction })
    return changed(ended, { deliveries: without(state.deliveries, transaction) })
  }

  /**
   * A participant that is in doubt about a commit is one of those that have not carried it out. Any other node that
   * still has something prepared was asked by a delayed message, and has nothing to commit. If a log decides, it knows
   * more than this node, and the participant asks the log.
   */
  onInquire(state: State<W>, from: NodeId, transaction: TxId, out: Out<W>): State<W> {
    if (state.durable.commits.get(transaction)?.includes(from) === true) {
      return this.rules.tell(state, from, { _tag: "Decision", transaction, decision: "commit" }, out)
    }
    const status = statusOf(state, transaction)
    return status === undefined || status === "pending" || this.rules.config.decision === "log"
      ? state
      : this.rules.tell(state, from, { _tag: "Decision", transaction, decision: "abort" }, out, out.now)
  }

  onSettled(state: State<W>, request: Request<W> & Of<"Settled">, out: Out<W>): State<W> {
    const { decision, participants, transaction } = request
    const round = state.rounds.get(transaction)
    if (decision === "abort") {
      return round === undefined ? state : this.abort(state, transaction, round, { reason: "Resolved" }, out)
    }
    if (state.durable.ended.includes(transaction)) {
      out.emit({ _tag: "Ended", transaction }) // a crash prevented the log from learning it
      return state
    }
    return state.durable.commits.has(transaction)
      ? state
      : this.commit(state, transaction, participants, round?.client, out)
  }

  /** If the log was asked to commit, only the log knows the outcome. */
  giveUp(state: State<W>, transaction: TxId, reason: AbortReason, out: Out<W>): State<W> {
    const round = state.rounds.get(transaction)
    if (round === undefined || round.isProposed) return state
    const node = reason === "PrepareTimeout"
      ? [...round.questions.keys()].find((one) => !round.votes.has(one))
      : undefined
    return this.abort(state, transaction, round, { reason, culprit: node && { node } }, out)
  }

  /** The client leaves a transaction. One that was never started can no longer start, so it counts as aborted. */
  onLeave(before: State<W>, transaction: TxId, out: Out<W>): State<W> {
    const { epoch, sequence } = partsOf(transaction)
    const isUnknown = parse(transaction)?.coordinator === before.self.id && epoch === before.epoch &&
      statusOf(before, transaction) === undefined
    return this.giveUp(isUnknown ? changed(before, { begun: sequence }) : before, transaction, "Interrupted", out)
  }

  resend(state: State<W>, transaction: TxId, out: Out<W>): State<W> {
    const round = state.rounds.get(transaction)
    if (round !== undefined) {
      const wait = Math.min(2 * round.wait, this.rules.config.maxInterval)
      out.setTimer(["resend", transaction], wait)
      const waiting = wait === round.wait
        ? state
        : changed(state, { rounds: set(state.rounds, transaction, { ...round, wait }) })
      return this.question(waiting, round, out)
    }
    const delivery = state.deliveries.get(transaction)
    if (delivery === undefined) return state
    const wait = Math.min(2 * delivery.wait, this.rules.config.maxInterval)
    out.setTimer(["resend", transaction], wait)
    return [...delivery.to].reduce(
      (state, to) => this.rules.tell(state, to, { _tag: "Decision", transaction, decision: "commit" }, out),
      wait === delivery.wait
        ? state
        : changed(state, { deliveries: set(state.deliveries, transaction, { ...delivery, wait }) })
    )
  }
}

const conclude = <W>(
  state: State<W>,
  transaction: TxId,
  client: RequestId | undefined,
  aborted: Cause | undefined,
  out: Out<W>,
  via: Pick<Out<W>, "reply" | "emit">
): State<W> => {
  out.cancelTimer(["collect", transaction])
  out.cancelTimer(["resend", transaction])
  const decision = aborted === undefined ? "commit" : "abort"
  via.emit({ _tag: "Concluded", transaction, decision, reason: aborted?.reason })
  if (client !== undefined) {
    via.reply(client, aborted === undefined ? { _tag: "Committed" } : { _tag: "Aborted", ...aborted })
  }
  return changed(state, { rounds: without(state.rounds, transaction) })
}
