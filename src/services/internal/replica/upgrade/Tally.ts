/** One member's vote for the outcome of one batch (`outcomes.ts`). */
export interface Vote {
  readonly voter: string
  readonly digest: number
  /** The number of equal votes with which this one decides the outcome. */
  readonly quorum: number
}

/**
 * The votes on one batch. Only the latest vote of a member counts, because it may have been restarted with another release. The
 * result depends only on the order of the votes in the log, so all replicas get the same one.
 *
 * @internal
 */
export class Tally {
  /** The digests that have had their quorum. The first one is the outcome. */
  readonly decided: Array<number> = []
  private readonly votes = new Map<string, Vote>()

  add(vote: Vote): void {
    const { digest, quorum, voter } = vote
    this.votes.set(voter, vote)
    const count = [...this.votes.values()].filter((one) => one.digest === digest).length
    if (count >= quorum && !this.decided.includes(digest)) this.decided.push(digest)
  }

  /** True if the member has voted for this digest, and has not asked for a larger quorum. */
  has({ digest, quorum, voter }: Vote): boolean {
    const vote = this.votes.get(voter)
    return vote?.digest === digest && vote.quorum <= quorum
  }

  hasVoter(voter: string): boolean {
    return this.votes.has(voter)
  }

  /** The members that have voted for another digest. */
  opponentsOf(digest: number): ReadonlyArray<string> {
    return [...this.votes.values()].filter((one) => one.digest !== digest).map(({ voter }) => voter)
  }
}
