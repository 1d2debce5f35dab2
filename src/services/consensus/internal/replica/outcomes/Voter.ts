/**
 * Proposes the votes of a node on the outcomes of its batches (`Outcomes.ts`).
 *
 * @internal
 */
import { acceptance, acceptedTokens } from "../../../../../node/internal/identity/policy.js"
import type { Batch } from "../batch.js"
import { type BatchOutcome, controlBatch } from "../controlEntries.js"
import type { Electorate } from "./Electorate.js"
import type { Outcomes, Unrecorded } from "./Outcomes.js"

/** The time between two votes on a batch that stays undecided. */
const patienceMillis = 100

const maxOutcomesInEntry = 256

/**
 * A member may never vote: it may be down, and a shared log lists a killed node for a while.
 * So a node stops waiting for it once the log has taken this many of its own entries.
 */
const maxRounds = 15

/** After this time, members that disagree are no longer expected to be outvoted soon. */
const disputeMillis = 1_000

const hearingRounds = 3

/** With this many undecided batches, a node lets further commands wait. */
const maxUnrecorded = 1_024

/**
 * The same for some time after a dispute on a shared log. A round of votes may then decide only one batch, and an overruled node
 * executes all later ones again, so few large batches are faster than many small ones.
 */
const [maxInDispute, cautionMillis] = [2, 5_000]

export interface Port {
  /** The size of the largest entry that the log takes. */
  readonly maxBytes: number
  /** The last index that the node has executed. */
  readonly applied: () => number | undefined
  readonly now: () => number
  /** True while the release of a member may decide a command in another way than this one. */
  readonly hasOtherRelease: () => boolean
  /** Proposes a control entry. Returns undefined if that is not possible now. */
  readonly send: (entry: Batch<never>) => { readonly isDone: boolean } | undefined
}

/** At least the size of an entry without outcomes and without the name of its voter. */
const headBytes = 48

/** The oldest of these outcomes, as many as fit into an entry. If the first does not, it goes without its refused keys. */
const fitting = (outcomes: ReadonlyArray<Unrecorded>, bytes: number): ReadonlyArray<BatchOutcome> => {
  const some = outcomes.filter(({ refused }) => (bytes -= 30 + 5 * (refused?.length ?? 0)) >= 0)
  return some.length > 0 ? some : outcomes.slice(0, 1).map((one) => ({ ...one, refused: undefined }))
}

export class Voter {
  private flight: { readonly isDone: boolean } | undefined
  private readonly proposed = new WeakSet<Unrecorded>()
  /**
   * The oldest undecided batch: since when it is that, when this node last had a vote under way, its entries in this wait, and
   * the number of waits that have ended.
   */
  private oldest = { index: 0, since: 0, votedAt: 0, rounds: 0, waits: 0 }
  /** The wait before this node decides the batches up to `through` alone, and its own entries in that time. */
  private hearing = { through: 0, since: 0, entries: 0 }
  private sentAt = -Infinity
  private disputedAt = -Infinity
  /** When others have voted while this node was away. They may count it as silent until the log has an entry of it. */
  private missedAt = -Infinity

  constructor(
    private readonly outcomes: Outcomes,
    private readonly electorate: Electorate,
    private readonly port: Port
  ) {
    outcomes.onVote = (voter, isEmpty) => {
      if (voter === electorate.self) {
        this.oldest.rounds++
        this.hearing.entries++
        if (this.isVoting) this.missedAt = -Infinity
        return
      }
      electorate.noteVote(voter)
      if (!isEmpty && port.now() - this.sentAt >= maxRounds * patienceMillis) this.missedAt = port.now()
    }
  }

  /** It ends after a while, because a node without a quorum would try forever. */
  private get hasMissedVote(): boolean {
    return this.port.now() - this.missedAt < 5_000
  }

  get isVoting(): boolean {
    return this.flight?.isDone === false
  }

  get isFull(): boolean {
    const { length } = this.outcomes.unrecorded
    return length >= maxUnrecorded || (length >= maxInDispute && this.port.now() - this.disputedAt < cautionMillis)
  }

  get hasWork(): boolean {
    return this.outcomes.unrecorded.length > 0 || this.outcomes.needsRestart || this.hasMissedVote
  }

  /** True if the nodes settle a tie by their names. A wrong migration would change the whole state, so it needs a majority. */
  private settlesTie({ schema }: Unrecorded): boolean {
    return this.outcomes.port.isOnSharedLog && schema === undefined
  }

  /** Why the node takes no commands, if outcomes stay undecided. */
  get problem(): string | undefined {
    const first = this.outcomes.unrecorded[0]
    if (first?.index !== this.oldest.index || this.settlesTie(first)) return undefined
    const opponents = this.port.now() - this.oldest.since < disputeMillis ? [] : first.tally.opponentsOf(first.digest)
    if (opponents.length === 0) return undefined
    const [names, token] = [opponents.join(", "), this.outcomes.tokenToChoose(first)]
    if (first.schema !== undefined) {
      const ways = [
        "start the members that are down",
        this.outcomes.port.reject === undefined && "give all members one release whose migration is deterministic",
        token !== undefined &&
        `choose a member whose migration is right. To keep the state of this one, start it once with ${acceptance}=${token}`
      ]
      return `the migration at log index ${first.index} has given this node another state than ${names}, and no ` +
        `state has a majority yet. If that lasts, ${ways.filter(Boolean).join(", or ")}`
    }
    return `this node decides the commands at log index ${first.index} in another way than ${names}, so a filter ` +
      "of the Schemas or `apply` has changed. No outcome has a majority yet. If that lasts, start the members " +
      "that are down, or give all members the release that they had before the deploy"
  }

