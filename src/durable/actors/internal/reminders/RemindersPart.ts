/**
 * What one step does to the reminders of its actor. A reminder is a row whose key has its time. The row of the actor has the
 * keys of a few by their names, and a collection has those of the others.
 */
import { Buffer } from "node:buffer"
import type { Tagged } from "../../../../actor/internal/types.js"
import { hash } from "../../../../protocols/placement/Placement.js"
import type { Changes } from "../collections/Changes.js"
import type { Collections } from "../collections/Collections.js"
import { type Epoch, removal } from "../partition/Epoch.js"
import type { PerEpoch } from "../partition/PerEpoch.js"
import * as records from "../rows/records.js"
import {
  hashed,
  identityOfReminder,
  middleOfReminder,
  ordered,
  part,
  reminderNames,
  reminderPrefix,
  timeOfReminder
} from "../rows/rowKeys.js"
import type { Draft, StepPart } from "../step/Draft.js"
import { assertName, encodeMessage, storedTrace } from "../step/messages.js"
import type { Subject } from "../step/Subject.js"
import type { When } from "../types.js"
import { reportsMissed } from "./cronTasks.js"
import type { Failing, FailingReminder } from "./Failing.js"
import { findResult, isNameOfResult, markOf, type Retry, retryOf } from "./retries.js"
import { nextTime, scheduleOf, skewMillis, skipsMissed } from "./schedules.js"

/** The reminders to which `onWake` has given another message, by their former keys. They may be in the mailbox already. */
export type Renewed = Map<string, { readonly key: string; readonly row: records.ReminderRow }>

export interface Shared {
  readonly collections: Collections
  readonly renewed: Map<Subject, Renewed>
  readonly failing: PerEpoch<Failing>
  pullBack(): void
}

/** The next attempt of a message that has crashed. */
export interface NextAttempt {
  readonly time: number
  /** The name from which the keys of the handler's calls are made. It must be that of the earlier attempts. */
  readonly identity: string
  readonly retry: Retry
  readonly lastError: string
}

const maxInRow = 16

/** The key of a repeated reminder ends with these hashes, so that `onWake` can compare it without a read. */
const suffixOf = (
  { message, repeat, skipsMissed }: records.ReminderRow
): readonly [ofRepeat: string, ofMessage: string] => {
  if (repeat === undefined || message === undefined) return ["", ""]
  const times = repeat._tag === "Every" ? repeat.millis : Object.entries(repeat).sort().join()
  const content = message.format + message.tag + Buffer.from(message.bytes).toString("latin1")
  return [
    `=${hash(String(times)).toString(36)}=`,
    hash(skipsMissed === true ? `${content} skip` : content).toString(36)
  ]
}

/** The names of a node end with a growing number. Behind their lengths, they sort in that order. */
const sortable = (name: string): string => name.length.toString(36) + name

/** `identity` begins with the time. */
export const keyOfReminder = (row: records.ReminderRow, identity: string): string =>
  reminderPrefix(row.type) + identity + suffixOf(row).join("")

export class RemindersPart implements StepPart {
  readonly hasEffects = true
  private readonly epoch: Epoch
  private renewed: Renewed | undefined = undefined
  private failed: readonly [key: string, FailingReminder] | undefined = undefined
  /** The latest time of day at which it has scheduled a reminder without a fixed date. */
  private scheduledAt = -Infinity
  /** The keys that names in the collection had before the step. */
  private readonly earlier = new Map<string, string | undefined>()
  /** The names that the step cancels or replaces. */
  withdrawn: Array<string> | undefined = undefined

  constructor(private readonly step: Draft, private readonly shared: Shared) {
    this.epoch = step.actor.epoch
  }

  private get changes(): Changes {
    return this.step.part(this.shared.collections).changes
  }

  /** Most actors have no collections, and their steps then need no part for them. */
  private get usesCollections(): boolean {
    return this.step.before.collections !== undefined || this.step.find(this.shared.collections) !== undefined
  }

  /** The names of the application's reminders begin with `:`, and so never meet those of the runtime. */
  remind(name: string, when: When, message: Tagged): void {
    const { epoch, step, step: { actor: { id, type } } } = this
    assertName("the name of a reminder", name)
    const now = epoch.env.time.now()
    const [due, repeat] = scheduleOf(when, now)
    if (step.input.source !== "wake") (this.withdrawn ??= []).push(name)
    const hasDelay = "after" in when && when.after !== undefined
    this.schedule(due, {
      type: type.name,
      id,
      name: `:${name}`,
      repeat,
      message: encodeMessage(epoch, type, message),
      scheduledAt: hasDelay ? now : undefined,
      ..."missed" in when && skipsMissed("a reminder", when.missed) && { skipsMissed: true },
      ...storedTrace(step)
    })
    step.footprint.check()
  }

