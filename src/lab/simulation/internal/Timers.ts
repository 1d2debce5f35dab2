/**
 * The timers of a node between two restarts. If a timer is set again before it was due, its event stays in the queue
 * and then moves to the new deadline. Most timers of a protocol are set again long before they are due.
 *
 * @internal
 */
import { encode } from "../../../core/Canonical.js"

/** @internal */
export interface Clock {
  readonly now: number
  at(delay: number, run: () => void): void
}

/**
 * One timer. It is a class, because V8 allocates literals that mostly survive in its old space. There a timer would
 * keep a whole run from being collected early.
 *
 * @internal
 */
export class Slot<T> {
  isArmed = false
  /** Whether it was set to 0 ms. */
  isImmediate = false
  /** The microseconds by which it fires late while there are faults, once they are drawn. */
  lateness: number | undefined
  deadline = 0
  /** The time of its event in the queue, or Infinity. Events with another time are outdated. */
  queuedFor = Infinity

  constructor(private readonly timers: Timers<T>, readonly timer: T) {}

  readonly onEvent = (): void => this.timers.onEvent(this)
}

/** @internal */
export class Timers<T> {
  private readonly slots = new Map<unknown, Slot<T>>()
  private isEnded = false

  /** `due` is called for every timer that reaches its deadline. */
  constructor(private readonly clock: Clock, private readonly due: (slot: Slot<T>) => void) {}

  /** Returns the slot of a timer. Timers that are not strings are identified by their encoding, as in production. */
  slot(timer: T): Slot<T> {
    const key = typeof timer === "string" ? timer : encode(timer)
    let slot = this.slots.get(key)
    if (slot === undefined) this.slots.set(key, slot = new Slot(this, timer))
    return slot
  }

  arm(slot: Slot<T>, deadline: number): void {
    slot.isArmed = true
    slot.deadline = deadline
    if (deadline < slot.queuedFor) this.queue(slot)
  }

  /** Moves all deadlines forward by the given number of microseconds, but not before the current time. */
  advance(micros: number): void {
    const { now } = this.clock
    for (const slot of this.slots.values()) {
      if (slot.isArmed && slot.deadline > now) this.arm(slot, Math.max(now, slot.deadline - micros))
    }
  }

  /** Cancels all timers. */
  end(): void {
    this.isEnded = true
  }

  private queue(slot: Slot<T>): void {
    slot.queuedFor = slot.deadline
    this.clock.at(slot.deadline - this.clock.now, slot.onEvent)
  }

  /** Called by the slot when its event in the queue is due. */
  onEvent(slot: Slot<T>): void {
    if (this.isEnded || this.clock.now !== slot.queuedFor) return
    slot.queuedFor = Infinity
    if (!slot.isArmed) return
    if (slot.deadline > this.clock.now) this.queue(slot)
    else this.due(slot)
  }
}
