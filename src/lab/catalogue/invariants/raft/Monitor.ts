/**
 * Checks the invariants of Raft at a cost that depends only on what a step changed. A monitor follows a cluster from
 * step to step. It remembers all committed entries, the leader of each term, and the answers to clients.
 *
 * It finds every violation that the functions of `Invariants.ts` and `StepInvariants.ts` find, in the same step or
 * earlier. A property test compares them. It can be earlier because it remembers the past, and they see only the
 * current nodes.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../../../core/NodeId.js"
import type { RequestId } from "../../../../core/Protocol.js"
import * as Quorum from "../../../../core/Quorum.js"
import { EntryTree, Path } from "../../../../protocols/raft/EntryTree.js"
import type { Live, Member, Violation } from "../../../../protocols/raft/Members.js"
import { electorate, nothingTold } from "../../../../protocols/raft/Members.js"
import type { Message } from "../../../../protocols/raft/Types.js"
import { keptOf } from "../../../../protocols/replication/Sessions.js"
import type { Answered, Asked } from "../../../../protocols/replication/Types.js"
import { ReadIndexFresh, Requests } from "./ClientInvariants.js"
import { SnapshotCoversLog, StateOrdering } from "./Invariants.js"
import { JointQuorumsMeet, LeaseExclusive, OneUncommittedConfig } from "./MembershipInvariants.js"
import * as Steps from "./StepInvariants.js"

/** What the monitor remembers of a node. */
interface Watched {
  readonly id: NodeId
  readonly memory: Path
  readonly disk: Path
  /** Whether the node and its disk have all entries that were ever committed. */
  holds: boolean
  isOnDisk: boolean
}

/** What a step may have changed. */
interface Change {
  readonly at: number
  readonly before: Member
  readonly after: Member
  readonly log: boolean
  readonly disk: boolean
  /** Whether the log lost or replaced an entry. */
  readonly cut: boolean
  readonly role: boolean
  readonly term: boolean
}

/**
 * @since 0.1.0
 * @category models
 */
export class Monitor {
  private readonly tree = new EntryTree()
  private readonly nodes: ReadonlyArray<Watched>
  private readonly placeOf: ReadonlyMap<NodeId, number>
  /** For each index, the place of the entry that was first committed there. */
  private readonly committed: Array<number> = [0]
  private top = 0
  /** The quorum that committed it. */
  private quorum: Quorum.Quorum = Quorum.majority([])
  private readonly leaders = new Map<number, number>()
  private readonly executed = new Map<number, Map<number, number>>()
  private readonly requests = new Requests()
  private acknowledged = 0
  private found: Violation | undefined

  // The function is created once because it is called at every commit.
  private readonly holds = (id: NodeId): boolean => this.nodes[this.placeOf.get(id)!]!.holds
  private readonly lacks = (id: NodeId): boolean => !this.holds(id)
  private readonly isOnDisk = (id: NodeId): boolean => this.nodes[this.placeOf.get(id)!]!.isOnDisk

  constructor(members: ReadonlyArray<Member>) {
    this.nodes = members.map(({ durable, id }) => ({
      id,
      memory: new Path(this.tree, durable.log),
      disk: new Path(this.tree, durable.log),
      holds: true,
      isOnDisk: true
    }))
    this.placeOf = new Map(members.map(({ id }, i) => [id, i]))
  }

  /** The first violation so far. */
  get violation(): Violation | undefined {
    return this.found
  }

  /** A node receives a request of a client. */
  requested(node: NodeId, id: RequestId, request: Asked<unknown>): void {
    this.requests.requested(node, id, request)
  }

  /** A node answers a client. */
  answered(node: NodeId, id: RequestId, reply: Answered<unknown>): void {
    const heard = this.requests.answered(node, id, reply)
    if (heard === undefined) return
    if (heard._tag === "Read") {
      const told = { acknowledged: [], reads: [heard] }
      this.violateBy(LeaseExclusive, [], told)
      return this.violateBy(ReadIndexFresh, [], told)
    }
    const { index, sequence, session } = heard
    this.execute(session, sequence, index)
    const entry = index <= this.top ? this.tree.entry(this.committed[index]!) : undefined
    if (entry !== undefined && (entry._tag !== "Command" || entry.session !== session || entry.sequence !== sequence)) {
      this.violate(
        "LeaderHasAllAckedValues",
        `${node} acknowledged ${session}.${sequence} at ${index}, which holds another`
      )
    }
    if (index > this.top) this.violate("LeaderHasAllAckedValues", `${node} acknowledged ${index} before its commit`)
    else if (index > this.acknowledged) this.acknowledged = index
  }

