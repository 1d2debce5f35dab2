/**
 * Who votes on the outcome of a batch (`Outcomes.ts`), and how many votes decide it.
 *
 * @internal
 */
import type { NodeId } from "../../../../../core/NodeId.js"
import type { MemberStatus } from "../../../ReplicatedStateMachine.js"

/** A silent member is not waited for during this time. A shared log stops listing a killed node sooner. */
const silenceMillis = 40_000

interface Port {
  readonly members: () => ReadonlyArray<MemberStatus>
  readonly now: () => number
  /** The number of members that may lie, in PBFT. */
  readonly faults: number | undefined
}

export class Electorate {
  /** Since when each member counts as silent. */
  private silent = new Map<string, number>()

  constructor(readonly self: NodeId, private readonly port: Port) {}

  /**
   * The number of equal votes that decide, or undefined if this node has no vote. A learner has one only if no other member votes.
   */
  get quorum(): number | undefined {
    const { faults, members } = this.port
    const { active } = this
    if (active.length === 0) return members().length === 0 ? undefined : 1 // a node that restarts has no members
    if (!active.includes(this.self)) return undefined
    return faults === undefined ? Math.floor(active.length / 2) + 1 : active.length > faults ? faults + 1 : 1
  }

  get voters(): ReadonlyArray<NodeId> {
    return this.port.members().filter(({ role }) => role !== "learner").map(({ node }) => node)
  }

  get isAlone(): boolean {
    return this.port.members().length === 1
  }

  /** Stops waiting for the members that have not voted. */
  noteSilence(hasVoted: (node: NodeId) => boolean): void {
    const now = this.port.now()
    const fresh = this.active.filter((node) => node !== this.self && !hasVoted(node))
    const earlier = [...this.silent].filter(([, since]) => now - since < silenceMillis)
    this.silent = new Map([...earlier, ...fresh.map((node) => [node, now] as const)])
  }

  /** True if no member is left whose vote is worth waiting for. */
  isComplete(voters: ReadonlyArray<string>): boolean {
    return this.active.every((node) => voters.includes(node))
  }

  noteVote(voter: string): void {
    this.silent.delete(voter)
  }

  private get active(): ReadonlyArray<NodeId> {
    const { now } = this.port
    const isSilent = (node: NodeId) => this.silent.has(node) && now() - this.silent.get(node)! < silenceMillis
    return this.voters.filter((node) => node === this.self || !isSilent(node))
  }
}
