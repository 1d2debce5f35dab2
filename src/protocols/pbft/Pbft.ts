/**
 * PBFT: a replicated log that applies commands to a state machine, although f of n >= 3f + 1 replicas may be faulty in
 * any way.
 *
 * Guarantee: commands and reads are linearizable at correct replicas, and executed exactly once for each session.
 * Answered commands are never lost. Safety holds always. Progress needs n - f replicas that are correct, connected and
 * timely (partial synchrony). A view that makes no progress ends after its patience, which doubles until a view lasts.
 * Model: authenticated channels that may lose, delay, duplicate and reorder; Byzantine replicas that cannot forge
 * signatures. Correct replicas may crash and restart from storage. Clients: each client belongs to a replica, which
 * signs its requests, so that no other node can make requests in its name. It is answered when f + 1 distinct replicas,
 * including its own, gave the same answer. The client of a faulty replica gets no guarantee.
 *
 * ```
 * client's replica -> primary:  Order                      (after a while: to all, which then observe the primary)
 * primary -> all:               PrePrepare
 * backup -> all:                Prepare                    signed; a quorum of them is a certificate
 * each replica -> all:          Commit ... then execute    Reply -> client's replica
 * each replica -> all:          Checkpoint                 signed; a quorum of them moves the watermarks
 * patience ends -> all:         ViewChange                 signed, with certificates; then NewView from the next primary
 * a replica that is behind:     Status ... <- earlier messages, Executed, Fetched, Stable, Image
 * ```
 * Every signed statement is on disk before it leaves, so that a replica never contradicts it after a restart. Commits,
 * answers and messages that only help others to catch up are not signed. Their receiver knows the sender from the
 * channel, and does not pass them on.
 * Non-goals: reads without ordering; fairness between replicas (the clients of a faulty replica may open sessions until
 * those of others are removed); changes of the membership.
 * Source: M. Castro and B. Liskov, "Practical Byzantine fault tolerance", 1999; M. Castro's thesis, 2001.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import type { NodeContext, Protocol, RequestId } from "../../core/Protocol.js"
import { imageOf } from "../replication/Applying.js"
import type { Report } from "../replication/Snapshots.js"
import { isReport } from "../replication/Snapshots.js"
import { sign } from "./Certificates.js"
import { onCheckpoint, onSnapshotMade } from "./Checkpoints.js"
import type { Config } from "./Config.js"
import { emptyDurable } from "./Durable.js"
import { lastIndexOf, onExecute, onReply, resume } from "./Executing.js"
import { noBackoff } from "./internal/backoff.js"
import { noPacing, onEcho } from "./internal/pacing.js"
import type { Draft, Out } from "./Node.js"
import { count, leads, proposalAt } from "./Node.js"
import { onCommit, onDurable, onOrder, onPrepare, onPrePrepare, onPropose, onRequest } from "./Ordering.js"
import { onExecuted, onFetchBatch, onFetched, onStable, onStatus, onStatusTimer } from "./Recovery.js"
import { onFetchImage, onImage, onRestoration } from "./Transfers.js"
import type { Durable, Message, Pbft, State } from "./Types.js"
import { onNewView, onProgressTimer, onViewChange } from "./Views.js"

/**
 * Returns the protocol of a replica: PBFT over the state machine of the configuration.
 *
 * @since 0.1.0
 * @category constructors
 */
export const protocol = <S, C, R>(config: Config<S, C, R>): Protocol<Pbft<S, C, R>> => ({
  name: "pbft",
  durable: { empty: emptyDurable, fold: config.rules.fold },
  start: (self, durable, out) => start(config, self, durable, out),
  onMessage: (state, from, message, out) =>
    config.voters.includes(from) ? onMessage(config, state, from, message, out) : state,
  onTimer: (state, timer, out) => {
    switch (timer) {
      case "propose":
        return onPropose(config, state, out)
      case "progress":
        return onProgressTimer(config, state, out)
      case "status":
        return onStatusTimer(config, state, out)
      case "execute":
        return onExecute(config, state, out)
    }
  },
  onRequest: (state, id, request, out) =>
    isReport(request)
      ? onReport(config, state, id, request, out)
      : onRequest(config, state, id, request, out),
  onDurable: (state, durable, out) => onDurable(config, state, durable, out)
})

