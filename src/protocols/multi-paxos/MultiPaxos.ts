/**
 * Multi-Paxos: a replicated log that applies commands to a state machine. The leader election is separate from the log.
 *
 * Guarantee: commands are linearizable and executed exactly once per session. Reads are linearizable. A command that
 * was answered with `Applied` is never lost.
 * Model: an asynchronous network that may lose, delay, duplicate and reorder messages. Nodes crash and restart from
 * durable storage. Safety always holds. There is progress while some node is connected to a quorum and timely, even if
 * other nodes cannot reach each other. There are no Byzantine faults.
 *
 * ```
 * client -> node:    OpenSession, Propose, Read               (a follower forwards to the leader)
 * all -> all:        Beat ... <- Alive                        `Election.ts`: who should lead
 * new leader -> all: Prepare ... <- Promise, Pull, Suffix     `Leadership.ts`: phase 1, once for the whole log
 * leader -> peers:   Accept ... <- Accepted                   `Replication.ts`: phase 2
 * operator -> node:  ChangeMembership, TransferLeadership     `Changes.ts`, and `Epochs.ts`: one configuration after the other
 * ahead -> behind:   Suffix, Image                            `CatchUp.ts`: the log that one configuration hands to the next
 * node -> application: SnapshotDue ... <- SnapshotMade, TakeSnapshot   `Applying.ts`, where the application makes the snapshots
 * ```
 * Raft elects a node with the furthest log. Here any node with a quorum may lead, and it first adopts the furthest log.
 * The log has no gaps, because a node accepts an entry only after all entries before it. A leader's first entry seals
 * the adopted log: a quorum that has the seal has accepted, in this ballot, everything before it.
 *
 * Non-goals: lease reads.
 * Source: Lamport, "Paxos made simple", 2001, section 3; Ng, Haridi, Carbone, "Omni-Paxos", EuroSys 2023; Howard,
 * Malkhi, Spiegelman, "Flexible Paxos", 2016.
 *
 * @since 0.1.0
 */
import { Log } from "../../core/Log.js"
import type { NodeId } from "../../core/NodeId.js"
import type { NodeContext, Protocol, RequestId } from "../../core/Protocol.js"
import * as Ballots from "../paxos/Ballot.js"
import { imageOf } from "../replication/Applying.js"
import { entryOf, forward, forwarded } from "../replication/Requests.js"
import { isReport } from "../replication/Snapshots.js"
import type { Administration, Request } from "../replication/Types.js"
import { applyDecided } from "./Applying.js"
import { ballotOf, onEarlier, onLater } from "./CatchUp.js"
import { onAdministration } from "./Changes.js"
import type { Config } from "./Config.js"
import * as Elections from "./Election.js"
import { closing, recovered, settle, taking } from "./Epochs.js"
import { adopt, onBeat, onImage, onPrepare, onPromise, onPull, onStand, onSuffix } from "./Leadership.js"
import type { Draft, Msg, Out } from "./Node.js"
import { answer, copy, follower, propose } from "./Node.js"
import { onConfirmed, onRead } from "./Reads.js"
import { advance, broadcast, onAccept, onAccepted, onApply, onMissing, onRefused, report } from "./Replication.js"
import { onReport } from "./Reports.js"
import type { Durable, Entry, Message, MultiPaxos, State } from "./Types.js"

/**
 * The durable state of a node that never wrote anything.
 *
 * @since 0.1.0
 * @category constants
 */
export const emptyDurable: Durable<never> = {
  promised: Ballots.none,
  log: Log.empty<Entry<never>>(),
  snapshot: undefined
}

/**
 * Returns the protocol of a node: Multi-Paxos over the state machine of the configuration.
 *
 * @since 0.1.0
 * @category constructors
 */
export const protocol = <S, C, R>(config: Config<S, C, R>): Protocol<MultiPaxos<S, C, R>> => ({
  name: "multi-paxos",
  durable: { empty: emptyDurable, fold: config.rules.fold },
  start: (self, durable, out) => start(config, self, durable, out),
  onMessage: (state, from, message, out) => onMessage(config, state, from, message, out),
  onTimer: (state, timer, out) => {
    if (timer === "beat") return onBeat(config, state, out)
    if (timer === "apply") return onApply(config, state, out)
    if (state.role._tag !== "Leader") return state
    const draft = copy(state)
    broadcast(config, draft, "flush", out)
    return draft
  },
  onRequest: (state, id, request, out) =>
    isReport(request)
      ? onReport(config, state, id, request, out)
      : onRequest(config, state, undefined, id, request, out),
  onDurable: (state, disk, out) => {
    const draft = copy(state)
    draft.disk = disk
    if (state.role._tag === "Leader") advance(config, draft, out) // the leader counts itself
    else if (state.role._tag === "Follower") report(config, draft, out)
    else if (disk.promised !== state.disk.promised) adopt(config, draft, false, out)
    return draft
  }
})

