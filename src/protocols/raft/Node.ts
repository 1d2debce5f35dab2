/**
 * The operations on the state of a node that all parts of Raft share: copy it into a draft, persist a record, change
 * the role, apply committed entries. A handler makes one draft, changes it, and returns it as the next state. No other
 * code sees an unfinished draft.
 *
 * @since 0.1.0
 */
import { Log } from "../../core/Log.js"
import type { NodeId } from "../../core/NodeId.js"
import { apply, endOfStep } from "../replication/Applying.js"
import { abandon, answer } from "../replication/Requests.js"
import * as Snapshots from "../replication/Snapshots.js"
import type { Administered, Reply } from "../replication/Types.js"
import type { Config } from "./Config.js"
import * as Configuration from "./Configuration.js"
import type { Draft, Out } from "./internal/Draft.js"
import * as Membership from "./Membership.js"
import type { Leader } from "./Progress.js"
import { copyLeader } from "./Progress.js"
import type { Entry, Pending, Record, Role, Snapshot, State, Tenure } from "./Types.js"

export { answer }

/** @since 0.1.0 */
export type { Draft, Out } from "./internal/Draft.js"

/**
 * Returns a draft that equals `state`. It is one literal because a spread of this many fields costs ten times as much.
 *
 * @internal
 */
