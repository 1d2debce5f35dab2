/**
 * The first phase, once for the whole log. A node that starts an election requests promises, adopts the furthest log in
 * which a quorum can have decided anything, and seals it. If that log ends with a stop sign, the node proposes the stop
 * sign again as the seal, because nothing may follow it.
 *
 * ```
 * candidate -> all:         Prepare(b) ... <- Promise(b, how far its log is) | Refused(promised)
 * candidate -> a further log:  Pull(b, from where) ... <- Suffix(entries) | Image(chunk)          until the candidate has all of it
 * ```
 * The adopted log arrives in pieces of limited size, and each is written when it arrives. A log that has only a part of
 * a further one still contains everything that a quorum chose.
 *
 * @since 0.1.0
 */
import { Log } from "../../core/Log.js"
import type { NodeId } from "../../core/NodeId.js"
import * as NodeIds from "../../core/NodeId.js"
import * as Quorum from "../../core/Quorum.js"
import type { Ballot } from "../paxos/Ballot.js"
import { handedOver, tend } from "./Changes.js"
import type { Config } from "./Config.js"
import * as Elections from "./Election.js"
import { closing } from "./Epochs.js"
import { receive, sendImage } from "./Images.js"
import type { Draft, Leader, Msg, Out } from "./Node.js"
import { copy, extend, ownerOf, promise, propose, sizeOf, stepDown } from "./Node.js"
import { broadcast, onReceived } from "./Replication.js"
import type { Entry, Pending, PendingRead, Progress, Promised, State } from "./Types.js"

/**
 * Runs the next beat of the election, and acts on its result. It also repeats lost messages.
 *
 * @internal
 */
export const onBeat = <S, C, R>(config: Config<S, C, R>, state: State<S, C, R>, out: Out<S, C, R>): State<S, C, R> => {
  const draft = copy(state)
  const { commit, durable: { promised }, elect, isSettled, nodes, self } = state
  const election = draft.election = Elections.next(state.election, {
    self,
    place: nodes.indexOf(self),
    owners: config.hasOwnRounds === true ? nodes.length : 1,
    elect,
    commit,
    patience: config.patience,
    mayStand: isVoter(state) && state.arrived === undefined ? config.rules.mayStand : () => false
  })
  out.setTimer("beat", config.beatInterval, config.beatInterval * 1.25)
  if (!isSettled || nodes.includes(self)) {
    for (const node of nodes) {
      if (node !== self) out.now.send(node, { _tag: "Beat", ballot: promised, beat: election.beat })
    }
  }
  tend(config, draft, out)
  if (election.own > promised) stand(config, draft, election.own, out)
  else if (draft.role._tag === "Preparing" && draft.arrived !== undefined) yieldToOthers(draft, out)
  else if (draft.role._tag !== "Follower" && (election.own !== promised || election.leader !== promised)) {
    stepDown(draft, undefined, out)
  } else if (draft.role._tag === "Follower" && !election.isServed) draft.leader = undefined
  else if (draft.role._tag === "Preparing") goOn(config, draft, out)
  else broadcast(config, draft, "beat", out)
  return draft
}

/**
 * Gives up the election, because the application needs a long time to restore the adopted image, or cannot. Another
 * node with a further log can lead immediately.
 *
 * @internal
 */
export const yieldToOthers = <S, C, R>(draft: Draft<S, C, R>, out: Out<S, C, R>): void => {
  stepDown(draft, undefined, out)
  draft.election = Elections.yielding(draft.election)
}

/**
 * Starts an election immediately, because the leader asks this node to lead.
 *
 * @internal
 */
export const onStand = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  from: NodeId,
  { ballot }: Msg<"Stand">,
  out: Out<S, C, R>
): State<S, C, R> => {
  if (ballot !== state.durable.promised || ownerOf(state, ballot) !== from || !isVoter(state)) return state
  if (state.arrived !== undefined) return state // it could lead only after it has restored the image
  const draft = copy(state)
  const owners = config.hasOwnRounds === true ? state.nodes.length : 1
  draft.election = Elections.standing(state.election, state.nodes.indexOf(state.self), owners)
  stand(config, draft, draft.election.own, out)
  return draft
}

const isVoter = ({ elect, self }: Pick<State<unknown, unknown, unknown>, "elect" | "self">): boolean =>
  Quorum.members(elect).includes(self)

const stand = <S, C, R>(config: Config<S, C, R>, draft: Draft<S, C, R>, ballot: Ballot, out: Out<S, C, R>): void => {
  promise(config, draft, ballot, out)
  draft.role = { _tag: "Preparing", promises: [], source: undefined }
  prepare(draft, out)
}

