/**
 * The votes on one batch (`Outcomes.ts`). Only the latest vote of a member counts, because it may have been restarted with another
 * release.
 *
 * @internal
 */
import type { Outcome } from "../controlEntries.js"
import type { Ballot } from "./Ballots.js"
import { agree } from "./digests.js"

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
    const digests = this.agreeing(outcome.digest)
    if (digests.length < ballot.quorum || this.decided.some(({ digest }) => agree(digest, outcome.digest))) return
    this.decided.push({ ...outcome, digest: Math.max(...digests), voter: ballot.voter }) // the one that covers most
  }

  private get votes() {
    const { index } = this
    return [...this.ballots.values()].filter(({ validThrough }) => index <= validThrough)
      .map(({ outcomes, quorum, voter }) => ({ voter, quorum, digest: outcomes.get(index)!.digest })) // see `add`
  }

  private agreeing(digest: number): ReadonlyArray<number> {
    return this.votes.map((one) => one.digest).filter((one) => agree(one, digest))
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
    return this.votes.filter((one) => !agree(one.digest, digest)).map(({ voter }) => voter)
  }

  /** The largest number of votes for one other digest. */
  oppositionTo(digest: number): number {
    const others = this.votes.filter((one) => !agree(one.digest, digest))
    return Math.max(0, ...others.map((one) => this.agreeing(one.digest).length))
  }

  /** The members whose digests have the most votes, by name. */
  get leaders(): ReadonlyArray<string> {
    const most = Math.max(...this.votes.map(({ digest }) => this.agreeing(digest).length))
    return this.votes.filter(({ digest }) => this.agreeing(digest).length === most).map(({ voter }) => voter).toSorted()
  }
}
