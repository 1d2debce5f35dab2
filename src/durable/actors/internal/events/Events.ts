/** Events: a numbered log for each actor, to which its steps publish, and which subscribers on any node follow. */
import * as Semaphore from "effect/Semaphore"
import type { Actor } from "../activation/types.js"
import type { Collections } from "../collections/Collections.js"
import type { Feature, Host, Partition, RequestHandlers, Self } from "../Feature.js"
import type { Delivery } from "../partition/Epoch.js"
import { PerEpoch } from "../partition/PerEpoch.js"
import type { Reminders } from "../reminders/Reminders.js"
import { withOffset } from "../rows/eventNumbers.js"
import { eventRow } from "../rows/records.js"
import { actorKey } from "../rows/rowKeys.js"
import type { Draft } from "../step/Draft.js"
import type { Restored, RestoredPart } from "../step/prepared.js"
import type { Subject } from "../step/Subject.js"
import { eventOffsetKey } from "../stores/lineage.js"
import { EventsPart, isDeleted, purge } from "./EventsPart.js"
import { Remains } from "./Remains.js"
import { type Poll, Subscribers } from "./Subscribers.js"
import { Sweep } from "./Sweep.js"

export class Events implements Feature {
  /** By the keys of their actors. */
  private readonly subscribers = new Map<string, Subscribers>()
  readonly remains = new Remains()
  private readonly sweeps: PerEpoch<Sweep>

  readonly requests: RequestHandlers = {
    Poll: (partition, delivery, body) => this.poll(partition, delivery, body),
    Watch: (partition, delivery, body) => this.poll(partition, delivery, body)
  }

  constructor(private readonly host: Host, private readonly reminders: Reminders, collections: Collections) {
    const turns = Semaphore.makeUnsafe(1)
    const edit = (draft: Draft) => draft.part(this).sweep()
    this.sweeps = new PerEpoch((epoch) => new Sweep({ collections, epoch, host, turns }, edit))
    reminders.ownReminders.set(purge, (draft, row, dueAt) => draft.part(this).continuePurge(row, dueAt))
  }

  open({ epoch }: Partition): void {
    epoch.onClose.add(() => {
      for (const [key, subscribers] of this.subscribers) if (subscribers.epoch === epoch) this.subscribers.delete(key)
    })
  }

  /** A subscriber needs only the row of the actor, so it does not wait behind the mailbox. A watcher lets the actor sleep. */
  private poll({ epoch }: Partition, delivery: Delivery, body: Poll["body"]): void {
    const { host, subscribers } = this
    if (!host.requireType(epoch, delivery, body.type) || epoch.status !== "serving") return
    const known = body._tag === "Watch" ? subscribers.get(actorKey(body.type, body.id)) : undefined
    if (known !== undefined) return known.poll({ delivery, body })
    const actor = host.wake(epoch, body.type, body.id)!
    actor.whenLoaded(() => {
      // the subscribers of a deleted actor read its last events, and `onWake` would create it again
      if (body._tag === "Poll" && !isDeleted(actor.memory.row)) actor.wake()
      const { key, memory, problem } = actor
      if (problem !== undefined) epoch.decline(delivery, actor.refusal, problem)
      else subscribers.getOrInsertComputed(key, () => new Subscribers(epoch, key, memory.row)).poll({ delivery, body })
    })
  }

  tick(): number {
    const now = this.host.env.tasks.now()
    const rest = this.subscribers.size > 0 ? 0 : Infinity
    for (const [key, subscribers] of this.subscribers) {
      subscribers.expire(now)
      if (subscribers.isUnused(now)) this.subscribers.delete(key)
    }
    return rest
  }

  heartbeat({ epoch }: Partition): void {
    this.sweeps.of(epoch).heartbeat()
  }

  keepsAwake({ key }: Actor): boolean {
    return this.subscribers.get(key)?.keepsAwake === true
  }

  stop({ key }: Actor): void {
    this.subscribers.get(key)?.onSleep()
  }

  self(_: Subject, current: () => Draft): Partial<Self> {
    return { publish: (event) => current().part(this).publish(event) }
  }

  onDelete(draft: Draft): void {
    draft.part(this).onDelete()
  }

  /** Watchers also learn of steps that publish nothing. The commit may come after a read, during which the first may arrive. */
  afterHandler(draft: Draft): void {
    if (draft.parts.length > 0 || this.subscribers.has(draft.actor.key)) draft.part(this)
  }

  restore(restored: Restored): RestoredPart | undefined {
    const { actor: { epoch, key }, before, row, rows, step } = restored
    if (row === before && !step.writesState) return undefined
    const published = rows.flatMap(({ table, value }) => table === "events" && value !== undefined ? [value] : [])
    const offset = epoch.env.membership.notes.get(eventOffsetKey) ?? 0
    // the store has been restored from a backup since the step was prepared, so its events need the new numbers
    if (published.length > 0 && offset > (row.eventOffsets?.at(-1)?.[1] ?? 0)) {
      restored.row = { ...row, eventOffsets: withOffset(before.eventOffsets, before.lastEvent + 1, offset) }
    }
    const kind = step.isDeleted ? "replacement" : "step"
    return { apply: () => this.subscribers.get(key)?.notify(restored.row, published.map(eventRow.decode), kind) }
  }

  newPart(draft: Draft): EventsPart {
    return new EventsPart(draft, this.reminders, this.subscribers, this.remains)
  }
}
