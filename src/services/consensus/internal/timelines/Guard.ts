/**
 * Keeps nodes from serving on two servers of one store, such as a promoted standby and its former primary, or a copy and its
 * original. Both accept commits, and neither shows what happens at the other. So the hosts tell each other about their servers.
 *
 * A higher timeline alone proves no failover: a copy for a test has one too. The proof is a host that has moved there
 * while it ran. So there are two cases:
 *
 * - A node that hears of such a failover treats its store as unreachable, and only asks it for its timeline. Usually the
 *   next answer comes from the new primary, and the node continues. If the former primary answers, the node refuses calls,
 *   and leaves a note there, which stops the other nodes of that server and later starts.
 * - Otherwise one side makes way by the rule in `sides.ts`. It leaves such a note too if that lasts, or if its server does not
 *   descend from the other one. Until the note is stored, `Evidence.ts` and `stragglers.ts` keep that knowledge.
 *
 * A host that starts on what may be a copy first asks at the addresses that the store lists. Until then it keeps apart from
 * the other nodes, because one of them may have its name. A running host that finds itself on another server commits nothing
 * there until the others have followed it or stopped (`Fence.ts`).
 */
import * as Effect from "effect/Effect"
import type { NodeId } from "../../../../core/NodeId.js"
import * as ObservedLog from "../../../../fibers/ObservedLog.js"
import type { Endpoint } from "../../../../network/Network.js"
import type { Address } from "../../../../network/TcpOptions.js"
import type { Timeline } from "../../../../postgres/timeline.js"
import { Evidence } from "./Evidence.js"
import { Fence } from "./Fence.js"
import { formerPrimary, twoServers, unchecked } from "./messages.js"
import * as Notes from "./notes.js"
import { isReplaced, isSameTimeline, makesWay, parseSide, type Side, standings } from "./sides.js"
import { listingStragglers, stragglersAt } from "./stragglers.js"

export type Addresses = ReadonlyArray<readonly [NodeId, Address]>

/** What one statement has shown of a server. */
export interface Sight extends Notes.Noted {
  readonly identity: number
  /** The hosts that the server lists, each with its last heartbeat there. */
  readonly hosts: () => ReadonlyArray<readonly [NodeId, number]>
  readonly addresses: () => Addresses
}

interface Port {
  readonly node: NodeId
  readonly isHost: boolean
  /** What an operator runs to lift the notes of a server. */
  readonly reset: string
  readonly tell: (to: NodeId, side: Side) => void
  /** Looks at the server before the next heartbeat, because the commits of this host or another one wait for that. */
  readonly hurry: () => void
  readonly directory: () => Endpoint<never>["directory"]
  /** Why another guard of this node refuses a server. This one then does too, so that both end up on the same server. */
  readonly veto?: (server: Timeline) => string | undefined
}

/** The hosts of the other server leave the list of members, so a node remembers this many of the hosts that it has seen. */
const maxRemembered = 1_024

/** A host is established after it has served for this many heartbeats, and idle after as many without a confirmed write. */
const settleBeats = 5

/** A host keeps apart for at least this many heartbeats, in which those that list it as a straggler reach it. */
const listenBeats = 2

/** What a host has said, or a server has shown, counts for this many heartbeats. */
const validBeats = 10

interface Observation extends Sight {
  readonly isFailover: boolean
  /** The server for which this one has made way, by a note that is stored or due. */
  readonly winner: Notes.Witnessed | undefined
  /** The timeline that has replaced this server according to its notes, or 0. */
  readonly replacement: number
  /** The number of the call that has returned the view. */
  readonly call: number
  readonly at: number
}

interface Report {
  readonly side: Side
  /** The last call that had begun when this node first heard of that server. */
  readonly call: number
  readonly at: number
}

/** Whether each server has answered after the other had started. That cannot happen if one is a restart of the other. */
const runsBeside = ({ call, side }: Report, last: Observation): boolean =>
  side.outlived === last.own.started && last.call > call

