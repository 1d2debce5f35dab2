/**
 * Virtual time. It stands still while any task is ready, and then advances to the next timer. All timers of one instant
 * fire together, so that the schedule chooses the order of the fibers that they wake.
 */
import { Heap } from "../../../core/Heap.js"

export interface Cancellable {
  /** Returns whether the timer was still pending. */
  readonly cancel: () => boolean
}

export class Timer implements Cancellable {
  constructor(
    private readonly owner: Timers,
    readonly at: number,
    readonly order: number,
    public run: (() => void) | undefined
  ) {}

  cancel(): boolean {
    if (this.run === undefined) return false
    this.run = undefined
    if (this.at < Number.POSITIVE_INFINITY) this.owner.forget()
    return true
  }
}

/** Cancelled timers are removed only when there are more than this number. */
const tolerated = 1_000

const makeHeap = () => new Heap<Timer>((a, b) => a.at < b.at || (a.at === b.at && a.order < b.order))

export class Timers {
  /** Milliseconds from the start of the run. */
  now = 0
  private heap = makeHeap()
  private set = 0
  private cancelled = 0

  /** Sets a timer. Fractions of a millisecond are rounded up. */
  after(millis: number, run: () => void): Timer {
    const timer = new Timer(this, this.now + Math.max(0, Math.ceil(millis)), this.set++, run)
    if (timer.at < Number.POSITIVE_INFINITY) this.heap.push(timer)
    return timer
  }

  /**
   * Advances to the next timer, and fires all timers of this instant in the order in which they were set. Returns false
   * if there is no timer. Time advances by at most `mostMillis`.
   */
  advance(mostMillis = Infinity): boolean {
    const next = this.next()
    if (next === undefined) return false
    this.now = Math.max(this.now, Math.min(next.at, this.now + mostMillis))
    const before = this.set // timers that these callbacks set for the same instant come after the fibers that they wake
    for (let timer: Timer | undefined = next; timer !== undefined; timer = this.next()) {
      if (timer.at > this.now || timer.order >= before) break
      this.heap.pop()
      const { run } = timer
      timer.run = undefined
      run?.()
    }
    return true
  }

  /** Like `advance`, but timers that are due now do not hold the clock back. They fire late. */
  overtake(mostMillis: number): boolean {
    const due: Array<Timer> = []
    while ((this.next()?.at ?? Infinity) <= this.now) due.push(this.heap.pop()!)
    this.now = Math.min(this.next()?.at ?? this.now, this.now + mostMillis)
    for (const timer of due) this.heap.push(timer)
    return this.advance(0)
  }

  private next(): Timer | undefined {
    for (;;) {
      const timer = this.heap.peek()
      if (timer === undefined || timer.run !== undefined) return timer
      this.heap.pop()
      this.cancelled--
    }
  }

  forget(): void {
    if (++this.cancelled <= tolerated || this.cancelled * 2 < this.heap.size) return
    const { heap } = this
    this.heap = makeHeap()
    this.cancelled = 0
    for (let timer = heap.pop(); timer !== undefined; timer = heap.pop()) {
      if (timer.run !== undefined) this.heap.push(timer)
    }
  }
}
