/**
 * Decides whether a node may serve while a peer has other data under the name of the same cluster. That happens when a
 * backup is restored at several nodes, or when several nodes have begun alone. Such clusters are no members of each
 * other, so consensus never compares them, and each would serve its own balance. This file is pure; `rivals.ts` runs it.
 *
 * ```
 * a peer declares another history   -> record a meeting           the node stops serving
 * a peer of our history has one     -> take it over               so the whole cluster stops
 * the rival is blank, or is ours    -> the meeting is over
 * an operator gives the token       -> `kept` exceeds `keptThere` this side serves, and the other has no token
 * ```
 * Each number of a meeting only grows, and nodes merge two copies by taking the greater one. They therefore agree
 * whatever is lost or repeated, and a node that was down cannot bring back a meeting that is over.
 *
 * A rival whose layers are composed by hand knows none of this, and keeps serving. While it is connected, no token
 * counts, and an earlier decision for this side is void.
 *
 * Guarantee: of two nodes that reach each other and have different histories, at most one serves, if one of them runs
 * these rules.
 * Non-goals: to choose the right history, and to notice a rival that no node reaches.
 */
import { acceptance, foreignData } from "../../node/internal/identity/policy.js"
import { areApart, type History } from "../../node/internal/identity/rules.js"
import type { Meeting, Rivals, Standing } from "../../services/consensus/internal/replica/members/nodeDeclaration.js"

/** What a node that is connected says of itself. */
export interface Peer {
  readonly node: string
  /** `undefined` if it has no data of this machine, or has not opened them yet. */
  readonly historyOf: (machine: string) => History | undefined
  /** `undefined` if it runs on a bare `Consensus`, which declares only histories. */
  readonly rivals: Rivals | undefined
}

export interface View {
  readonly self: string
  readonly historyOf: Peer["historyOf"]
  readonly standings: ReadonlyArray<Standing>
  readonly peers: ReadonlyArray<Peer>
  /** The tokens that an operator has given to this process. */
  readonly tokens: ReadonlyArray<string>
  /** True until the peers that run have had the time to connect to this process. */
  readonly isStarting?: boolean
}

type Meetings = ReadonlyArray<Meeting>

/** A declaration must stay small. Beyond this number, the meetings that stop nothing are forgotten first. */
const mostMeetings = 128

/** An empty history is that of old data, of which nothing is known. */
const areOne = (one: History = [], other: History = []): boolean => one.some((number) => other.includes(number))

const isOpen = ({ generation }: Meeting): boolean => generation % 2 === 1

const stops = (meeting: Meeting): boolean => isOpen(meeting) && meeting.kept <= meeting.keptThere

/** A side that knows that the other one was kept has no token. If both were kept, the operator decides again. */
const mayBeKept = (meeting: Meeting): boolean => stops(meeting) && meeting.kept === meeting.keptThere

/** It names both histories and the round, so a token that stays in the environment decides nothing else. */
const tokenOf = ({ history, kept, own }: Meeting): string =>
  `keep-${own[0]?.toString(36)}-over-${history[0]?.toString(36)}-${kept + 1}`

const keyOf = ({ history, machine, node, own }: Meeting): string => JSON.stringify([machine, node, own, history])

const areWithOneRival = (one: Meeting, other: Meeting): boolean =>
  one.machine === other.machine && areOne(one.history, other.history)

/** The latest round in which an operator has kept the history of a peer against this one. */
const keptAt = ({ rivals }: Peer, { history, machine, own }: Pick<Meeting, "history" | "machine" | "own">): number =>
  Math.max(
    0,
    ...(rivals?.meetings ?? [])
      .filter((theirs) => theirs.machine === machine && areOne(theirs.own, history) && areOne(theirs.history, own))
      .map(({ kept }) => kept)
  )

/**
 * Whether a peer with another history must stop this node. A member that runs on a wrong folder must not stop a healthy
 * majority, so a member counts only if it could serve, and will not stop by itself.
 */
