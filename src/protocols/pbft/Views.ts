/**
 * View changes (paper section 4.4). A replica that loses patience with the primary reports what may have been
 * committed, and the next primary starts its view from a quorum of such reports. Every backup checks each report, and
 * computes the start again.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import {
  changeDigest,
  changeStatement,
  isImplied,
  isSigned,
  isValidChange,
  newViewDigest,
  newViewStatement,
  primaryOf,
  sign
} from "./Certificates.js"
import { adopt } from "./Checkpoints.js"
import type { Config } from "./Config.js"
import { fetchMissing } from "./Executing.js"
import { restartWait } from "./internal/backoff.js"
import type { Draft, Out } from "./Node.js"
import { accuse, armProgress, broadcast, copy, forgetVotes, oldest, persist, sayWhere } from "./Node.js"
import { isUnderWay, prepareAll, submit } from "./Ordering.js"
import { highestOf } from "./Rules.js"
import type { NewView, State, ViewChange } from "./Types.js"

/**
 * Handles the end of the patience: with the primary of this view, or with the next view, which did not begin.
 *
 * @internal
 */
export const onProgressTimer = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  out: Out<S, C, R>
): State<S, C, R> => {
  const isActive = state.durable.leaving === undefined
  if (isActive && oldest(state.waiting) === undefined) return state
  // everything up to the high watermark is executed: no primary can order more before the next stable checkpoint; or
  // this replica still executes earlier batches, for which the primary is not to blame
  if (isActive && (state.isPausing || state.executed === state.durable.checkpoint.sequence + config.window)) {
    armProgress(config, state, out)
    return state
  }
  const draft = copy(state)
  if (isActive) doubt(config, draft, out)
  else leave(config, draft, state.durable.view + 1, out)
  return draft
}

const doubt = <S, C, R>(config: Config<S, C, R>, draft: Draft<S, C, R>, out: Out<S, C, R>): void => {
  draft.isDoubting = true
  sayWhere(config, draft, false, out)
  leaveInDoubt(config, draft, out)
}

/**
 * Leaves the view if f + 1 replicas have lost patience with it, including this one. This follows Zyzzyva. In the paper
 * each replica leaves alone, and one with a slow network would be missing until all have left.
 *
 * @internal
 */
export const leaveInDoubt = <S, C, R>(config: Config<S, C, R>, draft: Draft<S, C, R>, out: Out<S, C, R>): void => {
  const { view } = draft.durable
  if (!draft.isDoubting) return
  const doubters = [
    draft.self,
    ...draft.standings.filter((one) => one.isDoubting && one.view === view).map(({ node }) => node),
    ...draft.changes.filter((change) => change.view > view).map(({ signer }) => signer)
  ]
  if (config.rules.mayLeave(config.weak, doubters)) leave(config, draft, view + 1, out)
}

/** Leaves all views before this one, and reports what this replica knows about them. */
const leave = <S, C, R>(config: Config<S, C, R>, draft: Draft<S, C, R>, view: number, out: Out<S, C, R>): void => {
  const { checkpoint, slots } = draft.durable
  const prepared = slots.flatMap((slot) => slot.prepared === undefined ? [] : [slot.prepared])
  const signature = sign(config, "ViewChange", view, 0, changeDigest(config, { checkpoint, prepared }))
  const change: ViewChange = { view, signer: draft.self, checkpoint, prepared, signature }
  persist(config, draft, { _tag: "Left", change }, out)
  forgetVotes(draft)
  draft.queue = []
  draft.isDoubting = false
  draft.failures++
  restartWait(draft)
  out.cancelTimer("propose")
  out.cancelTimer("progress")
  broadcast(config, draft, { _tag: "ViewChange", change }, out)
  out.now.emit({ _tag: "ViewLeft", view })
  note(config, draft, change, out)
}