const start = <S, C, R>(
  config: Config<S, C, R>,
  self: NodeContext,
  durable: Durable<C>,
  out: Out<S, C, R>
): State<S, C, R> => {
  const { checkpoint, image, leaving, slots } = durable
  const { sessions, state } = imageOf(config.machine, image)
  // without its state it executes nothing, and fetches the state of its own checkpoint like that of a later one
  const isLost = config.machine.isLost?.(state) === true
  const draft: Draft<S, C, R> = {
    self: self.id,
    durable,
    votes: [],
    executed: checkpoint.sequence,
    isPausing: isLost,
    applied: lastIndexOf(config, checkpoint.sequence),
    machine: state,
    sessions,
    queue: [],
    waiting: [],
    changes: leaving === undefined ? [] : [leaving],
    isDoubting: false,
    standings: [],
    checkpoints: [],
    images: [],
    due: undefined,
    transfer: isLost ? { checkpoint, source: 0, received: 0, chunks: [], isMoving: false, age: 0 } : undefined,
    arrived: undefined,
    lent: [],
    failures: 0,
    backoff: noBackoff,
    pacing: noPacing,
    told: -1
  }
  out.setTimer("status", config.statusInterval)
  const last = checkpoint.sequence + slots.length
  if (!isLost) resume(config, draft, out)
  if (leaving === undefined && !leads(config, draft)) {
    // it still supports what it supported in this view, because others will ask for it
    for (let sequence = draft.executed + 1; sequence <= last; sequence++) {
      const proposal = proposalAt(durable, sequence)
      if (proposal === undefined) continue
      const signature = sign(config, "Prepare", proposal.view, sequence, proposal.digest)
      count(draft, sequence, "prepares", { signer: self.id, digest: proposal.digest, signature })
    }
  }
  return onDurable(config, draft, durable, out)
}

/** The application has made or restored an image. */
const onReport = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  id: RequestId,
  report: Report<S, R>,
  out: Out<S, C, R>
): State<S, C, R> => {
  switch (report._tag) {
    case "SnapshotMade":
      return onSnapshotMade(config, state, id, report, out)
    case "SnapshotRestored":
    case "SnapshotLost":
      return onRestoration(config, state, id, report, out)
    case "TakeSnapshot": // all replicas have their checkpoints at the same sequences
      out.now.reply(id, { _tag: "SnapshotUnwanted" })
      return state
  }
}

const onMessage = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  from: NodeId,
  message: Message<C>,
  out: Out<S, C, R>
): State<S, C, R> => {
  switch (message._tag) {
    case "Order":
      return onOrder(config, state, message.order, out)
    case "PrePrepare":
      return onPrePrepare(config, state, from, message, out)
    case "Prepare":
      return onPrepare(config, state, from, message, out)
    case "Commit":
      return onCommit(config, state, from, message, out)
    case "Reply":
      return onReply(config, state, from, message.id, message.digest, out)
    case "Checkpoint":
      return onCheckpoint(config, state, from, message, out)
    case "ViewChange":
      return onViewChange(config, state, from, message.change, out)
    case "NewView":
      return onNewView(config, state, message.newView, out)
    case "Status":
      return onStatus(config, state, from, message, out)
    case "Executed":
      return onExecuted(config, state, from, message, out)
    case "Stable":
      return onStable(config, state, message, out, from)
    case "FetchBatch":
      return onFetchBatch(config, state, from, message, out)
    case "Fetched":
      return message.batch.length === 0 ? onEcho(state, from, message.sequence) : onFetched(config, state, message, out)
    case "FetchImage":
      return onFetchImage(config, state, from, message, out)
    case "Image":
      return onImage(config, state, from, message, out)
  }
}