export const copy = <S, C, R>(state: State<S, C, R>): Draft<S, C, R> => ({
  self: state.self,
  peers: state.peers,
  quorum: state.quorum,
  membership: state.membership,
  durable: state.durable,
  writtenTerm: state.writtenTerm,
  role: state.role,
  leader: state.leader,
  leased: state.leased,
  match: state.match,
  commit: state.commit,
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
 * Configurations that the record appends take effect, and those that it removes no longer do.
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
  if (record._tag === "Append") {
    configure(config, draft, Membership.appended(draft.membership, record.index, record.entries))
  }
}

/**
 * Sets the membership, the peers and the quorum that follow from it.
 *
 * @internal
 */
export const configure = <S, C, R>(
  config: Config<S, C, R>,
  draft: Draft<S, C, R>,
  membership: Membership.Membership
): void => {
  if (membership === draft.membership) return
  draft.membership = membership
  const { configuration } = config.rules.effective(membership, draft.commit)
  draft.peers = Configuration.members(configuration).filter((id) => id !== draft.self)
  draft.quorum = config.rules.quorum(configuration, draft.self)
}

/**
 * The role of a follower.
 *
 * @since 0.1.0
 * @category constants
 */
export const follower: Role = { _tag: "Follower" }

/**
 * Enters a higher term as a follower. The new term is durable before any answer leaves, so the vote of the old term no
 * longer matters.
 *
 * @internal
 */
export const enterTerm = <S, C, R>(
  config: Config<S, C, R>,
  draft: Draft<S, C, R>,
  term: number,
  out: Out<S, C, R>
): void => {
  const votedFor = config.rules.voteInNewTerm(draft.durable.votedFor)
  persist(config, draft, { _tag: "Term", term, votedFor }, out)
  stepDown(config, draft, undefined, out)
}

/**
 * Becomes a follower in the current term, of `leader` if one is known. Clients that waited at this leader for a command
 * learn that its outcome is unknown. Clients that waited for a read learn that it was not executed.
 *
 * @internal
 */
export const stepDown = <S, C, R>(
  config: Config<S, C, R>,
  draft: Draft<S, C, R>,
  leader: NodeId | undefined,
  out: Out<S, C, R>
): void => {
  const role = draft.role
  if (role._tag === "Leader") {
    abandon(role, leader, out)
    out.cancelTimer("heartbeat")
    out.cancelTimer("flush")
    if (role.tenure !== newTenure) endTenure(role.tenure, out)
    out.now.emit({ _tag: "SteppedDown", term: draft.durable.term })
    draft.leased = false
  }
  if (role._tag !== "Follower" || leader !== draft.leader) {
    draft.match = 0
    draft.role = follower
    setLeader(draft, leader, out)
    armElection(config, out)
  }
}

/**
 * The duties of a newly elected leader.
 *
 * @since 0.1.0
 * @category constants
 */
export const newTenure: Tenure = { transfer: undefined, isReleased: false, lease: undefined, round: undefined, goal: 0 }

const endTenure = <S, C, R>({ isReleased, lease, round, transfer }: Tenure, out: Out<S, C, R>): void => {
  for (const timer of [lease, round?.timer]) if (timer !== undefined) out.cancelTimer(timer)
  if (transfer === undefined) return
  out.cancelTimer("transfer")
  const reply: Administered | Reply<R> = isReleased ? { _tag: "LeadershipTransferred" } : { _tag: "LeadershipLost" }
  if (transfer.id !== undefined) answer(transfer.from, transfer.id, reply, out)
}

/**
 * Records the current leader.
 *
 * @internal
 */
export const setLeader = <S, C, R>(draft: Draft<S, C, R>, leader: NodeId | undefined, out: Out<S, C, R>): void => {
  if (draft.leader === leader) return
  draft.leader = leader
  // a part of a snapshot stays, because on a slow link the election timer fires between its chunks
  if (leader === draft.self) draft.incoming = undefined
  out.now.emit({ _tag: "LeaderChanged", leader, term: draft.durable.term })
}

/**
 * Restarts the election timer with a delay between one and two election timeouts.
 *
 * @internal
 */
export const armElection = <S, C, R>(config: Config<S, C, R>, out: Out<S, C, R>): void =>
  out.setTimer("election", config.electionTimeout, 2 * config.electionTimeout)

/**
 * Returns the outbox for an answer that asserts only the term of this node. Such an answer leaves at once if the term
 * is on the disk. Otherwise it waits for the gate: after a crash the node would return in a lower term, and might vote
 * in this term again.
 *
 * Other writes, such as entries and snapshots, do not delay such an answer. The confirmation of a leader is one of
 * these answers: a node that helped a later leader had that later term on its disk before its vote left.
 *
 * @internal
 */
export const termOnly = <S, C, R>(
  { durable, writtenTerm }: Pick<State<S, C, R>, "durable" | "writtenTerm">,
  out: Out<S, C, R>
): Out<S, C, R>["now"] => writtenTerm >= durable.term ? out.now : out

/**
 * Appends an entry at a leader, together with the client that waits for it.
 *
 * @internal
 */
export const appendAsLeader = <S, C, R>(
  config: Config<S, C, R>,
  draft: Draft<S, C, R>,
  role: Leader,
  entry: Entry<C>,
  pending: Pending,
  out: Out<S, C, R>
): void => {
  persist(config, draft, { _tag: "Append", index: draft.durable.log.last + 1, entries: [entry] }, out)
  const next = copyLeader(role)
  next.pending = role.pending.append(pending)
  draft.role = next
  out.setTimer("flush", 0)
}

/**
 * Applies committed entries, as many as one step may, answers the clients that waited for them, and takes a snapshot if
 * one is due. Returns the client that waits for the latest configuration among the entries, if this leader appended it.
 *
 * @internal
 */
export const applyCommitted = <S, C, R>(
  config: Config<S, C, R>,
  draft: Draft<S, C, R>,
  out: Out<S, C, R>
): Pending | undefined => {
  if (draft.applied >= draft.commit) return undefined
  const { role } = draft
  const pending = role._tag === "Leader" ? role.pending : undefined
  let changed = 0
  const onOther = (entry: Entry<C>, index: number): void => {
    if (entry._tag !== "Configuration") return
    changed = index
    configure(config, draft, Membership.committed(draft.membership, index))
    out.now.emit({ _tag: "ConfigurationCommitted", index, configuration: entry.configuration })
  }
  apply(config, draft, endOfStep(config, draft, draft.commit), pending, onOther, out)
  if (draft.applied < draft.commit) out.setTimer("apply", 0)
  if (role._tag === "Leader" && draft.applied > role.pending.floor) {
    const next = copyLeader(role)
    next.pending = role.pending.compactTo(draft.applied)
    draft.role = next
  }
  const { costOf } = config.machine
  const isDue = draft.due === undefined &&
    Snapshots.isDue(config, draft, draft.durable.snapshot, () => placeOf(draft), costOf)
  if (isDue) Snapshots.begin(config, draft, headOf(config, draft), out)
  return pending?.at(changed)
}

/**
 * Returns the snapshot of everything that this node has applied, without its data.
 *
 * @internal
 */
export const headOf = <S, C, R>(
  { rules }: Config<S, C, R>,
  { applied: index, durable: { log }, membership }: State<S, C, R>
): Omit<Snapshot, "data"> => ({ index, term: log.termAt(index)!, placed: rules.kept(membership) })

/**
 * Returns the position of a node among the members, as a fraction of 1.
 *
 * @internal
 */
export const placeOf = ({ peers, self }: Pick<State<unknown, unknown, unknown>, "peers" | "self">): number =>
  Snapshots.placeAmong(self, peers)

/**
 * Returns the empty queue of waiting clients for a leader whose first entry is at `first`.
 *
 * @internal
 */
export const noPending = (first: number): Log<Pending> => Log.fromSnapshot<Pending>(first - 1, 0)
