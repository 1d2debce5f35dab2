/**
 * Log replication (paper 5.3, 5.4.2; the progress states of etcd-io/raft).
 *
 * ```
 * probe --Appended--> replicate --Rejected--> probe          replicate, probe --what is needed was compacted--> snapshot --installed--> probe
 * ```
 * A leader sends an Append while it writes the entries to its own disk. Its own copy does not count before `onDurable`.
 * A follower acknowledges new entries in `onDurable`, once per write.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import { onCommitted } from "./Changes.js"
import type { Config } from "./Config.js"
import type { Draft, Out } from "./Node.js"
import { applyCommitted, copy, persist, termOnly } from "./Node.js"
import { append, copyLeader, copyProgress, progressOf, sizeOf, withChange, withProgress } from "./Progress.js"
import { serveReads } from "./Reads.js"
import { sendSnapshot } from "./Snapshots.js"
import { handOver } from "./Transfer.js"
import type { Durable, Message, Progress, State } from "./Types.js"

type Msg<Tag extends string, C = unknown> = Extract<Message<C, unknown>, { readonly _tag: Tag }>

/**
 * Sends each peer the entries that it may receive.
 *
 * @internal
 */
export const broadcast = <S, C, R>(config: Config<S, C, R>, draft: Draft<S, C, R>, out: Out<S, C, R>): void => {
  const role = draft.role
  if (role._tag !== "Leader") return
  const progress = role.progress.slice()
  for (let i = 0; i < progress.length; i++) {
    const [id, peer] = progress[i]!
    const after = replicate(config, draft, id, peer, out)
    if (after !== peer) progress[i] = [id, after]
  }
  const next = copyLeader(role)
  next.progress = progress
  draft.role = next
}

/** Sends one peer as many Appends as its window allows, and returns its progress afterwards. */
const replicate = <S, C, R>(
  config: Config<S, C, R>,
  draft: Draft<S, C, R>,
  id: NodeId,
  peer: Progress,
  out: Out<S, C, R>
): Progress => {
  const { log, term } = draft.durable
  if (peer.mode === "snapshot") return peer
  if (peer.next <= log.floor) {
    // it may still restore the snapshot of an earlier leader, until it asks for a part of this one
    return sendSnapshot(config, draft, id, withChange(peer, { next: log.floor + 1, offset: 0 }), out)
  }
  if (peer.mode === "probe") {
    if (peer.paused) return peer
    const entries = log.slice(peer.next, config.maxEntriesPerMessage, config.maxBytesPerMessage, sizeOf(config))
    out.now.send(id, append(draft, peer.next, entries, term))
    const probing = copyProgress(peer)
    probing.paused = true
    return probing
  }
  if (peer.next > log.last || peer.inflight.length >= config.maxInflight) return peer
  const size = sizeOf(config)
  let { inflight, inflightBytes, next } = peer
  while (
    next <= log.last && inflight.length < config.maxInflight &&
    (inflight.length === 0 || inflightBytes < config.maxInflightBytes)
  ) {
    const entries = log.slice(next, config.maxEntriesPerMessage, config.maxBytesPerMessage, size)
    out.now.send(id, append(draft, next, entries, term))
    next += entries.length
    let bytes = 0
    for (const entry of entries) bytes += size(entry)
    inflight = inflight.length === 0 ? [{ last: next - 1, bytes }] : [...inflight, { last: next - 1, bytes }]
    inflightBytes += bytes
  }
  const sent = copyProgress(peer)
  sent.next = next
  sent.inflight = inflight
  sent.inflightBytes = inflightBytes
  return sent
}

/**
 * Sends heartbeats. They confirm the leader, and carry the latest read position and the index that the peer may commit.
 * They also restart probes, full windows and lost snapshots.
 *
 * @internal
 */