  /** A message leaves a node. */
  sent(from: Member, to: NodeId, message: Message<unknown, unknown>): void {
    const broken = Steps.brokenPromise(from, to, message)
    if (broken !== undefined) this.violate("PromisesAreDurable", broken)
  }

  /**
   * Checks the step of the node at `changed`. `members` are all nodes after the step. Returns the first violation so
   * far.
   */
  check(members: ReadonlyArray<Member>, changed: number, before: Member): Violation | undefined {
    const after = members[changed]!
    const a = before.state
    const b = after.state
    const disk = before.durable !== after.durable
    if (
      !disk && a !== undefined && b !== undefined && a.durable === b.durable && a.commit === b.commit &&
      a.applied === b.applied && a.role._tag === b.role._tag
    ) return this.found
    if (disk || a?.durable !== b?.durable) {
      this.violateBy(Steps.MonotonicTerm, before, after)
      this.violateBy(Steps.MonotonicVote, before, after)
      this.violateBy(SnapshotCoversLog, [after], nothingTold)
    }
    this.violateBy(Steps.MonotonicCommit, before, after)
    this.violateBy(Steps.MonotonicApplied, before, after)
    const change = this.follow(before, after, changed)
    if (this.tree.conflict !== undefined) this.violate("LogMatchingInv", this.tree.conflict)
    const top = this.top
    if (b !== undefined) this.checkCommit(change, b)
    if (b !== undefined && b.membership.length > 1 && b.membership !== a?.membership) {
      this.violateBy(OneUncommittedConfig, members, nothingTold)
      this.violateBy(JointQuorumsMeet, [after], nothingTold)
    }
    const isHigher = this.top > top
    const isLost = this.lookForTop(change.at, members, isHigher)
    if (b !== undefined) this.onState(change, b, members)
    if (this.top > 0) this.checkQuorums(change, members, isHigher, isLost)
    if (isHigher || change.role || change.term || change.cut || a === undefined || b === undefined) {
      this.checkLeaders(members)
    }
    return this.found
  }

  private follow(before: Member, after: Member, at: number): Change {
    const { disk, memory } = this.nodes[at]!
    const a = before.state
    const b = after.state
    if (before.durable !== after.durable) disk.follow(after.durable.log)
    const last = memory.last
    const lastPosition = memory.at(last)
    if (b === undefined) return { at, before, after, log: true, disk: true, cut: true, role: true, term: true }
    if (a === undefined) memory.become(disk)
    memory.follow(b.durable.log)
    return {
      at,
      before,
      after,
      log: a === undefined || a.durable.log !== b.durable.log,
      disk: before.durable !== after.durable,
      cut: a === undefined || memory.last < last || memory.at(last) !== lastPosition,
      role: a?.role._tag !== b.role._tag,
      term: a?.durable.term !== b.durable.term
    }
  }

  private checkCommit(change: Change, state: Live): void {
    const { memory } = this.nodes[change.at]!
    const old = change.before.state
    const { applied, commit, durable: { log, snapshot } } = state
    const taken = snapshot?.index ?? 0
    if (!(log.floor <= taken && taken <= applied && applied <= commit && commit <= log.last)) {
      this.violateBy(StateOrdering, [change.after], nothingTold)
    }
    if (commit > this.top) {
      this.quorum = state.quorum // the first node that commits is the leader that counted the votes
      this.commit(change.at, commit)
    } else if ((change.log || commit !== old?.commit) && !memory.isAt(commit, this.committed[commit]!)) {
      const property = old !== undefined && commit === old.commit ? "CommittedImmutable" : "LogInv"
      this.violate(property, `${state.self} holds other entries than were committed up to ${commit}`)
    }
  }

