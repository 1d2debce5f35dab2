/**
 * What one step does to the events of its actor. The row of the actor has the positions of the first and the last stored one.
 *
 * The events of a deleted actor remain for a minute, so that its subscribers get the last ones. A reminder then removes them
 * in portions. Its name is `purge/n`, where n is the last event to remove. A stored name may lack n. The step that
 * removes the last one replaces the row with its `Remains`.
 */
import { maxKeyLength } from "../../../../protocols/durable-actors/Rows.js"
import { removal, type Row } from "../partition/Epoch.js"
import type { Reminders } from "../reminders/Reminders.js"
import { numberAt, withOffset } from "../rows/eventNumbers.js"
import * as records from "../rows/records.js"
import { eventKey } from "../rows/rowKeys.js"
import type { Draft, StepPart } from "../step/Draft.js"
import { eventOffsetKey } from "../stores/lineage.js"
import { hasOnlyNumbers, type Remains } from "./Remains.js"
import type { Subscribers } from "./Subscribers.js"

export const purge = "purge"
const purgeAfterMillis = 60_000
const purgedAtOnce = 100

/** True if the actor has been deleted, and its events have not been removed yet. */
export const isDeleted = ({ reminders, state }: records.ActorRow): boolean =>
  state === undefined && reminders.some(([name]) => name.startsWith(purge))

export class EventsPart implements StepPart {
  private readonly published: Array<records.Value> = []
  private applyRemains: (() => void) | undefined = undefined

  constructor(
    private readonly draft: Draft,
    private readonly reminders: Reminders,
    private readonly subscribers: ReadonlyMap<string, Subscribers>,
    private readonly remains: Remains
  ) {}

  /** Returns the number of the event. */
  publish(event: unknown): number {
    const { draft, draft: { actor: { epoch, key, type } } } = this
    const value = type.write("event", "", event)
    const lastEvent = draft.row.lastEvent + 1
    const offset = Math.max(epoch.env.membership.notes.get(eventOffsetKey) ?? 0, this.remains.floorOf(draft))
    const eventOffsets = withOffset(draft.row.eventOffsets, lastEvent, offset)
    this.published.push(value)
    draft.rows.push({ table: "events", key: eventKey(key, lastEvent), value: records.eventRow.encode(value) })
    draft.row = { ...draft.row, lastEvent, ...eventOffsets && { eventOffsets } }
    this.trim(type.keptEvents, 2) // two, so that a lower `keptEvents` is reached in time
    draft.footprint.check()
    return numberAt(eventOffsets, lastEvent)
  }

  /** Removes up to `most` of the oldest events, but none of the last `kept`. */
  private trim(kept: number, most: number): void {
    const { draft } = this
    const { firstEvent, lastEvent } = draft.row
    const end = Math.min(lastEvent - kept + 1, firstEvent + most)
    for (let n = firstEvent; n < end; n++) draft.rows.push(removal("events", eventKey(draft.actor.key, n)))
    if (end > firstEvent) draft.row = { ...draft.row, firstEvent: end }
  }

  /** Removes one portion of the events up to `last`. Returns true if some of them are left. */
  private removeUpTo(last: number): boolean {
    const { draft } = this
    const most = Math.ceil(Math.min(draft.actor.epoch.env.settings.maxStepBytes / 2 / maxKeyLength, purgedAtOnce))
    this.trim(draft.row.lastEvent - last, most)
    return draft.row.firstEvent <= last
  }

  /** The first purge that waits stays, so that repeated deletions do not put it off. */
  onDelete(): void {
    const { draft } = this
    const purges = draft.row.reminders.map(([name]) => name).filter((name) => name.startsWith(purge))
    const first = draft.isErased ? undefined : purges.find((name) => name !== purge)
    for (const name of purges) if (name !== first) draft.part(this.reminders).cancel(name)
  }

  /** The reminder of a deleted actor has fired. Without a number it cannot tell old events from those of a new actor. */
  continuePurge(row: records.ReminderRow, dueAt: number): void {
    const { draft } = this
    if (row.name === purge && draft.row.state !== undefined) return
    const last = row.name === purge ? draft.row.lastEvent : Number(row.name.slice(purge.length + 1))
    if (this.removeUpTo(last)) draft.part(this.reminders).schedule(dueAt, row)
  }

  /** One step of an operator's purge. When no event is left, it deletes the actor, and keeps only their numbers. */
  erase(): void {
    const { draft } = this
    if (this.removeUpTo(draft.row.lastEvent)) return
    draft.row = { ...draft.row }
    draft.isErased = true
    draft.delete()
  }

  /** One step of a `Sweep`. The actor may have been used again since its row was read. */
  sweep(): void {
    const { draft } = this
    if (hasOnlyNumbers(draft.row)) draft.row = { ...draft.row }
  }

  /** A part of a transaction keeps its row, because a prepared step cannot update the memory of `Remains`. */
  private get isInTransaction(): boolean {
    return this.draft.input.transactionTimeout !== undefined
  }

  removals(): ReadonlyArray<Row> {
    const { actor: { key }, isDeleted, row: { firstEvent, lastEvent } } = this.draft
    const length = isDeleted ? Math.min(lastEvent - firstEvent + 1, purgedAtOnce) : 0
    return Array.from({ length }, (_, i) => removal("events", eventKey(key, firstEvent + i)))
  }

  write(): void {
    const { draft, draft: { actor: { epoch: { env: { capacity, time } }, id, type } } } = this
    if (!draft.isDeleted) return
    // a full store would refuse a deletion that adds the reminder and frees less
    if (capacity.isScarce) this.removeUpTo(draft.row.lastEvent)
    const { firstEvent, lastEvent, reminders } = draft.row
    const name = `${purge}/${lastEvent}`
    const needsStep = firstEvent <= lastEvent || (lastEvent > 0 && this.isInTransaction && !capacity.isScarce)
    if (!needsStep || reminders.some(([other]) => other === name)) return
    const due = time.now() + (capacity.isScarce ? 0 : purgeAfterMillis)
    draft.part(this.reminders).schedule(due, { type: type.name, id, name, repeat: undefined, message: undefined })
  }

  finish(): void {
    const { draft, draft: { isErased, row } } = this
    const isGone = isErased ? row.lastEvent > 0 : hasOnlyNumbers(row) && !this.isInTransaction
    if (isGone) this.applyRemains = this.remains.replaceRow(draft)
  }

  apply(): void {
    this.applyRemains?.()
    const { actor, before, input, isDeleted, row, writesState } = this.draft
    if (row === before && !writesState) return
    const kind = isDeleted || input.state !== undefined ? "replacement" : input.source === "wake" ? "wake" : "step"
    this.subscribers.get(actor.key)?.notify(row, this.published, kind)
  }
}
