/**
 * The queue of pending events, a calendar queue (R. Brown, "Calendar queues", 1988). The next second is a ring of
 * slots, each a list in the order of time. Later events wait in a heap. A slot contains about one event, so adding and
 * removing cost a few comparisons. A heap of all events took a twelfth of the time of a simulation.
 *
 * @internal
 */
import { Heap } from "../../../core/Heap.js"

/** An event with its time. It belongs to its agenda, which links it, until it is taken. */
export interface Entry<E> {
  readonly time: number
  next: E | undefined
}

/** The microseconds of a slot, and the number of slots. Both are powers of two. */
const width = 512
const slots = 2_048

/** The slots of an empty agenda. They are copied, because small runs are created by the thousand. */
const empty: ReadonlyArray<undefined> = Array.from({ length: slots }, () => undefined)

/**
 * A queue that returns entries in the order of their times. Entries with equal times keep the order in which they were
 * added. Times are non-negative integers and never earlier than an entry that was already taken.
 *
 * @internal
 */
export class Agenda<E extends Entry<E>> {
  /**
   * The earliest entry of each slot. The slots numbered `at` to `at + slots - 1` are stored at their number modulo
   * `slots`.
   */
  private readonly heads: Array<E | undefined> = empty.slice()
  private at = 0
  private readonly later = new Heap<{ readonly entry: E; readonly sequence: number }>((a, b) =>
    a.entry.time < b.entry.time || (a.entry.time === b.entry.time && a.sequence < b.sequence)
  )
  private laterFrom = Infinity
  private sequence = 0
  /** The number of entries in the ring. */
  private size = 0
  /** The time of the last entry that was taken. */
  private now = 0

  /** Adds an entry. Throws a `RangeError` if its time has passed or is not a number. */
  add(entry: E): void {
    if (!(entry.time >= this.now)) {
      throw new RangeError(`cannot add an event at ${entry.time} µs, because the time is ${this.now} µs`)
    }
    const slot = Math.floor(entry.time / width)
    if (slot < this.at + slots) return this.insert(entry, slot)
    this.later.push({ entry, sequence: this.sequence++ })
    this.laterFrom = Math.min(this.laterFrom, slot)
  }

  /** Removes and returns the next entry up to a time, or `undefined` if no entry is due. */
  take(time: number): E | undefined {
    const { heads } = this
    const last = Math.floor(time / width)
    for (;;) {
      const slot = this.at & (slots - 1)
      const head = heads[slot]
      if (head !== undefined) {
        if (head.time > time) return undefined
        heads[slot] = head.next
        this.size--
        this.now = head.time
        return head
      }
      if (this.at >= last) return undefined
      this.at = this.size > 0 ? this.at + 1 : Math.min(last, this.laterFrom) // skips idle time
      if (this.laterFrom < this.at + slots) this.approach()
    }
  }

  /** Adds an entry to its slot, after all entries with the same time. */
  private insert(entry: E, number: number): void {
    const { heads } = this
    const slot = number & (slots - 1)
    const { time } = entry
    this.size++
    let before = heads[slot]
    if (before === undefined || time < before.time) {
      entry.next = before
      heads[slot] = entry
      return
    }
    for (let { next } = before; next !== undefined && next.time <= time; next = before.next) before = next
    entry.next = before.next
    before.next = entry
  }

  /**
   * Moves entries from the heap into the ring when their time is within it. This must happen before other entries of
   * their slots are added.
   */
  private approach(): void {
    const end = this.at + slots
    for (let first = this.later.peek(); first !== undefined; first = this.later.peek()) {
      const slot = Math.floor(first.entry.time / width)
      if (slot >= end) {
        this.laterFrom = slot
        return
      }
      this.later.pop()
      this.insert(first.entry, slot)
    }
    this.laterFrom = Infinity
  }
}