  /**
   * Finds the nodes that have all entries that were ever committed. Returns whether a node lost that property, or
   * whether more was committed.
   */
  private lookForTop(changed: number, members: ReadonlyArray<Member>, isHigher: boolean): boolean {
    let isLost = isHigher
    const position = this.committed[this.top]!
    for (let i = isHigher ? 0 : changed; i < (isHigher ? this.nodes.length : changed + 1); i++) {
      const node = this.nodes[i]!
      const isOnDisk = node.disk.isAt(this.top, position)
      const holds = members[i]!.state === undefined ? isOnDisk : node.memory.isAt(this.top, position)
      isLost ||= (node.holds && !holds) || (node.isOnDisk && !isOnDisk)
      node.holds = holds
      node.isOnDisk = isOnDisk
    }
    return isLost
  }

  private onState(change: Change, state: Live, members: ReadonlyArray<Member>): void {
    const old = change.before.state
    if (change.role && state.role._tag === "Leader") this.onLeader(change.at, state, members)
    else if (change.log) this.checkElection(change, state, members)
    if (change.log || state.commit !== old?.commit) this.compareLogs(change.at, state, members)
    if (state.applied !== old?.applied) this.checkSessions(change.at, state, old?.applied ?? 0)
  }

  /** A node is the first to commit up to `index`. */
  private commit(at: number, index: number): void {
    const { id, memory } = this.nodes[at]!
    if (!memory.isAt(this.top, this.committed[this.top]!)) {
      this.violate("LogInv", `${id} committed up to ${index}, past other entries than were committed up to ${this.top}`)
    }
    for (let i = this.top + 1; i <= Math.min(index, memory.last); i++) this.committed[i] = memory.at(i)
    this.top = Math.min(index, memory.last)
  }

  private onLeader(at: number, { durable: { term }, self }: Live, members: ReadonlyArray<Member>): void {
    const other = this.leaders.get(term)
    if (other !== undefined && other !== at) {
      this.violate("MoreThanOneLeaderInv", `${this.nodes[other]!.id} and ${self} both led term ${term}`)
    }
    this.leaders.set(term, at)
    this.requests.led(self, term)
    this.checkOthersOf(at, term, members)
  }

  /** No node has more entries of a term than the leader of that term. */
  private checkElection(change: Change, { role }: Live, members: ReadonlyArray<Member>): void {
    const { last, lastTerm } = this.nodes[change.at]!.memory
    const leader = this.leaders.get(lastTerm)
    if (leader === undefined) return
    if (leader === change.at) {
      if (change.cut && role._tag === "Leader") this.checkOthersOf(leader, lastTerm, members)
      return
    }
    if (leads(members[leader]!, lastTerm) && this.nodes[leader]!.memory.last < last) {
      this.tooMuch(change.at, leader, lastTerm)
    }
  }

  private checkOthersOf(leader: number, term: number, members: ReadonlyArray<Member>): void {
    const { last } = this.nodes[leader]!.memory
    this.nodes.forEach(({ memory }, i) => {
      if (i !== leader && members[i]!.state !== undefined && memory.lastTerm === term && memory.last > last) {
        this.tooMuch(i, leader, term)
      }
    })
  }

  private tooMuch(at: number, leader: number, term: number): void {
    this.violate(
      "ElectionSafetyInv",
      `${this.nodes[at]!.id} holds more of term ${term} than its leader ${this.nodes[leader]!.id}`
    )
  }

  /**
   * A node that is at least as up to date as another one has its committed prefix. A node that has all committed
   * entries has the prefix of every other node.
   */
  private compareLogs(at: number, state: Live, members: ReadonlyArray<Member>): void {
    const { holds, memory: mine } = this.nodes[at]!
    for (let i = 0; i < members.length; i++) {
      const other = members[i]!.state
      if (other === undefined || i === at) continue
      const { holds: theyHold, memory: theirs } = this.nodes[i]!
      if (holds && theyHold) continue
      const order = mine.lastTerm - theirs.lastTerm || mine.last - theirs.last
      if (order >= 0 && !mine.isAt(other.commit, this.committed[other.commit]!)) this.outdone(state, other)
      if (order <= 0 && !theirs.isAt(state.commit, this.committed[state.commit]!)) this.outdone(other, state)
    }
  }

