/**
 * Shares the outbox of the relay, and each batch, among the receivers of the waiting rows. A receiver is an actor, and its group is
 * its type or its workflow. Both are named by the text with which their bodies begin.
 *
 * A paused or failing receiver never gives its part back. So each limit is a fraction of the room that is still free, and some
 * room always remains for others. Source: A. K. Choudhury and E. L. Hahne, "Dynamic Queue Length Thresholds", 1998.
 */
import { cached } from "../../actors/internal/schemas/manifests.js"
import { groupOf } from "./body.js"
import type { Portion } from "./Table.js"

/** With the default capacity, one receiver can have a whole batch under way, and each of the 16 shards of a task about 100 rows. */
const depthDivisor = 32

/** A group that has a quarter of the outbox gets only one row for each receiver. */
const groupWeight = 3

export class Budget {
  private readonly ofGroups = new Map<string, number>()

  /** `free` is the room in the outbox, and `ofReceivers` counts the sends there. */
  constructor(private free: number, private readonly ofReceivers: Map<string, number>) {
    for (const [prefix, count] of ofReceivers) add(this.ofGroups, groupOf(prefix), count)
  }

  get fullGroups(): ReadonlyArray<string> {
    return [...this.ofGroups.keys()].filter((group) => !this.hasRoom(group))
  }

  get fullReceivers(): ReadonlyArray<string> {
    return [...this.ofReceivers.keys()].filter((prefix) => !this.admits(prefix, groupOf(prefix)))
  }

  /** Deals out up to `limit` rows. The groups take turns, and so do the receivers within each. The result is in that order. */
  share(waiting: ReadonlyArray<Portion>, limit: number): ReadonlyArray<Portion> {
    const queues = new Map<string, Array<Portion>>()
    for (const portion of waiting) cached(queues, groupOf(portion.prefix), (): Array<Portion> => []).push(portion)

    const granted = new Map<string, number>()
    let left = limit
    while (left > 0 && queues.size > 0) {
      for (const [group, queue] of queues) {
        const { prefix, rows } = queue.shift()! // an empty queue is deleted
        if (left > 0 && this.admits(prefix, group)) {
          left--
          this.free--
          add(this.ofGroups, group, 1)
          add(this.ofReceivers, prefix, 1)
          add(granted, prefix, 1)
          if (rows > 1) queue.push({ prefix, rows: rows - 1 })
        }
        if (queue.length === 0) queues.delete(group)
      }
    }
    return Array.from(granted, ([prefix, rows]) => ({ prefix, rows }))
  }

  private hasRoom(group: string): boolean {
    return (this.ofGroups.get(group) ?? 0) < this.free
  }

  private admits(prefix: string, group: string): boolean {
    const depth = (this.free - groupWeight * (this.ofGroups.get(group) ?? 0)) / depthDivisor
    return this.hasRoom(group) && (this.ofReceivers.get(prefix) ?? 0) < Math.max(1, depth)
  }
}

const add = (counts: Map<string, number>, name: string, count: number): void => {
  counts.set(name, (counts.get(name) ?? 0) + count)
}
