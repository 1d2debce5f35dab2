/**
 * The timers of one node in one heap. Setting a timer again to a later time does not touch the heap: its old item comes
 * up early, and is inserted again. The followers of a leader set their election timers again at every message, which
 * would otherwise leave thousands of stale items. The heap keeps at most as many cancelled timers as set ones. Each
 * transaction has its own timers, and without this limit cancelled ones took half of the memory of a committing node
 * (91 MB, 43 MB with it).
 *
 * @internal
 */
import { encode } from "../../core/Canonical.js"
import { Heap } from "../../core/Heap.js"

interface Slot<T> {
  readonly timer: T
  /** When the timer fires, or undefined if it is not set. */
  deadline: number | undefined
  /** The order in which timers were set, which decides between equal deadlines. */
  armed: number
  /** The time of its only valid item in the heap. */
  queued: number | undefined
}

interface Item<T> {
  readonly at: number
  readonly armed: number
  readonly slot: Slot<T>
}

const heapOf = <T>() => new Heap<Item<T>>((a, b) => a.at < b.at || (a.at === b.at && a.armed < b.armed))

/** The number of cancelled timers below which they are not removed. */
const fewest = 32

/** @internal */
export class TimerQueue<T> {
  private readonly slots = new Map<unknown, Slot<T>>()
  private heap = heapOf<T>()
  private count = 0
  private cancelled = 0

  arm(timer: T, at: number): void {
    const key = timerKey(timer)
    let slot = this.slots.get(key)
    if (slot === undefined) this.slots.set(key, slot = { timer, deadline: at, armed: 0, queued: undefined })
    else if (slot.deadline === undefined) this.cancelled--
    slot.deadline = at
    slot.armed = ++this.count
    if (slot.queued === undefined || at < slot.queued) this.enqueue(slot, at)
  }

  private enqueue(slot: Slot<T>, at: number): void {
    slot.queued = at
    this.heap.push({ at, armed: slot.armed, slot })
  }

  cancel(timer: T): void {
    const slot = this.slots.get(timerKey(timer))
    if (slot?.deadline === undefined) return
    slot.deadline = undefined
    this.cancelled++
    if (this.cancelled > fewest && 2 * this.cancelled > this.slots.size) this.sweep()
  }

  private sweep(): void {
    this.cancelled = 0
    this.heap = heapOf()
    for (const [key, slot] of this.slots) {
      if (slot.deadline === undefined) this.slots.delete(key)
      else this.enqueue(slot, slot.deadline)
    }
  }

  /** Removes and returns the next timer that is due. */
  due(now: number): { readonly timer: T; readonly deadline: number } | undefined {
    for (let item = this.heap.peek(); item !== undefined && item.at <= now; item = this.heap.peek()) {
      this.heap.pop()
      const { slot } = item
      if (slot.queued !== item.at) continue
      slot.queued = undefined
      if (slot.deadline === undefined) {
        this.slots.delete(timerKey(slot.timer))
        this.cancelled--
        // it was set again
      } else if (slot.deadline > item.at || slot.armed !== item.armed) this.enqueue(slot, slot.deadline)
      else {
        this.slots.delete(timerKey(slot.timer))
        return { timer: slot.timer, deadline: item.at }
      }
    }
    return undefined
  }

  /** Returns when to check again. No timer fires before this time. */
  next(): number | undefined {
    return this.heap.peek()?.at
  }
}

/** @internal */
export const timerKey = (timer: unknown): unknown => typeof timer === "object" && timer !== null ? encode(timer) : timer