/** Asks the nodes that have not promised yet, and repeats the request for the missing log. */
const prepare = <S, C, R>(draft: Draft<S, C, R>, out: Out<S, C, R>): void => {
  const { nodes, role, self } = draft
  if (role._tag !== "Preparing") return
  for (const node of nodes) {
    if (node !== self && !role.promises.some(([promised]) => promised === node)) {
      out.send(node, { _tag: "Prepare", ballot: draft.durable.promised })
    }
  }
  if (role.source !== undefined) pull(draft, role.source, out)
}

/**
 * Repeats the requests. The promise of a node with a further log that stopped answering no longer counts, because
 * another quorum may exist without it.
 */
const goOn = <S, C, R>(config: Config<S, C, R>, draft: Draft<S, C, R>, out: Out<S, C, R>): void => {
  const { election, role } = draft
  if (role._tag !== "Preparing") return
  const { promises, source } = role
  const isLost = source !== undefined && !Elections.hears(election, source, config.patience)
  if (isLost) draft.role = { ...role, promises: promises.filter(([node]) => node !== source), source: undefined }
  prepare(draft, out)
  if (isLost) adopt(config, draft, false, out)
}

/**
 * Requests the entries after the known part of another node's log, or the rest of its image from `offset` on.
 *
 * @internal
 */
export const pull = <S, C, R>(
  draft: Draft<S, C, R>,
  source: NodeId,
  out: Out<S, C, R>,
  offset = draft.incoming?.received ?? 0
): void =>
  out.now.send(source, {
    _tag: "Pull",
    ballot: draft.durable.promised,
    index: draft.match,
    offset
  })

/**
 * Handles the request of another node for a promise.
 *
 * @internal
 */
export const onPrepare = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  from: NodeId,
  { ballot }: Msg<"Prepare">,
  out: Out<S, C, R>
): State<S, C, R> => {
  const { promised } = state.durable
  if (ownerOf(state, ballot) !== from || from === state.self) return state
  if (!config.rules.mayHelp(promised, ballot)) {
    out.now.send(from, { _tag: "Refused", promised })
    return state
  }
  const draft = copy(state)
  if (ballot !== promised) {
    handedOver(draft, from, out)
    promise(config, draft, ballot, out)
    draft.election = Elections.hear(draft.election, candidacy(draft.election, from, ballot))
  }
  const { last, lastTerm } = draft.durable.log
  out.send(from, { _tag: "Promise", ballot, accepted: lastTerm, last, decided: draft.decided })
  return draft
}

/** A node that sends a message in its own ballot is running and follows itself. */
const candidacy = ({ beat }: Elections.Election, node: NodeId, ballot: Ballot): Elections.Peer => ({
  node,
  heard: beat,
  own: ballot,
  leader: ballot,
  isServed: true
})

/**
 * Handles a promise, which may arrive before or after those of a quorum.
 *
 * @internal
 */
export const onPromise = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  from: NodeId,
  { accepted, ballot, decided, last }: Msg<"Promise">,
  out: Out<S, C, R>
): State<S, C, R> => {
  const { role } = state
  if (ballot !== state.durable.promised) return state
  if (role._tag === "Leader") {
    if (role.progress.find(([id]) => id === from)?.[1].mode !== "silent") return state
    const draft = copy(state)
    draft.role = {
      ...role,
      progress: role.progress.map(([id, peer]) => [id, id === from ? begun(decided, state.durable.log.last) : peer])
    }
    out.setTimer("flush", 0)
    return draft
  }
  if (role._tag !== "Preparing" || role.promises.some(([node]) => node === from)) return state
  const draft = copy(state)
  draft.role = { ...role, promises: inOrder([...role.promises, [from, { accepted, last }, decided]]) }
  adopt(config, draft, false, out)
  return draft
}

/** The order of the answers does not change the state. */
const inOrder = (promises: ReadonlyArray<Promised>): ReadonlyArray<Promised> =>
  promises.toSorted(([a], [b]) => NodeIds.compare(a, b))

/**
 * Leads if the log of this node is as far as those of some quorum. Otherwise requests the missing entries from a node
 * that has them. Its own promise counts once it is on the disk.
 *
 * @internal
 */
export const adopt = <S, C, R>(
  config: Config<S, C, R>,
  draft: Draft<S, C, R>,
  hasMore: boolean,
  out: Out<S, C, R>
): void => {
  const { disk, durable: { log, promised }, role, self } = draft
  if (role._tag !== "Preparing") return
  const { adopt, compare } = config.rules
  const own: Promised = [self, { accepted: log.lastTerm, last: log.last }, draft.decided]
  const found = adopt(draft.elect, disk.promised === promised ? [own, ...role.promises] : role.promises, compare)
  if (found === undefined) return
  const [source, rank] = found
  // a decided log lacks nothing that a log of the same length has, even if that log accepted its last entry again in a
  // later ballot: there would be nothing to pull
  const isWhole = log.last === draft.decided && rank.last <= draft.decided
  if (isWhole || compare(own[1], rank) >= 0) return lead(config, draft, role.promises, out)
  if (source !== role.source) {
    draft.role = { ...role, source }
    draft.match = draft.decided
    draft.incoming = undefined
  } else if (!hasMore) return
  pull(draft, source, out)
}