  /**
   * Gives a name the key that `change` returns for its present one. That may happen after the handler has ended, unless the
   * present key is `known`.
   */
  private update(
    name: string,
    bytes: number,
    change: (key: string | undefined) => string | undefined,
    known?: string
  ): void {
    const { step, step: { row: { reminders } } } = this
    const replace = (key: string | undefined) => {
      const next = change(key)
      if (key !== undefined && next !== key) step.rows.push(removal("reminders", key))
      return next
    }
    const inRow = reminders.find(([other]) => other === name)?.[1]
    const hasRoom = reminders.length < maxInRow && !(this.usesCollections && this.changes.has(reminderNames))
    if (inRow === undefined && !hasRoom && name.startsWith(":")) {
      const { decode, encode } = records.reminderNameRow
      return this.changes.of(reminderNames).update(part(name), bytes, (row) => {
        const key = row === null ? undefined : decode(row)
        if (!this.earlier.has(name)) this.earlier.set(name, key)
        const next = replace(key)
        return next === undefined ? null : encode(next)
      }, known === undefined ? undefined : encode(known))
    }
    const next = replace(inRow)
    if (next === inRow) return
    const others = reminders.filter(([other]) => other !== name)
    step.row = { ...step.row, reminders: next === undefined ? others : [...others, [name, next]] }
  }

  /** Adds the row of a reminder, and returns its key. */
  private addRow(due: number, reminder: records.ReminderRow, middle = this.middleAt(due)): string {
    const { time } = this.epoch.env
    const { repeat } = reminder
    const key = keyOfReminder(reminder, middle)
    const row = repeat !== undefined ? { ...reminder, scheduledAt: time.now() } : reminder
    this.scheduledAt = Math.max(this.scheduledAt, row.scheduledAt ?? -Infinity)
    this.step.rows.push({ table: "reminders", key, value: records.reminderRow.encode(row) })
    return key
  }

  private middleAt(due: number): string {
    return `${ordered(due)}/${sortable(this.epoch.env.unique())}`
  }

  schedule(due: number, row: records.ReminderRow): void {
    const isWake = this.step.input.source === "wake"
    this.update(
      row.name,
      row.message?.bytes.length ?? 0,
      (key) => isWake ? this.renew(due, row, key) : this.addRow(due, row)
    )
  }

  /** An actor that its reminder wakes would put that reminder off forever, so `onWake` keeps its time. */
  private renew(due: number, row: records.ReminderRow, present: string | undefined): string {
    const { name, repeat } = row
    const earlier = this.step.before.reminders.find(([other]) => other === name)?.[1] ?? this.earlier.get(name)
    if (earlier === undefined) return this.addRow(due, row)
    const [ofRepeat, ofMessage] = suffixOf(row)
    const time = timeOfReminder(earlier)
    if (repeat !== undefined && earlier.endsWith(ofRepeat + ofMessage) && present === earlier) return earlier
    // a single reminder has `scheduledAt` if it was given a delay and not a date, and its key has no suffix
    const isSame = repeat === undefined
      ? row.scheduledAt !== undefined && time <= due && earlier.endsWith(middleOfReminder(earlier))
      : earlier.startsWith("~")
      ? earlier.includes(ofRepeat)
      : time <= due
    const isDue = time <= this.epoch.env.time.now() || retryOf(earlier) !== undefined
    if (!isSame && !isDue) return this.addRow(due, row)
    const key = this.addRow(time, row, middleOfReminder(earlier))
    if (key !== earlier || repeat === undefined) (this.renewed ??= new Map()).set(earlier, { key, row })
    return key
  }

  cancel(name: string): void {
    if (name.startsWith(":")) (this.withdrawn ??= []).push(name.slice(1))
    this.update(name, 0, () => undefined)
  }

  /** `onWake` sets its reminders at each wake, so that says nothing about an earlier one of the same name. */
  withdraws(kind: string, mark: string): boolean {
    return kind === "reminder" &&
      (this.step.isDeleted || this.withdrawn?.some((name) => hashed(name) === mark) === true)
  }

