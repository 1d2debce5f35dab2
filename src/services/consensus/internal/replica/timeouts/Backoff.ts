/**
 * Heartbeats wait on a link behind entries and parts of snapshots. If these need longer than the election timeout, each leader is
 * replaced while it sends them, and nothing is committed. So a node lengthens its timeout after an election, if it has
 * seen such a delay. A leader that has crashed sends no late message, so a normal failover changes nothing. A short partition
 * looks like a slow link at first, so the timeout returns to its setting as soon as entries arrive much faster.
 *
 * Safety does not depend on it. The lease of a Raft leader keeps its length, and the others only wait longer.
 *
 * @internal
 */
import type { NodeId } from "../../../../../core/NodeId.js"
import { maxPeers, slowestRate } from "../algorithms/payload.js"
import { Link } from "./Link.js"

const longestMillis = 120_000

/** Elections and delays are forgotten after this time and one timeout. */
const memoryMillis = 30_000

/** A message has waited for this time, behind at most these bytes. */
interface Delay {
  readonly bytes: number
  readonly millis: number
  /** The timeout that it calls for. */
  readonly timeout: number
  /** When it has ended. */
  readonly at: number
}

const noDelay: Delay = { bytes: 0, millis: 0, timeout: 0, at: Infinity }

export interface BackoffPort {
  readonly now: () => number
  readonly warn: (text: string) => void
  /** The replicas of this node that have extended their timeouts. Their traffic delays this one too. */
  readonly siblings: Set<Backoff>
}

const siblings = new WeakMap<object, Map<NodeId, Set<Backoff>>>()

export const siblingsOf = (network: object, node: NodeId): Set<Backoff> => {
  const byNode = siblings.get(network) ?? new Map<NodeId, Set<Backoff>>()
  const found = byNode.get(node) ?? new Set()
  siblings.set(network, byNode.set(node, found))
  return found
}

export class Backoff {
  /** The multiple of the configured timeout that the delays of this replica call for. */
  private factor = 1
  private readonly links = new Map<NodeId, Link>()
  private term: number | undefined
  /** The limit of the next increase. It starts low, so that a single pause of a process costs little. */
  private step = 2
  private isAfterElection = false
  private isNeeded = false
  private hasWarned = false
  /** The longest delay since the last increase, and the one that has caused that. */
  private longest = noDelay
  private cause = noDelay
  /** The bytes that leaders have sent to this node since a time. */
  private window = { since: -Infinity, bytes: 0 }
  /** The timeout falls at its end, to the longest one that a delay in it has called for. */
  private period = { end: -Infinity, timeout: 0, hasElection: false }

  constructor(private readonly base: number, private readonly port: BackoffPort) {}

  /** The multiple of the configured timeout that is in force. */
  get sharedFactor(): number {
    let { factor } = this
    for (const other of this.port.siblings) {
      // a replica that has stopped ends no period
      if (other.factor === 1 || other.port.now() > other.period.end + memoryMillis) this.port.siblings.delete(other)
      else factor = Math.max(factor, other.factor * other.base / this.base)
    }
    return factor
  }

  linkTo(peer: NodeId): Link {
    let link = this.links.get(peer)
    if (link !== undefined) return link
    if (this.links.size >= maxPeers) this.links.clear()
    this.links.set(peer, link = new Link())
    return link
  }

  /** Returns false if the delay is too short to matter. One that `isHarmless` keeps the timeout, but does not extend it. */
  delayed(bytes: number, millis: number, isHarmless = false): boolean {
    if (2 * millis <= this.base) return false
    const timeout = Math.min(2 * Math.min(millis, bytes / slowestRate), longestMillis)
    // the present timeout is still needed, so the period begins again
    if (this.factor > 1 && 2 * timeout >= this.factor * this.base) this.isNeeded = true
    else this.period.timeout = Math.max(this.period.timeout, timeout)
    if (!isHarmless && timeout > this.longest.timeout) this.longest = { bytes, millis, timeout, at: this.port.now() }
    return true
  }

  /** Called for each received message, after `delayed`. `bytes` are those of a leader's entries or snapshot. */
  update(now: number, term: number, bytes: number): void {
    if (term !== (this.term ?? term)) this.isAfterElection = this.period.hasElection = true
    this.term = term
    if (this.isNeeded) this.beginPeriod(now)
    // an election that comes much later has another cause
    if (now - this.longest.at > (this.factor + 4) * this.base) this.longest = noDelay
    if (bytes > 0 && this.factor > 1) this.measureRate(now, bytes)
    if (this.isAfterElection && this.longest.timeout > 1.25 * this.factor * this.base) this.increase(now)
    else if (now >= this.period.end) this.endPeriod(now)
    if (this.hasWarned && this.factor === 1) this.port.warn(`its election timeout is ${this.base} ms again`)
    this.hasWarned &&= this.factor > 1
  }

  /** The message that opens a window does not count, because it was on the link before. */
  private measureRate(now: number, bytes: number): void {
    if (now - this.window.since > this.cause.millis) this.window = { since: now, bytes: 0 }
    else if ((this.window.bytes += bytes) > 3 * this.cause.bytes) {
      Object.assign(this, { factor: 1, step: 2, longest: noDelay, isAfterElection: false })
    }
  }

  private increase(now: number): void {
    const { millis, timeout } = this.cause = this.longest
    this.factor = Math.min(this.factor * this.step, timeout / this.base)
    if (this.step >= 8 && this.factor > 4) {
      this.hasWarned = true
      this.port.warn(
        `the leader has changed repeatedly, and messages were about ${Math.round(millis)} ms late, because a link is ` +
          `slow or a member is busy. This node extends its election timeout from ${this.base} to ` +
          `${Math.round(this.factor * this.base)} ms while that lasts, which also delays a failover. If it happens ` +
          "often, raise lostAfter of the ClusterNode, or electionTimeout of Raft, or patience of MultiPaxos"
      )
    }
    this.port.siblings.add(this)
    this.step *= 4
    this.longest = noDelay
    this.window.since = -Infinity
    this.isAfterElection = false
    this.beginPeriod(now)
  }

  private endPeriod(now: number): void {
    const { hasElection, timeout } = this.period
    this.factor = Math.max(1, Math.min(this.factor, timeout / this.base))
    if (!hasElection) Object.assign(this, { step: 2, isAfterElection: false })
    this.period.hasElection = false
    this.beginPeriod(now)
  }

  private beginPeriod(now: number): void {
    Object.assign(this.period, { end: now + memoryMillis + this.factor * this.base, timeout: 0 })
    this.isNeeded = false
  }
}
