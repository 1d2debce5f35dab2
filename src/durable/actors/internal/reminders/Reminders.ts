/** Reminders: messages that an actor schedules for itself. Each is a row of the store, so it outlasts sleeps and crashes. */
import type { Actor, Admission, MailboxItem } from "../activation/types.js"
import type { Collections } from "../collections/Collections.js"
import type { Feature, Host, Partition, Self, Trouble } from "../Feature.js"
import { DueRows } from "../partition/DueRows.js"
import { PerEpoch } from "../partition/PerEpoch.js"
import { reminderRow } from "../rows/records.js"
import { topics } from "../rows/topics.js"
import type { Draft } from "../step/Draft.js"
import type { Input } from "../step/Input.js"
import type { Restored, RestoredPart } from "../step/prepared.js"
import type { Subject } from "../step/Subject.js"
import { Failing } from "./Failing.js"
import { type Context, type Due, type OnFire, ReminderItem } from "./ReminderItem.js"
import { noteScheduling, RemindersPart, type Renewed } from "./RemindersPart.js"
import { minRetries } from "./retries.js"
import { Timetable } from "./Timetable.js"

export class Reminders implements Context, Feature {
  readonly renewed = new Map<Subject, Renewed>()
  /** Other features add their reminders without a message. A name is the key here, or begins with that key and a slash. */
  readonly ownReminders = new Map<string, OnFire>()
  readonly failing = new PerEpoch(() => new Failing())
  private readonly dueRows: DueRows
  private readonly timetables: PerEpoch<Timetable>

  constructor(private readonly host: Host, readonly collections: Collections) {
    this.dueRows = new DueRows(host.env, host.env.settings.maxRemindersPerSecond)
    this.timetables = new PerEpoch((epoch) =>
      new Timetable(epoch, this.dueRows, (due) => {
        const offer = (present: Due) => host.offer(epoch, due.row.type, due.row.id, this.itemOf(present))
        if (host.env.controls?.holdReminder(epoch, due.key, (row) => offer({ ...due, row })) !== true) offer(due)
      })
    )
  }

  itemOf(due: Due): ReminderItem {
    return new ReminderItem(this, due)
  }

  open({ epoch }: Partition): void {
    this.timetables.of(epoch).pullBack()
  }

  /** Call it when the time of day may have moved back. Reminders that were set in the false future get new times. */
  pullBack(): void {
    for (const { epoch } of this.host.partitions.values()) this.timetables.of(epoch).pullBack()
  }

  /** No reminder fires until the node knows which clock to believe. */
  tick(): number {
    return this.host.env.time.isSettled ? this.dueRows.tick() : 0
  }

  admit(actor: Actor, item: MailboxItem): Admission | undefined {
    return item instanceof ReminderItem ? item.reportMissed(actor) : undefined
  }

  retriesForLong({ type }: Subject, { source }: Input): boolean {
    return source === "reminder" && type.declared.supervision === undefined
  }

  /** A crash that passes within a second is not worth a report. */
  *troubles({ epoch }: Partition): Iterable<Trouble> {
    const [now, today] = [epoch.env.tasks.now(), epoch.env.time.now()]
    for (const reminder of this.failing.of(epoch).all(today)) {
      const { failures, firstFailedAt, id, identity, lastError, subject, tag, type } = reminder
      const reason = `${subject} has crashed ${failures} times, and is tried again: ${lastError}`
      if (failures > minRetries) {
        yield {
          type,
          id,
          reason,
          topic: topics.message(identity),
          covers: topics.crash(tag),
          since: now - Math.max(0, today - firstFailedAt)
        }
      }
    }
  }

  stop(actor: Actor): void {
    this.renewed.delete(actor)
  }

  self(_: Subject, current: () => Draft): Partial<Self> {
    return {
      remind: (name, when, message) => current().part(this).remind(name, when, message),
      cancel: (name) => {
        const draft = current()
        draft.part(this).cancel(`:${name}`)
        draft.recording?.cancel(name)
        draft.footprint.check()
      }
    }
  }

  onDelete(draft: Draft): void {
    draft.part(this).cancelAll()
  }

  restore({ actor: { epoch, type }, before, row, rows }: Restored): RestoredPart | undefined {
    const own = rows.filter(({ table }) => table === "reminders")
    const apply = (): void => {
      this.failing.of(epoch).follow(own, type.name, before, row)
      const times = own.map(({ value }) => (value && reminderRow.decode(value).scheduledAt) ?? -Infinity)
      noteScheduling(epoch, this, times.reduce((latest, time) => Math.max(latest, time), -Infinity))
    }
    return own.length === 0 && before.collections === undefined ? undefined : { apply }
  }

  newPart(draft: Draft): RemindersPart {
    return new RemindersPart(draft, this)
  }
}