const isRival = (peer: Peer, self: string, own: Standing, isKeptThere: boolean): boolean => {
  // a replica that still catches up knows only the members of the past
  if (!own.members.includes(self)) return false
  const theirs = peer.rivals?.standings.find(({ machine }) => machine === own.machine)
  if (peer.rivals !== undefined && theirs === undefined) return false // its replica has stopped, or is still starting
  if (!own.members.includes(peer.node)) return true
  if (theirs?.hasLeader !== true) return false
  if (isKeptThere) return true
  const haltsAlone = theirs.members.length <= 1 // see `Separation`
  const takesUsForRival = peer.rivals?.peers.includes(self) === true && !theirs.members.includes(self)
  return !haltsAlone && !takesUsForRival
}

/** Takes over the meetings of the peers that have the same history, and drops those of data that are gone. */
const merged = (known: Meetings, { historyOf, peers }: View): Meetings => {
  const told = peers.flatMap(({ rivals }) => rivals?.meetings ?? [])
  const all = new Map<string, Meeting>()
  for (
    const meeting of [
      ...known.filter(({ machine, own }) => !areApart(own, historyOf(machine) ?? [])),
      ...told.filter(({ machine, own }) => areOne(own, historyOf(machine)))
    ]
  ) {
    const before = all.get(keyOf(meeting)) ?? meeting
    all.set(keyOf(meeting), {
      ...before,
      generation: Math.max(before.generation, meeting.generation),
      kept: Math.max(before.kept, meeting.kept),
      keptThere: Math.max(before.keptThere, meeting.keptThere)
    })
  }
  return [...all.values()]
}

/** Opens a meeting for each machine in which this peer is a rival. */
const opened = (known: Meetings, peer: Peer, { historyOf, self, standings }: View): Meetings =>
  standings.reduce((meetings, standing) => {
    const { machine } = standing
    const [own, history] = [historyOf(machine) ?? [], peer.historyOf(machine) ?? []]
    if (!areApart(own, history)) return meetings
    const met = { machine, node: peer.node, own, history, generation: 1, kept: 0, keptThere: 0 }
    if (!isRival(peer, self, standing, keptAt(peer, met) > 0)) return meetings
    const isSame = (meeting: Meeting) => meeting.node === peer.node && areWithOneRival(meeting, met)
    return meetings.some(isSame)
      ? meetings.map((one) => isSame(one) && !isOpen(one) ? { ...one, generation: one.generation + 1 } : one)
      : [...meetings, met]
  }, known)

/** Ends a meeting whose rival has given up its data. A missing history alone may be that of a node that is starting. */
const closed = (meeting: Meeting, { peers }: View): Meeting => {
  const { generation, machine, node, own } = meeting
  const peer = peers.find((one) => one.node === node)
  if (peer === undefined || !isOpen(meeting)) return meeting
  const history = peer.historyOf(machine)
  const isBlank = history === undefined && peer.rivals?.standings.some((one) => one.machine === machine) === true
  return isBlank || areOne(history, own) ? { ...meeting, generation: generation + 1 } : meeting
}

/** Notes whether a rival follows these rules, while it is connected. */
const withConduct = (meeting: Meeting, { peers }: View): Meeting => {
  const peer = peers.find(({ node }) => node === meeting.node)
  if (peer === undefined || !areOne(peer.historyOf(meeting.machine), meeting.history)) return meeting
  return { ...meeting, neverStops: peer.rivals === undefined }
}

/** Whether a connected node serves the other history, whatever this side decides. */
const isDefied = (meeting: Meeting, peers: View["peers"]): boolean =>
  isOpen(meeting) &&
  peers.some((peer) => peer.rivals === undefined && areOne(peer.historyOf(meeting.machine), meeting.history))

