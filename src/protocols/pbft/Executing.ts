/**
 * Executes committed batches strictly in the order of their sequences, answers the clients, and signs the state every K
 * sequences (paper sections 4.2 and 4.3).
 *
 * An index identifies an order: `(sequence * maxBatch + position in the batch) * n + rank of the origin`. The id of a
 * session is the index that opened it, so it identifies the replica whose clients may use it.
 *
 * A step executes a limited part of the batches, and a timer of 0 continues. Until then the replica is like one that is
 * slower: others must accept any `executed` that is too low.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import type { RequestId } from "../../core/Protocol.js"
import { entryOverhead } from "../replication/Applying.js"
import { Execution } from "../replication/Execution.js"
import type { Reply } from "../replication/Types.js"
import { replyDigest } from "./Certificates.js"
import { signCheckpoint } from "./Checkpoints.js"
import type { Config } from "./Config.js"
import { slotAt } from "./Durable.js"
import { noteProgress } from "./internal/backoff.js"
import type { Draft, Out } from "./Node.js"
import { copy, keepPatience, knownBatch, oldest, persist, proposalAt, votesAt } from "./Node.js"
import type { Batch, Order, State, Waiting } from "./Types.js"

/** Maximum number of sequences whose batches are requested at the same time. */
const most = 8

/**
 * Returns the index of the last position of a sequence.
 *
 * @internal
 */
export const lastIndexOf = (
  { maxBatch, voters }: Pick<Config<never, never, never>, "maxBatch" | "voters">,
  sequence: number
): number => sequence === 0 ? 0 : (sequence + 1) * maxBatch * voters.length - 1

/**
 * Returns the digest that is committed at a sequence, as far as this replica knows: by the votes of its view, or
 * because f + 1 replicas executed it.
 *
 * @internal
 */
export const committedAt = <S, C, R>(
  { quorum, rules, weak }: Config<S, C, R>,
  state: State<S, C, R>,
  sequence: number
): string | undefined => {
  const { durable } = state
  const { prepared } = slotAt(durable, sequence)
  const { commits, executed } = votesAt(state, sequence)
  if (rules.isVoting(durable) && prepared?.view === durable.view) {
    if (rules.isCommitted(quorum, commits, prepared.digest)) return prepared.digest
  }
  return executed.find(({ digest }) => rules.isVouched(weak, executed, digest))?.digest
}

/**
 * Returns a function that says whether a step also executes the next batch. If not, a timer continues. The first batch
 * is always executed.
 */
const pacing = <S, C, R>(
  { maxAppliedBytes, sizeOf }: Config<S, C, R>,
  draft: Draft<S, C, R>,
  out: Out<S, C, R>
): (batch: Batch<C>) => boolean => {
  const first = draft.executed
  let bytes = 0
  return (batch) => {
    for (const { operation } of batch) {
      bytes += entryOverhead + (operation._tag === "Command" ? sizeOf(operation.command) : 0)
    }
    if (bytes <= maxAppliedBytes || draft.executed === first) return true
    draft.isPausing = true
    out.setTimer("execute", 0)
    return false
  }
}

/**
 * After a restart: executes again what the disk says was executed.
 *
 * @internal
 */
export const resume = <S, C, R>(config: Config<S, C, R>, draft: Draft<S, C, R>, out: Out<S, C, R>): void => {
  const mayRun = pacing(config, draft, out)
  for (;;) {
    const sequence = draft.executed + 1
    const { executed } = slotAt(draft.durable, sequence)
    const batch = executed === undefined ? undefined : knownBatch(config, draft.durable, sequence, executed)
    if (batch === undefined || !mayRun(batch)) return
    run(config, draft, batch, out)
  }
}

/**
 * Continues after a pause.
 *
 * @internal
 */
export const onExecute = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  out: Out<S, C, R>
): State<S, C, R> => {
  const draft = copy(state)
  draft.isPausing = false
  resume(config, draft, out)
  execute(config, draft, out)
  return draft
}

/**
 * Executes committed and known batches as far as there is no gap.
 *
 * @internal
 */
export const execute = <S, C, R>(config: Config<S, C, R>, draft: Draft<S, C, R>, out: Out<S, C, R>): void => {
  if (draft.isPausing) return
  const first = draft.executed
  const before = oldest(draft.waiting)
  const mayRun = pacing(config, draft, out)
  for (;;) {
    const sequence = draft.executed + 1
    const digest = committedAt(config, draft, sequence)
    const batch = digest === undefined ? undefined : knownBatch(config, draft.durable, sequence, digest)
    if (digest === undefined || batch === undefined || !mayRun(batch)) break
    persist(config, draft, { _tag: "Executed", sequence, digest }, out)
    // a replica that has left the view receives no votes, and relies on f + 1 others
    for (const { isActive, node } of draft.standings) {
      if (!isActive) out.now.send(node, { _tag: "Executed", sequence, digest })
    }
    run(config, draft, batch, out)
  }
  if (draft.executed === first) return
  // it executes what an earlier view ordered, which says nothing about the next view; less patience than the others
  // would take it to later views than theirs
  const isProgress = before === undefined || oldest(draft.waiting) !== before
  if (draft.durable.leaving === undefined && isProgress) noteProgress(config, draft)
  keepPatience(config, draft, before, out)
  if (draft.queue.length > 0) out.setTimer("propose", 0)
}

