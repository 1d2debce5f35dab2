/** What a running step has done so far. Nothing of it has an effect until the step is submitted. */
import { Buffer } from "node:buffer"
import type { Tagged } from "../../../actor/internal/types.js"
import { tagOf } from "../../../edition/Schemas.js"
import { maxKeyLength, overheadBytes } from "../../../protocols/durable-actors/Rows.js"
import type { Origin } from "../calls/Origin.js"
import type { Changes } from "../collections/Changes.js"
import { numberAt, withOffset } from "../events/numbers.js"
import type { MailboxItem, ReminderItem } from "../hosting/MailboxItem.js"
import { type Derived, isSameDerived } from "../indexes/derived.js"
import { ReminderChanges } from "../reminders/ReminderChanges.js"
import { scheduleOf } from "../reminders/schedules.js"
import * as records from "../rows/records.js"
import { entryKey, eventKey, hashed, keptKey, part, purgedKey, timeOfReminder } from "../rows/rowKeys.js"
import { assertListed } from "../runtime/Environment.js"
import { removal, type Row, type Send, sizeOf } from "../runtime/Epoch.js"
import { type ActorType, typeOf } from "../schemas/ActorType.js"
import { maxNameLength } from "../settings.js"
import { eventOffsetKey } from "../stores/lineage.js"
import { assertKnown } from "../stores/options.js"
import type { Type, When } from "../types.js"
import type { Subject } from "./Subject.js"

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

export class Draft {
  readonly rows: Array<Row> = []
  readonly sends: Array<Send> = []
  readonly events: Array<records.Value> = []
  jobs: Array<readonly [key: string, row: records.JobRow]> = []
  /** The escaped names of the earlier jobs that end with this step. */
  readonly cancelledJobs: Array<string> = []
  isDeleted = false
  isErased = false
  isDeadLetter = false
  /** Set when the handler has returned an Effect. */
  origin: Origin | undefined = undefined
  /** Stands for this step in promises and timers. */
  owner: object | undefined = undefined
  trace: records.Trace | undefined = undefined
  /** The row of the actor after this step, except for its state. */
  row: records.ActorRow
  /** The size of that row, if the step writes it. */
  rowBytes: number | undefined = undefined

  /** The state and the rows that this step keeps aside. Each is a step of its own, so that a large one fits. */
  readonly kept: Array<{ readonly row: Row; readonly fields: ReadonlyArray<string> }> = []
  /** Most steps need none of these. */
  ownReminders: ReminderChanges | undefined = undefined
  ownChanges: Changes | undefined = undefined
  private replacedBytes: Map<Row, number> | undefined = undefined

  constructor(
    private readonly subject: Subject & { openChanges(): Changes },
    readonly item: MailboxItem,
    readonly before: records.ActorRow
  ) {
    this.row = before
  }

  get reminders(): ReminderChanges {
    return this.ownReminders ??= new ReminderChanges(this.subject.epoch, this)
  }

  get changes(): Changes {
    return this.ownChanges ??= this.subject.openChanges()
  }

  /** Whether its handler has used `self` for anything but reads. */
  get hasEffects(): boolean {
    return this.rows.length + this.sends.length + this.jobs.length + this.cancelledJobs.length > 0 ||
      this.ownReminders !== undefined || this.ownChanges?.hasWrites === true
  }

  get usesCollections(): boolean {
    return this.ownChanges !== undefined || this.before.collections !== undefined
  }

  /** Adds a write to `actors`. The stored row has `replacedBytes`. */
  replace(key: string, value: Uint8Array | undefined, replacedBytes: number): Row {
    const row = { table: "actors", key, value } as const
    this.rows.push(row)
    ;(this.replacedBytes ??= new Map()).set(row, replacedBytes)
    return row
  }

  /** Deletes the cleared rows that were read for this, as far as the step has room. */
  removeCleared(outcome: Uint8Array): void {
    const cleared = this.ownChanges?.cleared
    if (cleared === undefined) return
    let room = this.subject.epoch.env.settings.maxStepBytes - sizeOf(this.rows, this.sends, outcome)
    for (const [key, bytes] of cleared) {
      if ((room -= overheadBytes + key.length) >= 0) this.replace(key, undefined, bytes)
    }
  }

  /** Gives the actor other entries in the indexes, and other JSON. */
  derive(derived: Derived): void {
    if (isSameDerived(this.row, derived)) return
    const { entryRow } = records
    const [{ id }, before, after] = [this.subject, this.row.entries ?? [], derived.entries ?? []]
    for (const entry of before) {
      if (!after.includes(entry)) this.replace(entryKey(entry, id), undefined, entryRow.length)
    }
    for (const entry of after) if (!before.includes(entry)) this.replace(entryKey(entry, id), entryRow, 0)
    this.row = { ...this.row, entries: derived.entries, json: derived.json }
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
    this.reminders.schedule(due, {
      type: type.name,
      id,
      name: `:${name}`,
      repeat,
      message: this.messageOf(type, message),
      scheduledAt: hasDelay && epoch.isUpgraded ? now : undefined,
      ...this.storedTrace
    })
  }