/** A decision concerns a history, so it holds for each node that has it. */
const withDecisions = (meetings: Meetings, peers: View["peers"]): Meetings =>
  meetings.map((meeting) => {
    const alike = meetings.filter((other) => areWithOneRival(meeting, other))
    const kept = Math.max(...alike.map((one) => one.kept))
    const heard = [...alike.map(({ keptThere }) => keptThere), ...peers.map((peer) => keptAt(peer, meeting))]
    // A side that cannot stop counts as kept too. The members that do not reach it then also stop again.
    return { ...meeting, kept, keptThere: Math.max(...heard, isDefied(meeting, peers) ? kept : 0) }
  })

/** Whether a token for one meeting also decides another: the other machines of the same rival go with it. */
const decides = (chosen: Meeting, other: Meeting): boolean =>
  areWithOneRival(chosen, other) || (chosen.node === other.node && chosen.machine !== other.machine)

const withTokens = (meetings: Meetings, tokens: View["tokens"]): Meetings => {
  const chosen = meetings.filter((meeting) => mayBeKept(meeting) && tokens.includes(tokenOf(meeting)))
  return meetings.map((meeting) =>
    mayBeKept(meeting) && chosen.some((one) => decides(one, meeting)) ? { ...meeting, kept: meeting.kept + 1 } : meeting
  )
}

const bounded = (meetings: Meetings): Meetings => {
  const rank = (meeting: Meeting) => stops(meeting) ? 0 : isOpen(meeting) ? 1 : 2
  return meetings.length <= mostMeetings
    ? meetings
    : meetings.toSorted((a, b) => rank(a) - rank(b)).slice(0, mostMeetings)
}

/** Returns what a node knows after a look at its peers. */
export const advance = (known: Meetings, view: View): Meetings => {
  const { isStarting = false, peers, tokens } = view
  const seen = peers.reduce((meetings, peer) => opened(meetings, peer, view), merged(known, view))
  const decided = withDecisions(seen.map((meeting) => closed(withConduct(meeting, view), view)), peers)
  // a token arrives with a restart, and so before the connection that would show that the rival still runs
  const mayStillServe = decided.some((meeting) =>
    isDefied(meeting, peers) || (isStarting && stops(meeting) && meeting.neverStops === true)
  )
  return bounded(withDecisions(withTokens(decided, mayStillServe ? [] : tokens), peers))
}

const namesIn = (meetings: Meetings): ReadonlyArray<string> => [...new Set(meetings.map(({ node }) => node))].sort()

const ofGivingUp = "move the folders away, and start the nodes with empty ones and SYNOD_JOIN=true. Keep the " +
  "folders, because they may have writes that the other side lacks"

/** Returns the cause and the ways forward if the node must not serve. */
export const problemOf = (meetings: Meetings, peers: View["peers"]): string | undefined => {
  const stopping = meetings.filter(stops)
  if (stopping.length === 0) return undefined
  const cause = `${foreignData(namesIn(stopping))}, so this node serves nothing`
  const lost = stopping.filter((meeting) => !mayBeKept(meeting))
  if (lost.length > 0) {
    return `${cause}. An operator has kept the data of ${namesIn(lost).join(", ")}. On this side, ${ofGivingUp}`
  }
  const defiant = stopping.filter((meeting) => meeting.neverStops === true || isDefied(meeting, peers))
  const ofDefiant = defiant.length === 0 ?
    "" :
    ` The side of ${namesIn(defiant).join(", ")} has layers composed by hand, and does not stop ` +
    "by itself, so stop all its nodes first."
  const choice = `Choose the side whose data stay. On the other side, ${ofGivingUp}`
  if (defiant.some((meeting) => isDefied(meeting, peers))) {
    return `${cause}.${ofDefiant} Until then, this node ignores ${acceptance}. ${choice}`
  }
  const needed = stopping.reduce<Meetings>(
    (chosen, meeting) => chosen.some((one) => decides(one, meeting)) ? chosen : [...chosen, meeting],
    []
  )
  const twice = stopping.some(({ kept }) => kept > 0) ? " Both sides have been kept, so decide again." : ""
  return `${cause}.${
    ofDefiant || twice
  } ${choice}. To let this side serve before that, start one of its nodes once with ` +
    `${acceptance}=${needed.map(tokenOf).join()}`
}
