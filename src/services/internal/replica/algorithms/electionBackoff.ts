/**
 * Heartbeats wait on a link behind entries and parts of snapshots. If these need longer than the election timeout, each leader is
 * replaced while it sends them, and nothing is committed. So a node lengthens its timeout after an election, if it has
 * seen such a delay. A leader that has crashed sends no late message, so a normal failover changes nothing.
 *
 * Safety does not depend on it. The lease of a Raft leader keeps its length, and the others only wait longer.
 *
 * @internal
 */
import type { NodeId } from "../../../../core/NodeId.js"
import type { Protocol } from "../../../../core/Protocol.js"
import type { MultiPaxos } from "../../../../protocols/multi-paxos/Types.js"
import type { Raft } from "../../../../protocols/raft/Types.js"
import type { PacingPort } from "../snapshot/Pacing.js"
import { payloadBytesOf } from "./payload.js"
import { relayed } from "./relay.js"

/** Traffic explains a delay only down to this rate, in bytes per millisecond. */
const slowestRate = 8

const longestMillis = 120_000

/** Elections, delays and traffic are forgotten after this time and two timeouts. */
const memoryMillis = 30_000

interface Link {
  /** The bytes of entries and snapshots in both directions. They are halved at each `memoryMillis`. */
  bytes: number
  heardAt: number | undefined
  /** When the first message left that this peer has not answered. */
  askedAt: number | undefined
}

class Backoff {
  /** The present timeout is this multiple of the configured one. */
  factor = 1
  private readonly links = new Map<NodeId, Link>()
  private term: number | undefined
  /** The limit of the next increase. It starts low, so that a single pause of a process costs little. */
  private step = 2
  private isAfterElection = false
  /** The longest timeout that a delay has called for: since the last increase, and in the present period. */
  private wanted = 0
  private needed = 0
  private periodEnd = -Infinity
  private hasElectionInPeriod = false

  constructor(private readonly base: number, private readonly warn: PacingPort["warn"]) {}

  /** Counts a message to or from a peer. */
  linkAfter(peer: NodeId, bytes: number): Link {
    let link = this.links.get(peer)
    if (link === undefined) this.links.set(peer, link = { bytes: 0, heardAt: undefined, askedAt: undefined })
    link.bytes += bytes
    return link
  }

  delayed(link: Link, millis: number): void {
    const wanted = Math.min(2 * millis, link.bytes / slowestRate, longestMillis)
    this.needed = Math.max(this.needed, wanted)
    this.wanted = Math.max(this.wanted, wanted)
  }

  /** Called for each received message, after `delayed`. */
  update(now: number, term: number): void {
    if (term !== (this.term ?? term)) this.isAfterElection = this.hasElectionInPeriod = true
    this.term = term
    if (this.isAfterElection && this.wanted > 1.25 * this.factor * this.base) this.increase(now)
    else if (now >= this.periodEnd) this.forget(now)
  }

  private increase(now: number): void {
    this.factor = Math.min(this.factor * this.step, this.wanted / this.base)
    if (this.step === 8) {
      this.warn(
        `messages have needed about ${Math.round(this.wanted / 2)} ms on a link, so the leader was replaced ` +
          `repeatedly. This node extends its election timeout of ${this.base} ms while that lasts. If the link is ` +
          "always this slow, set a longer timeout"
      )
    }
    this.step *= 4
    this.wanted = 0
    this.isAfterElection = false
    this.beginPeriod(now)
  }

  private forget(now: number): void {
    this.factor = Math.max(1, Math.min(this.factor, this.needed / this.base))
    if (!this.hasElectionInPeriod) Object.assign(this, { step: 2, isAfterElection: false })
    this.wanted = Math.min(this.wanted, this.needed)
    this.needed = 0
    this.hasElectionInPeriod = false
    for (const [peer, link] of this.links) if ((link.bytes /= 2) < 1) this.links.delete(peer)
    this.beginPeriod(now)
  }

  private beginPeriod(now: number): void {
    this.periodEnd = now + memoryMillis + 2 * this.factor * this.base
  }
}

const questions = new Set(["Append", "Heartbeat", "SnapshotChunk"])
const answers = new Set(["Appended", "Rejected", "Alive", "SnapshotReceived"])

/** Raft times out after silence. A follower measures it before entries, and a leader before an answer. */
export const withRaftBackoff = <S, C, R>(
  inner: Protocol<Raft<S, C, R>>,
  electionTimeout: number,
  { now, warn }: PacingPort
): Protocol<Raft<S, C, R>> => {
  const backoff = new Backoff(electionTimeout, warn)
  return relayed(inner, {
    outgoing: (to, message) => {
      const link = backoff.linkAfter(to, payloadBytesOf(message))
      if (questions.has(message._tag)) link.askedAt ??= now()
      return message
    },
    incoming: (state, from, message) => {
      const [time, bytes] = [now(), payloadBytesOf(message)]
      const link = backoff.linkAfter(from, bytes)
      if (bytes > 0) backoff.delayed(link, Math.min(time - (link.heardAt ?? time), bytes / slowestRate))
      else if (answers.has(message._tag)) {
        backoff.delayed(link, time - (link.askedAt ?? time))
        link.askedAt = undefined
      }
      link.heardAt = time
      backoff.update(time, state.durable.term)
      return message
    },
    timerFactor: (timer) => timer === "election" || timer === "lease" ? backoff.factor : 1
  })
}

/** Multi-Paxos times out if the answers to its beats are too old. `settings` is the object that `inner` reads. */
export const withMultiPaxosBackoff = <S, C, R>(
  inner: Protocol<MultiPaxos<S, C, R>>,
  { beatInterval, patience }: { readonly beatInterval: number; readonly patience: number },
  settings: { patience: number },
  { now, warn }: PacingPort
): Protocol<MultiPaxos<S, C, R>> => {
  const backoff = new Backoff(beatInterval * patience, warn)
  return relayed(inner, {
    outgoing: (to, message) => {
      backoff.linkAfter(to, payloadBytesOf(message))
      return message
    },
    incoming: ({ durable, election }, from, message) => {
      const link = backoff.linkAfter(from, payloadBytesOf(message))
      if (message._tag === "Alive") backoff.delayed(link, (election.beat - message.beat) * beatInterval)
      backoff.update(now(), durable.promised)
      settings.patience = Math.round(patience * backoff.factor)
      return message
    }
  })
}
