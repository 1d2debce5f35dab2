/**
 * The normal case: orders reach the primary, which gives them sequence numbers, and a quorum prepares and commits each
 * of them (paper section 4.2).
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import type { RequestId } from "../../core/Protocol.js"
import type { Request } from "../replication/Types.js"
import { batchDigest, isGenuine, isProposed, isSigned, orderText, primaryOf, sign } from "./Certificates.js"
import type { Config } from "./Config.js"
import { outsetOf, slotAt } from "./Durable.js"
import { execute } from "./Executing.js"
import type { Draft, Out } from "./Node.js"
import {
  accuse,
  broadcast,
  copy,
  count,
  keepPatience,
  knownBatch,
  leads,
  oldest,
  persist,
  proposalAt,
  votesAt
} from "./Node.js"
import type { Batch, Durable, Message, Order, Proposal, State, Statement } from "./Types.js"

type Msg<C, Tag extends string> = Extract<Message<C>, { readonly _tag: Tag }>

/**
 * Signs the request of a client of this replica, and sends it to be ordered. The client waits for f + 1 equal answers.
 *
 * @internal
 */
export const onRequest = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  id: RequestId,
  request: Request<C>,
  out: Out<S, C, R>
): State<S, C, R> => {
  if (state.waiting.length >= config.maxWaiting) {
    out.now.reply(id, { _tag: "Overloaded" })
    return state
  }
  const operation: Order<C>["operation"] = request._tag === "Propose"
    ? {
      _tag: "Command",
      session: request.session,
      sequence: request.sequence,
      lowest: request.lowest,
      command: request.command
    }
    : request
  const text = orderText(config, { origin: state.self, id, operation })
  const order: Order<C> = { origin: state.self, id, operation, signature: config.authenticator.sign(text) }
  const draft = copy(state)
  draft.waiting = [...state.waiting, { order, reply: undefined, answers: [], age: 0 }]
  // the others may go on in the view that this replica has left, for as long as its primary works
  if (state.durable.leaving === undefined) submit(config, draft, order, out)
  else broadcast(config, draft, { _tag: "Order", order }, out)
  keepPatience(config, draft, oldest(state.waiting), out)
  return draft
}

/**
 * Sends an order to the primary. During a view change there is no primary, and the next one will receive it.
 *
 * @internal
 */
export const submit = <S, C, R>(
  config: Config<S, C, R>,
  draft: Draft<S, C, R>,
  order: Order<C>,
  out: Out<S, C, R>
): void => {
  if (draft.durable.leaving !== undefined) return
  const primary = primaryOf(config, draft.durable.view)
  if (primary !== draft.self) return out.now.send(primary, { _tag: "Order", order })
  draft.queue = [...draft.queue, order]
  out.setTimer("propose", 0)
}

const isSame = (a: Order<unknown>, b: Order<unknown>): boolean => a.id === b.id && a.origin === b.origin

/**
 * Whether an order is already in the queue, or is being ordered.
 *
 * @internal
 */
export const isUnderWay = <S, C, R>(config: Config<S, C, R>, state: State<S, C, R>, order: Order<C>): boolean => {
  if (state.queue.some((known) => isSame(known, order))) return true
  const { checkpoint, slots } = state.durable
  for (let sequence = state.executed + 1; sequence <= checkpoint.sequence + slots.length; sequence++) {
    const proposal = proposalAt(state.durable, sequence)
    const batch = proposal && knownBatch(config, state.durable, sequence, proposal.digest)
    if (batch?.some((known) => isSame(known, order)) === true) return true
  }
  return false
}

/**
 * Handles an order from the client of another replica. The primary queues it. A backup forwards it, and then observes
 * whether the primary orders it.
 *
 * @internal
 */
export const onOrder = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  order: Order<C>,
  out: Out<S, C, R>
): State<S, C, R> => {
  if (leads(config, state)) {
    if (state.queue.length >= config.maxWaiting * config.voters.length) return state
    if (isUnderWay(config, state, order) || !isGenuine(config, order)) return state
    const draft = copy(state)
    submit(config, draft, order, out)
    return draft
  }
  const ofOrigin = state.waiting.filter((known) => known.order.origin === order.origin)
  if (ofOrigin.length >= config.maxWaiting || ofOrigin.some((known) => isSame(known.order, order))) return state
  if (order.origin === state.self || !isGenuine(config, order)) return state
  const draft = copy(state)
  draft.waiting = [...state.waiting, { order, reply: undefined, answers: [], age: 0 }]
  submit(config, draft, order, out)
  keepPatience(config, draft, oldest(state.waiting), out)
  return draft
}

