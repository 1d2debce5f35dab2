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
 * - Otherwise one side makes way by the rule in `sides.ts`. If that lasts, it leaves such a note too.
 *
 * A host that starts on what may be a copy first asks at the addresses that the store lists. Until then it keeps apart from
 * the other nodes, because one of them may have its name.
 */
import * as Effect from "effect/Effect"
import type { NodeId } from "../../../core/NodeId.js"
import type { Endpoint } from "../../../network/Network.js"
import type { Address } from "../../../network/TcpOptions.js"
import type { Timeline } from "../../../postgres/timeline.js"
import * as Notes from "./notes.js"
import { makesWay, parseSide, type Side, standings } from "./sides.js"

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
  readonly directory: () => Endpoint<never>["directory"]
  /** Why another guard of this node refuses a server. This one then does too, so that both end up on the same server. */
  readonly veto?: (server: Timeline) => string | undefined
}

/** Whether the server on the timeline `own` has been replaced by the one on `other`. */
export const isReplaced = (own: Timeline, other: Timeline): boolean =>
  other.store === own.store && other.number > own.number

const problemOf = (own: Timeline, newest: Timeline, reset: string): string =>
  `this node uses a former primary of PostgreSQL: its server is on timeline ${own.number}, and a standby has been ` +
  `promoted to timeline ${newest.number}. Point the node at the new primary, and stop the former one. To keep the data ` +
  `of the former primary instead, stop all nodes and the promoted server, and run \`${reset}\` on the former one`

const rivalryOf = (own: Timeline, node: string, other: Timeline): string =>
  `the host ${node} serves this store on another server of PostgreSQL, on timeline ${other.number}. The server of this ` +
  `node is on timeline ${own.number}, and the node serves nothing while that host does. If one server is a copy, ` +
  "isolate it: give its nodes another SYNOD_SECRET. After a failover, stop the former primary and any other promoted " +
  "standby, or point their hosts at the new primary"

const defeatOf = (own: Timeline, reset: string): string =>
  "hosts have served this store on another server of PostgreSQL, so the server of this node, on timeline " +
  `${own.number}, may lack their commits. Point the node at that server. To serve these data instead, stop the nodes ` +
  `of both servers, or for a copy stop its nodes and give them another SYNOD_SECRET. Then run \`${reset}\` on this server`

/** The hosts of the other server leave the list of members, so a node remembers this many of the hosts that it has seen. */
const maxRemembered = 1_024

/** A host is established after it has served for this many heartbeats, and idle after as many without an answer. */
const settleBeats = 5

/** What a host has said, or a server has shown, counts for this many heartbeats. */
const validBeats = 10

interface Observation extends Sight {
  readonly isFailover: boolean
  /** Whether a note says that the server has made way for another one. */
  readonly hasLost: boolean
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

interface Inquiry {
  readonly address: Address
  isUnderWay: boolean
  isSettled: boolean
}

export class Guard {
  /** Why the node refuses calls. It is set when a server that the node must not use has answered. */
  problem: string | undefined = undefined
  /** Until its first round, a node serves nothing, and has no heartbeats that could end a rivalry. So its calls pass. */
  hasJoined = false
  private last: Observation | undefined
  /** The highest timeline of this store that the node has used, or to which a failover has led. */
  private newest: Timeline | undefined = undefined
  /** The timeline to which this node has moved while it ran. */
  private followed = 0
  /** The last heartbeat of each host, with the hosts that were seen longest ago first. */
  private readonly beats = new Map<NodeId, number>()
  private readonly reports = new Map<string, Report>()
  /** The nodes that this host asks while it keeps apart. */
  private readonly inquiries = new Map<NodeId, Inquiry>()
  /** The hosts of the first view whose server is still unknown, with their heartbeats. A copy lists those of its original. */
  private unplaced = new Map<NodeId, number>()
  /** The host for which this node makes way. */
  private rival: { readonly node: string; readonly report: Report; readonly since: number } | undefined = undefined
  private veto: string | undefined = undefined
  private calls = 0
  /** All times here count the heartbeats of this node, so that its own pause is held against nobody. */
  private now = 0
  private servingSince: number | undefined = undefined

  constructor(private readonly port: Port) {}

  receive(from: NodeId, side: Side): void {
    this.record(from, side)
    if (this.port.isHost && side.wantsReply) this.tell(from, false)
  }

  /** Answers a host that keeps apart. It gives no name, so its report is kept under one that no node can have. */
  answer(question: string): string | undefined {
    const side = parseSide(question)
    if (side === undefined || this.last === undefined) return undefined
    const asker = `\0${side.started}`
    this.record(asker, side)
    return JSON.stringify(this.sideFor(asker, this.last))
  }

  private record(from: string, side: Side): void {
    const { calls, last, now, reports } = this
    if (last === undefined) return
    if (side.isFailover) this.hear(side)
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

  /** True while the server of a host of the first view is unknown. */
  get isPlacing(): boolean {
    return this.unplaced.size > 0 || this.isInquiring
  }

  private get isInquiring(): boolean {
    return this.keepsApart && [...this.inquiries.values()].some(({ isSettled }) => !isSettled)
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
    if (this.last === undefined) return
    this.now++
    this.judge(this.last)
    this.inquire(this.last)
    const present = new Set<NodeId>()
    for (const [node, beat] of this.last.hosts()) {
      if (this.beats.has(node) && this.beats.get(node) !== beat) present.add(node)
      this.beats.delete(node)
      this.beats.set(node, beat)
    }
    for (const node of this.beats.keys()) {
      if (this.beats.size > maxRemembered) this.beats.delete(node)
      else if (!present.has(node)) this.tell(node)
    }
  }