/** Records a view change, which may be a reason to join it, to lose patience, or to begin the view. */
const note = <S, C, R>(config: Config<S, C, R>, draft: Draft<S, C, R>, change: ViewChange, out: Out<S, C, R>): void => {
  const { quorum, rules, weak } = config
  const before = draft.changes.filter(({ signer }) => signer !== change.signer)
  draft.changes = [...before, change].sort((a, b) => a.signer < b.signer ? -1 : 1)
  const joined = rules.joins(weak, draft.durable.view, draft.changes)
  if (joined !== undefined) return leave(config, draft, joined, out)
  if (draft.durable.leaving === undefined) return leaveInDoubt(config, draft, out)
  const { view } = draft.durable
  // the wait for the next primary starts only when it could begin, so that no replica runs ahead of the others
  const isReady = (changes: ReadonlyArray<ViewChange>) =>
    rules.mayBegin(quorum, changes.filter((one) => one.view >= view))
  if (isReady(draft.changes) && !isReady(before)) {
    restartWait(draft)
    armProgress(config, draft, out)
  }
  const here = draft.changes.filter((one) => one.view === view)
  if (primaryOf(config, view) === draft.self && rules.mayBegin(quorum, here)) begin(config, draft, here, out)
}

/**
 * Handles the message of another replica that leaves its view.
 *
 * @internal
 */
export const onViewChange = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  from: NodeId,
  change: ViewChange,
  out: Out<S, C, R>
): State<S, C, R> => {
  const { leaving, view } = state.durable
  if (change.signer !== from || change.view < view || (change.view === view && leaving === undefined)) return state
  const known = state.changes.find(({ signer }) => signer === from)
  if (known !== undefined && known.view >= change.view) {
    if (known.view === change.view && known.signature !== change.signature) {
      const [one, other] = [changeStatement(config, known), changeStatement(config, change)]
      accuse(config, { _tag: "Equivocation", signer: from, one, other }, out)
    }
    return state
  }
  if (!isValidChange(config, change)) return state
  const draft = copy(state)
  note(config, draft, change, out)
  return draft
}

/** The primary of the next view starts it. */
const begin = <S, C, R>(
  config: Config<S, C, R>,
  draft: Draft<S, C, R>,
  changes: ReadonlyArray<ViewChange>,
  out: Out<S, C, R>
): void => {
  const { view } = draft.durable
  const { checkpoint, digests } = config.rules.outset(changes, config.nullDigest)
  const proposals = digests.map((digest, i) => {
    const sequence = checkpoint.sequence + 1 + i
    return { view, sequence, digest, signature: sign(config, "PrePrepare", view, sequence, digest) }
  })
  const signature = sign(config, "NewView", view, 0, newViewDigest(config, { changes, proposals }))
  enter(config, draft, { view, changes, proposals, signature }, out)
}

/**
 * Begins the view that its primary announces. A replica that missed this message gets it from others.
 *
 * @internal
 */
export const onNewView = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  newView: NewView,
  out: Out<S, C, R>
): State<S, C, R> => {
  const { leaving, view } = state.durable
  if (newView.view < view || (newView.view === view && leaving === undefined)) return state
  const signer = primaryOf(config, newView.view)
  if (signer === state.self || !isSigned(config, signer, newViewStatement(config, newView))) return state
  if (!isImplied(config, newView)) {
    accuse(config, { _tag: "FalseNewView", signer, newView }, out)
    if (newView.view !== view || state.isDoubting) return state
    // this replica does not wait for a primary that lied to it; but the primary may have told others the truth, so this
    // replica does not leave the view alone
    const draft = copy(state)
    doubt(config, draft, out)
    return draft
  }
  const draft = copy(state)
  enter(config, draft, newView, out)
  return draft
}

const enter = <S, C, R>(config: Config<S, C, R>, draft: Draft<S, C, R>, newView: NewView, out: Out<S, C, R>): void => {
  const { view } = newView
  const primary = primaryOf(config, view)
  persist(config, draft, { _tag: "Entered", newView }, out)
  if (primary === draft.self) broadcast(config, draft, { _tag: "NewView", newView }, out)
  out.now.emit({ _tag: "ViewEntered", view, primary })
  forgetVotes(draft)
  draft.queue = []
  draft.isDoubting = false
  draft.changes = draft.changes.filter((change) => change.view > view)
  draft.executed = config.rules.resumesAfter(draft.executed, draft.durable.checkpoint.sequence)
  adopt(config, draft, highestOf(newView.changes), out)
  out.cancelTimer("progress")
  if (oldest(draft.waiting) !== undefined) armProgress(config, draft, out)
  prepareAll(config, draft, out)
  fetchMissing(config, draft, out)
  for (const { order, reply } of draft.waiting) {
    if (reply === undefined && !isUnderWay(config, draft, order)) submit(config, draft, order, out)
  }
}