/** Whether a host serves this store on another server. `undefined` while it may only have missed a restart of this one. */
const isElsewhere = (report: Report, last: Observation): boolean | undefined => {
  const [{ side }, { own }] = [report, last]
  if (side.identity !== last.identity || side.started === own.started) return false
  if ((side.store === own.store && side.number !== own.number) || runsBeside(report, last)) return true
  return side.standing === standings.idle ? false : undefined
}

/** The report of an inquiry is kept under a name that no node can have, because the asker may have that of another node. */
const askerOf = ({ host, started }: Side): string => `\0${host}/${started}`
const isAsker = (name: string): boolean => name.startsWith("\0")

interface Rival {
  readonly report: Report
  readonly since: number
}

/** The heartbeats for which a rival has gone on writing since this node made way. */
const leadOf = ({ report, since }: Rival): number => report.at - report.side.silence - since

interface Inquiry {
  readonly address: Address
  isSettled: boolean
}

export class Guard {
  /** Why the node refuses calls. It is set when a server that the node must not use has answered. */
  problem: string | undefined = undefined
  /** Until its first round, a node serves nothing, and has no heartbeats that could end a rivalry. So its calls pass. */
  hasJoined = false
  private last: Observation | undefined
  /** The highest timeline to which a failover of another host has led. */
  private heard: Timeline | undefined = undefined
  /** The last server that this node has found fit to serve. A refused server says nothing about others, so it is never here. */
  private used: Timeline | undefined = undefined
  /** The server to which this node has moved from a lower timeline while it ran. */
  private followed: Timeline | undefined = undefined
  private evidence = new Evidence()
  /** True if this node has moved to a new database. It stops for the loss of its data, and must not bar later nodes. */
  private isReset = false
  /** The last heartbeat of each host, with the hosts that were seen longest ago first. */
  private readonly beats = new Map<NodeId, number>()
  private readonly reports = new Map<string, Report>()
  /** The nodes that this host asks while it keeps apart. */
  private readonly inquiries = new Map<NodeId, Inquiry>()
  /** The inquiries that are under way. */
  private readonly asking = new Set<string>()
  /** The hosts of the first view whose server is still unknown, with their heartbeats. A copy lists those of its original. */
  private unplaced = new Map<NodeId, number>()
  private readonly fence = new Fence()
  /** True if nothing but the fence can keep this host from serving. */
  private isFit = false
  /** The host for which this node makes way. */
  private rival: Rival | undefined = undefined
  private veto: string | undefined = undefined
  private calls = 0
  /** All times here count the heartbeats of this node, so that its own pause is held against nobody. */
  private now = 0
  private servingSince: number | undefined = undefined
  private opposedSince: number | undefined = undefined
  private wroteAt = -settleBeats - 1

  constructor(private readonly port: Port) {}

  receive(from: NodeId, side: Side): void {
    const isNews = this.reports.get(from)?.side.started !== side.started
    this.minding(() => this.record(from, side))
    if (side.wantsReply) this.tell(from, false)
    if (isNews && this.differsFrom(from)) this.port.hurry()
  }

  /** Runs a change that may lift the fence. The next look then records that this server is served. */
  private minding(change: () => void): void {
    const { isFenced } = this
    change()
    if (isFenced && !this.isFenced) this.port.hurry()
  }

  /** Answers an inquiry. */
  answer(question: string): string | undefined {
    const side = parseSide(question)
    if (side === undefined || this.last === undefined) return undefined
    const asker = askerOf(side)
    this.record(asker, side)
    return JSON.stringify(this.sideFor(asker, this.last))
  }

  private record(from: string, side: Side): void {
    const { calls, last, now, reports } = this
    if (last === undefined) return
    if (side.isFailover && isReplaced({ ...last.own, number: this.newestFor(last, [this.heard]) }, side)) {
      this.heard = side
    }
    this.evidence.hear(side)
    const before = reports.get(from)
    if (before !== undefined || reports.size < maxRemembered) {
      reports.set(from, { side, at: now, call: before?.side.started === side.started ? before.call : calls })
    }
    this.judge(last)
  }

  /** True while this host must take no actors, because that one may serve them on another server. */
  awaits(node: NodeId): boolean {
    return this.rival !== undefined || this.unplaced.has(node)
  }

