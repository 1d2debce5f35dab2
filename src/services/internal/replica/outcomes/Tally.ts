/**
 * Counts the votes on the outcomes of batches (`Outcomes.ts`). The result depends only on the entries that follow a batch in the
 * log, so all replicas get the same one, from whichever snapshot they have started.
 *
 * @internal
 */
import type { Batch } from "../batch.js"
import { type BatchOutcome, controlOf, type Outcome } from "../controlEntries.js"

/** One member's vote for the outcome of one batch. */
export interface Vote extends Omit<BatchOutcome, "index"> {
  readonly voter: string
  /** The number of equal votes with which this one decides the outcome. */
  readonly quorum: number
  readonly applied?: number | undefined
}

const areEqual = (a: Vote, b: Vote): boolean => a.digest === b.digest && a.basis === b.basis

/** The votes on one batch. Only the latest vote of a member counts, because it may have been restarted with another release. */
export class Tally {
  /** The outcomes that have had their quorum. The first one is true. */
  readonly decided: Array<Outcome> = []
  private readonly votes = new Map<string, Vote>()

  add(vote: Vote): void {
    this.votes.set(vote.voter, vote)
    const equal = [...this.votes.values()].filter((one) => areEqual(one, vote))
    if (equal.length < vote.quorum || this.decided.some(({ digest }) => digest === vote.digest)) return
    // a voter that had read less may have been overruled on an earlier batch, and then has refused other keys
    this.decided.push(equal.reduce((best, one) => (one.applied ?? 0) > (best.applied ?? 0) ? one : best))
  }

  /** True if the member has cast this vote, and has not asked for a larger quorum. */
  has(vote: Vote): boolean {
    const cast = this.votes.get(vote.voter)
    return cast !== undefined && areEqual(cast, vote) && cast.quorum <= vote.quorum
  }

  /** The votes that can decide the oldest undecided batch. The others were cast while an earlier one was undecided. */
  private get current(): ReadonlyArray<Vote> {
    return [...this.votes.values()].filter(({ basis }) => basis === 0)
  }

  get voters(): ReadonlyArray<string> {
    return this.current.map(({ voter }) => voter)
  }

  /** The members that have voted for another digest. */
  opponentsOf(digest: number): ReadonlyArray<string> {
    return this.current.filter((one) => one.digest !== digest).map(({ voter }) => voter)
  }

  /** True if no other digest has more votes. */
  isLeading(digest: number): boolean {
    return this.current.every((one) => this.opponentsOf(one.digest).length >= this.opponentsOf(digest).length)
  }
}

/** The members of a cluster in which up to `faults` of them may lie. */
export interface Signers {
  readonly node: string
  readonly nodes: ReadonlyArray<string>
  readonly faults: number
}

/** Takes the votes from the entries of a log, in their order. */
export class Ballots {
  /** For each quorum, the position of the last entry that has voted with it. */
  private readonly positions = new Map<number, number>()

  /** `choices` is the hash of `choicesOf` for this release. */
  constructor(private readonly signers: Signers | undefined, private readonly choices: number) {}

  /**
   * Returns the votes that count, by the indexes of their batches. In PBFT the voter is the member that has signed the entry,
   * whatever the entry says, and a replica accepts a smaller quorum only from itself.
   */
  read(batch: Batch<unknown> | undefined, position: number, signer: string | undefined) {
    const entry = batch?.size === 0 ? controlOf(batch.bytes) : undefined
    if (entry?._tag !== "Outcomes") return undefined
    const { signers } = this
    const voter = signer ?? entry.voter
    const quorum = signers === undefined || voter === signers.node ? entry.quorum : signers.faults + 1
    const votes = new Map<number, Vote>()
    const { applied, choices } = entry
    for (const { basis, digest, index, refused } of this.isOvertaken(applied, position, quorum) ? [] : entry.outcomes) {
      votes.set(index, {
        voter,
        quorum,
        applied,
        basis,
        digest,
        refused: choices === this.choices ? refused : undefined
      })
    }
    if (entry.outcomes.length > 0) this.positions.set(quorum, position)
    return { voter, isEmpty: entry.outcomes.length === 0, votes }
  }

  /**
   * True if a smaller quorum has voted since the voter last read the log. The two quorums need not share a member, so it may have
   * overruled the voter on an earlier batch. The voter's later outcomes would then come from a state that never existed.
   */
  private isOvertaken(applied: number | undefined, position: number, quorum: number): boolean {
    return applied !== undefined &&
      [...this.positions].some(([other, at]) => (other < quorum || other === 1) && applied < at && at < position)
  }
}
