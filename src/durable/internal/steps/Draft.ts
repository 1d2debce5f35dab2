/** What a running step has done so far. Nothing of it has an effect until the step is submitted. */
import type { Tagged } from "../../../actor/internal/types.js"
import { tagOf } from "../../../edition/Schemas.js"
import { maxKeyLength } from "../../../protocols/durable-actors/Rows.js"
import { nextTime, scheduleOf } from "../reminders/schedules.js"
import * as records from "../rows/records.js"
import { eventKey, ordered, timeOf } from "../rows/rowKeys.js"
import type { Epoch, Row, Send } from "../runtime/Epoch.js"
import { assertListed, type Origin } from "../runtime/Site.js"
import { type ActorType, typeOf } from "../schemas/ActorType.js"
import { maxNameLength, maxReminders } from "../settings.js"
import type { Type, When } from "../types.js"

/** The actor of a step. */
export interface Subject {
  readonly epoch: Epoch
  readonly type: ActorType
  readonly id: string
  readonly key: string
}

/** The name of the reminder that removes the events of a deleted actor. Those of users begin with `:`. */
const purge = "purge"
const purgeAfterMillis = 60_000
const purgedAtOnce = 100

export const assertName = (what: string, name: string): void => {
  if (typeof name !== "string") throw new TypeError(`${what} must be a string, got ${typeof name}`)
  if (name.length > maxNameLength) {
    throw new RangeError(`${what} has ${name.length} characters, and the maximum is ${maxNameLength}`)
  }
}

export class Draft {
  readonly rows: Array<Row> = []
  readonly sends: Array<Send> = []
  readonly events: Array<records.Value> = []
  readonly jobs: Array<readonly [key: string, row: records.JobRow]> = []
  isDeleted = false
  /** Set when the handler has returned an Effect. */
  origin: Origin | undefined = undefined
  trace: records.Trace | undefined = undefined
  /** The row of the actor after this step, except for its state. */
  row: records.ActorRow

  constructor(private readonly subject: Subject, readonly before: records.ActorRow) {
    this.row = before
  }

  private messageOf(type: ActorType, message: Tagged): records.Value {
    const value = type.write("message", message._tag, message)
    const most = Math.floor(this.subject.epoch.site.settings.maxStepBytes / 2)
    if (value.bytes.length <= most) return value
    throw new RangeError(
      `${message._tag} has ${value.bytes.length} bytes, and the maximum is ${most} (maxStepBytes / 2)`
    )
  }

  send(to: Type<never>, id: string, message: Tagged): void {
    const { epoch, key } = this.subject
    assertName("the id", id)
    const type = typeOf(to.declared)
    assertListed(epoch.site, type)
    this.sends.push(epoch.sendOf(key, to.name, id, this.messageOf(type, message), this.trace))
  }

  remind(name: string, when: When, message: Tagged): void {
    const { epoch, id, type } = this.subject
    assertName("the name of a reminder", name)
    const [due, repeat] = scheduleOf(when, epoch.site.tasks.timeOfDay())
    this.schedule(due, { type: type.name, id, name: `:${name}`, repeat, message: this.messageOf(type, message) })
  }

  private schedule(due: number, reminder: records.ReminderRow): void {
    const { name } = reminder
    this.cancel(name)
    if (this.row.reminders.length >= maxReminders) {
      throw new RangeError(`an actor has at most ${maxReminders} reminders`)
    }
    const key = `${ordered(due)}/${this.subject.epoch.site.unique()}`
    this.rows.push({ table: "reminders", key, value: records.reminderRow.encode(reminder) })
    this.row = { ...this.row, reminders: [...this.row.reminders, [name, key]] }
  }

  cancel(name: string): void {
    const { reminders } = this.row
    const found = reminders.find(([other]) => other === name)
    if (found === undefined) return
    this.rows.push({ table: "reminders", key: found[1], value: undefined })
    this.row = { ...this.row, reminders: reminders.filter((other) => other !== found) }
  }

  delete(): void {
    this.isDeleted = true
    for (const [name] of this.row.reminders) this.cancel(name)
  }

  /** Removes a reminder that fires, or moves it to its next time. */
  fire(key: string, reminder: records.ReminderRow): void {
    const { name, repeat } = reminder
    if (repeat === undefined) this.cancel(name)
    else this.schedule(nextTime(repeat, timeOf(key), this.subject.epoch.site.tasks.timeOfDay()), reminder)
    if (name !== purge || this.row.state !== undefined) return
    this.purge()
    if (this.row.firstEvent <= this.row.lastEvent) this.schedule(timeOf(key), reminder)
  }

  private purge(): void {
    this.trim(0, Math.ceil(Math.min(this.subject.epoch.site.settings.maxStepBytes / 2 / maxKeyLength, purgedAtOnce)))
  }

  publish(event: unknown): number {
    const { key, type } = this.subject
    const value = type.write("event", "", event)
    const lastEvent = this.row.lastEvent + 1
    this.events.push(value)
    this.rows.push({ table: "events", key: eventKey(key, lastEvent), value: records.eventRow.encode(value) })
    this.row = { ...this.row, lastEvent }
    this.trim(type.keptEvents, 2) // two, so that a lower `keptEvents` is reached in time
    return lastEvent
  }

  private trim(kept: number, most: number): void {
    const { firstEvent, lastEvent } = this.row
    const end = Math.min(lastEvent - kept + 1, firstEvent + most)
    for (let n = firstEvent; n < end; n++) {
      this.rows.push({ table: "events", key: eventKey(this.subject.key, n), value: undefined })
    }
    if (end > firstEvent) this.row = { ...this.row, firstEvent: end }
  }

  run(job: Tagged): void {
    const { epoch, id, type } = this.subject
    if (type.declared.jobs?.some((Class) => tagOf(Class) === job._tag) !== true) {
      throw new TypeError(`${type.name} has no job ${job._tag}`)
    }
    const row = { type: type.name, id, key: epoch.site.unique(), job: this.messageOf(type, job) }
    const key = `${epoch.epoch}/${row.key}`
    this.rows.push({ table: "jobs", key, value: records.jobRow.encode(row) })
    this.jobs.push([key, row])
  }

  /** Adds the row of the actor if it has changed. `state` is undefined if it has none. */
  complete(state: records.Value | undefined): void {
    const { epoch, id, key, type } = this.subject
    const { driver, tasks } = epoch.site
    // a full store would refuse a deletion that adds the reminder and frees less
    if (this.isDeleted && tasks.now() - driver.fullAt < purgeAfterMillis) this.purge()
    if (this.isDeleted && this.row.firstEvent <= this.row.lastEvent) {
      const reminder = { type: type.name, id, name: purge, repeat: undefined, message: undefined }
      this.schedule(tasks.timeOfDay() + purgeAfterMillis, reminder)
    }
    if (state !== this.row.state) this.row = { ...this.row, state }
    if (this.row === this.before) return
    const isEmpty = state === undefined && this.row.lastEvent === 0 && this.row.reminders.length === 0
    this.rows.push({ table: "actors", key, value: isEmpty ? undefined : records.actorRow.encode(this.row) })
  }
}