const start = <S, C, R>(
  config: Config<S, C, R>,
  self: NodeContext,
  durable: Durable<C>,
  out: Out<S, C, R>
): State<S, C, R> => {
  const { promised, snapshot } = durable
  const image = imageOf(config.machine, snapshot?.data)
  const epoch = recovered(self, durable)
  const { commit, elect, nodes } = taking(config, epoch)
  const index = snapshot?.index ?? 0
  const decided = Math.max(index, epoch.index)
  out.setTimer("beat", 1, config.beatInterval)
  const draft: Draft<S, C, R> = {
    self: self.id,
    epoch,
    nodes,
    elect,
    commit,
    isSettled: epoch.number === 0,
    operator: undefined,
    guests: [],
    source: undefined,
    durable,
    disk: durable,
    election: Elections.make(nodes.filter((node) => node !== self.id), promised),
    role: follower,
    leader: undefined,
    match: decided,
    position: 0,
    decided,
    applied: index,
    appliedBytes: 0,
    machine: image.state,
    sessions: image.sessions,
    due: undefined,
    incoming: undefined,
    arrived: undefined,
    reads: []
  }
  applyDecided(config, draft, out)
  return draft
}

const onMessage = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  from: NodeId,
  message: Message<C, R>,
  out: Out<S, C, R>
): State<S, C, R> => {
  if (message._tag === "Forward") return onRequest(config, state, from, message.id, message.request, out)
  if (message._tag === "Forwarded") {
    if (message.reply._tag === "Readable") return onConfirmed(state, message.id, message.reply.index, out)
    out.now.reply(message.id, forwarded(message.reply))
    return state
  }
  // handled by `Admission.ts`
  if (message._tag === "Hello" || message._tag === "Known" || message._tag === "Welcome") return state
  const ballot = ballotOf(message)
  if (ballot !== state.durable.promised) {
    const number = Ballots.configurationOf(ballot)
    if (number > state.epoch.number) return onLater(config, state, from, message, out)
    if (number < state.epoch.number) return onEarlier(config, state, from, message, out)
  }
  if (message._tag === "Beat") { // also from a node that was removed: it asks whether it may stop
    const { decided, election: { isServed, leader, own } } = state
    out.now.send(from, { _tag: "Alive", beat: message.beat, own, leader, isServed, decided })
    return state
  }
  if (!state.nodes.includes(from)) return state
  switch (message._tag) {
    case "Alive":
      return onAlive(state, from, message, out)
    case "Prepare":
      return onPrepare(config, state, from, message, out)
    case "Promise":
      return onPromise(config, state, from, message, out)
    case "Refused":
      return onRefused(state, message)
    case "Pull":
      return onPull(config, state, from, message, out)
    case "Suffix":
      return onSuffix(config, state, from, message, out)
    case "Accept":
      return onAccept(config, state, from, message, out)
    case "Accepted":
      return onAccepted(config, state, from, message, out)
    case "Missing":
      return onMissing(config, state, from, message, out)
    case "Image":
      return onImage(config, state, from, message, out)
    case "Stand":
      return onStand(config, state, from, message, out)
  }
}

const onAlive = <S, C, R>(
  state: State<S, C, R>,
  from: NodeId,
  { beat, decided, isServed, leader, own }: Msg<"Alive">,
  out: Out<S, C, R>
): State<S, C, R> => {
  const election = Elections.hear(state.election, { node: from, heard: beat, own, leader, isServed })
  if (election === state.election && (state.isSettled || decided <= state.epoch.index)) return state
  const draft = copy(state)
  draft.election = election
  settle(draft, decided, out)
  return draft
}

const onRequest = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  from: NodeId | undefined,
  id: RequestId,
  request: Request<C> | Administration,
  out: Out<S, C, R>
): State<S, C, R> => {
  const { role } = state
  if (role._tag !== "Leader") {
    forward(config, state, from, id, request, out)
    return state
  }
  if (request._tag === "Read") return onRead(config, state, role, from, id, out)
  if (request._tag === "ChangeMembership" || request._tag === "TransferLeadership") {
    return onAdministration(config, state, role, from, id, request, out)
  }
  const { log, promised: term } = state.durable
  if (!config.rules.mayFollow(closing(state, log.last))) {
    answer(from, id, { _tag: "NotLeader", leader: undefined }, out) // the next configuration will accept it
    return state
  }
  if (log.last - state.applied >= config.maxUndecided) {
    answer(from, id, { _tag: "Overloaded" }, out)
    return state
  }
  const draft = copy(state)
  propose(config, draft, role, entryOf(request, term), { term, from, id }, out)
  return draft
}
