/**
 * The concurrency slots of a type whose jobs may run for any time. They would otherwise take the slots of all other jobs.
 *
 * A free slot goes to the group that has the fewest. A group gets another one only while it has fewer than eight times the free
 * ones, so a group whose jobs hang leaves room for the others.
 */
import type { Runnable, Scheduler } from "../runtime/Scheduler.js"

/** A job that has given its slot back while it waited goes before new ones, because it already takes memory. */
type Turn = "returning" | "new"

interface Group extends Record<Turn, Map<Slot, () => void>> {
  running: number
}

/** A group gets another slot while it has fewer than this many times the free ones. */
const shareFactor = 8

/** Returns how many slots a group gets of a pool that it has to itself. */
export const mostOfOneGroup = (size: number): number => Math.ceil(size * shareFactor / (shareFactor + 1))

export class Pool implements Runnable {
  readonly group = ""
  private running = 0
  private readonly groups = new Map<string, Group>()

  constructor(
    private readonly size: number,
    private readonly scheduler: Scheduler,
    private readonly now: () => number
  ) {}

  private next(): Group | undefined {
    const most = shareFactor * (this.size - this.running)
    let best: Group | undefined
    for (const group of this.groups.values()) {
      const isEligible = group.returning.size + group.new.size > 0 && group.running < most
      if (isEligible && group.running < (best?.running ?? Infinity)) best = group
    }
    return best
  }

  get hasBacklog(): boolean {
    return this.groups.values().some((group) => group.returning.size + group.new.size > 0)
  }

  get isReady(): boolean {
    return this.next() !== undefined
  }

  turn(): void {
    const group = this.next()! // it is ready
    const queue = group.returning.size > 0 ? group.returning : group.new
    const [slot, start] = queue.entries().next().value!
    queue.delete(slot)
    group.running++
    this.running++
    slot.isHeld = true
    slot.waitingSince = undefined
    start()
  }

  add(slot: Slot, turn: Turn, start: () => void): void {
    const blank = (): Group => ({ running: 0, returning: new Map(), new: new Map() })
    this.groups.getOrInsertComputed(slot.group, blank)[turn].set(slot, start)
    slot.waitingSince ??= this.now()
    this.scheduler.add(this)
  }

  remove(slot: Slot): void {
    const group = this.groups.get(slot.group)
    if (group === undefined) return
    group.returning.delete(slot)
    group.new.delete(slot)
    slot.waitingSince = undefined
    if (slot.isHeld) {
      slot.isHeld = false
      group.running--
      this.running--
      this.scheduler.add(this)
    }
    if (group.running + group.returning.size + group.new.size === 0) this.groups.delete(slot.group)
  }
}

/** One job's claim on a pool. */
export class Slot {
  isHeld = false
  /** The monotonic time since which it has waited for a slot, while it does. */
  waitingSince: number | undefined = undefined

  constructor(private readonly pool: Pool, readonly group: string) {}

  /** Calls `start` in a later turn, when the slot is held. */
  acquire(turn: Turn, start: () => void): void {
    this.pool.add(this, turn, start)
  }

  /** Frees the slot, or ends the wait for it. */
  release(): void {
    this.pool.remove(this)
  }
}
