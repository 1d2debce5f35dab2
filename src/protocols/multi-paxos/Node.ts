/**
 * The operations on the state of a node that all parts of Multi-Paxos share: copy it into a draft, persist a record,
 * extend the log, propose, step down. A handler makes one draft, changes it, and returns it as the next state. No other
 * code sees an unfinished draft.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import type { Outbox } from "../../core/Protocol.js"
import type { Ballot } from "../paxos/Ballot.js"
import * as Ballots from "../paxos/Ballot.js"
import { sizeOf } from "../replication/Applying.js"
import { abandon, answer } from "../replication/Requests.js"
import type { Config } from "./Config.js"
import * as Elections from "./Election.js"
import type { Entry, Message, MultiPaxos, Pending, Record, Role, State } from "./Types.js"

export { answer, sizeOf }

/**
 * A state under construction.
 *
 * @since 0.1.0
 * @category models
 */
export type Draft<S, C, R> = { -readonly [K in keyof State<S, C, R>]: State<S, C, R>[K] }

/**
 * @since 0.1.0
 * @category models
 */
export type Out<S, C, R> = Outbox<MultiPaxos<S, C, R>>

/**
 * A message of one kind.
 *
 * @since 0.1.0
 * @category models
 */
export type Msg<Tag extends Message<unknown, unknown>["_tag"], C = unknown> = Extract<
  Message<C, unknown>,
  { readonly _tag: Tag }
>

/**
 * The role of a leader.
 *
 * @since 0.1.0
 * @category models
 */
export type Leader = Extract<Role, { readonly _tag: "Leader" }>

/**
 * Returns a draft that equals `state`. It is one literal because a spread of this many fields costs ten times as much.
 *
 * @internal
 */
export const copy = <S, C, R>(state: State<S, C, R>): Draft<S, C, R> => ({
  self: state.self,
  epoch: state.epoch,
  nodes: state.nodes,
  elect: state.elect,
  commit: state.commit,
  isSettled: state.isSettled,
  operator: state.operator,
  guests: state.guests,
  source: state.source,
  durable: state.durable,
  disk: state.disk,
  election: state.election,
  role: state.role,
  leader: state.leader,
  match: state.match,
  position: state.position,
  decided: state.decided,
  applied: state.applied,
  appliedBytes: state.appliedBytes,
  machine: state.machine,
  sessions: state.sessions,
  due: state.due,
  incoming: state.incoming,
  arrived: state.arrived,
  reads: state.reads
})

/**
 * Writes a record and applies it to the durable state that the handlers see. No other function does either.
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
 * Returns the node that may use a ballot.
 *
 * @internal
 */
export const ownerOf = (
  { nodes }: Pick<State<unknown, unknown, unknown>, "nodes">,
  ballot: Ballot
): NodeId | undefined => {
  const position = Ballots.placeOf(ballot)
  return position === undefined ? undefined : nodes[position]
}

/**
 * @since 0.1.0
 * @category constants
 */
export const follower: Role = { _tag: "Follower" }

/**
 * Promises to accept no earlier ballot. The promise is durable before any answer leaves. From now on only the decided
 * entries are known to match the leader's log.
 *
 * @internal
 */
export const promise = <S, C, R>(
  config: Config<S, C, R>,
  draft: Draft<S, C, R>,
  ballot: Ballot,
  out: Out<S, C, R>
): void => {
  stepDown(draft, undefined, out)
  persist(config, draft, { _tag: "Promise", ballot }, out)
  draft.election = Elections.learn(draft.election, ballot)
  draft.match = draft.decided
  draft.position = 0
  draft.incoming = undefined
}

/**
 * Follows `leader`, if one is known. Clients that waited at this leader for a command learn that its outcome is
 * unknown. Clients that waited for a read learn that it was not executed.
 *
 * @internal
 */
export const stepDown = <S, C, R>(draft: Draft<S, C, R>, leader: NodeId | undefined, out: Out<S, C, R>): void => {
  const { role } = draft
  if (role._tag === "Leader") {
    abandon(role, leader, out)
    out.cancelTimer("flush")
    out.now.emit({ _tag: "SteppedDown", ballot: draft.durable.promised })
  }
  draft.role = follower
  draft.leader = leader // a part of an image stays, because on a slow link the leader seems silent between its chunks
}

/**
 * Takes entries of the leader's log, or of the log that this node adopts. Equal entries are kept, and different ones
 * are replaced. Returns false if an entry before them is missing.
 *
 * @internal
 */
export const extend = <S, C, R>(
  config: Config<S, C, R>,
  draft: Draft<S, C, R>,
  prevIndex: number,
  entries: ReadonlyArray<Entry<C>>,
  out: Out<S, C, R>
): boolean => {
  if (!config.rules.continues(draft.match, prevIndex, draft.durable.log.last)) return false
  const fresh = config.rules.firstNew(draft.durable.log, prevIndex, entries)
  if (fresh < entries.length) {
    const index = prevIndex + 1 + fresh
    // impossible by the value rule
    if (index <= draft.decided) throw new Error(`multi-paxos: the decided entry ${index} would be overwritten`)
    persist(config, draft, { _tag: "Accept", index, entries: fresh === 0 ? entries : entries.slice(fresh) }, out)
  }
  draft.match = Math.max(draft.match, prevIndex + entries.length)
  return true
}

/**
 * Appends an entry at a leader, together with the client that waits for it.
 *
 * @internal
 */
export const propose = <S, C, R>(
  config: Config<S, C, R>,
  draft: Draft<S, C, R>,
  role: Leader,
  entry: Entry<C>,
  pending: Pending,
  out: Out<S, C, R>
): void => {
  persist(config, draft, { _tag: "Accept", index: role.pending.last + 1, entries: [entry] }, out)
  draft.role = {
    _tag: "Leader",
    progress: role.progress,
    pending: role.pending.append(pending),
    seal: role.seal,
    reads: role.reads,
    sentPosition: role.sentPosition
  }
  out.setTimer("flush", 0)
}
