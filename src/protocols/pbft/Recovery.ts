/**
 * Recovery from lost messages and crashes. Replicas send their status, and a replica that is behind receives earlier
 * messages again, then executed batches, and finally the whole state (paper sections 4.6 and 5.2).
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import { batchDigest, isStable, primaryOf, sign } from "./Certificates.js"
import { adopt } from "./Checkpoints.js"
import type { Config } from "./Config.js"
import { slotAt } from "./Durable.js"
import { committedAt, execute, fetchMissing } from "./Executing.js"
import { countTimer } from "./internal/backoff.js"
import type { Draft, Out } from "./Node.js"
import { broadcast, copy, count, keepPatience, knownBatch, oldest, persist, proposalAt, sayWhere } from "./Node.js"
import { prepareAll } from "./Ordering.js"
import { ageLoans, followSource, goOn } from "./Transfers.js"
import type { Message, State, Waiting } from "./Types.js"
import { leaveInDoubt } from "./Views.js"

export {
  /**
   * @deprecated Import it from `Transfers`.
   * @since 0.1.0
   * @category handlers
   */
  onFetchImage,
  /**
   * @deprecated Import it from `Transfers`.
   * @since 0.1.0
   * @category handlers
   */
  onImage
} from "./Transfers.js"

type Msg<C, Tag extends string> = Extract<Message<C>, { readonly _tag: Tag }>

/** Maximum number of sequences in the answer to one status, and of orders that one status timer repeats. */
const most = 8

/**
 * The number of status timers after which this replica stops waiting for more equal answers. The client then repeats
 * the request, and gets the answer from its session.
 */
const patienceForAnswers = 4

/**
 * Sends the status of this replica, and repeats messages that may have been lost.
 *
 * @internal
 */
export const onStatusTimer = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  out: Out<S, C, R>
): State<S, C, R> => {
  out.setTimer("status", config.statusInterval)
  const { durable, executed, self } = state
  const draft = copy(state)
  if (!countTimer(config, draft, durable.leaving !== undefined || oldest(state.waiting) !== undefined)) return draft
  const isAsking = executed === state.told
  sayWhere(config, state, isAsking, out)
  draft.told = executed
  ageLoans(draft)
  if (durable.leaving !== undefined) broadcast(config, draft, { _tag: "ViewChange", change: durable.leaving }, out)
  if (isAsking) {
    const signed = draft.checkpoints.filter(({ signer }) => signer === self)
    for (const { digest, sequence, signature } of signed) {
      if (sequence < signed.at(-1)!.sequence) continue
      broadcast(config, draft, { _tag: "Checkpoint", sequence, digest, signature }, out)
    }
    prepareAll(config, draft, out)
    fetchMissing(config, draft, out)
    goOn(config, draft, out)
  }
  bringAgain(config, draft, out)
  return draft
}

/**
 * Repeats waiting orders: those of own clients to all replicas, so that all observe the primary, and those of others to
 * the primary.
 *
 * A replica behind a stable checkpoint repeats none, because the others may have executed them. The repetitions would
 * cause further batches, and leave it further behind.
 */
const bringAgain = <S, C, R>(config: Config<S, C, R>, draft: Draft<S, C, R>, out: Out<S, C, R>): void => {
  if (draft.waiting.length === 0) return
  const primary = primaryOf(config, draft.durable.view)
  const before = oldest(draft.waiting)
  const waiting: Array<Waiting<C, R>> = []
  let left = (draft.transfer?.checkpoint.sequence ?? 0) > draft.executed ? 0 : most
  for (const one of draft.waiting) {
    const { age, order, reply } = one
    if (reply !== undefined && age >= patienceForAnswers) {
      out.now.reply(order.id, { _tag: "LeadershipLost" })
      continue
    }
    waiting.push({ ...one, age: age + 1 })
    if (reply !== undefined || age === 0 || left-- <= 0) continue
    if (order.origin === draft.self) broadcast(config, draft, { _tag: "Order", order }, out)
    else if (primary !== draft.self) out.now.send(primary, { _tag: "Order", order })
  }
  draft.waiting = waiting
  keepPatience(config, draft, before, out)
}

/**
 * Handles the status of another replica.
 *
 * @internal
 */
export const onStatus = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  from: NodeId,
  status: Msg<C, "Status">,
  out: Out<S, C, R>
): State<S, C, R> => {
  answerTo(config, state, from, status, out)
  const { isActive, isDoubting, view } = status
  const known = state.standings.find(({ node }) => node === from)
  if (known?.view === view && known.isActive === isActive && known.isDoubting === isDoubting) return state
  const draft = copy(state)
  draft.standings = [...state.standings.filter((one) => one !== known), { node: from, view, isActive, isDoubting }]
    .sort((a, b) => a.node < b.node ? -1 : 1)
  leaveInDoubt(config, draft, out)
  return draft
}