  /** Whether a node has last reported another server. A call that passed between the two could be committed on both. */
  differsFrom(node: NodeId): boolean {
    const side = this.reports.get(node)?.side
    return side !== undefined && side.identity === this.last?.identity && side.started !== this.last.own.started
  }

  /** True if the node has made way for longer than a failover needs to reach all hosts. */
  get hasMadeWay(): boolean {
    return this.opposedSince !== undefined && this.now - this.opposedSince > settleBeats
  }

  /** True while a host that starts or has moved does not know whether others serve on another server. */
  get isPlacing(): boolean {
    return this.isStarting || this.isFenced
  }

  private get isStarting(): boolean {
    return this.unplaced.size > 0 || this.isInquiring
  }

  /** True while this host must not commit. A host that reports another server may only have missed a restart, so it gets time. */
  get isFenced(): boolean {
    if (!this.port.isHost || !this.hasJoined || this.servingSince !== undefined) return false
    return this.fence.awaited.size > 0 ||
      this.contenders.some(([, { side }]) => !this.isFit || side.standing !== standings.idle)
  }

  /** The hosts that have lately reported another server, unless that one has recorded its refusal. */
  private get contenders(): ReadonlyArray<readonly [NodeId, Report]> {
    return ([...this.reports] as Array<[NodeId, Report]>).filter(([node, { at, side }]) =>
      this.differsFrom(node) && side.address !== null && !side.isRefused && this.now - at < settleBeats
    )
  }

  private get isInquiring(): boolean {
    if (!this.keepsApart) return false
    return this.now <= listenBeats || this.port.directory()?.hasTwin() === true ||
      [...this.inquiries.values()].some(({ isSettled }) => !isSettled)
  }

  /** True while this host must neither serve nor connect to others under its name. */
  get keepsApart(): boolean {
    return this.inquiries.size > 0
  }

  problemAt(server: Timeline): string | undefined {
    return this.last?.own.started === server.started ? this.problem : undefined
  }

  /** Tells the hosts that have written no heartbeat to this node's server since the last call. They may use another one. */
  beat(): void {
    const { last } = this
    if (last === undefined) return
    this.minding(() => {
      this.now++
      this.judge(last)
    })
    this.inquire(last)
    const present = new Set<NodeId>()
    for (const [node, beat] of last.hosts()) {
      if (this.beats.has(node) && this.beats.get(node) !== beat) present.add(node)
      this.beats.delete(node)
      this.beats.set(node, beat)
    }
    for (const node of this.beats.keys()) {
      if (this.beats.size > maxRemembered) this.beats.delete(node)
      else if (!present.has(node) || this.differsFrom(node)) this.tell(node)
    }
    for (const node of this.fence.awaited.keys()) this.tell(node)
    // a host that began on another server after the two had parted is in no list of this one
    for (const node of this.port.directory()?.connected() ?? []) {
      if (!this.beats.has(node) && (!this.reports.has(node) || this.differsFrom(node))) this.tell(node)
    }
  }

  private tell(node: NodeId, wantsReply = true): void {
    const { last, port } = this
    if (last !== undefined && node !== port.node) port.tell(node, { ...this.sideFor(node, last), wantsReply })
  }

  private inquire(last: Observation): void {
    for (const [node, inquiry] of this.inquiries) {
      if (inquiry.isSettled && last.winner !== undefined) continue
      this.ask(node, inquiry.address, last, () => inquiry.isSettled ||= !this.reports.has(node))
    }
    if (this.servingSince === undefined) return
    for (const [node, address] of stragglersAt(last)) {
      this.tell(node)
      this.ask(node, address, last)
    }
  }

  private ask(node: NodeId, address: Address, last: Observation, onSilence?: () => void): void {
    const [directory, key] = [this.port.directory(), `${node} ${address.host} ${address.port}`]
    if (directory === undefined || this.asking.has(key)) return
    this.asking.add(key)
    directory.inquire(node, address, JSON.stringify(this.sideFor(node, last)), (answer) => {
      this.asking.delete(key)
      const side = parseSide(answer)
      this.minding(() => side === undefined ? onSilence?.() : this.record(node, side))
    })
  }