  /** Cancels all reminders of the application. Those that the stored collection names are deleted with it, in the background. */
  cancelAll(): void {
    const { step } = this
    for (const [name] of step.row.reminders) {
      // only a purge also ends the jobs, and so their results
      if (name.startsWith(":") || (step.isErased && isNameOfResult(name))) this.cancel(name)
    }
    if (!this.usesCollections) return
    for (const { value } of this.changes.of(reminderNames).edits.values()) {
      if (value !== null) step.rows.push(removal("reminders", records.reminderNameRow.decode(value)))
    }
    this.changes.clear(reminderNames)
    this.earlier.clear()
  }

  /** Deletes a row for an operator. A result may have been retried since the operator has read its key. */
  discard(key: string, name: string | undefined): void {
    const result = findResult(this.step.row, identityOfReminder(key))
    if (result !== undefined) return this.cancel(result[0])
    this.step.rows.push(removal("reminders", key))
    if (name !== undefined) this.update(name, 0, (present) => present === key ? undefined : present)
  }

  /** Stores a message for its next attempt. `key` is that of its present row, if it is a reminder already. */
  retry(row: records.ReminderRow, { identity, lastError, retry, time }: NextAttempt, key?: string): void {
    const { id, message, name, type } = row
    const moved = { ...row, scheduledAt: this.epoch.env.time.now(), pulledFrom: undefined }
    const subject = `${isNameOfResult(name) ? "the result" : "the reminder"} ${message?.tag}`
    this.update(name, 0, () => {
      const next = this.addRow(time, moved, `${this.middleAt(time)}${markOf(retry)}@${identity}`)
      this.failed = [next, { ...retry, type, id, subject, tag: message?.tag, identity, lastError }]
      return next
    }, key)
  }

  /**
   * Removes a reminder that fires, or moves it to its next time. Only its first time continues a trace. If it has missed times, it
   * moves to the first of them, and a step of its own reports them. So it fires between two reports, however late its host is.
   */
  fire(
    { isDue, key }: { readonly isDue: boolean; readonly key: string },
    row: records.ReminderRow,
    pauseMillis: number
  ): void {
    const reminder = { ...row, trace: undefined, pulledFrom: undefined, missedUntil: undefined }
    const { name, repeat } = reminder
    const now = this.epoch.env.time.now()
    const [due, retry] = [timeOfReminder(key), retryOf(key)]
    const regularDue = retry?.regularDue ?? due
    const { scheduledAt = now, pulledFrom = { due, scheduledAt } } = row
    // a lost step may have made calls, whose keys have the name of this firing
    const move = (time: number, moved: records.ReminderRow) =>
      this.addRow(time, moved, `${this.middleAt(time)}${retry ? markOf(retry) : ""}@${identityOfReminder(key)}`)
    this.update(name, 0, () => {
      if (isDue) {
        const last = regularDue <= now + skewMillis ? regularDue : now
        if (repeat === undefined) return undefined
        const following = nextTime(repeat, last, last)
        return following <= now && !this.step.isDeadLetter && reportsMissed(this.step.actor, row)
          ? this.addRow(following, { ...reminder, missedUntil: now })
          : this.addRow(nextTime(repeat, last, Math.min(row.missedUntil ?? now, now) + pauseMillis), reminder)
      }
      if (pulledFrom.scheduledAt <= now + skewMillis) {
        return move(pulledFrom.due, { ...reminder, scheduledAt: pulledFrom.scheduledAt })
      }
      const next = repeat === undefined ? now + pulledFrom.due - pulledFrom.scheduledAt : nextTime(repeat, now, now)
      return move(next, { ...reminder, scheduledAt: now, pulledFrom })
    }, key)
  }

  apply(): void {
    const { epoch, failed, renewed, scheduledAt, shared, step } = this
    const failing = shared.failing.of(epoch)
    failing.follow(step.rows, step.actor.type.name, step.before, step.row)
    if (failed !== undefined) failing.add(...failed)
    if (renewed !== undefined) shared.renewed.set(step.actor, renewed)
    noteScheduling(epoch, shared, scheduledAt)
  }
}

/** The clock may have been set back after a handler had read it to schedule a reminder, and before its step is applied. */
export const noteScheduling = (epoch: Epoch, shared: Shared, scheduledAt: number): void => {
  if (scheduledAt > epoch.latestTime + skewMillis) epoch.latestTime = scheduledAt
  if (scheduledAt > -Infinity && scheduledAt > epoch.env.time.now() + skewMillis) shared.pullBack()
}