  private tell(node: NodeId, wantsReply = true): void {
    const { last, port } = this
    if (last !== undefined && node !== port.node) port.tell(node, { ...this.sideFor(node, last), wantsReply })
  }

  private inquire(last: Observation): void {
    for (const [node, inquiry] of this.inquiries) {
      if (inquiry.isUnderWay || (inquiry.isSettled && last.hasLost)) continue
      inquiry.isUnderWay = true
      this.port.directory()?.inquire(node, inquiry.address, JSON.stringify(this.sideFor(node, last)), (answer) => {
        inquiry.isUnderWay = false
        const side = parseSide(answer)
        if (side !== undefined) this.record(node, side)
        else if (!this.reports.has(node)) inquiry.isSettled = true
      })
    }
  }

  /** A node that is no host tells of no failover, so that a tool which looks at a promoted copy stops no host. */
  private sideFor(node: string, last: Observation): Side {
    const report = this.reports.get(node)
    const outlived = report !== undefined && last.call > report.call ? report.side.started : 0
    return { ...this.sideOf(last), isFailover: this.port.isHost && last.isFailover, outlived }
  }

  private sideOf({ at, identity, isFailover, own }: Observation): Side {
    const { now, servingSince: since } = this
    const standing = standings[since === undefined ? "idle" : now - since < settleBeats ? "fresh" : "established"]
    return { ...own, identity, isFailover, standing, silence: now - at, outlived: 0, wantsReply: false }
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
    const rival = [...reports].find(([, one]) => isElsewhere(one, last) && makesWay(this.sideOf(last), one.side))
    this.rival = rival && { node: rival[0], report: rival[1], since: this.rival?.since ?? now }
    if (!this.isInquiring && this.isUnopposed) inquiries.clear()
    const serves = this.port.isHost && this.hasJoined && !this.isPlacing && this.isUnopposed &&
      now - last.at <= settleBeats
    this.servingSince = serves ? this.servingSince ?? now : undefined
  }

  private get isUnopposed(): boolean {
    return this.rival === undefined && this.obstacle === undefined
  }

  private hear(other: Timeline): void {
    if (this.newest !== undefined && isReplaced(this.newest, other)) this.newest = other
  }

  /** Why the node must not use its server now. */
  get obstacle(): string | undefined {
    const { last, newest, port, rival } = this
    if (last === undefined) return undefined
    if (newest && isReplaced(last.own, newest)) return problemOf(last.own, newest, port.reset)
    if (last.hasLost) return defeatOf(last.own, port.reset)
    if (!this.hasJoined) return undefined
    return rival ? rivalryOf(last.own, rival.node, rival.report.side) : this.veto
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
        this.last =
          this.newest =
          this.problem =
          this.rival =
            undefined
        this.unplaced.clear()
        this.inquiries.clear()
      }
      return []
    }
    const { notes, own } = sight
    const recorded = notes.get(Notes.replacedKeyOf(own)) ?? 0
    if (this.newest?.store !== own.store) [this.newest, this.followed] = [own, 0]
    this.hear({ ...own, number: Math.max(own.number, recorded) })
    const hasMoved = before !== undefined && isReplaced(before.own, own)
    // the failover of a refused copy does not make it the original
    if (hasMoved && !before.hasLost) this.followed = own.number
    const isFailover = this.followed === own.number || Notes.recordsFailover(sight)
    const last = this.last = { ...sight, isFailover, hasLost: Notes.hasLost(sight, isFailover), call, at: now }
    this.veto = this.port.veto?.(own)
    const isFirst = before === undefined && this.port.isHost
    this.place(sight, isFirst && (own.number > 1 || Notes.mayBeCopy(sight)))
    if (isFirst && this.now === 0 && Notes.mayBeCopy(sight)) this.keepApart(last)
    this.judge(last)
    // this cannot wait for the next heartbeat, because the node stops if the new primary lacks one of its commits
    for (const node of (hasMoved ? this.beats : this.unplaced).keys()) this.tell(node)
    this.problem = this.obstacle
    if (this.newest.number > Math.max(own.number, recorded)) return [[Notes.replacedKeyOf(own), this.newest.number]]
    return this.port.isHost && !last.hasLost ? this.notesFor(last) : []
  }

  private keepApart(last: Observation): void {
    if (this.port.directory() === undefined) return
    for (const [node, address] of [...last.addresses(), ...Notes.formerAddresses(last)].slice(-maxRemembered)) {
      this.inquiries.set(node, { address, isUnderWay: false, isSettled: false })
    }
    this.inquire(last)
  }

  /** A host that never answers, as one of an earlier release, writes a heartbeat here or is removed as lost. */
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
      : Effect.logError(`${subject}: ${this.problem}`)
  }

  private notesFor(last: Observation): ReadonlyArray<Notes.Note> {
    const { port: { node }, rival } = this
    // A short rivalry leaves no note: both sides may make way for a moment, and a former primary may be about to stop.
    const hasLasted = rival !== undefined && rival.report.at - rival.report.side.silence - rival.since > settleBeats
    if (hasLasted && runsBeside(rival.report, last)) {
      return [Notes.rivalNote(last.own, rival.report.side, !isReplaced(rival.report.side, last.own))]
    }
    if (this.followed === last.own.number || (!this.isPlacing && this.isUnopposed)) {
      return Notes.accepting(last, last.isFailover)
    }
    // this host replaces the address of its name in the store, and its next start must ask there again
    const address = this.inquiries.get(node)?.address
    const note = address && Notes.addressNote(node, address)
    return note === undefined || last.notes.has(note[0]) || Notes.isAccepted(last) ? [] : [note]
  }
}
