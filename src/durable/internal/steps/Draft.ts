/** What a running step has done so far. Nothing of it has an effect until the step is submitted. */
import { Buffer } from "node:buffer"
import type { Tagged } from "../../../actor/internal/types.js"
import { tagOf } from "../../../edition/Schemas.js"
import { hash } from "../../../protocols/durable-actors/Placement.js"
import { maxKeyLength, overheadBytes } from "../../../protocols/durable-actors/Rows.js"
import type { Origin } from "../calls/Origin.js"
import type { MailboxItem, ReminderItem } from "../hosting/MailboxItem.js"
import { nextTime, scheduleOf, skewMillis } from "../reminders/schedules.js"
import * as records from "../rows/records.js"
import {
  eventKey,
  hashed,
  identityOfReminder,
  keptKey,
  ordered,
  part,
  reminderPrefix,
  timeOfReminder
} from "../rows/rowKeys.js"
import { assertListed } from "../runtime/Environment.js"
import { type Epoch, removal, type Row, type Send } from "../runtime/Epoch.js"
import { type ActorType, typeOf } from "../schemas/ActorType.js"
import { maxNameLength, maxReminders } from "../settings.js"
import { assertKnown } from "../stores/options.js"
import type { Type, When } from "../types.js"

/** The actor of a step. */
export interface Subject {
  readonly epoch: Epoch
  readonly type: ActorType
  readonly id: string
  readonly key: string
}

/**
 * The reminder `purge/n` removes the events of a deleted actor up to the number n. Version 0.3.0 wrote it without a number.
 * The reminders of users begin with `:`.
 */
const purge = "purge"
const purgeAfterMillis = 60_000
const purgedAtOnce = 100

export const assertName = (what: string, name: string): void => {
  if (typeof name !== "string") throw new TypeError(`${what} must be a string, got ${typeof name}`)
  if (name.length > maxNameLength) {
    throw new RangeError(`${what} has ${name.length} characters, and the maximum is ${maxNameLength}`)
  }
}

/** The key of a repeated reminder ends with these hashes, so that `onWake` can compare it without a read. */
const suffixOf = ({ message, repeat }: records.ReminderRow): readonly [ofRepeat: string, ofMessage: string] => {
  if (repeat === undefined || message === undefined) return ["", ""]
  const times = repeat._tag === "Every" ? repeat.millis : Object.entries(repeat).sort().join()
  const content = message.format + message.tag + Buffer.from(message.bytes).toString("latin1")
  return [`=${hash(String(times)).toString(36)}=`, hash(content).toString(36)]
}

export class Draft {
  readonly rows: Array<Row> = []
  readonly sends: Array<Send> = []
  readonly events: Array<records.Value> = []
  jobs: Array<readonly [key: string, row: records.JobRow]> = []
  /** The escaped names of the earlier jobs that end with this step. */
  readonly cancelledJobs: Array<string> = []
  /** The repeated reminders that `onWake` has given another message, by their former keys. */
  renewed: Map<string, Pick<ReminderItem, "key" | "row">> | undefined = undefined
  isDeleted = false
  isDeadLetter = false
  /** The latest time of day at which it has scheduled a reminder without a fixed date. */
  scheduledAt = -Infinity
  /** Set when the handler has returned an Effect. */
  origin: Origin | undefined = undefined
  /** Stands for this step in promises and timers. */
  owner: object | undefined = undefined
  trace: records.Trace | undefined = undefined
  /** The row of the actor after this step, except for its state. */
  row: records.ActorRow
  /** The size of that row, if the step writes it. */
  rowBytes: number | undefined = undefined

  /** The row of a state that this step keeps aside. It is a step of its own, so that a large state fits. */
  keptState: { readonly row: Row; readonly fields: ReadonlyArray<string> } | undefined = undefined

  constructor(private readonly subject: Subject, readonly item: MailboxItem, readonly before: records.ActorRow) {
    this.row = before
  }

  private messageOf(type: ActorType, message: Tagged): records.Value {
    const value = this.subject.epoch.env.releases.forAll(type, type.write("message", message._tag, message))
    const most = Math.floor(this.subject.epoch.env.settings.maxStepBytes / 2)
    if (value.bytes.length <= most) return value
    throw new RangeError(
      `${message._tag} has ${value.bytes.length} bytes, and the maximum is ${most} (maxStepBytes / 2)`
    )
  }

  /** The trace for a row. Only layout 2 has a place for it. */
  private get storedTrace(): { readonly trace?: records.Trace } {
    return this.trace !== undefined && this.subject.epoch.isUpgraded ? { trace: this.trace } : {}
  }

  send(to: Type<never>, id: string, message: Tagged): void {
    const { epoch, key } = this.subject
    assertName("the id", id)
    const type = typeOf(to.declared)
    assertListed(epoch.env, type)
    this.sends.push(epoch.sendOf(key, { type: to.name, id, message: this.messageOf(type, message), trace: this.trace }))
  }

