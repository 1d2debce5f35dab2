/**
 * What all parts of PBFT do with the state of a replica: copy it into a draft, write a record, count votes, and keep
 * the patience timer. A handler creates one draft, changes it, and returns it as the next state. No other code sees an
 * unfinished draft.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import type { Outbox } from "../../core/Protocol.js"
import { isSound, primaryOf } from "./Certificates.js"
import type { Config } from "./Config.js"
import { batchOf, slotAt } from "./Durable.js"
import type {
  Batch,
  Durable,
  Evidence,
  Message,
  Order,
  Pbft,
  Proposal,
  Record,
  State,
  Vote,
  Votes,
  Waiting
} from "./Types.js"

/**
 * A state that is being built.
 *
 * @since 0.1.0
 * @category models
 */
export type Draft<S, C, R> = { -readonly [K in keyof State<S, C, R>]: State<S, C, R>[K] }

/**
 * The outbox of a PBFT replica.
 *
 * @since 0.1.0
 * @category models
 */
export type Out<S, C, R> = Outbox<Pbft<S, C, R>>

/**
 * Returns a draft that starts as `state`. It is one literal, because object spread with this many fields takes ten
 * times as long.
 *
 * @internal
 */
export const copy = <S, C, R>(state: State<S, C, R>): Draft<S, C, R> => ({
  self: state.self,
  durable: state.durable,
  votes: state.votes,
  executed: state.executed,
  isPausing: state.isPausing,
  applied: state.applied,
  machine: state.machine,
  sessions: state.sessions,
  queue: state.queue,
  waiting: state.waiting,
  changes: state.changes,
  isDoubting: state.isDoubting,
  standings: state.standings,
  checkpoints: state.checkpoints,
  images: state.images,
  due: state.due,
  transfer: state.transfer,
  arrived: state.arrived,
  lent: state.lent,
  failures: state.failures,
  backoff: state.backoff,
  pacing: state.pacing,
  told: state.told
})

/**
 * Writes a record, and updates the durable part that the handlers see. No other function does either.
 *
 * @internal
 */
export const persist = <S, C, R>(
  config: Config<S, C, R>,
  draft: Draft<S, C, R>,
  record: Record<C>,
  out: Out<S, C, R>
): void => {
  out.persist(record)
  draft.durable = config.rules.fold(draft.durable, record)
}

/**
 * Sends a message to all others when everything before it is durable, because a replica must remember after a crash
 * what it has signed.
 *
 * @internal
 */
export const broadcast = <S, C, R>(
  { voters }: Config<S, C, R>,
  { self }: Pick<State<S, C, R>, "self">,
  message: Message<C>,
  out: Out<S, C, R>
): void => {
  for (const voter of voters) if (voter !== self) out.send(voter, message)
}

/**
 * Whether this replica is the primary, and its view has begun.
 *
 * @internal
 */
export const leads = <S, C, R>(
  config: Pick<Config<S, C, R>, "voters">,
  { durable, self }: Pick<State<S, C, R>, "durable" | "self">
): boolean => durable.leaving === undefined && primaryOf(config, durable.view) === self

/**
 * Returns the proposal of the present view for a sequence, if this replica has accepted one.
 *
 * @internal
 */
export const proposalAt = <C>(durable: Durable<C>, sequence: number): Proposal | undefined => {
  const { proposal } = slotAt(durable, sequence)
  return proposal?.view === durable.view ? proposal : undefined
}

/**
 * Returns the batch with this digest at a sequence, if it is known. The null request is always known.
 *
 * @internal
 */
export const knownBatch = <S, C, R>(
  config: Config<S, C, R>,
  durable: Durable<C>,
  sequence: number,
  digest: string
): Batch<C> | undefined => digest === config.nullDigest ? [] : batchOf(slotAt(durable, sequence), digest)

const noVotes: Votes = { prepares: [], commits: [], executed: [] }

/**
 * Returns the votes for a sequence.
 *
 * @internal
 */
export const votesAt = <S, C, R>({ durable, votes }: State<S, C, R>, sequence: number): Votes =>
  votes[sequence - durable.checkpoint.sequence - 1] ?? noVotes

