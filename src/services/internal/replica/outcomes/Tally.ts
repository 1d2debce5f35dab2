/**
 * Counts the votes on the outcomes of batches (`Outcomes.ts`). The result depends only on the entries that follow a batch in the
 * log, so all replicas get the same one, from whichever snapshot they have started.
 *
 * @internal
 */
import type { Batch } from "../batch.js"
import { controlOf, type Outcome } from "../controlEntries.js"

/** One member's vote for the outcome of one batch. */
export interface Vote extends Outcome {
  readonly voter: string
  /** The number of equal votes with which this one decides the outcome. */
  readonly quorum: number
}

/** The votes on one batch. Only the latest vote of a member counts, because it may have been restarted with another release. */
export class Tally {
  /** The votes that have completed a quorum, one for each digest. The first one has the outcome. */
  readonly decided: Array<Vote> = []
  private readonly votes = new Map<string, Vote>()

  add(vote: Vote): void {
    const { digest, quorum, voter } = vote
    this.votes.set(voter, vote)
    if (this.countOf(digest) >= quorum && !this.decided.some((one) => one.digest === digest)) this.decided.push(vote)
  }

  private countOf(digest: number): number {
    return [...this.votes.values()].filter((one) => one.digest === digest).length
  }

  /** True if no other digest has more votes. */
  isLeading(digest: number): boolean {
    return [...this.votes.values()].every((one) => this.countOf(one.digest) <= this.countOf(digest))
  }

  /** True if the member has voted for this digest, and has not asked for a larger quorum. */
  has({ digest, quorum, voter }: Vote): boolean {
    const vote = this.votes.get(voter)
    return vote?.digest === digest && vote.quorum <= quorum
  }

  get voters(): ReadonlyArray<string> {
    return [...this.votes.keys()]
  }

  /** The members that have voted for another digest. */
  opponentsOf(digest: number): ReadonlyArray<string> {
    return [...this.votes.values()].filter((one) => one.digest !== digest).map(({ voter }) => voter)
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
    if (!this.isOvertaken(entry.applied, position, quorum)) {
      for (const { digest, index, refused } of entry.outcomes) {
        votes.set(index, { voter, quorum, digest, refused: entry.choices === this.choices ? refused : undefined })
      }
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