  /** Call it when the node has executed entries, and from time to time while it `hasWork`. */
  advance(): void {
    const first = this.outcomes.unrecorded[0]
    // a node that is overruled or under repair does not read its own entries, and would send them without end
    const isReading = !this.outcomes.isOverruled && this.port.applied() !== undefined
    const mustShowUp = this.hasMissedVote && !this.isVoting && isReading
    if (first === undefined) return void (mustShowUp && this.send([], 1))
    const [{ isOverruled, port: { isOnSharedLog } }, now] = [this.outcomes, this.port.now()]
    if (isOnSharedLog && (isOverruled || first.tally.opponentsOf(first.digest).length > 0)) this.disputedAt = now
    if (!isReading) return
    if (this.oldest.index !== first.index) {
      this.oldest = { index: first.index, since: now, votedAt: now, rounds: 0, waits: 0 }
    }
    if (this.isVoting) this.oldest.votedAt = now
    else this.vote(first, now - this.oldest.votedAt >= patienceMillis)
  }

  private vote(first: Unrecorded, isOverdue: boolean): void {
    const { digest, index, isAlone, isCopied, tally } = first
    const { electorate, electorate: { self: voter }, oldest, outcomes } = this
    const isDisputed = tally.opponentsOf(digest).length > 0
    const isStuck = isDisputed && !this.settlesTie(first)
    if (!isStuck && oldest.rounds >= maxRounds && this.port.now() - oldest.since >= maxRounds * patienceMillis) {
      electorate.noteSilence((node) => tally.voters.includes(node))
      oldest.rounds = 0
      oldest.waits++
    }
    // the first voter by name wins a tie, so that one release decides all ties. The next ones follow if it has died
    const rank = isDisputed && !isStuck ? tally.leaders.indexOf(voter) : -1
    const winsTie = rank >= 0 && (oldest.waits > rank || (rank === 0 && electorate.isComplete(tally.voters)))
    const token = outcomes.tokenToChoose(first)
    const isChosen = token !== undefined && acceptedTokens().includes(token)
    // a copy first waits for the members that have run the migration themselves, and never takes sides
    const abstains = isCopied && !isChosen && (isDisputed || oldest.waits === 0)
    const decidesAlone = isAlone && !isDisputed && this.hasHeardOthers(index)
    const quorum = abstains ? undefined : winsTie || decidesAlone || isChosen ? 1 : this.quorumFor(first)
    // in a dispute, the votes of each side on later batches would only void those of the other
    const oldestOnes = outcomes.unrecorded.slice(0, isChosen || (isDisputed && !winsTie) ? 1 : maxOutcomesInEntry)
    const shared = decidesAlone
      ? oldestOnes.findIndex((one) =>
        !one.isAlone || one.index > this.hearing.through || one.tally.opponentsOf(one.digest).length > 0
      )
      : -1
    if (shared >= 0) oldestOnes.length = shared
    // a ballot has one quorum, and a migration may need a larger one
    const migration = oldestOnes.findIndex((one, i) => i > 0 && one.schema !== undefined)
    if (migration >= 0 && outcomes.port.isOnSharedLog) oldestOnes.length = migration
    const ballot = fitting(oldestOnes, this.port.maxBytes - headBytes - 3 * voter.length)
    const batches = oldestOnes.slice(0, ballot.length)
    // a node of a shared log has applied its last vote when that is answered, whereas a follower may have to wait for it
    const isCounted = isOverdue || outcomes.port.isOnSharedLog
    const isDue = quorum !== undefined &&
      batches.some((one) => isCounted ? !one.tally.has(voter, one.digest, quorum) : !this.proposed.has(one))
    if (isDue) {
      if (this.send(ballot, quorum)) batches.forEach((one) => this.proposed.add(one))
    } else if (isOverdue && !isStuck) this.send([], 1) // it shows that the log works, and that the others could have voted
  }

  /** A shared log forgets a node that stops. Its vote on a migration must still count, or each restart would let the other side win. */
  private quorumFor({ digest, schema, tally }: Unrecorded): number | undefined {
    const { quorum } = this.electorate
    if (quorum === undefined || schema === undefined || !this.outcomes.port.isOnSharedLog) return quorum
    return Math.max(quorum, tally.oppositionTo(digest) + 1)
  }

  /**
   * A batch without a vote may be new, because its proposer has not known of this release yet. If it has failed at the others,
   * their votes are under way, and must come before one that decides alone.
   */
  private hasHeardOthers(index: number): boolean {
    const [now, last] = [this.port.now(), this.outcomes.unrecorded.at(-1)?.index ?? index]
    if (index > this.hearing.through) this.hearing = { through: last, since: now, entries: 0 }
    const { entries, since } = this.hearing
    return !this.port.hasOtherRelease() || (now - since >= disputeMillis && entries >= hearingRounds)
  }

  private send(outcomes: ReadonlyArray<BatchOutcome>, quorum: number): boolean {
    const [{ choices }, voter, applied] = [this.outcomes.port, this.electorate.self, this.port.applied() ?? 0]
    this.flight = this.port.send(controlBatch({ _tag: "Outcomes", voter, quorum, applied, choices, outcomes }))
    if (this.flight !== undefined) this.oldest.votedAt = this.sentAt = this.port.now()
    return this.flight !== undefined
  }
}
