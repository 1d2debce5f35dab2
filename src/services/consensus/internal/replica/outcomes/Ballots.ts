/**
 * Takes the votes on outcomes (`Outcomes.ts`) from the entries of a log, in their order.
 *
 * A member votes on a batch before the earlier ones are decided. If it is overruled on one of those, its later outcomes come from a
 * state that never existed, and must not count. The deciding entry lies after the position that the member had read. So a vote is
 * void if any entry after that position has another digest for an earlier batch of its ballot.
 *
 * The rule needs only the entries that follow a batch. So all replicas agree on it, from whichever snapshot they have started.
 *
 * @internal
 */
import type { Batch } from "../batch.js"
import { type BatchOutcome, controlOf } from "../controlEntries.js"
import { agree, withoutValues } from "./digests.js"

/** A ballot is compared with this many later ones. After those it is void, and its member votes again if that is still needed. */
const windowBallots = 64

/** The votes of one entry. They are on all batches that were undecided for the voter, from the oldest on. */
export interface Ballot {
  readonly voter: string
  /** The number of equal votes with which one of these decides an outcome. */
  readonly quorum: number
  readonly position: number
  /** By the indexes of their batches. */
  readonly outcomes: ReadonlyMap<number, BatchOutcome>
  /** The votes on later batches are void. */
  validThrough: number
}

/** The members of a cluster in which up to `faults` of them may lie. */
export interface Signers {
  readonly node: string
  readonly nodes: ReadonlyArray<string>
  readonly faults: number
  /** Returns the last index of the first checkpoint that covers an index. */
  readonly checkpointAfter: (index: number) => number
}

/** The index of the first batch on which two ballots differ. */
const firstConflict = (one: Ballot, other: Ballot): number => {
  for (const { digest, index } of one.outcomes.values()) {
    if (!agree(other.outcomes.get(index)?.digest ?? digest, digest)) return index
  }
  return Infinity
}

export class Ballots {
  private recent: Array<Ballot> = []

  /** `choices` is the hash of `choicesOf` for this release, and `schemas` are the values of `Outcome.schema` and `Outcome.schemas` that it has. */
  constructor(
    private readonly signers: Signers | undefined,
    private readonly choices: number,
    private readonly schemas: ReadonlyArray<number> = []
  ) {}

  /**
   * In PBFT the voter is the member that has signed the entry, whatever the entry says, and a replica accepts a smaller quorum only
   * from itself. No vote is void there, because a liar could otherwise stop all decisions.
   */
  read(batch: Batch<unknown> | undefined, position: number, signer: string | undefined): Ballot | undefined {
    const entry = batch?.size === 0 ? controlOf(batch.bytes) : undefined
    if (entry?._tag !== "Outcomes") return undefined
    const { signers } = this
    const voter = signer ?? entry.voter
    const quorum = signers === undefined || voter === signers.node ? entry.quorum : signers.faults + 1
    const usable = entry.outcomes.map((one) => entry.choices === this.choices ? one : { ...one, refused: undefined })
      .map((one) =>
        [one.schema, one.schemas].every((hash) => hash === undefined || this.schemas.includes(hash))
          ? one
          : { ...one, digest: withoutValues(one.digest) }
      )
    const outcomes = new Map(usable.map((one) => [one.index, one]))
    const ballot = { voter, quorum, position, outcomes, validThrough: Infinity }
    if (signers === undefined && outcomes.size > 0) this.compare(ballot, entry.applied)
    return ballot
  }

  private compare(ballot: Ballot, applied: number): void {
    // a node that has restarted reads its entries again
    const recent = this.recent = this.recent.filter(({ position }) => position < ballot.position)
    for (const earlier of recent) {
      const conflict = firstConflict(earlier, ballot)
      earlier.validThrough = Math.min(earlier.validThrough, conflict)
      if (earlier.position > applied) ballot.validThrough = Math.min(ballot.validThrough, conflict)
    }
    recent.push(ballot)
    if (recent.length <= windowBallots) return
    const oldest = recent.shift()! // see the length
    oldest.validThrough = 0
    if (oldest.position > applied) ballot.validThrough = 0
  }
}