  /** A node that is no host tells of no failover, so that a tool which looks at a promoted copy stops no host. */
  private sideFor(node: string, last: Observation): Side {
    const report = this.reports.get(node)
    const outlived = report !== undefined && last.call > report.call ? report.side.started : 0
    const isFailover = this.port.isHost && last.isFailover && last.winner === undefined
    return { ...this.sideOf(last), isFailover, outlived, echo: report?.side.ticket ?? 0 }
  }

  private sideOf(last: Observation): Side {
    const [{ now, port, servingSince: since }, { identity, isFailover, own }] = [this, last]
    const lostTo = Notes.winnerAt(last, isFailover)?.started ?? 0
    const resting = this.isFit ? "waiting" : "idle"
    return {
      ...own,
      identity,
      isFailover,
      host: port.node,
      address: port.isHost ? port.directory()?.address ?? { host: "", port: 0 } : null,
      standing: standings[since === undefined ? resting : now - since < settleBeats ? "fresh" : "established"],
      isAccepted: port.isHost && Notes.isAccepted(last),
      isOpposed: !this.isUnopposed,
      isVetoed: this.veto !== undefined,
      isRefused: lostTo !== 0 || last.replacement > own.number,
      lostTo,
      silence: now - this.wroteAt,
      outlived: 0,
      ticket: this.fence.ticket,
      echo: 0,
      wantsReply: false
    }
  }

  /** Decides whether this node makes way, and whether it counts as serving. */
  private judge(last: Observation): void {
    const { inquiries, now, reports, unplaced } = this
    for (const [node, report] of reports) if (now - report.at > validBeats) reports.delete(node)
    const isPlaced = (node: NodeId) => {
      const report = reports.get(node)
      return report && isElsewhere(report, last) !== undefined
    }
    for (const node of unplaced.keys()) if (isPlaced(node)) unplaced.delete(node)
    for (const [node, inquiry] of inquiries) {
      inquiry.isSettled = isPlaced(node) ?? (inquiry.isSettled || now > settleBeats || Notes.isAccepted(last))
    }
    const report = [...reports.values()].find((one) => isElsewhere(one, last) && makesWay(this.sideOf(last), one.side))
    this.rival = report && { report, since: this.rival?.since ?? now }
    if (this.port.isHost && last.winner === undefined && !this.isReset) this.gatherEvidence(last)
    const { isUnopposed } = this
    if (!this.isInquiring && isUnopposed) inquiries.clear()
    this.opposedSince = isUnopposed ? undefined : this.opposedSince ?? now
    const { fence, isFit: wasFit, port } = this
    this.isFit = port.isHost && this.hasJoined && !this.isStarting && isUnopposed && now - this.wroteAt <= settleBeats
    // others may rely on having heard that this host is idle
    const isBack = this.isFit && !wasFit
    if (isBack) fence.raise(this.contenders.map(([node]) => node).filter((node) => !isAsker(node)), now + settleBeats)
    fence.lower({ ...last.own, identity: last.identity }, now, (node) => reports.get(node)?.side)
    if (!this.isFit || fence.awaited.size > 0) this.servingSince = undefined
    else if (!this.isFenced) this.servingSince ??= now
    if (isBack) { for (const node of fence.awaited.keys()) this.tell(node) }
  }

  private gatherEvidence(last: Observation): void {
    const { evidence, rival } = this
    for (const { side } of this.reports.values()) {
      if (side.started === last.own.started || side.identity !== last.identity) continue
      // the other server has its commits even if it is down now
      const isLate = this.servingSince === undefined && !Notes.isAccepted(last)
      if (side.isAccepted && !side.isOpposed && (isLate || makesWay(this.sideOf(last), side))) {
        evidence.addServed(last, side, this.calls)
      }
    }
    // A short rivalry proves nothing: a former primary may be about to stop.
    if (rival !== undefined && leadOf(rival) > settleBeats && runsBeside(rival.report, last)) {
      evidence.addDefeat(last.own, rival.report.side)
    }
  }