/** Helps another replica to catch up, as far as this one can. */
const answerTo = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  from: NodeId,
  { isActive, isAsking, reached, view }: Msg<C, "Status">,
  out: Out<S, C, R>
): void => {
  const { checkpoint, entered, leaving, slots } = state.durable
  if (leaving === undefined && entered !== undefined && (view < entered.view || (view === entered.view && !isActive))) {
    out.send(from, { _tag: "NewView", newView: entered })
  }
  // a newer checkpoint from its source would start the transfer of that replica again
  if (!isAsking || state.lent.some(({ node, sequence }) => node === from && sequence > reached)) return
  if (reached < checkpoint.sequence) return out.send(from, { _tag: "Stable", checkpoint })
  // that replica may be at its high watermark without this checkpoint, whose signatures are no longer repeated
  if (checkpoint.sequence > 0 && reached === checkpoint.sequence + config.window % config.checkpointEvery) {
    out.send(from, { _tag: "Stable", checkpoint })
  }
  const last = Math.min(reached + most, checkpoint.sequence + slots.length)
  for (let sequence = reached + 1; sequence <= last; sequence++) repeat(config, state, from, sequence, out)
}

/** Repeats what this replica sent about a sequence. */
const repeat = <S, C, R>(
  config: Config<S, C, R>,
  { durable, self }: State<S, C, R>,
  to: NodeId,
  sequence: number,
  out: Out<S, C, R>
): void => {
  const { executed, prepared } = slotAt(durable, sequence)
  if (executed !== undefined) out.send(to, { _tag: "Executed", sequence, digest: executed })
  const proposal = proposalAt(durable, sequence)
  if (proposal === undefined || durable.leaving !== undefined) return
  const { digest, view } = proposal
  if (primaryOf(config, view) === self) {
    const batch = knownBatch(config, durable, sequence, digest)
    if (batch !== undefined) out.send(to, { _tag: "PrePrepare", proposal, batch })
  } else {
    const signature = sign(config, "Prepare", view, sequence, digest)
    out.send(to, { _tag: "Prepare", view, sequence, digest, signature })
  }
  if (prepared?.view === view) out.send(to, { _tag: "Commit", view, sequence, digest })
}

/**
 * Counts the report of another replica about a sequence that this one has not executed.
 *
 * @internal
 */
export const onExecuted = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  from: NodeId,
  { digest, sequence }: Msg<C, "Executed">,
  out: Out<S, C, R>
): State<S, C, R> => {
  if (sequence <= state.executed) return state
  if (!config.rules.isWithin(sequence, state.durable.checkpoint.sequence, config.window)) return state
  const draft = copy(state)
  if (!count(draft, sequence, "executed", { signer: from, digest })) return state
  if (committedAt(config, draft, sequence) === digest) {
    if (knownBatch(config, draft.durable, sequence, digest) === undefined) {
      out.now.send(from, { _tag: "FetchBatch", sequence, digest })
    }
    execute(config, draft, out)
  }
  return draft
}

/**
 * Sends a batch that another replica lacks.
 *
 * @internal
 */
export const onFetchBatch = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  from: NodeId,
  { digest, sequence }: Msg<C, "FetchBatch">,
  out: Out<S, C, R>
): State<S, C, R> => {
  const batch = knownBatch(config, state.durable, sequence, digest)
  if (batch !== undefined) out.now.send(from, { _tag: "Fetched", sequence, batch })
  return state
}

/**
 * Handles a batch that this replica may lack. Its digest shows whether it is the requested one, whoever sent it.
 *
 * @internal
 */
export const onFetched = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  { batch, sequence }: Msg<C, "Fetched">,
  out: Out<S, C, R>
): State<S, C, R> => {
  if (sequence <= state.executed || batch.length > config.maxBatch) return state
  const wanted = committedAt(config, state, sequence) ?? proposalAt(state.durable, sequence)?.digest
  if (wanted === undefined || knownBatch(config, state.durable, sequence, wanted) !== undefined) return state
  if (batchDigest(config, batch) !== wanted) return state
  const draft = copy(state)
  persist(config, draft, { _tag: "Fetched", sequence, digest: wanted, batch }, out)
  execute(config, draft, out)
  return draft
}

/**
 * Handles a stable checkpoint that this replica lacks.
 *
 * @internal
 */
export const onStable = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  { checkpoint }: Msg<C, "Stable">,
  out: Out<S, C, R>,
  from?: NodeId
): State<S, C, R> => {
  const known = Math.max(state.durable.checkpoint.sequence, state.transfer?.checkpoint.sequence ?? 0)
  if (checkpoint.sequence <= known || !isStable(config, checkpoint)) return state
  const draft = copy(state)
  adopt(config, draft, checkpoint, out)
  followSource(config, draft, from, checkpoint, out)
  return draft
}