export const heartbeats = <S, C, R>(config: Config<S, C, R>, draft: Draft<S, C, R>, out: Out<S, C, R>): void => {
  const role = draft.role
  if (role._tag !== "Leader") return
  const progress = role.progress.slice()
  for (let i = 0; i < progress.length; i++) {
    const [id, peer] = progress[i]!
    out.now.send(id, {
      _tag: "Heartbeat",
      term: draft.durable.term,
      commit: config.rules.heartbeatCommit(draft.commit, peer.match),
      position: role.reads.last
    })
    let after = peer
    if (peer.mode === "snapshot") after = sendSnapshot(config, draft, id, peer, out)
    else if (peer.paused) after = replicate(config, draft, id, withChange(peer, { paused: false }), out)
    else after = replicate(config, draft, id, peer, out)
    if (after !== peer) progress[i] = [id, after]
  }
  const next = copyLeader(role)
  next.progress = progress
  next.sentPosition = role.reads.last
  draft.role = next
}

/**
 * Handles an Append from the leader of this term at a follower.
 *
 * @internal
 */
export const onAppend = <S, C, R>(
  config: Config<S, C, R>,
  draft: Draft<S, C, R>,
  from: NodeId,
  message: Msg<"Append", C>,
  out: Out<S, C, R>
): void => {
  const { entries, prevIndex, prevTerm, term } = message
  const { log } = draft.durable
  if (!config.rules.matches(log, prevIndex, prevTerm)) {
    const hintIndex = log.hintIndex(Math.min(prevIndex, log.last), prevTerm)
    termOnly(draft, out).send(from, {
      _tag: "Rejected",
      term,
      prevIndex,
      hintIndex,
      hintTerm: log.termAt(hintIndex) ?? log.floorTerm
    })
    return
  }
  const covered = prevIndex + entries.length
  const fresh = config.rules.firstNew(log, prevIndex, entries)
  if (covered > draft.match) draft.match = covered
  if (fresh < entries.length) {
    const index = prevIndex + 1 + fresh
    // impossible by Log Matching and Leader Completeness
    if (index <= draft.commit) throw new Error(`raft: committed entry ${index} would be overwritten`)
    persist(config, draft, { _tag: "Append", index, entries: fresh === 0 ? entries : entries.slice(fresh) }, out)
  } else {
    // the follower had all of it, so the answer waits only for the current write
    out.send(from, { _tag: "Appended", term, match: covered })
  }
  followCommit(config, draft, message.commit, covered, out)
}

/**
 * Commits at a follower, as far as the leader committed and the message covers.
 *
 * @internal
 */
export const followCommit = <S, C, R>(
  config: Config<S, C, R>,
  draft: Draft<S, C, R>,
  leaderCommit: number,
  covered: number,
  out: Out<S, C, R>
): void => {
  const commit = Math.min(config.rules.followerCommit(draft.commit, leaderCommit, covered), draft.durable.log.last)
  if (commit > draft.commit) commitTo(config, draft, commit, out)
}

/** Raises the commit index. If the node still applies earlier entries, its timer continues with these. */
const commitTo = <S, C, R>(config: Config<S, C, R>, draft: Draft<S, C, R>, commit: number, out: Out<S, C, R>): void => {
  const isApplying = draft.applied < draft.commit
  draft.commit = commit
  if (draft.incoming !== undefined && draft.incoming.index <= commit) draft.incoming = undefined
  if (!isApplying) applyMore(config, draft, out)
}

/**
 * Applies committed entries, as many as one step may, and does what waited for them.
 *
 * @internal
 */
export const applyMore = <S, C, R>(config: Config<S, C, R>, draft: Draft<S, C, R>, out: Out<S, C, R>): void => {
  const changed = applyCommitted(config, draft, out)
  serveReads(config, draft, out)
  onCommitted(config, draft, changed, out)
}

/**
 * Handles the report of a peer that it has the log up to `match` on its disk.
 *
 * @internal
 */