/** Returns the sequence after everything that the present view has proposed. */
const nextSequence = <C>(durable: Durable<C>): number => {
  const { checkpoint, entered, slots } = durable
  let last = checkpoint.sequence + slots.length
  while (last > checkpoint.sequence && proposalAt(durable, last) === undefined) last--
  return 1 + Math.max(last, entered === undefined ? 0 : outsetOf(entered) + entered.proposals.length)
}

/** Returns the first waiting orders, as many as the limits allow. */
const nextBatch = <S, C, R>({ maxBatch, maxBatchBytes, sizeOf }: Config<S, C, R>, queue: Batch<C>): Batch<C> => {
  let bytes = 0
  let count = 0
  for (const { operation } of queue) {
    bytes += operation._tag === "Command" ? sizeOf(operation.command) : 0
    if (count === maxBatch || (count > 0 && bytes > maxBatchBytes)) break
    count++
  }
  return queue.slice(0, count)
}

/**
 * At the end of a batch of inputs, the primary gives sequence numbers to waiting orders, as many as may be in progress.
 *
 * @internal
 */
export const onPropose = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  out: Out<S, C, R>
): State<S, C, R> => {
  if (!leads(config, state) || state.queue.length === 0) return state
  const draft = copy(state)
  const { view } = draft.durable
  for (let sequence = nextSequence(draft.durable); draft.queue.length > 0; sequence++) {
    if (sequence - draft.executed > config.maxInflight || !isWithin(config, draft, sequence)) break
    const batch = nextBatch(config, draft.queue)
    draft.queue = draft.queue.slice(batch.length)
    const digest = batchDigest(config, batch)
    const proposal = { view, sequence, digest, signature: sign(config, "PrePrepare", view, sequence, digest) }
    persist(config, draft, { _tag: "Accepted", proposal, batch }, out)
    broadcast(config, draft, { _tag: "PrePrepare", proposal, batch }, out)
    advance(config, draft, sequence, out)
  }
  return draft
}

const isWithin = <S, C, R>(config: Config<S, C, R>, { durable }: State<S, C, R>, sequence: number): boolean =>
  config.rules.isWithin(sequence, durable.checkpoint.sequence, config.window)

const statement = (kind: Statement["kind"], { digest, sequence, signature, view }: Proposal): Statement => ({
  kind,
  view,
  sequence,
  digest,
  signature
})

/**
 * Handles the proposal of a batch by the primary.
 *
 * @internal
 */
export const onPrePrepare = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  from: NodeId,
  { batch, proposal }: Msg<C, "PrePrepare">,
  out: Out<S, C, R>
): State<S, C, R> => {
  const { digest, sequence, view } = proposal
  const { durable } = state
  if (!config.rules.isVoting(durable) || view !== durable.view || !isWithin(config, state, sequence)) return state
  const primary = primaryOf(config, view)
  if (from !== primary || from === state.self) return state
  const accepted = proposalAt(durable, sequence)
  // what the view began with is already proposed, even if it was above the high watermark here
  const known = accepted ?? durable.entered?.proposals.find((one) => one.sequence === sequence)
  if (!config.rules.mayAccept(known, proposal)) {
    const [one, other] = [statement("PrePrepare", known!), statement("PrePrepare", proposal)]
    accuse(config, { _tag: "Equivocation", signer: primary, one, other }, out)
    return state
  }
  const isRepeated = accepted?.digest === digest
  if (isRepeated && knownBatch(config, durable, sequence, digest) !== undefined) return state
  if (batch.length > config.maxBatch || batchDigest(config, batch) !== digest) return state
  if (!isProposed(config, proposal) || !batch.every((order) => isGenuine(config, order))) return state
  const draft = copy(state)
  if (isRepeated) {
    persist(config, draft, { _tag: "Fetched", sequence, digest, batch }, out)
    execute(config, draft, out)
    return draft
  }
  persist(config, draft, { _tag: "Accepted", proposal, batch }, out)
  prepare(config, draft, proposal, out)
  advance(config, draft, sequence, out)
  return draft
}

/**
 * Supports a proposal that this backup has accepted.
 *
 * @internal
 */
export const prepare = <S, C, R>(
  config: Config<S, C, R>,
  draft: Draft<S, C, R>,
  { digest, sequence, view }: Proposal,
  out: Out<S, C, R>
): void => {
  const signature = sign(config, "Prepare", view, sequence, digest)
  count(draft, sequence, "prepares", { signer: draft.self, digest, signature })
  broadcast(config, draft, { _tag: "Prepare", view, sequence, digest, signature }, out)
}

/**
 * Supports every proposal of the view that this replica has not supported yet: at the start of the view, or later, when
 * the replica has reached the view's checkpoint.
 *
 * @internal
 */