  /** The first purge that waits stays, so that repeated deletions do not put it off. */
  delete(): void {
    const first = this.row.reminders.find(([name]) => name.startsWith(`${purge}/`))
    this.isDeleted = true
    this.reminders.cancelAll(first?.[0])
  }

  /** Removes some events. If none is left, it deletes the actor, and keeps only their numbers. */
  erase(): void {
    this.purge(this.row.lastEvent)
    if (this.row.firstEvent <= this.row.lastEvent) return
    this.isDeleted = this.isErased = true
    const { eventOffsets, firstEvent, lastEvent } = this.row = { ...this.row }
    const value = records.actorRow.encode({
      id: "",
      state: undefined,
      reminders: [],
      firstEvent,
      lastEvent,
      eventOffsets
    })
    if (lastEvent > 0) this.replace(purgedKey(this.subject.key), value, 0)
    this.reminders.cancelAll(undefined)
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
    const { epoch, type } = this.subject
    const { kept = [], keptBy, state } = this.row
    if (keptBy === type.format) return
    const name = this.keepAside(state!, fields)
    if (epoch.isUpgraded) this.row = { ...this.row, kept: [...new Set([...kept, name])], keptBy: type.format }
  }

  /** Stores a copy of a state or of a row, and returns its name. */
  keepAside(state: records.Value, fields: ReadonlyArray<string>): string {
    const { epoch, id, key, type } = this.subject
    const name = hashed(state.format + state.tag + Buffer.from(state.bytes).toString("latin1"))
    const value = records.keptRow.encode({ type: type.name, id, state, fields, time: epoch.env.time.now() })
    this.kept.push({ row: { table: "actors", key: keptKey(key, name), value }, fields })
    return name
  }

  /** Fires a reminder. That of a deleted actor removes some of its events. */
  fire(item: ReminderItem, row: records.ReminderRow, pauseMillis: number): void {
    const { name } = row
    this.reminders.fire(item, row, pauseMillis)
    if (!name.startsWith(purge) || (name === purge && this.row.state !== undefined)) return
    const last = name === purge ? this.row.lastEvent : Number(name.slice(purge.length + 1))
    this.purge(last)
    if (this.row.firstEvent <= last) this.reminders.schedule(timeOfReminder(item.key), row)
  }

  private purge(last: number): void {
    const most = Math.ceil(Math.min(this.subject.epoch.env.settings.maxStepBytes / 2 / maxKeyLength, purgedAtOnce))
    this.trim(this.row.lastEvent - last, most)
  }

  publish(event: unknown): number {
    const { epoch, key, type } = this.subject
    const value = type.write("event", "", event)
    const lastEvent = this.row.lastEvent + 1
    this.events.push(value)
    this.rows.push({ table: "events", key: eventKey(key, lastEvent), value: records.eventRow.encode(value) })
    const eventOffsets = withOffset(
      this.row.eventOffsets,
      lastEvent,
      epoch.env.membership.notes.get(eventOffsetKey) ?? 0
    )
    this.row = { ...this.row, lastEvent, ...eventOffsets && { eventOffsets } }
    this.trim(type.keptEvents, 2) // two, so that a lower `keptEvents` is reached in time
    return numberAt(eventOffsets, lastEvent)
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
    if (
      this.isDeleted && this.row.firstEvent <= this.row.lastEvent &&
      this.row.reminders.every(([other]) => other !== name)
    ) {
      this.reminders.schedule(time.now() + (capacity.isScarce ? 0 : purgeAfterMillis), {
        type: type.name,
        id,
        name,
        repeat: undefined,
        message: undefined
      })
    }
    if (state !== this.row.state) {
      const isKept = this.row.keptBy === undefined || this.row.keptBy === type.format
      this.row = records.withState(this.row, state, isKept ? this.row.keptBy : undefined)
    }
    if (this.row === this.before) return
    const isEmpty = state === undefined && this.row.lastEvent === 0 && this.row.reminders.length === 0 &&
      this.row.collections === undefined
    const value = isEmpty || this.isErased ? undefined : records.actorRow.encode(this.row)
    this.rowBytes = value?.length ?? 0
    this.rows.push({ table: "actors", key, value })
  }

  /**
   * Returns the most by which a complete step makes the store grow. It is `isExact` unless the step deletes rows of unknown
   * size. `rowBytes` is the size of the actor's row before the step, and `movedBytes` that of the rows that precede it.
   */
  growth(rowBytes: number, movedBytes: number): { readonly bytes: number; readonly isExact: boolean } {
    const { item } = this
    let [bytes, isExact] = [movedBytes, true]
    for (const row of this.kept.length === 0 ? this.rows : [...this.kept.map((one) => one.row), ...this.rows]) {
      const { key, table, value } = row
      if (table === "counters") continue // a full store accepts them
      if (value !== undefined) bytes += overheadBytes + key.length + value.length
      const replaced = table === "actors" && key === this.subject.key
        ? rowBytes
        : item._tag === "Reminder" && key === item.key
        ? item.bytes
        : this.replacedBytes?.get(row)
      if (replaced === undefined) isExact &&= value !== undefined
      else if (replaced > 0) bytes -= overheadBytes + key.length + replaced
    }
    for (const { body, from, to } of this.sends) bytes += 2 * overheadBytes + body.length + from.length + to.length
    return { bytes, isExact }
  }
}