  private outdone({ self }: Live, other: Live): void {
    this.violate(
      "MoreUpToDateCorrectInv",
      `${self} is as up to date as ${other.self} but lacks what it committed up to ${other.commit}`
    )
  }

  private checkQuorums(change: Change, members: ReadonlyArray<Member>, isHigher: boolean, isLost: boolean): void {
    if (isHigher || change.cut || (change.log && !this.nodes[change.at]!.holds)) this.checkElectable(members)
    if (!isLost) return
    if (Quorum.vote(this.quorum, this.lacks) === "Won") {
      this.violate("QuorumLogInv", `a quorum lacks what was committed up to ${this.top}`)
    }
    if (Quorum.vote(this.quorum, this.isOnDisk) !== "Won") {
      this.violate("CommittedIsDurableInv", `${this.top} is committed, no quorum has it on disk`)
    }
    if (Quorum.vote(this.quorum, this.holds) !== "Won") {
      this.violate("CommittedEntriesReachMajority", `${this.top} is committed, no quorum holds it`)
    }
  }

  /** A node that could win an election by its log has all committed entries. */
  private checkElectable(members: ReadonlyArray<Member>): void {
    const logOf = (i: number): Path => members[i]!.state === undefined ? this.nodes[i]!.disk : this.nodes[i]!.memory
    for (let i = 0; i < this.nodes.length; i++) {
      if (this.nodes[i]!.holds) continue
      const voters = electorate(members[i]!, this.quorum)
      if (voters === undefined) continue
      const { last, lastTerm } = logOf(i)
      const votes = (id: NodeId): boolean => {
        const other = logOf(this.placeOf.get(id)!)
        return lastTerm > other.lastTerm || (lastTerm === other.lastTerm && last >= other.last)
      }
      if (Quorum.vote(voters, votes) === "Won") {
        this.violate(
          "ElectableHasCommitted",
          `${this.nodes[i]!.id} could be elected, and lacks what was committed up to ${this.top}`
        )
      }
    }
  }

  /** A leader that no higher term superseded has all committed entries. */
  private checkLeaders(members: ReadonlyArray<Member>): void {
    let highest = 0
    for (const { durable, state } of members) highest = Math.max(highest, (state?.durable ?? durable).term)
    for (let i = 0; i < members.length; i++) {
      if (!leads(members[i]!, highest)) continue
      const { id, memory } = this.nodes[i]!
      if (!memory.isAt(this.top, this.committed[this.top]!)) {
        this.violate("LeaderCompletenessInv", `the leader ${id} lacks what was committed up to ${this.top}`)
      }
      if (!memory.isAt(this.acknowledged, this.committed[this.acknowledged]!)) {
        this.violate("LeaderHasAllAckedValues", `the leader ${id} lacks what was acknowledged at ${this.acknowledged}`)
      }
    }
  }

  private checkSessions(at: number, state: Live, from: number): void {
    const { memory } = this.nodes[at]!
    for (let i = from + 1; i <= state.applied; i++) {
      const entry = this.tree.entry(memory.at(i))
      if (entry?._tag !== "Command") continue
      const kept = keptOf(state.sessions, entry.session, entry.sequence)
      if (kept !== undefined) this.execute(entry.session, entry.sequence, kept.index)
    }
  }

  private execute(session: number, sequence: number, index: number): void {
    let commands = this.executed.get(session)
    if (commands === undefined) this.executed.set(session, commands = new Map())
    const other = commands.get(sequence)
    if (other === undefined) commands.set(sequence, index)
    else if (other !== index) {
      this.violate("SessionExactlyOnce", `command ${session}.${sequence} took effect at ${other} and at ${index}`)
    }
  }

  private violateBy<A, B>(
    invariant: { readonly name: string; readonly violated: (a: A, b: B) => string | undefined },
    a: A,
    b: B
  ): void {
    const detail = invariant.violated(a, b)
    if (detail !== undefined) this.violate(invariant.name, detail)
  }

  private violate(property: string, detail: string): void {
    this.found ??= { property, detail }
  }
}

const leads = ({ state }: Member, term: number): boolean => state?.role._tag === "Leader" && state.durable.term === term