export const prepareAll = <S, C, R>(config: Config<S, C, R>, draft: Draft<S, C, R>, out: Out<S, C, R>): void => {
  if (draft.durable.leaving !== undefined) return
  const isPrimary = leads(config, draft)
  const { sequence: low } = draft.durable.checkpoint
  for (let sequence = low + 1; sequence <= draft.durable.checkpoint.sequence + draft.durable.slots.length; sequence++) {
    const proposal = proposalAt(draft.durable, sequence)
    if (proposal === undefined) continue
    const isSaid = votesAt(draft, sequence).prepares.some(({ signer }) => signer === draft.self)
    if (!isPrimary && !isSaid) prepare(config, draft, proposal, out)
    advance(config, draft, sequence, out)
  }
}

/**
 * Counts the support of a backup for a proposal.
 *
 * @internal
 */
export const onPrepare = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  from: NodeId,
  message: Msg<C, "Prepare">,
  out: Out<S, C, R>
): State<S, C, R> => {
  const { digest, sequence, signature, view } = message
  const { durable } = state
  if (!config.rules.isVoting(durable) || view !== durable.view || !isWithin(config, state, sequence)) return state
  const before = votesAt(state, sequence).prepares.find(({ signer }) => signer === from)
  if (before?.digest === digest) return state
  if (before !== undefined) {
    const one = statement("Prepare", { ...before, view, sequence })
    accuse(config, { _tag: "Equivocation", signer: from, one, other: statement("Prepare", message) }, out)
    return state
  }
  // the certificate is complete; later votes are not even checked
  if (slotAt(durable, sequence).prepared?.view === view) return state
  if (!isSigned(config, from, statement("Prepare", message))) return state
  const draft = copy(state)
  count(draft, sequence, "prepares", { signer: from, digest, signature })
  advance(config, draft, sequence, out)
  return draft
}

/**
 * Whether a vote or an answer is too late to matter, whoever sent it. The handlers would ignore it, so a driver need
 * not check its signature.
 *
 * @internal
 */
export const isMoot = <S, C, R>({ durable, executed, self, waiting }: State<S, C, R>, message: Message<C>): boolean =>
  message._tag === "Commit"
    ? message.sequence <= executed || message.view !== durable.view
    : message._tag === "Executed"
    ? message.sequence <= executed
    : message._tag === "Reply" && !waiting.some(({ order }) => order.id === message.id && order.origin === self)

/**
 * Counts the commit of another replica, which has the certificate for a proposal.
 *
 * @internal
 */
export const onCommit = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  from: NodeId,
  { digest, sequence, view }: Msg<C, "Commit">,
  out: Out<S, C, R>
): State<S, C, R> => {
  const { durable, executed } = state
  if (sequence <= executed || view !== durable.view) return state
  if (!config.rules.isVoting(durable) || !isWithin(config, state, sequence)) return state
  const draft = copy(state)
  if (!count(draft, sequence, "commits", { signer: from, digest })) return state
  execute(config, draft, out)
  return draft
}

/**
 * Commits to a proposal that a quorum supports. The certificate is on disk before any other replica is told.
 *
 * @internal
 */
export const advance = <S, C, R>(
  config: Config<S, C, R>,
  draft: Draft<S, C, R>,
  sequence: number,
  out: Out<S, C, R>
): void => {
  const proposal = proposalAt(draft.durable, sequence)
  if (proposal === undefined || slotAt(draft.durable, sequence).prepared?.view === proposal.view) return
  const { digest, view } = proposal
  const primary = primaryOf(config, view)
  const { prepares } = votesAt(draft, sequence)
  if (!config.rules.isPrepared(config.quorum, primary, prepares, digest)) return
  const vouchers = prepares.filter((vote) => vote.digest === digest && vote.signer !== primary)
    .map(({ signature, signer }) => ({ signer, signature }))
  persist(config, draft, { _tag: "Prepared", prepared: { ...proposal, prepares: vouchers } }, out)
  broadcast(config, draft, { _tag: "Commit", view, sequence, digest }, out)
  execute(config, draft, out)
}

/**
 * Counts the votes of this replica whose certificates have reached the disk.
 *
 * @internal
 */
export const onDurable = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  onDisk: Durable<C>,
  out: Out<S, C, R>
): State<S, C, R> => {
  const { checkpoint, slots, view } = state.durable
  if (state.durable.leaving !== undefined) return state
  let draft: Draft<S, C, R> | undefined
  for (let sequence = state.executed + 1; sequence <= checkpoint.sequence + slots.length; sequence++) {
    const { prepared } = slotAt(onDisk, sequence)
    if (prepared?.view !== view) continue
    const vote = { signer: state.self, digest: prepared.digest }
    if (votesAt(state, sequence).commits.some(({ signer }) => signer === state.self)) continue
    draft ??= copy(state)
    count(draft, sequence, "commits", vote)
  }
  if (draft === undefined) return state
  execute(config, draft, out)
  return draft
}
