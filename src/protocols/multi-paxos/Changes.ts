/**
 * Requests of operators to a leader: a membership change, which is a stop sign in the log, and the transfer of the
 * leadership. A leader also promotes learners that keep up.
 *
 * A change is complete when the new configuration has decided an entry. A quorum of it then has the whole log, and
 * removed members may stop.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import type { RequestId } from "../../core/Protocol.js"
import * as Quorum from "../../core/Quorum.js"
import * as Ballots from "../paxos/Ballot.js"
import * as Configuration from "../raft/Configuration.js"
import type { Disks } from "../raft/Types.js"
import type { Administration, Change, Refusal } from "../replication/Types.js"
import type { Config } from "./Config.js"
import { closing, taking } from "./Epochs.js"
import type { Draft, Leader, Msg, Out } from "./Node.js"
import { answer, copy, propose } from "./Node.js"
import type { Entry, State } from "./Types.js"

type StopSign = Extract<Entry<never>, { readonly _tag: "StopSign" }>

/** The number of change ids that are remembered. A retry after more changes than this counts as a new change. */
const remembered = 16

/**
 * Handles a request to the leader for a membership change or a transfer of the leadership.
 *
 * @internal
 */
export const onAdministration = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  role: Leader,
  from: NodeId | undefined,
  id: RequestId,
  request: Administration,
  out: Out<S, C, R>
): State<S, C, R> => {
  const { durable: { log, promised: term }, epoch, isSettled, operator } = state
  const refuse = (refusal: Refusal): State<S, C, R> => {
    answer(from, id, { _tag: "Refused", refusal }, out)
    return state
  }
  const last = log.at(log.last)
  const isKnown = (changes: ReadonlyArray<string>) =>
    request._tag === "ChangeMembership" && changes.includes(request.id)
  if (isSettled && isKnown(epoch.changes)) {
    answer(from, id, { _tag: "MembershipChanged", index: epoch.index }, out)
    return state
  }
  if (!isSettled || (last?._tag === "StopSign" && isKnown(last.changes))) return refuse("NotReady")
  if (operator !== undefined || closing(state, log.last) !== undefined) return refuse("Busy")
  if (request._tag === "TransferLeadership") return onTransfer(state, role, from, id, request.to, out)
  const entry = stopSign(state, request.changes, request.id)
  if (typeof entry === "string") return refuse(entry)
  const draft = copy(state)
  const strangers = config.isAdmitting ? needed(config, state, role, entry) : []
  if (strangers.length === 0) {
    propose(config, draft, role, entry, { term, from, id }, out)
    return draft
  }
  // a quorum of the next configuration would need their promises, which they may not give yet: they become learners
  // first, and the client repeats its request
  answer(from, id, { _tag: "Refused", refusal: "NotReady" }, out)
  const unknown = strangers.filter((node) => !epoch.configuration.learners.includes(node))
  const invited = stopSign(state, unknown.map((id) => ({ _tag: "AddLearner", id })))
  if (unknown.length === 0 || typeof invited === "string") return state
  propose(config, draft, role, invited, { term, from: undefined, id: undefined }, out)
  return draft
}

/** The next voters that are not known to take part, if there is no quorum without them. */
const needed = <S, C, R>(
  config: Config<S, C, R>,
  { epoch, guests }: State<S, C, R>,
  { progress }: Leader,
  next: StopSign
): ReadonlyArray<NodeId> => {
  const isThere = (id: NodeId): boolean =>
    epoch.configuration.voters.includes(id) || guests.some(([guest]) => guest === id) ||
    progress.some(([peer, { mode }]) => peer === id && mode !== "silent")
  const { commit, elect } = taking(config, next)
  return [commit, elect].every((quorum) => Quorum.vote(quorum, isThere) === "Won")
    ? []
    : next.configuration.voters.filter((id) => !isThere(id))
}

/**
 * Handles the request of a node with a blank disk to take part. It may, from the first configuration on that names its
 * new disk. That configuration was decided after the old disk was lost, by a quorum without the node. Promises that the
 * node lost belong to earlier configurations.
 *
 * Any node of such a configuration answers. The leader proposes one for a returning member, and remembers other nodes
 * until an operator adds them.
 *
 * @internal
 */
export const onBlank = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  from: NodeId,
  message: Msg<"Hello">,
  out: Out<S, C, R>
): State<S, C, R> => {
  const { durable: { log, promised: term }, epoch, guests, isSettled, leader, nodes, operator, role } = state
  const { disk, node } = message
  if (epoch.changes.includes(nameOf([node, disk]))) {
    out.now.send(node, { _tag: "Welcome", disk, ballot: Ballots.first(epoch.number) })
    return state
  }
  if (role._tag !== "Leader") {
    if (leader !== undefined && from === node) out.now.send(leader, message)
    return state
  }
  const isKnown = guests.some(([guest, number]) => guest === node && number === disk)
  const draft = copy(state)
  if (!isKnown) draft.guests = [...guests.filter(([guest]) => guest !== node), [node, disk]]
  const isOpen = !isSettled || operator !== undefined || closing(state, log.last) !== undefined
  const entry = isOpen || !nodes.includes(node) ? undefined : stopSign(draft, [])
  if (typeof entry === "object") propose(config, draft, role, entry, { term, from: undefined, id: undefined }, out)
  else if (isKnown) return state
  return draft
}

