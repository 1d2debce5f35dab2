/**
 * Checks the invariants of Multi-Paxos at a cost that depends only on what a step changed. A monitor follows a cluster
 * from step to step, and remembers all decided entries and the answers to clients.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../../../core/NodeId.js"
import type { RequestId } from "../../../../core/Protocol.js"
import type { Durable, Entry, Message } from "../../../../protocols/multi-paxos/Types.js"
import * as Ballots from "../../../../protocols/paxos/Ballot.js"
import type { Answered, Asked } from "../../../../protocols/replication/Types.js"
import type { Member } from "./Invariants.js"
import * as Invariants from "./Invariants.js"

/**
 * @since 0.1.0
 * @category models
 */
export interface Violation {
  readonly property: string
  readonly detail: string
}

type Log = Durable<unknown>["log"]

/**
 * @since 0.1.0
 * @category models
 */
export class Monitor {
  /** For each index, the entry that was first decided there. `undefined` if a snapshot removed it in the same step. */
  private readonly decided: Array<Entry<unknown> | undefined> = []
  /** The highest index that was ever decided. */
  private top = 0
  /** For each configuration, the last entry that was decided in it. */
  private readonly decisions: Array<Invariants.Decision | undefined> = []
  /** For each ballot and index, the entry that was proposed there. */
  private readonly proposed = new Map<number, Array<Entry<unknown>>>()
  private readonly led = new Set<number>()
  /** The highest index in an answer to a client. */
  private told = 0
  /** Waiting reads, with the highest index that clients had received when each read began. */
  private readonly floors = new Map<NodeId, Map<RequestId, number>>()
  private found: Violation | undefined

  /** The first violation so far. */
  get violation(): Violation | undefined {
    return this.found
  }

  /** A node receives a request of a client. */
  requested(node: NodeId, id: RequestId, request: Asked<unknown>): void {
    if (request._tag !== "Read") return
    let floors = this.floors.get(node)
    if (floors === undefined) this.floors.set(node, floors = new Map())
    floors.set(id, this.told)
  }

  /** A node answers a client. */
  answered(node: NodeId, id: RequestId, reply: Answered<unknown>): void {
    const floor = this.floors.get(node)?.get(id) ?? 0
    this.floors.get(node)?.delete(id)
    if (reply._tag === "Readable" && reply.index < floor) {
      this.violate("ReadIndexFresh", `a read at ${node} got index ${reply.index} after ${floor} was acknowledged`)
    } else if (reply._tag === "Applied") this.acknowledge(node, reply.index)
    else if (reply._tag === "SessionOpened") this.acknowledge(node, reply.session)
  }

  private acknowledge(node: NodeId, index: number): void {
    if (index > this.top) {
      this.violate("DecidedWasChosen", `${node} acknowledged ${index} before its decision`)
    }
    this.told = Math.max(this.told, index)
  }

  /** A message leaves a node. */
  sent(from: Member, _: NodeId, message: Message<unknown, unknown>): void {
    const broken = Invariants.brokenPromise(from.id, from.durable, message)
    if (broken !== undefined) this.violate("PromisesAreDurable", broken)
  }

  /**
   * Checks the step of the node at `changed`. `members` are all nodes after the step. Returns the first violation so
   * far.
   */
  check(members: ReadonlyArray<Member>, changed: number, before: Member): Violation | undefined {
    const after = members[changed]!
    const { durable: disk, id, state } = after
    const old = before.state
    if (disk === before.durable && state?.durable === old?.durable && state?.decided === old?.decided) {
      return this.found
    }
    if (disk.promised < before.durable.promised) {
      this.violate("PromiseMonotone", `${id} has a lower promise than before`)
    }
    if (state !== undefined) {
      if (state.durable.log !== old?.durable.log) this.follow(id, state.durable.log, old?.durable.log)
      if (old !== undefined && (state.decided < old.decided || state.applied < old.applied)) {
        this.violate("DecidedMonotone", `the decided index of ${id} went back from ${old.decided} to ${state.decided}`)
      }
      this.decide(after, state.durable.log, old?.decided ?? 0, state.decided)
      if (state.role._tag === "Leader" && old?.role._tag !== "Leader") {
        const ballot = state.durable.promised
        if (this.led.has(ballot)) this.violate("BallotUnique", `ballot ${ballot} was led twice, now by ${id}`)
        this.led.add(ballot)
      }
    }
    this.judge(members, after)
    return this.found
  }

  /** Checks that all nodes have the same entry in one ballot at one index. */
  private follow(id: NodeId, log: Log, old: Log | undefined): void {
    for (let i = Math.max(log.floor, old === undefined ? 0 : old.sharedUpTo(log)) + 1; i <= log.last; i++) {
      const entry = log.at(i)!
      let entries = this.proposed.get(entry.term)
      if (entries === undefined) this.proposed.set(entry.term, entries = [])
      const known = entries[i] ??= entry
      if (!Invariants.sameEntry(known, entry)) this.violate("OneValuePerBallot", `${id} holds another entry at ${i}`)
      if (Invariants.follows(log, i)) {
        this.violate("NothingAfterStopSign", `${id} holds the entry ${i} after a stop sign`)
      }
    }
  }

  private decide({ id, state }: Member, log: Log, from: number, upTo: number): void {
    for (let i = Math.max(from, log.floor) + 1; i <= upTo; i++) {
      const entry = log.at(i)!
      const known = this.decided[i] ??= entry
      if (!Invariants.sameEntry(known, entry)) this.violate("DecidedPrefix", `${id} decided another entry at ${i}`)
    }
    if (upTo <= this.top) return
    this.top = upTo
    const decision = state && Invariants.decisionOf(log, upTo, state.epoch)
    if (decision !== undefined) this.decisions[Ballots.configurationOf(decision.term)] = decision
  }

  /**
   * All decided entries are safe: on the disks of a quorum, in the leader's log, and in any log that the next leader
   * may adopt.
   */
  private judge(members: ReadonlyArray<Member>, changed: Member): void {
    let judged = -1
    for (const { state } of members) {
      if (state === undefined || state.epoch.number === judged || state.nodes.length === 0) continue
      const { number } = state.epoch
      const decision = this.decisions[number] ?? this.decisions[number - 1]
      if (decision === undefined || !members.some((member) => Invariants.lacks(Invariants.logOf(member), decision))) {
        continue
      }
      judged = number
      const found = Invariants.adoptable(members, state, decision)
      if (found !== undefined) this.violate("AdoptableHasDecided", found)
    }
    for (const invariant of ofDisks) this.violateBy(invariant, members)
    this.violateBy(Invariants.StateOrdering, [changed])
    this.violateBy(Invariants.SnapshotCoversLog, [changed])
    this.violateBy(Invariants.AcceptedWithinPromised, [changed])
  }

  private violateBy({ name, violated }: Invariants.Invariant, members: ReadonlyArray<Member>): void {
    const detail = violated(members)
    if (detail !== undefined) this.violate(name, detail)
  }

  private violate(property: string, detail: string): void {
    this.found ??= { property, detail }
  }
}

const ofDisks = [Invariants.DecidedIsDurable, Invariants.LeaderHasDecided]
