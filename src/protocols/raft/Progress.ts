/**
 * What a leader knows of a peer, and the Append that follows from it.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import { sizeOf } from "../replication/Applying.js"
import type { Draft, Out } from "./internal/Draft.js"
import type { Entry, Message, Progress, Role, Tenure } from "./Types.js"

export { sizeOf }

/** An Append message. */
type Append<C> = Extract<Message<C, unknown>, { readonly _tag: "Append" }>

/** The role of a leader. */
export type Leader = Extract<Role, { readonly _tag: "Leader" }>

/** The role of a leader under construction. */
type LeaderDraft = { -readonly [K in keyof Leader]: Leader[K] }

/** The progress of a peer under construction. */
type ProgressDraft = { -readonly [K in keyof Progress]: Progress[K] }

/**
 * Returns a copy of a leader's role. It is one literal because it is created at every answer.
 *
 * @internal
 */
export const copyLeader = (role: Leader): LeaderDraft => ({
  _tag: "Leader",
  progress: role.progress,
  pending: role.pending,
  noOp: role.noOp,
  ownMatch: role.ownMatch,
  reads: role.reads,
  sentPosition: role.sentPosition,
  tenure: role.tenure
})

/**
 * Returns a leader's role with changed duties.
 *
 * @internal
 */
export const withTenure = (role: Leader, change: Partial<Tenure>): Leader => {
  const next = copyLeader(role)
  next.tenure = { ...role.tenure, ...change }
  return next
}

/**
 * Returns the progress of an unknown peer. The leader first asks it about the entry before `next`.
 *
 * @internal
 */
export const newcomer = (next: number): Progress => ({
  mode: "probe",
  match: 0,
  next,
  paused: false,
  inflight: [],
  inflightBytes: 0,
  position: 0,
  heard: true,
  offset: 0
})

/**
 * Returns a copy of a peer's progress.
 *
 * @internal
 */
export const copyProgress = (peer: Progress): ProgressDraft => ({
  mode: peer.mode,
  match: peer.match,
  next: peer.next,
  paused: peer.paused,
  inflight: peer.inflight,
  inflightBytes: peer.inflightBytes,
  position: peer.position,
  heard: peer.heard,
  offset: peer.offset
})

/**
 * Returns a peer's progress with some fields changed. A spread would create an object with another hidden class, and
 * the engine would discard the compiled handlers.
 *
 * @internal
 */
export const withChange = (peer: Progress, change: Partial<Progress>): Progress =>
  Object.assign(copyProgress(peer), change)

/**
 * Returns the progress of a peer, or `undefined` if the node is not a peer.
 *
 * @internal
 */
export const progressOf = ({ progress }: Leader, id: NodeId): Progress | undefined => {
  for (let i = 0; i < progress.length; i++) {
    const peer = progress[i]!
    if (peer[0] === id) return peer[1]
  }
  return undefined
}

/**
 * Replaces the progress of one peer.
 *
 * @internal
 */
export const withProgress = (role: Leader, id: NodeId, progress: Progress): Leader => {
  const next = copyLeader(role)
  const peers = role.progress.slice()
  for (let i = 0; i < peers.length; i++) if (peers[i]![0] === id) peers[i] = [id, progress]
  next.progress = peers
  return next
}

/**
 * Asks a peer that answers heartbeats but has not acknowledged the whole log whether it received the messages. The
 * question is an empty Append after everything that was sent. If a message was lost, the peer rejects it and is probed.
 * Otherwise the loss of the last Append, or of a full window, would never be noticed.
 *
 * @internal
 */
export const askAgain = <S, C, R>(draft: Draft<S, C, R>, id: NodeId, peer: Progress, out: Out<S, C, R>): void => {
  if (peer.next > draft.durable.log.floor) out.now.send(id, append(draft, peer.next, [], draft.durable.term))
}

/**
 * Returns the Append with these entries, which start at `next`.
 *
 * @internal
 */
export const append = <S, C, R>(
  draft: Draft<S, C, R>,
  next: number,
  entries: ReadonlyArray<Entry<C>>,
  term: number
): Append<C> => ({
  _tag: "Append",
  term,
  prevIndex: next - 1,
  prevTerm: draft.durable.log.termAt(next - 1)!,
  entries,
  commit: draft.commit
})