/**
 * Counts the first vote of each replica. Returns false for further ones.
 *
 * @internal
 */
export const count = <S, C, R, K extends keyof Votes>(
  draft: Draft<S, C, R>,
  sequence: number,
  kind: K,
  vote: Votes[K][number]
): boolean => {
  const at = sequence - draft.durable.checkpoint.sequence - 1
  const known: Votes = votesAt(draft, sequence)
  const cast: ReadonlyArray<Vote> = known[kind]
  if (at < 0 || cast.some(({ signer }) => signer === vote.signer)) return false
  const votes = draft.votes.slice()
  while (votes.length <= at) votes.push(noVotes)
  // ordered by id, so that the state does not depend on the order of arrival
  votes[at] = { ...known, [kind]: [...cast, vote].sort(bySigner) }
  draft.votes = votes
  return true
}

const bySigner = (a: { readonly signer: NodeId }, b: { readonly signer: NodeId }): number =>
  a.signer < b.signer ? -1 : a.signer > b.signer ? 1 : 0

/**
 * Removes the votes of a view that has ended.
 *
 * @internal
 */
export const forgetVotes = <S, C, R>(draft: Draft<S, C, R>): void => {
  draft.votes = draft.votes.map(({ executed }) => ({ prepares: [], commits: [], executed }))
}

/**
 * Returns the order that has waited longest among those that this replica has not executed.
 *
 * @internal
 */
export const oldest = <C, R>(waiting: ReadonlyArray<Waiting<C, R>>): Order<C> | undefined =>
  waiting.find(({ reply }) => reply === undefined)?.order

/**
 * Updates the patience with the primary after a change of the waiting orders. It starts again if another order is the
 * oldest, and ends if no order waits. During a view change, the timer belongs to the wait for the next view.
 *
 * @internal
 */
export const keepPatience = <S, C, R>(
  config: Config<S, C, R>,
  draft: Draft<S, C, R>,
  before: Order<C> | undefined,
  out: Out<S, C, R>
): void => {
  if (draft.durable.leaving !== undefined) return
  const after = oldest(draft.waiting)
  if (!config.rules.isProgress(before, after)) return
  draft.isDoubting = false
  if (after === undefined) out.cancelTimer("progress")
  else armProgress(config, draft, out)
}

/**
 * Sets the timer that ends the patience with a view.
 *
 * @internal
 */
export const armProgress = <S, C, R>(
  config: Config<S, C, R>,
  draft: Pick<State<S, C, R>, "failures">,
  out: Out<S, C, R>
): void => out.setTimer("progress", config.rules.patience(config.patience, draft.failures))

/**
 * Returns the sequence up to which a replica needs nothing more: executed, and also prepared if the present view
 * proposed it again, because others may wait for its commit.
 *
 * @internal
 */
export const reachedBy = <S, C, R>({ durable, executed }: State<S, C, R>): number => {
  let { sequence } = durable.checkpoint
  while (sequence < executed) {
    const proposal = proposalAt(durable, sequence + 1)
    if (proposal !== undefined && slotAt(durable, sequence + 1).prepared?.view !== proposal.view) return sequence
    sequence++
  }
  return sequence
}

/**
 * Sends the status of this replica to the others.
 *
 * @internal
 */
export const sayWhere = <S, C, R>(
  { voters }: Config<S, C, R>,
  state: State<S, C, R>,
  isAsking: boolean,
  out: Out<S, C, R>
): void => {
  const { durable, isDoubting, self } = state
  const isActive = durable.leaving === undefined
  const status = {
    _tag: "Status",
    view: durable.view,
    isActive,
    isDoubting,
    reached: reachedBy(state),
    isAsking
  } as const
  for (const voter of voters) if (voter !== self) out.now.send(voter, status)
}

/**
 * Reports that a replica lied. Only evidence that proves itself is reported.
 *
 * @internal
 */
export const accuse = <S, C, R>(config: Config<S, C, R>, evidence: Evidence, out: Out<S, C, R>): void => {
  if (isSound(config, evidence)) out.now.emit({ _tag: "Evidence", evidence })
}
