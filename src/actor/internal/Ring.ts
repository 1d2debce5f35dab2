/**
 * A growable FIFO queue: one slot for an element that arrives at an empty queue, and a ring buffer for the others. The
 * buffer, whose size is a power of two, is allocated for the second element. Slots are cleared when elements leave, so
 * that the queue retains nothing.
 *
 * The slot is for mailboxes, which mostly contain one message. It raised the ring benchmark from 17 M to 22 M hops
 * (`synod bench actor --case ring`). test/actor/Ring.slow.test.ts compares the queue with an array with `push` and `shift`.
 */

const empty: Array<never> = []

export class Ring<A extends {}> {
  length = 0
  /** The first element. It precedes the buffer. */
  private first: A | undefined = undefined
  private buffer: Array<A | undefined> = empty
  private head = 0
  /** The number of elements in the buffer. */
  private buffered = 0
  private mask = -1

  push(value: A): void {
    if (this.length++ === 0) this.first = value
    else {
      if (this.buffered > this.mask) this.grow()
      this.buffer[(this.head + this.buffered++) & this.mask] = value
    }
  }

  /** Adds a value at the front. */
  unshift(value: A): void {
    const { first } = this
    this.first = value
    this.length++
    if (first === undefined) return
    if (this.buffered > this.mask) this.grow()
    this.head = (this.head - 1) & this.mask
    this.buffer[this.head] = first
    this.buffered++
  }

  peek(): A | undefined {
    return this.first ?? (this.length === 0 ? undefined : this.buffer[this.head])
  }

  shift(): A | undefined {
    const { first } = this
    if (first !== undefined) {
      this.first = undefined
      this.length--
      return first
    }
    if (this.length === 0) return undefined
    const value = this.buffer[this.head]
    this.buffer[this.head] = undefined
    this.head = (this.head + 1) & this.mask
    this.buffered--
    this.length--
    return value
  }

  /** Removes and returns the first element that satisfies `claim`. Takes O(n), so use it only for rare cases. */
  take(claim: (value: A) => boolean): A | undefined {
    if (this.first !== undefined && claim(this.first)) return this.shift()
    for (let i = 0; i < this.buffered; i++) {
      const value = this.buffer[(this.head + i) & this.mask]!
      if (!claim(value)) continue
      for (let j = i; j > 0; j--) {
        this.buffer[(this.head + j) & this.mask] = this.buffer[(this.head + j - 1) & this.mask]
      }
      this.buffer[this.head] = undefined
      this.head = (this.head + 1) & this.mask
      this.buffered--
      this.length--
      return value
    }
    return undefined
  }

  /** Removes all elements that do not satisfy `claim`, and keeps the order of the others. */
  retain(claim: (value: A) => boolean): void {
    for (let left = this.length; left > 0; left--) {
      const value = this.shift()!
      if (claim(value)) this.push(value)
    }
  }

  toArray(): Array<A> {
    const values: Array<A> = this.first === undefined ? [] : [this.first]
    for (let i = 0; i < this.buffered; i++) values.push(this.buffer[(this.head + i) & this.mask]!)
    return values
  }

  private grow(): void {
    const size = this.buffer.length === 0 ? 8 : this.buffer.length * 2
    // oxlint-disable-next-line unicorn/no-new-array -- `Array.from` takes ten times as long
    const next = new Array<A | undefined>(size).fill(undefined)
    for (let i = 0; i < this.buffered; i++) next[i] = this.buffer[(this.head + i) & this.mask]
    this.buffer = next
    this.head = 0
    this.mask = size - 1
  }
}