  remind(name: string, when: When, message: Tagged): void {
    const { epoch, id, type } = this.subject
    assertName("the name of a reminder", name)
    const now = epoch.env.time.now()
    const [due, repeat] = scheduleOf(when, now)
    const hasDelay = "after" in when && when.after !== undefined
    const row = {
      type: type.name,
      id,
      name: `:${name}`,
      repeat,
      message: this.messageOf(type, message),
      scheduledAt: hasDelay && epoch.isUpgraded ? now : undefined,
      ...this.storedTrace
    }
    const earlier = this.item._tag === "Wake"
      ? this.before.reminders.find(([other]) => other === row.name)?.[1]
      : undefined
    if (earlier === undefined) return void this.schedule(due, row)
    // an actor that its reminder wakes would put that reminder off forever
    const [ofRepeat, ofMessage] = suffixOf(row)
    const time = timeOfReminder(earlier)
    if (repeat !== undefined && earlier.endsWith(ofRepeat + ofMessage) && this.keyOf(row.name) === earlier) return
    const isSame = repeat !== undefined && (earlier.startsWith("~") ? earlier.includes(ofRepeat) : time <= due)
    if (!isSame && time > now) return void this.schedule(due, row)
    const key = this.schedule(time, row, identityOfReminder(earlier))
    if (key !== earlier) (this.renewed ??= new Map()).set(earlier, { key, row })
  }

  private keyOf(name: string): string | undefined {
    return this.row.reminders.find(([other]) => other === name)?.[1]
  }

  private schedule(due: number, reminder: records.ReminderRow, identity?: string): string {
    const { env: { time, unique }, isUpgraded } = this.subject.epoch
    const { name, repeat, type } = reminder
    this.cancel(name)
    if (this.row.reminders.length >= maxReminders) {
      throw new RangeError(`an actor has at most ${maxReminders} reminders`)
    }
    const middle = identity ?? `${ordered(due)}/${unique()}`
    const key = isUpgraded ? reminderPrefix(type) + middle + suffixOf(reminder).join("") : middle
    const row = isUpgraded && repeat !== undefined ? { ...reminder, scheduledAt: time.now() } : reminder
    this.scheduledAt = Math.max(this.scheduledAt, row.scheduledAt ?? -Infinity)
    this.rows.push({ table: "reminders", key, value: records.reminderRow.encode(row) })
    this.row = { ...this.row, reminders: [...this.row.reminders, [name, key]] }
    return key
  }

  cancel(name: string): void {
    const key = this.keyOf(name)
    if (key === undefined) return
    this.rows.push(removal("reminders", key))
    this.row = { ...this.row, reminders: this.row.reminders.filter(([other]) => other !== name) }
  }

  /** The first purge that waits stays, so that repeated deletions do not put it off. */
  delete(): void {
    const first = this.row.reminders.find(([name]) => name.startsWith(`${purge}/`))
    this.isDeleted = true
    for (const entry of this.row.reminders) if (entry !== first) this.cancel(entry[0])
  }

  /** Deletes the kept states of a deleted actor, unless its release does not know what they have. `fields` are kept too. */
  deleteKept(fields: ReadonlyArray<string>): void {
    const { kept = [], keptBy, ...rest } = this.row
    if (fields.length > 0) this.keep(fields)
    else if (keptBy !== this.subject.type.format) {
      for (const name of kept) this.rows.push(removal("actors", keptKey(this.subject.key, name)))
    }
    if (this.row.kept !== undefined) this.row = rest
  }

  discardReminder(key: string): void {
    const name = this.row.reminders.find(([, other]) => other === key)?.[0]
    if (name === undefined) this.rows.push(removal("reminders", key))
    else this.cancel(name)
  }

  discardKept(key: string): void {
    const { kept = [], keptBy, ...rest } = this.row
    const left = kept.filter((name) => keptKey(this.subject.key, name) !== key)
    this.rows.push(removal("actors", key))
    if (left.length === kept.length) return
    this.row = left.length === 0
      ? rest
      : { ...rest, kept: left, keptBy: left.at(-1) === kept.at(-1) ? keptBy : undefined }
  }

  /** Keeps the stored state aside, unless an earlier one has all that it carries. The next one loses these `fields`. */
  keep(fields: ReadonlyArray<string>): void {
    const { epoch, id, key, type } = this.subject
    const { kept = [], keptBy, state } = this.row
    if (keptBy === type.format) return
    const name = hashed(state!.format + Buffer.from(state!.bytes).toString("latin1"))
    const value = records.keptRow.encode({ type: type.name, id, state: state!, fields, time: epoch.env.time.now() })
    this.keptState = { row: { table: "actors", key: keptKey(key, name), value }, fields }
    if (epoch.isUpgraded) this.row = { ...this.row, kept: [...new Set([...kept, name])], keptBy: type.format }
  }

