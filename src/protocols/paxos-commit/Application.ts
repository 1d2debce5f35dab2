/**
 * The duties of Paxos Commit towards applications with their own stores, and towards clients that only ask. It repeats
 * `Decided` until a commit is carried out, across all crashes.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import type { RequestId } from "../../core/Protocol.js"
import { isForeign } from "../two-phase-commit/internal/epochs.js"
import { parse } from "../two-phase-commit/TxId.js"
import type { Status } from "../two-phase-commit/Types.js"
import { isBelowFloor, outcome } from "./Durable.js"
import { decisionOf } from "./Leader.js"
import { isWaiting, learn } from "./Participant.js"
import type { Config, Inquiry, Message, Out, Reply, Request, State } from "./Words.js"
import { acceptorsOf, persist } from "./Words.js"

/**
 * Records that the application has carried out a commit. The leader is told now if it is this node or the coordinator.
 * Other nodes are told when they ask next.
 *
 * @internal
 */
export const onDone = (state: State, id: RequestId, transaction: string, out: Out): State => {
  const coordinator = state.durable.owed.get(transaction)
  const done = coordinator === undefined ? state : persist(state, { _tag: "Done", transaction }, out)
  if (coordinator !== undefined) {
    for (const to of new Set([state.self.id, coordinator])) out.send(to, { _tag: "Ack", transaction })
  }
  out.reply(id, { _tag: "Noted" })
  return done
}

/**
 * Whether this node has no record of a transaction that it may nevertheless have promised.
 *
 * @internal
 */
export const isOrphan = (state: State, transaction: string): boolean => {
  const { durable, self } = state
  const parts = parse(transaction)
  if (parts === undefined || isWaiting(state, transaction) || outcome(durable, transaction) !== undefined) return false
  return isBelowFloor(durable, transaction) || isForeign(self, durable.base ?? 0, parts)
}

/**
 * Sends the application the decisions on the transactions that its stores hold prepared after a restart. Those that
 * this node has never promised are refused, on disk first, so that no later lifetime prepares them again.
 *
 * @internal
 */
export const onRecovered = (
  config: Config,
  before: State,
  id: RequestId,
  { transactions }: Request & { readonly _tag: "Recovered" },
  out: Out
): State => {
  const { heuristics, prepared } = before.durable
  let state = before
  for (const transaction of transactions) {
    const resolved = heuristics.get(transaction)?.resolved
    if (resolved === undefined && prepared.has(transaction)) continue
    const decision = resolved ?? outcome(state.durable, transaction)
    if (decision !== undefined) out.emit({ _tag: "Decided", transaction, decision })
    else if (!isOrphan(state, transaction)) state = learn(config, state, transaction, "abort", out)
  }
  out.reply(id, { _tag: "Noted" })
  return state
}

/**
 * Handles the decision of a person. The promise remains, and so does the question, until the true decision is known.
 *
 * @internal
 */
export const onResolve = (
  state: State,
  id: RequestId,
  { decision, transaction }: Request & { readonly _tag: "Resolve" },
  out: Out
): State => {
  const answer = (state: State, reply: Reply): State => {
    out.reply(id, reply)
    return state
  }
  const heuristic = state.durable.heuristics.get(transaction)
  if (heuristic !== undefined) {
    const isRepaired = heuristic.decision === decision
    const told = isRepaired ? persist(state, { _tag: "Repaired", transaction }, out) : state
    return answer(told, { _tag: "Resolved", ...heuristic })
  }
  const known = outcome(state.durable, transaction)
  if (known !== undefined) return answer(state, { _tag: "Resolved", resolved: known, decision: known })
  if (!state.durable.prepared.has(transaction)) return answer(state, { _tag: "Refused", reason: "unknown" })
  const resolved = persist(state, { _tag: "Heuristic", transaction, decision }, out)
  out.emit({ _tag: "Decided", transaction, decision })
  return answer(resolved, { _tag: "Resolved", resolved: decision, decision: undefined })
}

const statusOf = (state: State, transaction: string): Status => {
  const decision = decisionOf(state, transaction)
  // a late message can start a forgotten commit again, which then ends as an abort without any effect
  if (decision === "abort" && isBelowFloor(state.durable, transaction)) return "forgotten"
  if (decision !== undefined) return decision === "commit" ? "committed" : "aborted"
  return state.open.has(transaction) || isWaiting(state, transaction) ? "pending" : "forgotten"
}

/**
 * Answers a client with the outcome of a transaction. If this node does not know it, the acceptors of the coordinator
 * are asked.
 *
 * @internal
 */
export const onAsk = (
  config: Config,
  state: State,
  id: RequestId,
  transaction: string,
  coordinator: NodeId,
  out: Out
): State => {
  const status = statusOf(state, transaction)
  const before = state.asking.get(transaction)
  const isFull = before === undefined && state.asking.size >= config.maxTransactions
  if (status === "committed" || status === "aborted" || isFull) {
    out.reply(id, isFull ? { _tag: "Refused", reason: "overloaded" } : { _tag: "Status", status })
    return state
  }
  for (const to of acceptorsOf(config, state.self, coordinator)) out.send(to, { _tag: "Query", transaction })
  out.setTimer(["ask", transaction], config.voteTimeout)
  const inquiry = { clients: [...before?.clients ?? [], id], undecided: before?.undecided ?? new Map() }
  return { ...state, asking: state.asking.set(transaction, inquiry) }
}

/**
 * Sends another node what this node knows about the outcome of a transaction.
 *
 * @internal
 */
export const onQuery = (state: State, from: NodeId, transaction: string, out: Out): State => {
  out.send(from, { _tag: "Status", transaction, status: statusOf(state, transaction) })
  return state
}

/**
 * Handles the answer of an acceptor to a question about an outcome. One acceptor that knows the decision suffices.
 * Among f + 1 acceptors, one knows every decision that is not completed.
 *
 * @internal
 */
export const onStatus = (
  config: Config,
  state: State,
  from: NodeId,
  { status, transaction }: Message & { readonly _tag: "Status" },
  out: Out
): State => {
  const inquiry = state.asking.get(transaction)
  if (inquiry === undefined) return state
  if (status === "committed" || status === "aborted") return answer(state, transaction, inquiry, status, out)
  const undecided = new Map(inquiry.undecided).set(from, status)
  return undecided.size > config.f
    ? answer(state, transaction, inquiry, [...undecided.values()].includes("pending") ? "pending" : "forgotten", out)
    : { ...state, asking: state.asking.set(transaction, { ...inquiry, undecided }) }
}

const answer = (state: State, transaction: string, { clients }: Inquiry, status: Status, out: Out): State => {
  for (const client of clients) out.reply(client, { _tag: "Status", status })
  out.cancelTimer(["ask", transaction])
  return { ...state, asking: state.asking.delete(transaction) }
}

/**
 * Forgets a question about an outcome, because too few acceptors have answered. The client gets no answer.
 *
 * @internal
 */
export const giveUp = (state: State, transaction: string): State => ({
  ...state,
  asking: state.asking.delete(transaction)
})
