/**
 * Gives a node that has restarted the digests that only other members have in their journals (`Confirmations.ts`).
 *
 * A leader answers a command when its own journal has the digest. If all members are killed at that moment, the others have the
 * command without a digest, and could execute it with an edited `apply`. So a restarted node asks each member for its last digests,
 * and ignores the messages of the protocol until one of these holds:
 *
 * - All voters have answered.
 * - One has answered that is past this wait. It passes on what it was told.
 * - A majority has a digest for each command in its logs. Each committed command is in one of those logs.
 * - A majority has answered some seconds ago, so the others seem to be down.
 *
 * A node executes nothing before it has messages of the protocol. So it has told its digests before it can halt over one.
 *
 * @internal
 */
import type { NodeId } from "../../../../../core/NodeId.js"
import type { Codec } from "../../../../../network/Codec.js"
import { boolean, varint } from "../../../../../network/codec/combinators.js"
import type { Algorithm, Replicating } from "../algorithm.js"
import { Batch } from "../batch.js"
import type { Host } from "../host.js"
import { sideKind, withSideMessages } from "../sideMessages.js"
import { type BatchDigest, readDigests, writeDigests } from "./batchDigests.js"

class DigestsWanted {
  constructor(readonly after: number) {}
}

class DigestsSent {
  constructor(
    readonly digests: ReadonlyArray<BatchDigest>,
    /** True if the sender has a digest for each command in its log. */
    readonly isComplete: boolean,
    /** True if the sender no longer waits for answers. */
    readonly isServing: boolean
  ) {}
}

const kinds = [
  sideKind(244, DigestsWanted, { after: varint }),
  sideKind(254, DigestsSent, {
    digests: { encode: writeDigests, decode: readDigests },
    isComplete: boolean,
    isServing: boolean
  })
]

export const withDigests = <M>(messages: Codec<M>): Codec<M> => withSideMessages(messages, kinds)

/** How long a majority waits for the other voters. */
const absenceMillis = 5_000

/** The least time between two questions to one member. */
const repeatMillis = 100

export class DigestExchange<S, C, R, P extends Replicating<S, C, R>> {
  /** A node that has started without data is `fresh`, and does not wait. */
  private phase: "starting" | "fresh" | "waiting" | "serving" = "starting"
  /** Whether each member that has answered is complete. */
  private readonly answers = new Map<NodeId, boolean>()
  private readonly askedAt = new Map<NodeId, number>()
  private majorityAt: number | undefined

  constructor(
    private readonly self: NodeId,
    private readonly algorithm: Required<Pick<Algorithm<P>, "layout" | "logOf">>,
    private readonly host: Pick<Host<P>, "links" | "members" | "protocolState">,
    private readonly now: () => number
  ) {}

  /** Call it when the node has started. */
  begin(): void {
    const state = this.host.protocolState()
    if (this.phase !== "starting" || state === undefined) return
    this.phase = this.algorithm.logOf(state).last === 0 ? "fresh" : "waiting"
    this.review()
  }

  /** Call it when the node restarts. */
  forget(): void {
    this.phase = "starting"
    this.majorityAt = undefined
    this.answers.clear()
    this.askedAt.clear()
  }

  /** Call it also for a member whose release this node ignores. That member learns only from the log why it cannot run. */
  answer(from: NodeId, message: unknown): void {
    if (!(message instanceof DigestsWanted)) return
    this.begin()
    if (this.phase === "starting") return
    const digests = this.algorithm.layout.outcomes.confirmations.toTell(message.after)
    this.send(from, new DigestsSent(digests, this.isComplete, this.phase !== "waiting" && this.hasLog))
  }

  /** Returns true if the protocol must not get the message. Members send all the time, so no timer is needed. */
  received(from: NodeId, message: unknown): boolean {
    this.begin()
    if (this.phase === "starting") return true
    if (message instanceof DigestsSent && !this.answers.has(from)) {
      this.algorithm.layout.outcomes.confirmations.hear(message.digests)
      this.answers.set(from, message.isComplete)
      if (message.isServing) this.phase = "serving"
    }
    this.review()

    // a member that comes late may know more than the others
    const isUnheard = this.phase !== "fresh" && from !== this.self && !this.answers.has(from)
    if (isUnheard) this.ask(from)
    return isUnheard || this.phase === "waiting" || message instanceof DigestsWanted || message instanceof DigestsSent
  }

  /** Ends the wait if it can, and otherwise asks the voters that have not answered. */
  private review(): void {
    if (this.phase !== "waiting") return
    const voters = this.host.members().flatMap(({ node, role }) => role === "learner" ? [] : node)
    const answers = new Map(this.answers).set(this.self, this.isComplete)
    const silent = voters.filter((node) => !answers.has(node))
    const complete = voters.filter((node) => answers.get(node) === true)

    if (2 * silent.length < voters.length) this.majorityAt ??= this.now()
    const isOverdue = this.now() - (this.majorityAt ?? Infinity) >= absenceMillis
    if (silent.length === 0 || 2 * complete.length > voters.length || isOverdue) this.phase = "serving"
    for (const node of silent) if (this.host.links()?.reachable(node) === true) this.ask(node)
  }

  private get hasLog(): boolean {
    const state = this.host.protocolState()
    return state !== undefined && this.algorithm.logOf(state).last > 0
  }

  /** A node without a log is not complete, because it may have lost its disk. */
  private get isComplete(): boolean {
    const state = this.host.protocolState()
    if (state === undefined || !this.hasLog) return false
    const log = this.algorithm.logOf(state)
    const known = Math.max(state.applied, this.algorithm.layout.outcomes.confirmations.lastNoted)
    for (let index = log.last; index > known; index--) {
      const entry = log.at(index)
      if (entry?._tag === "Command" && entry.command instanceof Batch && entry.command.size > 0) return false
    }
    return true
  }

  private ask(node: NodeId): void {
    if (this.now() - (this.askedAt.get(node) ?? -Infinity) < repeatMillis) return
    this.askedAt.set(node, this.now())
    this.send(node, new DigestsWanted(this.algorithm.layout.outcomes.confirmations.lastNoted))
  }

  private send(to: NodeId, message: DigestsWanted | DigestsSent): void {
    this.host.links()?.send(to, message as never) // not in the type of the endpoint, see `withDigests`
  }
}

/** Undefined for a machine without digests, on a shared log, which has them all, and in PBFT, where one member's word counts for nothing. */
export const digestExchangeOf = <S, C, R, P extends Replicating<S, C, R>>(
  self: NodeId,
  { layout, logOf }: Algorithm<P>,
  host: Host<P>,
  now: () => number
): DigestExchange<S, C, R, P> | undefined => {
  const { isOnSharedLog, release, signers } = layout.outcomes.port
  if (release === undefined || isOnSharedLog || signers !== undefined || logOf === undefined) return undefined
  return new DigestExchange(self, { layout, logOf }, host, now)
}