/**
 * Executes the batch of the next sequence.
 *
 * @internal
 */
export const run = <S, C, R>(
  config: Config<S, C, R>,
  draft: Draft<S, C, R>,
  batch: Batch<C>,
  out: Out<S, C, R>
): void => {
  const sequence = draft.executed + 1
  if (batch.length > 0) {
    // a quorum has these batches on disk, so the answers need no write of this replica
    const execution = new Execution<S, C, R>(config, draft.machine, draft.sessions, out.now)
    const count = config.voters.length
    for (const [position, order] of batch.entries()) {
      const rank = config.voters.indexOf(order.origin)
      const index = (sequence * config.maxBatch + position) * count + rank
      answer(config, draft, order, replyTo(execution, order, index, count), out)
    }
    draft.machine = execution.state
    draft.sessions = execution.sessions
  }
  draft.executed = sequence
  draft.applied = lastIndexOf(config, sequence)
  if (sequence % config.checkpointEvery === 0) signCheckpoint(config, draft, out)
}

const replyTo = <S, C, R>(
  execution: Execution<S, C, R>,
  { operation }: Order<C>,
  index: number,
  count: number
): Reply<R> => {
  if (operation._tag === "Read") return { _tag: "Readable", index }
  // a session belongs to the replica that opened it, so no other replica may use up its sequence numbers
  if (operation._tag === "Command" && operation.session % count !== index % count) return { _tag: "SessionExpired" }
  return execution.run(index, operation)
}

/** Answers the client, and removes the waiting order. */
const answer = <S, C, R>(
  config: Config<S, C, R>,
  draft: Draft<S, C, R>,
  { id, origin }: Order<C>,
  reply: Reply<R>,
  out: Out<S, C, R>
): void => {
  const at = draft.waiting.findIndex(({ order }) => order.id === id && order.origin === origin)
  if (origin !== draft.self) {
    if (at !== -1) draft.waiting = draft.waiting.toSpliced(at, 1)
    out.now.send(origin, { _tag: "Reply", id, digest: replyDigest(config, reply) })
    return
  }
  const waiting = draft.waiting[at]
  if (waiting === undefined || waiting.reply !== undefined) return
  const own = { signer: draft.self, digest: replyDigest(config, reply) }
  settle(config, draft, at, { ...waiting, reply, answers: [...waiting.answers, own], age: 0 }, out)
}

/**
 * Adds an answer to an order of an own client. The order is done when f + 1 replicas gave the same answer as this one.
 */
const settle = <S, C, R>(
  { rules, weak }: Config<S, C, R>,
  draft: Draft<S, C, R>,
  at: number,
  waiting: Waiting<C, R>,
  out: Out<S, C, R>
): void => {
  const { answers, order, reply } = waiting
  const own = answers.find(({ signer }) => signer === draft.self)
  if (reply === undefined || own === undefined || !rules.isAnswered(weak, answers, own.digest)) {
    draft.waiting = draft.waiting.with(at, waiting)
    return
  }
  draft.waiting = draft.waiting.toSpliced(at, 1)
  out.now.reply(order.id, reply)
}

/**
 * Counts the answer of another replica to an order of an own client.
 *
 * @internal
 */
export const onReply = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  from: NodeId,
  id: RequestId,
  digest: string,
  out: Out<S, C, R>
): State<S, C, R> => {
  const at = state.waiting.findIndex(({ order }) => order.id === id && order.origin === state.self)
  const waiting = state.waiting[at]
  if (waiting === undefined || from === state.self || waiting.answers.some(({ signer }) => signer === from)) {
    return state
  }
  const draft = copy(state)
  settle(config, draft, at, { ...waiting, answers: [...waiting.answers, { signer: from, digest }] }, out)
  return draft
}

/**
 * Requests the batches of which this replica knows only the digest.
 *
 * @internal
 */
export const fetchMissing = <S, C, R>(config: Config<S, C, R>, draft: Draft<S, C, R>, out: Out<S, C, R>): void => {
  const { durable } = draft
  const last = Math.min(draft.executed + most, durable.checkpoint.sequence + draft.votes.length + durable.slots.length)
  for (let sequence = draft.executed + 1; sequence <= last; sequence++) {
    const digest = committedAt(config, draft, sequence) ?? proposalAt(durable, sequence)?.digest
    if (digest === undefined || knownBatch(config, durable, sequence, digest) !== undefined) continue
    for (const voter of config.voters) {
      if (voter !== draft.self) out.now.send(voter, { _tag: "FetchBatch", sequence, digest })
    }
  }
}