  private get isUnopposed(): boolean {
    return this.rival === undefined && this.obstacle === undefined
  }

  /** The highest timeline that this node knows for the store of a server. */
  private newestFor({ own }: Sight, known = [this.heard, this.used]): number {
    return known.reduce((most, one) => one?.store === own.store ? Math.max(most, one.number) : most, own.number)
  }

  /** Why the node must not use its server now. */
  get obstacle(): string | undefined {
    return this.refusal(this.rival) ?? (this.hasJoined && this.evidence.isOpen ? unchecked : undefined)
  }

  private refusal(rival: Rival | undefined): string | undefined {
    const { hasJoined, last, port } = this
    if (last === undefined) return undefined
    const newest = Math.max(this.newestFor(last), last.replacement)
    if (newest > last.own.number) return formerPrimary(last.own, newest, port.reset)
    const other = last.winner ?? (hasJoined ? rival?.report.side : undefined)
    if (other !== undefined) return twoServers({ ...last.own, host: port.node }, other, port.reset)
    return hasJoined ? this.veto : undefined
  }

  /** Call it when the server has confirmed a write, with the notes among it. Only writes give a host its standing. */
  onWrite(server: Timeline, written: ReadonlyArray<Notes.Note> = []): void {
    const { last: before } = this
    if (before?.own.started !== server.started) return
    this.wroteAt = this.now
    const notes = new Map(before.notes)
    for (const [key, value] of written) if (value !== undefined) notes.set(key, value)
    const [last, wasIdle] = [this.last = { ...before, notes }, this.servingSince === undefined]
    this.judge(last)
    if (this.servingSince === undefined || (!wasIdle && Notes.isAccepted(before) === Notes.isAccepted(last))) return
    // the hosts of another server must know of this one before theirs returns
    for (const node of this.beats.keys()) if (this.differsFrom(node)) this.tell(node)
    this.inquire(last)
  }

  /** Returns the number of a statement that is about to look at the server. */
  begin(): number {
    return ++this.calls
  }

  /** Returns the notes to write. If that fails, the next call returns them again. */
  observe(sight: Sight | undefined, call: number): ReadonlyArray<Notes.Note> {
    const { last: before, now } = this
    if (sight === undefined) {
      // one failed lookup must not lift the guard, but a server that never tells must not stop the node for good
      if (before !== undefined && now - before.at > validBeats) {
        this.last = this.heard = this.used = undefined
        this.problem = this.rival = this.opposedSince = undefined
        this.evidence = new Evidence()
        this.unplaced.clear()
        this.fence.awaited.clear()
        this.reports.clear()
        this.inquiries.clear()
      }
      return []
    }
    const { notes, own } = sight
    const hasMoved = before !== undefined && before.own.started !== own.started
    if (hasMoved) this.onMove(before, sight)
    if (this.used !== undefined && isReplaced(this.used, own)) this.followed = own
    const hasFollowed = this.followed !== undefined && isSameTimeline(this.followed, own)
    const isFailover = hasFollowed || Notes.recordsFailover(sight)
    const proven = this.evidence.against(sight, call)
    // of two promoted standbys the state machines may choose this one, and an early note would leave neither in use
    const due = hasFollowed && !this.hasMadeWay ? [] : proven
    const winner = Notes.winnerAt({ own, notes: new Map([...notes, ...due]) }, isFailover)
    const replacement = notes.get(Notes.replacedKeyOf(own)) ?? 0
    const last = this.last = { ...sight, isFailover, winner, replacement, call, at: now }
    this.veto = this.port.veto?.(own)
    const isFirst = before === undefined && this.port.isHost
    this.place(sight, isFirst && (own.number > 1 || Notes.mayBeCopy(sight)))
    if (isFirst && this.now === 0 && Notes.mayBeCopy(sight)) this.keepApart(last)
    else if (isFirst && notes.size > 0) this.askUnlisted(last)
    this.judge(last)
    // this cannot wait for the next heartbeat, because the node stops if the new primary lacks one of its commits
    const told = hasMoved ? new Set([...this.beats.keys(), ...this.fence.awaited.keys()]) : this.unplaced
    for (const node of told.keys()) this.tell(node)
    // while the rival writes nothing, its server may just have failed, so calls only wait
    this.problem = this.refusal(this.rival && leadOf(this.rival) > 1 ? this.rival : undefined)
    this.noteUse(last)
    const newest = this.newestFor(last)
    if (newest > Math.max(own.number, replacement)) return [[Notes.replacedKeyOf(own), newest], ...due]
    if (winner !== undefined) return due
    return this.port.isHost ? this.notesFor(last, hasFollowed) : []
  }

