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
import { isRoundDue, noteRound, repeat, type Repetition } from "./internal/pacing.js"
import type { Draft, Out } from "./Node.js"
import {
  broadcast,
  copy,
  count,
  keepPatience,
  knownBatch,
  leads,
  oldest,
  persist,
  proposalAt,
  sayWhere
} from "./Node.js"
import { prepareAll } from "./Ordering.js"
import { ageLoans, followSource, goOn } from "./Transfers.js"
import type { Batch, Message, State, Waiting } from "./Types.js"
import { leaveInDoubt } from "./Views.js"

type Msg<C, Tag extends string> = Extract<Message<C>, { readonly _tag: Tag }>

/** Maximum number of sequences in the answer to one status, and of orders that one status timer repeats. */
const most = 8

/** Among those, an order counts once more for each multiple of this size. */
const largeOrderBytes = 16_384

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
  const isWaiting = durable.leaving !== undefined || oldest(state.waiting) !== undefined
  if ([countTimer(config, draft, isWaiting), isRoundDue(config, draft)].includes(false)) return draft
  noteRound(config, draft, out)
  const isAsking = executed === state.told
  sayWhere(config, state, isAsking, out)
  draft.told = executed
  ageLoans(draft)
  if (durable.leaving !== undefined) {
    const all = toOthers(config, self, { _tag: "ViewChange", change: durable.leaving }, out)
    repeat(config, draft, ["change", durable.view], all, out)
  }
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

const bytesOf = <S, C, R>({ sizeOf }: Config<S, C, R>, orders: Batch<C>): number =>
  orders.reduce((sum, { operation }) => sum + (operation._tag === "Command" ? sizeOf(operation.command) : 0), 0)

const toOthers = <S, C, R>(
  { voters }: Config<S, C, R>,
  self: NodeId,
  message: Message<C>,
  out: Out<S, C, R>,
  bytes = 0
): ReadonlyArray<Repetition> =>
  voters.filter((to) => to !== self).map((to) => ({ to, bytes, send: () => out.send(to, message) }))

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
  let again: ReadonlyArray<Repetition> = []
  let left = (draft.transfer?.checkpoint.sequence ?? 0) > draft.executed ? 0 : most
  for (const one of draft.waiting) {
    const { age, order, reply } = one
    if (reply !== undefined && age >= patienceForAnswers) {
      out.now.reply(order.id, { _tag: "LeadershipLost" })
      continue
    }
    waiting.push({ ...one, age: age + 1 })
    if (reply !== undefined || age === 0 || left-- <= 0) continue
    const [message, bytes] = [{ _tag: "Order", order } as const, bytesOf(config, [order])]
    if (config.maxStatusGap > 1) left -= Math.floor(bytes / largeOrderBytes)
    if (order.origin === draft.self) again = again.concat(toOthers(config, draft.self, message, out, bytes))
    else if (primary !== draft.self) {
      again = again.concat({
        to: primary,
        bytes,
        send: () => out.now.send(primary, message)
      })
    }
  }
  repeat(config, draft, ["orders", before?.id], again, out)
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
  const { isActive, isDoubting, reached, view } = status
  const draft = copy(state)
  const help = helpFor(config, state, from, status)
    .map(({ bytes, make }) => ({ to: from, bytes, send: () => make().forEach((message) => out.send(from, message)) }))
  const isFarBehind = reached + most <= state.executed
  repeat(config, draft, ["answer", isFarBehind ? undefined : reached], help, out)
  const known = state.standings.find(({ node }) => node === from)
  if (known?.view === view && known.isActive === isActive && known.isDoubting === isDoubting) {
    return draft.pacing === state.pacing ? state : draft
  }
  draft.standings = [...state.standings.filter((one) => one !== known), { node: from, view, isActive, isDoubting }]
    .sort((a, b) => a.node < b.node ? -1 : 1)
  leaveInDoubt(config, draft, out)
  return draft
}

/** Messages are made only when they are sent, because some cost a signature. */
interface Help<C> {
  readonly bytes: number
  readonly make: () => ReadonlyArray<Message<C>>
}

/** Returns what helps another replica to catch up, as far as this one can. */
const helpFor = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  from: NodeId,
  { isActive, isAsking, reached, view }: Msg<C, "Status">
): ReadonlyArray<Help<C>> => {
  const { checkpoint, entered, leaving, slots } = state.durable
  const help: Array<Help<C>> = []
  if (leaving === undefined && entered !== undefined && (view < entered.view || (view === entered.view && !isActive))) {
    help.push({ bytes: 0, make: () => [{ _tag: "NewView", newView: entered }] })
  }
  // a newer checkpoint from its source would start the transfer of that replica again
  if (!isAsking || state.lent.some(({ node, sequence }) => node === from && sequence > reached)) return help
  // that replica may be at its high watermark without this checkpoint, whose signatures are no longer repeated
  const isAtWatermark = checkpoint.sequence > 0 &&
    reached === checkpoint.sequence + config.window % config.checkpointEvery
  if (reached < checkpoint.sequence || isAtWatermark) {
    help.push({ bytes: 0, make: () => [{ _tag: "Stable", checkpoint }] })
  }
  if (reached < checkpoint.sequence) return help
  const last = Math.min(reached + most, checkpoint.sequence + slots.length)
  for (let sequence = reached + 1; sequence <= last; sequence++) {
    const batches = leads(config, state) ? slotAt(state.durable, sequence).batches : []
    const bytes = bytesOf(config, batches.flatMap(({ batch }) => batch))
    help.push({ bytes, make: () => sentAbout(config, state, sequence) })
  }
  return help
}

/** Returns what this replica sent about a sequence. */
const sentAbout = <S, C, R>(
  config: Config<S, C, R>,
  { durable, self }: State<S, C, R>,
  sequence: number
): ReadonlyArray<Message<C>> => {
  const { executed, prepared } = slotAt(durable, sequence)
  const sent: Array<Message<C>> = executed === undefined ? [] : [{ _tag: "Executed", sequence, digest: executed }]
  const proposal = proposalAt(durable, sequence)
  if (proposal === undefined || durable.leaving !== undefined) return sent
  const { digest, view } = proposal
  if (primaryOf(config, view) === self) {
    const batch = knownBatch(config, durable, sequence, digest)
    if (batch !== undefined) sent.push({ _tag: "PrePrepare", proposal, batch })
  } else {
    sent.push({ _tag: "Prepare", view, sequence, digest, signature: sign(config, "Prepare", view, sequence, digest) })
  }
  if (prepared?.view === view) sent.push({ _tag: "Commit", view, sequence, digest })
  return sent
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
  if (batch === undefined) return state
  const send = () => out.now.send(from, { _tag: "Fetched", sequence, batch })
  const draft = copy(state)
  if (batch.length === 0) send() // a probe
  else repeat(config, draft, ["batch"], [{ to: from, send }], out)
  return draft.pacing === state.pacing ? state : draft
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