/** The progress of a peer that promised. Everything that it knows to be decided is in this log. */
const begun = (decided: number, last: number): Progress => ({
  ...silent,
  mode: "replicate",
  next: Math.min(decided, last) + 1
})

/**
 * The progress of a peer that has not answered yet.
 *
 * @since 0.1.0
 * @category constants
 */
export const silent: Progress = {
  mode: "silent",
  match: 0,
  next: 1,
  isPaused: false,
  inflight: [],
  inflightBytes: 0,
  position: 0,
  offset: 0
}

const lead = <S, C, R>(
  config: Config<S, C, R>,
  draft: Draft<S, C, R>,
  promises: ReadonlyArray<Promised>,
  out: Out<S, C, R>
): void => {
  const { log, promised: ballot } = draft.durable
  const last = log.at(log.last)
  const isClosed = closing(draft, log.last) !== undefined
  const seal = isClosed ? log.last : log.last + 1
  draft.incoming = undefined
  draft.leader = draft.self
  const role: Leader = {
    _tag: "Leader",
    progress: draft.nodes.filter((id) => id !== draft.self).map((id) => {
      const promised = promises.find(([node]) => node === id)
      return [id, promised === undefined ? silent : begun(promised[2], log.last)]
    }),
    pending: Log.fromSnapshot<Pending>(seal - 1, 0),
    seal,
    reads: Log.empty<PendingRead>(),
    sentPosition: 0
  }
  out.now.emit({ _tag: "LeaderElected", ballot })
  const entry: Entry<C> = isClosed ? { ...last!, term: ballot } : { _tag: "Seal", term: ballot }
  propose(config, draft, role, entry, { term: ballot, from: undefined, id: undefined }, out)
}

/**
 * Sends the part of this node's log that a leader wants to adopt, or the rest of an image.
 *
 * @internal
 */
export const onPull = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  from: NodeId,
  { ballot, index, offset }: Msg<"Pull">,
  out: Out<S, C, R>
): State<S, C, R> => {
  const { durable: { log, promised }, role } = state
  if (ballot !== promised) return state
  if (role._tag === "Leader") return onReceived(config, state, role, from, index, offset, out)
  if (role._tag !== "Follower" || ownerOf(state, ballot) !== from) return state
  if (index < log.floor) sendImage(config, state, from, { ...silent, offset }, out)
  else {
    const entries = log.slice(index + 1, config.maxEntriesPerMessage, config.maxBytesPerMessage, sizeOf(config))
    out.send(from, { _tag: "Suffix", ballot, prevIndex: index, entries })
  }
  return state
}

/**
 * Handles a part of the adopted log.
 *
 * @internal
 */
export const onSuffix = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  from: NodeId,
  message: Msg<"Suffix", C>,
  out: Out<S, C, R>
): State<S, C, R> => {
  const { durable: { promised }, match, role } = state
  if (role._tag !== "Preparing" || role.source !== from || message.ballot !== promised) return state
  if (message.prevIndex !== match || message.entries.length === 0) return state
  const draft = copy(state)
  extend(config, draft, message.prevIndex, message.entries, out)
  adopt(config, draft, true, out)
  return draft
}

/**
 * Handles a part of an image.
 *
 * @internal
 */
export const onImage = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  from: NodeId,
  message: Msg<"Image">,
  out: Out<S, C, R>
): State<S, C, R> => {
  const { durable: { promised }, role } = state
  const isAdopting = role._tag === "Preparing" && role.source === from
  const isLeaders = ownerOf(state, message.ballot) === from
  if (message.ballot !== promised) {
    // a node that receives an image gets no Accept that it could refuse, and would stay behind for as long as this
    // leader leads
    if (isLeaders && !config.rules.mayHelp(promised, message.ballot)) out.now.send(from, { _tag: "Refused", promised })
    return state
  }
  if (!isAdopting && (role._tag !== "Follower" || !isLeaders)) return state
  const draft = copy(state)
  // a leader sends no Accept until the image is installed
  if (!isAdopting && draft.leader !== from) stepDown(draft, from, out)
  const received = receive(config, draft, from, message, out)
  if (received !== true) {
    // a leader ignores a repeated offset, but the node whose log is adopted would answer each time, for as long as the
    // image is being restored
    if (!isAdopting || draft.arrived === undefined) pull(draft, from, out, received)
  } else if (isAdopting) adopt(config, draft, true, out)
  else out.send(from, { _tag: "Accepted", ballot: message.ballot, match: draft.match, position: 0 })
  return draft
}