export const onAppended = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  from: NodeId,
  message: Msg<"Appended">,
  out: Out<S, C, R>
): State<S, C, R> => {
  const { role } = state
  const peer = role._tag === "Leader" ? progressOf(role, from) : undefined
  if (role._tag !== "Leader" || peer === undefined || message.term !== state.durable.term) return state
  const draft = copy(state)
  const match = Math.max(peer.match, Math.min(message.match, state.durable.log.last))
  let inflight = peer.inflight
  let inflightBytes = peer.inflightBytes
  let freed = 0
  while (freed < inflight.length && inflight[freed]!.last <= match) inflightBytes -= inflight[freed++]!.bytes
  if (freed > 0) inflight = inflight.slice(freed)
  const installing = peer.mode === "snapshot" && match < state.durable.log.floor
  const next: Progress = {
    mode: installing ? "snapshot" : "replicate",
    match,
    next: installing ? peer.next : peer.mode === "replicate" ? Math.max(peer.next, match + 1) : match + 1,
    paused: false,
    inflight,
    inflightBytes,
    position: peer.position,
    heard: true,
    offset: installing ? peer.offset : 0
  }
  draft.role = withProgress(role, from, next)
  if (match > state.commit) advanceCommit(config, draft, out) // a match at or below the commit index changes nothing
  if (role.tenure.transfer !== undefined) handOver(config, draft, out)
  sendMore(config, draft, from, out)
  return draft
}

/**
 * Sends more entries to a peer whose progress was replaced in this step. The progress may therefore be changed in
 * place.
 */
const sendMore = <S, C, R>(config: Config<S, C, R>, draft: Draft<S, C, R>, id: NodeId, out: Out<S, C, R>): void => {
  const role = draft.role
  if (role._tag !== "Leader") return
  const progress = role.progress as Array<readonly [NodeId, Progress]>
  for (let i = 0; i < progress.length; i++) {
    const [other, peer] = progress[i]!
    if (other !== id) continue
    const after = replicate(config, draft, id, peer, out)
    if (after !== peer) progress[i] = [id, after]
  }
}

/**
 * Handles the report of a peer that its log does not match at `prevIndex`.
 *
 * @internal
 */
export const onRejected = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  from: NodeId,
  message: Msg<"Rejected">,
  out: Out<S, C, R>
): State<S, C, R> => {
  const { role } = state
  const peer = role._tag === "Leader" ? progressOf(role, from) : undefined
  if (role._tag !== "Leader" || peer === undefined || message.term !== state.durable.term) return state
  const stale = peer.mode === "replicate" ? message.prevIndex <= peer.match : message.prevIndex !== peer.next - 1
  if (stale || peer.mode === "snapshot") return state
  const draft = copy(state)
  const { log } = state.durable
  const hint = log.hintIndex(Math.min(message.hintIndex, log.last), message.hintTerm)
  const next = Math.max(peer.match + 1, Math.min(hint + 1, message.prevIndex))
  const probed = withChange(peer, { mode: "probe", next, paused: false, inflight: [], inflightBytes: 0, heard: true })
  draft.role = withProgress(role, from, probed)
  sendMore(config, draft, from, out)
  return draft
}

/**
 * Commits at a leader the entries that a quorum has, by the rule of the current term, and answers the clients that
 * waited for them.
 *
 * @internal
 */
export const advanceCommit = <S, C, R>(config: Config<S, C, R>, draft: Draft<S, C, R>, out: Out<S, C, R>): void => {
  const role = draft.role
  if (role._tag !== "Leader") return
  const { log, term } = draft.durable
  const commit = config.rules.leaderCommit(
    draft.quorum,
    (id) => id === draft.self ? role.ownMatch : progressOf(role, id)?.match ?? 0,
    (index) => log.termAt(index),
    term,
    draft.commit
  )
  if (commit <= draft.commit) return
  commitTo(config, draft, Math.min(commit, log.last), out)
}

/**
 * Runs when writes of this node are durable. A leader counts its own copy, and a follower acknowledges.
 *
 * @internal
 */
export const onDurable = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  durable: Durable<C>,
  out: Out<S, C, R>
): State<S, C, R> => {
  const { leader, role } = state
  if (role._tag === "Leader") {
    const ownMatch = config.rules.ownMatch(durable, state.durable.term, state.durable.log)
    if (ownMatch <= role.ownMatch) return state
    const draft = copy(state)
    const next = copyLeader(role)
    next.ownMatch = ownMatch
    draft.role = next
    advanceCommit(config, draft, out)
    return draft
  }
  if (role._tag !== "Follower" || leader === undefined || durable.term !== state.durable.term) return state
  const match = config.rules.durableMatch(durable, state.durable.log, state.match)
  if (match > 0) out.now.send(leader, { _tag: "Appended", term: state.durable.term, match })
  return state
}
