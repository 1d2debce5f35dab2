/**
 * The concurrency slots of a type whose jobs may run for any time. They would otherwise take the slots of all other jobs.
 *
 * A free slot goes to the group that has the fewest. A group gets another one only while it has fewer than eight times the free
 * ones, so a group whose jobs hang leaves room for the others.
 */
import type { Runnable, Scheduler } from "../runtime/Scheduler.js"
import { cached } from "../schemas/manifests.js"

/** A job that has given its slot back while it waited goes before new ones, because it already takes memory. */
type Turn = "returning" | "new"

interface Group extends Record<Turn, Map<Slot, () => void>> {
  running: number
}

export class Pool implements Runnable {
  readonly group = ""
  private running = 0
  private readonly groups = new Map<string, Group>()

  constructor(private readonly size: number, private readonly scheduler: Scheduler) {}

  private next(): Group | undefined {
    const most = 8 * (this.size - this.running)
    let best: Group | undefined
    for (const group of this.groups.values()) {
      const isEligible = group.returning.size + group.new.size > 0 && group.running < most
      if (isEligible && group.running < (best?.running ?? Infinity)) best = group
    }
    return best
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
    start()
  }

  add(slot: Slot, turn: Turn, start: () => void): void {
    const blank = (): Group => ({ running: 0, returning: new Map(), new: new Map() })
    cached(this.groups, slot.group, blank)[turn].set(slot, start)
    this.scheduler.add(this)
  }

  remove(slot: Slot): void {
    const group = this.groups.get(slot.group)
    if (group === undefined) return
    group.returning.delete(slot)
    group.new.delete(slot)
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
