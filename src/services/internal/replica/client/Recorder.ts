/**
 * Holds back what a node has executed until the log has its outcome (`../upgrade/outcomes.ts`), and proposes the node's votes.
 *
 * @internal
 */
import type { Batch, Versioned } from "../batch.js"
import { controlBatch } from "../controlEntries.js"
import type { Outcomes, Unrecorded } from "../upgrade/outcomes.js"
import type { Electorate } from "./Electorate.js"

/** The time between two votes on a batch that stays undecided. */
const patienceMillis = 100

const maxOutcomesInEntry = 256

/** With this many undecided batches, a node lets further commands wait. */
const maxUnrecorded = 1_024

/**
 * A member may never vote: a shared log lists a killed node for a while, and a description may hide that a release has no filter.
 * So a node stops waiting for it once the log has taken this many of its own entries, while no vote is against the batch.
 */
const maxRounds = 15

/** After this time, members that disagree are no longer expected to be outvoted soon. */
const disputeMillis = 1_000

interface Executed<S> {
  readonly applied: number
  readonly machine: Versioned<S>
}

interface Port<S> {
  readonly state: () => Executed<S> | undefined
  readonly now: () => number
  /** Proposes a control entry. Returns undefined if that is not possible now. */
  readonly send: (entry: Batch<never>) => { readonly isDone: boolean } | undefined
}

export class Recorder<S> {
  /** The events for watchers, in the order of the log. */
  private events: Array<{ readonly index: number; readonly show: () => void }> = []
  private flight: { readonly isDone: boolean } | undefined
  /** The last index whose outcome this node has proposed. */
  private proposed = 0
  /** The oldest undecided batch: since when it is that, when this node last had a vote under way, and its entries since. */
  private oldest = { index: 0, since: 0, votedAt: 0, rounds: 0 }
  private sentAt = -Infinity
  /** When others have voted while this node was away. They may count it as silent until the log has an entry of it. */
  private missedAt = -Infinity

  constructor(
    private readonly outcomes: Outcomes,
    private readonly electorate: Electorate,
    private readonly port: Port<S>
  ) {
    outcomes.onVote = (voter, count) => {
      if (voter === electorate.self) return void this.oldest.rounds++
      electorate.noteVote(voter)
      if (count > 0 && port.now() - this.sentAt >= maxRounds * patienceMillis) this.missedAt = port.now()
    }
  }

  /** It ends after a while, because a node without a quorum would try forever. */
  private get hasMissedVote(): boolean {
    return this.port.now() - this.missedAt < 5_000
  }

  get isVoting(): boolean {
    return this.flight?.isDone === false
  }

  get hasWork(): boolean {
    return this.outcomes.unrecorded.length > 0 || this.hasMissedVote
  }

  /** The latest state that callers may see. */
  get shown(): Executed<S> | undefined {
    const [state, first] = [this.port.state(), this.outcomes.unrecorded[0]]
    return state === undefined || first === undefined || first.index > state.applied
      ? state
      : { applied: first.index - 1, machine: first.before as Versioned<S> } // a state of this machine
  }

  /** Why the node takes no commands, if outcomes stay undecided. */
  get problem(): string | undefined {
    const first = this.outcomes.unrecorded[0]
    if (first?.index !== this.oldest.index) return undefined
    const opponents = this.port.now() - this.oldest.since < disputeMillis ? [] : first.tally.opponentsOf(first.digest)
    if (opponents.length === 0) return undefined
    return `this node decides the commands at log index ${first.index} in another way than ${
      opponents.join(", ")
    }, so a ` +
      "filter on the keys of a record or `apply` has changed. Neither side has a majority. Start the members that are " +
      "down, or give all members one release"
  }

  get isFull(): boolean {
    return this.outcomes.unrecorded.length >= maxUnrecorded
  }

  /** Calls `show` as soon as the batches up to this index are recorded. */
  hold(index: number, show: () => void): void {
    this.events.push({ index, show })
  }

  /** A snapshot has replaced the log up to this index, so the node cannot learn whether its own outcomes there were the true ones. */
  skipTo(index: number): void {
    const first = this.outcomes.unrecorded[0]?.index ?? Infinity
    this.events = this.events.filter((event) => event.index < first || event.index > index)
    this.outcomes.keepUnrecorded((one) => one.index > index)
  }

  /** Call it when the node has executed entries, and from time to time while it `hasWork`. */
  advance(): void {
    const applied = this.shown?.applied ?? 0
    const held = this.events.findIndex(({ index }) => index > applied)
    for (const { show } of this.events.splice(0, held < 0 ? this.events.length : held)) show()
    const first = this.outcomes.unrecorded[0]
    if (first === undefined) return void (this.hasMissedVote && !this.isVoting && this.send([], 1))
    const now = this.port.now()
    if (this.oldest.index !== first.index) this.oldest = { index: first.index, since: now, votedAt: now, rounds: 0 }
    if (this.isVoting) this.oldest.votedAt = now
    else this.vote(first, now - this.oldest.votedAt >= patienceMillis)
  }

  private vote(first: Unrecorded, isOverdue: boolean): void {
    const { electorate, electorate: { self: voter }, oldest } = this
    const isDisputed = first.tally.opponentsOf(first.digest).length > 0
    const hasWaited = oldest.rounds >= maxRounds && this.port.now() - oldest.since >= maxRounds * patienceMillis
    if (hasWaited && !isDisputed) {
      electorate.noteSilence((node) => first.tally.hasVoter(node))
      oldest.rounds = 0
    }
    const { quorum } = electorate
    const due = quorum === undefined ? [] : this.outcomes.unrecorded.slice(0, maxOutcomesInEntry)
      .filter(({ digest, index, tally }) => isOverdue ? !tally.has({ voter, digest, quorum }) : index > this.proposed)
    // an entry without votes shows that the log works, and that the others could have voted
    if (due.length === 0 && (!isOverdue || isDisputed)) return
    this.send(due, quorum ?? 1)
  }

  private send(outcomes: ReadonlyArray<Unrecorded>, quorum: number): void {
    this.flight = this.port.send(controlBatch({ _tag: "Outcomes", voter: this.electorate.self, quorum, outcomes }))
    if (this.flight === undefined) return
    this.proposed = Math.max(this.proposed, outcomes.at(-1)?.index ?? 0)
    this.oldest.votedAt = this.sentAt = this.port.now()
    this.missedAt = -Infinity
  }
}
