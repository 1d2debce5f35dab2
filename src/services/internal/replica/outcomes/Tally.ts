/**
 * The votes on one batch (`Outcomes.ts`). Only the latest vote of a member counts, because it may have been restarted with another
 * release.
 *
 * @internal
 */
import type { Outcome } from "../controlEntries.js"
import type { Ballot } from "./Ballots.js"

/** An outcome that has had its quorum. `voter` has completed that. */
export interface Decision extends Outcome {
  readonly voter: string
}

export class Tally {
  /** The first one is true. */
  readonly decided: Array<Decision> = []
  private readonly ballots = new Map<string, Ballot>()

  constructor(private readonly index: number) {}

  add(ballot: Ballot): void {
    const outcome = ballot.outcomes.get(this.index)
    if (outcome === undefined || ballot.validThrough < this.index) return
    this.ballots.set(ballot.voter, ballot)
    const isNew = !this.decided.some(({ digest }) => digest === outcome.digest)
    if (isNew && this.countOf(outcome.digest) >= ballot.quorum) this.decided.push({ ...outcome, voter: ballot.voter })
  }

  private get votes() {
    const { index } = this
    return [...this.ballots.values()].filter(({ validThrough }) => index <= validThrough)
      .map(({ outcomes, quorum, voter }) => ({ voter, quorum, digest: outcomes.get(index)!.digest })) // see `add`
  }

  private countOf(digest: number): number {
    return this.votes.filter((one) => one.digest === digest).length
  }

  /** True if the member has a valid vote for this digest, and has not asked for a larger quorum. */
  has(voter: string, digest: number, quorum: number): boolean {
    return this.votes.some((one) => one.voter === voter && one.digest === digest && one.quorum <= quorum)
  }

  get voters(): ReadonlyArray<string> {
    return this.votes.map(({ voter }) => voter)
  }

  /** The members that have voted for another digest. */
  opponentsOf(digest: number): ReadonlyArray<string> {
    return this.votes.filter((one) => one.digest !== digest).map(({ voter }) => voter)
  }

  /** The members whose digests have the most votes, by name. */
  get leaders(): ReadonlyArray<string> {
    const most = Math.max(...this.votes.map(({ digest }) => this.countOf(digest)))
    return this.votes.filter(({ digest }) => this.countOf(digest) === most).map(({ voter }) => voter).toSorted()
  }
}
