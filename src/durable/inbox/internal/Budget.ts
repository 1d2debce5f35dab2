/**
 * Shares the outbox of the relay, and each batch, among the waiting rows. Each actor has a limit, and so has its group, which is its
 * type or its workflow. Both are named by the text with which their bodies begin. A large message counts as several.
 *
 * A paused or failing actor never gives its part back. So each limit is a fraction of the room that is still free, and some
 * room always remains for others. Source: A. K. Choudhury and E. L. Hahne, "Dynamic Queue Length Thresholds", 1998.
 */
import { actorOf, groupOf } from "./body.js"
import type { Portion } from "./Table.js"

/** With the default capacity, one actor can have a whole batch under way, and each of the 16 shards of a task about 100 rows. */
const depthDivisor = 32

/** A group that has a quarter of the outbox gets only one row for each actor. */
const groupWeight = 3

export class Budget {
  private readonly ofGroups = new Map<string, number>()
  private readonly ofActors = new Map<string, number>()

  /** `used` says how much of the `free` room the sends to each actor have taken. */
  constructor(private free: number, used: ReadonlyMap<string, number>) {
    for (const [actor, count] of used) this.charge(actor, groupOf(actor), count)
  }

  get fullGroups(): ReadonlyArray<string> {
    return [...this.ofGroups.keys()].filter((group) => !this.hasRoom(group))
  }

  get fullActors(): ReadonlyArray<string> {
    return [...this.ofActors.keys()].filter((actor) => !this.admits(actor, groupOf(actor)))
  }

  /** Returns false if the actor of a prefix has no room for a further message. It then has none for the later ones either. */
  take(prefix: string, weight: number): boolean {
    const [actor, group] = [actorOf(prefix), groupOf(prefix)]
    if (!this.admits(actor, group)) return false
    this.charge(actor, group, weight)
    return true
  }

  /** Deals out up to `limit` rows. The groups take turns, and so do the receivers within each. The result is in that order. */
  share(waiting: ReadonlyArray<Portion>, limit: number): ReadonlyArray<Portion> {
    const queues = Map.groupBy(waiting, ({ prefix }) => groupOf(prefix))
    const granted = new Map<string, number>()
    let left = limit
    while (left > 0 && queues.size > 0) {
      for (const [group, queue] of queues) {
        const { prefix, rows } = queue.shift()! // an empty queue is deleted
        if (left > 0 && this.take(prefix, 1)) {
          left--
          add(granted, prefix, 1)
          if (rows > 1) queue.push({ prefix, rows: rows - 1 })
        }
        if (queue.length === 0) queues.delete(group)
      }
    }
    return Array.from(granted, ([prefix, rows]) => ({ prefix, rows }))
  }

  private charge(actor: string, group: string, weight: number): void {
    this.free -= weight
    add(this.ofGroups, group, weight)
    add(this.ofActors, actor, weight)
  }

  private hasRoom(group: string): boolean {
    return (this.ofGroups.get(group) ?? 0) < this.free
  }

  private admits(actor: string, group: string): boolean {
    const depth = (this.free - groupWeight * (this.ofGroups.get(group) ?? 0)) / depthDivisor
    return this.hasRoom(group) && (this.ofActors.get(actor) ?? 0) < Math.max(1, depth)
  }
}

const add = (counts: Map<string, number>, name: string, count: number): void => {
  counts.set(name, (counts.get(name) ?? 0) + count)
}