  /** The new server may be an old copy, which does not list the hosts that this one must wait for. */
  private onMove(from: Observation, to: Sight): void {
    const { node, isHost } = this.port
    this.isReset = Notes.isUnrelated(from, to)
    if (this.isReset) this.evidence = new Evidence()
    this.rival = undefined
    if (!isHost) return
    const listed = from.hosts().map(([other]) => other)
    const heard = [...this.reports].flatMap(([name, { side }]) => side.address === null ? [] : [name as NodeId])
    this.fence.raise([...listed, ...heard].filter((one) => one !== node && !isAsker(one)), this.now + settleBeats)
  }

  private noteUse(last: Observation): void {
    if (last.winner !== undefined || (this.rival !== undefined && this.problem !== undefined)) {
      if (this.used !== undefined && isSameTimeline(this.used, last.own)) this.used = undefined
    } else if (this.isUnopposed && !this.isPlacing) {
      // a node that is no host asks nobody, so it relies on the verdict of hosts if the store has any
      if (this.port.isHost || Notes.isAccepted(last) || Notes.runsAt(last).length === 0) this.used = last.own
    }
  }

  private keepApart(last: Observation): void {
    const configured = this.port.directory()?.configured()
    if (configured === undefined) return
    const known = [...configured, ...last.addresses(), ...Notes.formerAddresses(last)]
    for (const [node, address] of known.slice(-maxRemembered)) {
      this.inquiries.set(node, { address, isSettled: false })
    }
    this.inquire(last)
  }

  /** A peer in the settings that this server does not list may serve on another one. */
  private askUnlisted(last: Observation): void {
    const { fence, now, port } = this
    const listed = new Set(last.hosts().map(([node]) => node))
    const unlisted = port.directory()?.configured().filter(([node]) => !listed.has(node)) ?? []
    fence.raise(unlisted.map(([node]) => node), now + settleBeats)
    for (const [node, address] of unlisted) this.ask(node, address, last, () => fence.awaited.delete(node))
  }

  /** A host that never answers writes a heartbeat here or is removed as lost. */
  private place({ hosts }: Sight, isFirst: boolean): void {
    const { port, unplaced } = this
    if (!isFirst && unplaced.size === 0) return
    this.unplaced = new Map(
      hosts().filter(([node, beat]) => isFirst ? node !== port.node : unplaced.get(node) === beat)
    )
  }

  /** Logs the problem if it is no longer the one from `before`. */
  logChange(subject: string, before: string | undefined): Effect.Effect<void> {
    if (this.problem === before) return Effect.void
    return this.problem === undefined
      ? Effect.logInfo(`${subject}: this node serves again: no other server of PostgreSQL has priority over its own`)
      : ObservedLog.error(`${subject}: ${this.problem}`)
  }

  private notesFor(last: Observation, hasFollowed: boolean): ReadonlyArray<Notes.Note> {
    const { node } = this.port
    if (this.isUnopposed && (hasFollowed || !this.isPlacing)) {
      const sides = [...this.reports.values()].map(({ side }) => side).filter((one) => one.identity === last.identity)
      return [...Notes.accepting(last, last.isFailover), ...listingStragglers(last, node, sides)]
    }
    // this host replaces the address of its name in the store, and its next start must ask there again
    const address = this.inquiries.get(node)?.address
    const note = address && Notes.addressNote(node, address)
    return note === undefined || last.notes.has(note[0]) || Notes.isAccepted(last) ? [] : [note]
  }
}
