/**
 * The batches that a node has executed without a vote while most members had other code in `apply`, and that nothing has confirmed.
 * Their proposers had not met this release yet. If it is the wrong one, a note or a snapshot of them would outlast its rollback, so
 * both wait. A doubt ends with an equal digest in the log, with an equal state at a mark, or when most members have this code.
 *
 * @internal
 */

/** States of different Schemas are never compared, and the log must not grow without end. The members mark at least once a minute. */
const maxDoubtMillis = 120_000

export class Doubts {
  /** True if the code of this node may be that of a minority. The client of a replica with a journal sets it. */
  isOutnumbered: () => boolean = () => false
  /** In the order of the log. */
  private readonly indexes = new Set<number>()
  private since: number | undefined

  /** The index of the oldest batch in doubt, or `Infinity`. */
  get first(): number {
    return this.indexes.size === 0 ? Infinity : this.indexes.values().next().value! // it has one
  }

  get last(): number {
    return [...this.indexes].at(-1) ?? 0
  }

  get exist(): boolean {
    return this.indexes.size > 0
  }

  /** The node has executed a batch for which it has no evidence. */
  executed(index: number): void {
    if (!this.isOutnumbered()) return
    if (!this.exist) this.since = undefined
    this.indexes.add(index)
  }

  end(index: number): void {
    this.indexes.delete(index)
  }

  endThrough(last: number): void {
    for (const index of this.indexes) if (index <= last) this.indexes.delete(index)
  }

  /** Call it before a wait for the doubts, and from time to time with the time while they `exist`. */
  review(now?: number): void {
    if (!this.exist) return
    const isOverdue = now !== undefined && now - (this.since ??= now) >= maxDoubtMillis
    if (isOverdue || !this.isOutnumbered()) this.indexes.clear()
  }
}
