/**
 * The participant of Paxos Commit. It votes once and for good, and carries out the decision.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import type { Outbox, RequestId } from "../../core/Protocol.js"
import type { Decision } from "../two-phase-commit/Durable.js"
import type { Refusal } from "../two-phase-commit/Types.js"
import type { Roster } from "./Durable.js"
import { isBelowFloor, outcome } from "./Durable.js"
import type { Config, Message, Out, Reply, State, Words } from "./Words.js"
import { acceptorsOf, isFull, persist } from "./Words.js"

/**
 * Handles the coordinator's request for a vote.
 *
 * @internal
 */
export const onPrepare = <W>(
  config: Config,
  state: State,
  coordinator: NodeId,
  { participants, transaction, voteTimeout, work }: Message<W> & { readonly _tag: "Prepare" },
  out: Outbox<Words<W>>
): State => {
  const { asked, durable } = state
  const roster = { coordinator, participants, ...(voteTimeout === undefined ? {} : { voteTimeout }) }
  const before = asked.get(transaction)
  const known = outcome(durable, transaction)
  if (known === "commit" || durable.prepared.has(transaction) || before?.roster !== undefined) return state
  if (known === undefined && isBelowFloor(durable, transaction)) return state // it may have voted
  if (before?.isWilling === true) return voteYes(config, state, transaction, roster, out)
  if (known === "abort" || isFull(config, state)) {
    const refused = known === "abort" ? state : refuse(config, state, transaction, out)
    out.send(roster.coordinator, { _tag: "Refuse", transaction })
    return refused
  }
  out.emit({ _tag: "VoteWanted", transaction, ...(work === undefined ? {} : { work }) })
  return { ...state, asked: asked.set(transaction, { roster, isWilling: false }) }
}

/**
 * Handles the vote of the application, and answers it with the decision.
 *
 * @internal
 */
export const onVote = (
  config: Config,
  state: State,
  id: RequestId,
  transaction: string,
  isYes: boolean,
  out: Out
): State => {
  const answer = (reply: Reply): State => {
    out.reply(id, reply)
    return state
  }
  const decision = outcome(state.durable, transaction)
  const before = state.asked.get(transaction)
  if (decision !== undefined) return answer({ _tag: "Decided", decision })
  if (state.durable.prepared.has(transaction) || before?.isWilling === true) {
    return answer({ _tag: "Refused", reason: "known" })
  }
  if (before === undefined && isFull(config, state)) return answer({ _tag: "Refused", reason: "overloaded" })
  const heard = { ...state, waiting: state.waiting.set(transaction, id) }
  if (isYes) {
    return before?.roster === undefined
      ? { ...heard, asked: state.asked.set(transaction, { roster: undefined, isWilling: true }) }
      : voteYes(config, heard, transaction, before.roster, out)
  }
  const refused = refuse(config, heard, transaction, out)
  if (before?.roster !== undefined) out.send(before.roster.coordinator, { _tag: "Refuse", transaction })
  return refused
}

/**
 * Handles the vote of an application that listens to the decision. If this lifetime of the node has not asked for the
 * vote, it is the answer to a former lifetime, and does not count.
 *
 * @internal
 */
export const onAnswer = (
  config: Config,
  state: State,
  id: RequestId,
  transaction: string,
  isYes: boolean,
  refusal: Refusal | undefined,
  out: Out
): State => {
  const roster = state.asked.get(transaction)?.roster
  if (roster === undefined) {
    const isBound = isYes && state.durable.prepared.has(transaction)
    out.reply(id, isBound ? { _tag: "Noted" } : { _tag: "Refused", reason: "unknown" })
    return state
  }
  const voted = isYes
    ? voteYes(config, state, transaction, roster, out)
    : refuse(config, state, transaction, out)
  if (!isYes) out.send(roster.coordinator, { _tag: "Refuse", transaction, refusal })
  out.reply(id, { _tag: "Noted" })
  return voted
}

const voteYes = (config: Config, state: State, transaction: string, roster: Roster, out: Out): State => {
  const bound = persist(state, { _tag: "Prepared", transaction, roster }, out)
  out.emit({ _tag: "Voted", transaction, yes: true })
  sayYes(config, state, transaction, roster, out)
  return { ...bound, asked: state.asked.delete(transaction) }
}

/**
 * The refusal is on disk before any other node is told. A participant that refused and later agreed could commit a
 * transaction that others have aborted.
 */
const refuse = (config: Config, state: State, transaction: string, out: Out): State =>
  learn(config, state, transaction, "abort", out, true)

/**
 * Asks the acceptors to accept this participant's yes, repeatedly, until a node reports the decision.
 *
 * @internal
 */
export const sayYes = (config: Config, { self }: State, transaction: string, roster: Roster, out: Out): void => {
  for (const to of acceptorsOf(config, self, roster.coordinator)) out.send(to, { _tag: "Yes", transaction, roster })
  out.setTimer(["vote", transaction], config.voteInterval)
}

/**
 * Whether this node takes part in a transaction whose outcome it does not know.
 *
 * @internal
 */
export const isWaiting = ({ asked, durable, waiting }: State, transaction: string): boolean =>
  durable.prepared.has(transaction) || asked.has(transaction) || waiting.has(transaction)

/**
 * Records the decision at a participant, or its own no, which decides. Must not be called if the decision is already
 * known.
 *
 * @internal
 */
export const learn = (
  config: Config,
  state: State,
  transaction: string,
  decision: Decision,
  out: Out,
  isRefusing = false
): State => {
  const { asked, durable, waiting } = state
  const heuristic = durable.heuristics.get(transaction)
  const coordinator = durable.prepared.get(transaction)?.coordinator
  const isOwed = config.carriesOut && decision === "commit" && coordinator !== undefined && heuristic === undefined
  const owing = isOwed ? persist(state, { _tag: "Owed", transaction, coordinator }, out) : state
  const decided = persist(owing, { _tag: "Outcome", transaction, decision, isOver: false }, out)
  out.cancelTimer(["vote", transaction])
  // after its record: if a crash loses the record, the application votes again
  if (isRefusing) out.emit({ _tag: "Voted", transaction, yes: false })
  if (heuristic === undefined) out.emit({ _tag: "Decided", transaction, decision })
  else if (heuristic.resolved !== decision) {
    out.emit({ _tag: "Mismatch", transaction, heuristic: { ...heuristic, decision } })
  }
  const application = waiting.get(transaction)
  if (application !== undefined) out.reply(application, { _tag: "Decided", decision })
  return { ...decided, asked: asked.delete(transaction), waiting: waiting.delete(transaction) }
}
