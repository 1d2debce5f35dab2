/**
 * Members in the order of their last use. A Set would do, but one in V8 takes linear time for a member that is deleted and
 * added again and again.
 */
export interface Linked<A> {
  older: A | undefined
  newer: A | undefined
}

export class Recency<A extends Linked<A>> {
  size = 0
  oldest: A | undefined = undefined
  private newest: A | undefined = undefined

  /** Adds one that is no member. */
  add(member: A): void {
    member.older = this.newest
    if (this.newest === undefined) this.oldest = member
    else this.newest.newer = member
    this.newest = member
    this.size++
  }

  /** Like `add`, at the other end. */
  addOldest(member: A): void {
    member.newer = this.oldest
    if (this.oldest === undefined) this.newest = member
    else this.oldest.older = member
    this.oldest = member
    this.size++
  }

  /** Returns whether it was a member. */
  delete(member: A): boolean {
    const { newer, older } = member
    if (older === undefined && this.oldest !== member) return false
    if (older === undefined) this.oldest = newer
    else older.newer = newer
    if (newer === undefined) this.newest = older
    else newer.older = older
    member.older = member.newer = undefined
    this.size--
    return true
  }
}
