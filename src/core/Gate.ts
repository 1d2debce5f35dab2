/**
 * The durability gate, which all drivers share: a gated effect is released only after every record that was persisted
 * before it is durable. A crash discards the waiting effects.
 *
 * @since 0.1.0
 */

/**
 * Holds back effects until the frames before them are durable. Frames are numbered 1, 2, ... in the order in which they
 * are written, and become durable in this order.
 *
 * Invariants: `durable <= written`. The positions of waiting effects never decrease, and all are greater than
 * `durable`.
 *
 * @since 0.1.0
 * @category models
 */
export class Gate<E> {
  private written = 0
  private durable = 0
  private positions: Array<number> = []
  private held: Array<E> = []
  private head = 0

  /** Counts a new frame and returns its number. */
  write(): number {
    return ++this.written
  }

  /** Whether an effect can be released immediately. */
  get isOpen(): boolean {
    return this.written === this.durable
  }

  /** Number of waiting effects. */
  get size(): number {
    return this.held.length - this.head
  }

  /** The number of the last frame. */
  get position(): number {
    return this.written
  }

  /** Holds an effect until everything written so far is durable. Throws if the gate is open. */
  hold(effect: E): void {
    if (this.isOpen) throw new Error("the gate is open: nothing would ever release the effect")
    this.positions.push(this.written)
    this.held.push(effect)
  }

  /** Pops the elements one by one, because new arrays would have to grow again. */
  private empty(): void {
    this.head = 0
    while (this.held.length > 0) {
      this.positions.pop()
      this.held.pop()
    }
  }

  /**
   * Records that all frames up to `position` are durable, and releases in order the effects that waited for them.
   * Ignores a position that is not larger than the previous one.
   */
  release(position: number, leave: (effect: E) => void): void {
    if (position <= this.durable) return
    this.durable = Math.min(position, this.written)
    while (this.head < this.held.length && this.positions[this.head]! <= this.durable) {
      leave(this.held[this.head++]!)
    }
    if (this.head === this.held.length) this.empty()
    else if (this.head > 1_024 && this.head * 2 > this.held.length) {
      this.positions = this.positions.slice(this.head)
      this.held = this.held.slice(this.head)
      this.head = 0
    }
  }
}