/** The name of a disk among the changes of a configuration. */
const nameOf = ([node, disk]: Disks[number]): string => `${node} ${disk}`

/** The stop sign with the next configuration, or the reason why the change was refused. */
const stopSign = (
  { durable: { promised: term }, epoch, guests }: Pick<
    State<unknown, unknown, unknown>,
    "durable" | "epoch" | "guests"
  >,
  changes: ReadonlyArray<Change>,
  id?: string
): StopSign | Refusal => {
  const joint = Configuration.enterJoint(epoch.configuration, changes, false)
  const next = joint._tag === "Refused" ? joint : Configuration.leaveJoint(joint.configuration)
  if (next._tag === "Refused") return "NoVoters" // no other reason is possible here
  const { configuration } = next
  const members = Configuration.members(configuration)
  const isTooMany = members.length > Ballots.places
  if (isTooMany || epoch.number + 1 >= Ballots.configurations) return "TooMany"
  const admitted = guests.filter(([node]) => members.includes(node)).map(nameOf)
  const added = [...admitted, ...id === undefined ? [] : [id]].filter((name) => !epoch.changes.includes(name))
  return {
    _tag: "StopSign",
    term,
    configuration,
    changes: added.length === 0
      ? epoch.changes
      : [...epoch.changes, ...added].slice(-Math.max(remembered, added.length))
  }
}

const onTransfer = <S, C, R>(
  state: State<S, C, R>,
  role: Leader,
  from: NodeId | undefined,
  id: RequestId,
  wanted: NodeId | undefined,
  out: Out<S, C, R>
): State<S, C, R> => {
  const { durable: { promised: ballot }, elect, election, self } = state
  const voters = Quorum.members(elect)
  const [furthest] = role.progress.filter(([node]) => voters.includes(node)).toSorted(([, a], [, b]) =>
    b.match - a.match
  )
  const to = wanted ?? furthest?.[0]
  if (to === self) {
    answer(from, id, { _tag: "LeadershipTransferred" }, out)
    return state
  }
  if (to === undefined || !voters.includes(to)) {
    answer(from, id, { _tag: "Refused", refusal: "NotAVoter" }, out)
    return state
  }
  const draft = copy(state)
  draft.operator = { from, id, to, since: election.beat }
  out.now.send(to, { _tag: "Stand", ballot })
  return draft
}

/**
 * Handles the promise to another node that has started an election. It may be the requested successor.
 *
 * @internal
 */
export const handedOver = <S, C, R>(draft: Draft<S, C, R>, to: NodeId, out: Out<S, C, R>): void => {
  const { operator } = draft
  if (operator === undefined || operator.to !== to) return
  draft.operator = undefined
  answer(operator.from, operator.id, { _tag: "LeadershipTransferred" }, out)
}

/**
 * Runs at each beat. If the node that sends the entries of earlier configurations has stopped answering, another one
 * can be asked.
 *
 * @internal
 */
export const forgetSource = <S, C, R>(config: Config<S, C, R>, draft: Draft<S, C, R>): void => {
  const patience = Math.max(config.patience, config.sourcePatience ?? 0)
  if (draft.source !== undefined && draft.election.beat - draft.source.since > patience) draft.source = undefined
}

/**
 * Runs at each beat. Gives up on a successor that does not answer, and promotes a learner whose missing entries fit
 * into one message.
 *
 * @internal
 */
export const tend = <S, C, R>(config: Config<S, C, R>, draft: Draft<S, C, R>, out: Out<S, C, R>): void => {
  const { durable: { log, promised: term }, election: { beat }, epoch, operator, role } = draft
  forgetSource(config, draft)
  if (operator?.to !== undefined && beat - operator.since > config.patience) {
    draft.operator = undefined
    answer(operator.from, operator.id, { _tag: "Refused", refusal: "Abandoned" }, out)
  }
  const { promotable } = epoch.configuration
  if (promotable.length === 0 || role._tag !== "Leader" || !draft.isSettled || draft.operator !== undefined) return
  const ready = role.progress.find(([id, { match, mode }]) =>
    promotable.includes(id) && mode === "replicate" && log.last - match <= config.maxEntriesPerMessage
  )
  if (ready === undefined || closing(draft, log.last) !== undefined) return
  const entry = stopSign(draft, [{ _tag: "AddVoter", id: ready[0] }])
  if (typeof entry !== "string") propose(config, draft, role, entry, { term, from: undefined, id: undefined }, out)
}