  /** Removes a reminder that fires, or moves it to its next time. Only its first time continues a trace. */
  fire({ isDue, key }: ReminderItem, row: records.ReminderRow, pauseMillis: number): void {
    const reminder = { ...row, trace: undefined, pulledFrom: undefined }
    const { name, repeat } = reminder
    const now = this.subject.epoch.env.time.now()
    const due = timeOfReminder(key)
    const { scheduledAt = now, pulledFrom = { due, scheduledAt } } = row
    if (isDue) {
      if (repeat === undefined) this.cancel(name)
      else this.schedule(nextTime(repeat, due <= now + skewMillis ? due : now, now + pauseMillis), reminder)
    } else if (pulledFrom.scheduledAt <= now + skewMillis) {
      this.schedule(pulledFrom.due, { ...reminder, scheduledAt: pulledFrom.scheduledAt })
    } else {
      const next = repeat === undefined ? now + pulledFrom.due - pulledFrom.scheduledAt : nextTime(repeat, now, now)
      this.schedule(next, { ...reminder, scheduledAt: now, pulledFrom })
    }
    if (!name.startsWith(purge) || (name === purge && this.row.state !== undefined)) return
    const last = name === purge ? this.row.lastEvent : Number(name.slice(purge.length + 1))
    this.purge(last)
    if (this.row.firstEvent <= last) this.schedule(timeOfReminder(key), reminder)
  }

  private purge(last: number): void {
    const most = Math.ceil(Math.min(this.subject.epoch.env.settings.maxStepBytes / 2 / maxKeyLength, purgedAtOnce))
    this.trim(this.row.lastEvent - last, most)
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
    for (let n = firstEvent; n < end; n++) this.rows.push(removal("events", eventKey(this.subject.key, n)))
    if (end > firstEvent) this.row = { ...this.row, firstEvent: end }
  }

  /** The key of a job ends with its name. */
  run(job: Tagged, options: { readonly name?: string | undefined } = {}): void {
    const { epoch, id, type } = this.subject
    if (type.declared.jobs?.some((Class) => tagOf(Class) === job._tag) !== true) {
      throw new TypeError(`${type.name} has no job ${job._tag}`)
    }
    // `jobs.forEach(self.run)` passes an index
    const { name } = typeof options === "object" ? options : { name: undefined }
    if (typeof options === "object") assertKnown("self.run", options, ["name"])
    const row = { type: type.name, id, key: epoch.env.unique(), job: this.messageOf(type, job), ...this.storedTrace }
    if (name !== undefined) this.cancelJob(name)
    this.jobs.push([`${epoch.epoch}/${row.key}${name === undefined ? "" : `/${part(name)}`}`, row])
  }

  cancelJob(name: string): void {
    assertName("the name of a job", name)
    this.cancelledJobs.push(part(name))
    this.jobs = this.jobs.filter(([key]) => key.split("/")[2] !== part(name))
  }

  /** Adds the jobs, and the row of the actor if it has changed. `state` is undefined if it has none. */
  complete(state: records.Value | undefined): void {
    const { epoch, id, key, type } = this.subject
    const { capacity, time } = epoch.env
    for (const [key, row] of this.jobs) this.rows.push({ table: "jobs", key, value: records.jobRow.encode(row) })
    // a full store would refuse a deletion that adds the reminder and frees less
    if (this.isDeleted && capacity.isScarce) this.purge(this.row.lastEvent)
    const name = `${purge}/${this.row.lastEvent}`
    if (this.isDeleted && this.row.firstEvent <= this.row.lastEvent && this.keyOf(name) === undefined) {
      this.schedule(time.now() + (capacity.isScarce ? 0 : purgeAfterMillis), {
        type: type.name,
        id,
        name,
        repeat: undefined,
        message: undefined
      })
    }
    if (state !== this.row.state) {
      const isKept = this.row.keptBy === undefined || this.row.keptBy === type.format
      this.row = isKept ? { ...this.row, state } : { ...this.row, state, keptBy: undefined }
    }
    if (this.row === this.before) return
    const isEmpty = state === undefined && this.row.lastEvent === 0 && this.row.reminders.length === 0
    const value = isEmpty ? undefined : records.actorRow.encode(this.row)
    this.rowBytes = value?.length ?? 0
    this.rows.push({ table: "actors", key, value })
  }

  /**
   * Returns the most by which a complete step makes the store grow. It is `isExact` unless the step deletes rows of unknown
   * size. `rowBytes` is the size of the actor's row before the step.
   */
  growth(rowBytes: number): { readonly bytes: number; readonly isExact: boolean } {
    const { item } = this
    let [bytes, isExact] = [0, true]
    for (const { key, table, value } of this.keptState === undefined ? this.rows : [this.keptState.row, ...this.rows]) {
      if (value !== undefined) bytes += overheadBytes + key.length + value.length
      const replaced = table === "actors" && key === this.subject.key
        ? rowBytes
        : item._tag === "Reminder" && key === item.key
        ? item.bytes
        : undefined
      if (replaced === undefined) isExact &&= value !== undefined
      else if (replaced > 0) bytes -= overheadBytes + key.length + replaced
    }
    for (const { body, from, to } of this.sends) bytes += 2 * overheadBytes + body.length + from.length + to.length
    return { bytes, isExact }
  }
}
