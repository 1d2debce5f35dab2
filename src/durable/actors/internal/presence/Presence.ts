/**
 * Presence: the owner of an actor passes on what each gateway says about its clients there.
 *
 * It is soft state. Gateways repeat it with each poll, so a new owner has all of it after one poll. Nothing here commits, reads
 * the store or wakes an actor. The other side is `durable/gateway/internal/presence`.
 */
import type { Feature, Host, Partition, RequestHandlers } from "../Feature.js"
import type { Epoch } from "../partition/Epoch.js"
import { actorKey } from "../rows/rowKeys.js"
import { type Budget, Roster } from "./Roster.js"

/** For all actors of a node. Each group counts, so this also bounds the number of rosters. */
const maxBytes = 128 * 1_048_576

export class Presence implements Feature {
  /** By the keys of their actors. */
  private readonly rosters = new Map<Epoch, Map<string, Roster>>()
  private readonly budget: Budget = { bytes: maxBytes }

  readonly requests: RequestHandlers = {
    Presence: ({ epoch }, delivery, body) => {
      if (epoch.status !== "serving") return
      const key = actorKey(body.type, body.id)
      const rosters = this.rosters.get(epoch)!
      const roster = rosters.getOrInsertComputed(key, () => new Roster(epoch, key, this.budget))
      roster.poll(delivery, body)
      if (roster.isEmpty) rosters.delete(key)
    }
  }

  constructor(private readonly host: Host) {}

  open({ epoch }: Partition): void {
    const rosters = new Map<string, Roster>()
    this.rosters.set(epoch, rosters)
    epoch.onClose.add(() => {
      this.rosters.delete(epoch)
      for (const roster of rosters.values()) roster.close()
    })
  }

  tick(): number {
    if (this.budget.bytes === maxBytes) return Infinity
    const now = this.host.env.tasks.now()
    for (const rosters of this.rosters.values()) {
      for (const [key, roster] of rosters) {
        roster.expire(now)
        if (roster.isEmpty) rosters.delete(key)
      }
    }
    return 0
  }
}
