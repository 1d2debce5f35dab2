/**
 * The values of `seq` at which the next row of the inbox will probably appear: above the last batch, and in the gaps that
 * open transactions have left below it. A poll of these ranges skips the removed rows, which PostgreSQL cannot reclaim during a long
 * transaction. It is only a hint, so a wrong range delays a row until the next full read.
 */
import { maxSeq, type Range, type Taken } from "./Table.js"

/** A rollback leaves a gap for good, so the oldest ones are merged. */
const maxGaps = 16

/** A gap may also consist of removed rows, so only its end is kept. */
const maxGapLength = 64n

/** Each poll may read the removed rows between the merged gaps, so these reach back only this far. */
const maxMergedLength = 1_024n

const merged = ([olderFirst]: Range, [first, last]: Range): Range => {
  // the frontier has moved back between the two
  if (BigInt(olderFirst) > BigInt(first)) return [first, last]
  const lowest = BigInt(last) - maxMergedLength + 1n
  return [BigInt(olderFirst) < lowest ? String(lowest) : olderFirst, last]
}

export class Frontier {
  private last = 0n
  private readonly gaps: Array<Range> = []

  constructor(lastBatch: ReadonlyArray<Taken>) {
    this.advance(lastBatch)
  }

  get ranges(): ReadonlyArray<Range> {
    return [[String(this.last + 1n), maxSeq], ...this.gaps]
  }

  /** A batch below `last` has committed late, or the sequence was reset. Both move the frontier back. */
  advance(batch: ReadonlyArray<Taken>): void {
    for (const row of batch) {
      const seq = BigInt(row.seq)
      if (seq > this.last + 1n) {
        const first = seq - this.last > maxGapLength ? seq - maxGapLength : this.last + 1n
        this.gaps.push([String(first), String(seq - 1n)])
        if (this.gaps.length > maxGaps) this.gaps.splice(0, 2, merged(this.gaps[0]!, this.gaps[1]!))
      }
      this.last = seq
    }
  }
}
