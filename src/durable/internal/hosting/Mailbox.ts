/**
 * The messages that wait for one actor. It refuses a call as soon as the steps before it are expected to outlast its
 * deadline, or when the call closes a cycle.
 */
import { Ring } from "../../../actor/internal/Ring.js"
import { perhaps } from "../calls/Origin.js"
import type { Refusal } from "../rows/records.js"
import type { Environment } from "../runtime/Environment.js"
import type { Delivery, Epoch } from "../runtime/Epoch.js"
import { secondsOf } from "../runtime/Waits.js"
import { callIdOf, type CallItem, type MailboxItem, type ReminderItem } from "./MailboxItem.js"

export interface Owner {
  readonly name: string
  /** The name of the running step, if it has made a call. */
  readonly runId: string | undefined
  readonly epoch: Epoch
  readonly isRunning: boolean
  /** Called when other steps wait for the actor. */
  onBlocked(): void
  decline(item: MailboxItem, reason: Refusal, detail: string): void
}

/** A cycle through a forked fiber is believed after this time. */
const doubtMillis = 1_000
/** Shorter steps are not recorded. */
const minCostMillis = 0.5
/** An actor that has been idle for this time expects nothing of its next steps. */
const costLifetimeMillis = 1_000
/** Maximum size of the reminders in a mailbox. Further ones wait in the store. */
const maxReminderBytes = 2 ** 20

/** This many reminders may wait before a call, or as many as there are other messages. Further ones wait aside. */
const minReminders = 16

export class Mailbox {
  /** The number of waiting calls. */
  calls = 0
  private readonly items = new Ring<MailboxItem>()
  /** The expected duration of all waiting items. */
  private millis = 0
  private aside: Ring<ReminderItem> | undefined = undefined
  private reminders = 0
  private reminderBytes = 0
  private recordedAt = 0
  /** The expected and the last duration of the steps of each tag. */
  private costs: Map<string | undefined, { expected: number; last: number }> | undefined = undefined
  /** The calls for which steps wait, with the one that is being handled. */
  private blocking: Map<string, CallItem> | undefined = undefined

  constructor(private readonly env: Environment, private readonly owner: Owner) {}

  get length(): number {
    return this.items.length
  }

  private costOf({ message }: MailboxItem): number {
    return this.costs?.get(message?.tag)?.expected ?? 0
  }

  /** Records the duration of a step. One long step alone raises no expectation, and one short step ends it. */
  record({ message }: MailboxItem, millis: number): void {
    const cost = this.costs?.get(message?.tag)
    if (cost !== undefined || millis >= minCostMillis) this.recordedAt = this.env.tasks.now()
    if (cost !== undefined) {
      cost.expected = Math.min((cost.expected + Math.min(millis, cost.last)) / 2, 4 * millis)
      cost.last = millis
    } else if (millis >= minCostMillis) (this.costs ??= new Map()).set(message?.tag, { expected: 0, last: millis })
  }

  /** Whether a call that begins at this time leaves too little for its step and its commit. */
  private isLate(item: CallItem, begin: number): boolean {
    const timeout = item.deadline - item.arrivedAt
    const needed = this.costOf(item) + 2 * this.env.driver.link.commitMillis + timeout / 10
    return begin + Math.min(needed, timeout / 2) > item.deadline && timeout < Infinity
  }

  private refuseLate(item: CallItem, now: number): void {
    const timeout = secondsOf(item.deadline - item.arrivedAt)
    const waited = secondsOf(now - item.arrivedAt)
    this.refuse(item, `${this.owner.name} cannot answer within ${timeout}: the call has waited ${waited}`)
  }

  private refuse(item: MailboxItem, detail: string): void {
    if (item._tag === "Call") {
      this.env.counters.overloads++
      this.env.tasks.warn(`overload ${item.body.type}`, `calls are refused, because ${detail}`)
    }
    this.owner.decline(item, "Overloaded", detail)
  }

  /** Adds an item, or declines it. Returns whether it was added. */
  offer(item: MailboxItem): boolean {
    const { mailboxCapacity } = this.env.settings
    const isIdle = this.costs !== undefined && this.length === 0 && !this.owner.isRunning
    if (isIdle && this.env.tasks.now() - this.recordedAt > costLifetimeMillis) this.costs = undefined
    if (this.length >= mailboxCapacity || (item._tag === "Reminder" && this.reminderBytes > maxReminderBytes)) {
      this.refuse(item, `${this.length} messages wait for ${this.owner.name} (mailboxCapacity)`)
    } else if (item._tag === "Call" && this.closesCycle(item)) this.refuseCycle(item)
    else if (item._tag === "Call" && this.isLate(item, item.arrivedAt + this.millis)) {
      const timeout = secondsOf(item.deadline - item.arrivedAt)
      this.refuse(item, `${this.owner.name} cannot answer within ${timeout}: ${this.length} messages wait for it`)
    } else if (item._tag === "Reminder") {
      ;(this.aside ??= new Ring()).push(item)
      this.reminderBytes += item.bytes
      this.admitReminders()
      return true
    } else {
      if (item._tag === "Call" && item.blocked !== undefined) {
        ;(this.blocking ??= new Map()).set(callIdOf(item.delivery.call), item)
        this.owner.onBlocked()
      }
      this.items.push(this.count(item, 1))
      return true
    }
    return false
  }

  private admitReminders(): void {
    if (this.aside === undefined) return
    while (this.aside.length > 0 && this.reminders < Math.max(minReminders, this.length - this.reminders)) {
      const item = this.aside.shift()!
      this.reminderBytes -= item.bytes
      this.items.push(this.count(item, 1))
    }
  }

  private count(item: MailboxItem, sign: 1 | -1): MailboxItem {
    this.millis = this.length === 0 && sign < 0 ? 0 : Math.max(0, this.millis + sign * this.costOf(item))
    if (item._tag === "Call") this.calls += sign
    else if (item._tag === "Reminder") {
      this.reminders += sign
      this.reminderBytes += sign * item.bytes
    }
    return item
  }

  /** Returns the next items. */
  peek(count: number): ReadonlyArray<MailboxItem> {
    return [...this.items.toArray(), ...this.aside?.toArray() ?? []].slice(0, count)
  }

  /** Removes the items that match, and returns them. */
  extract(matches: (item: MailboxItem) => boolean): ReadonlyArray<MailboxItem> {
    const [found, aside] = [new Array<MailboxItem>(), new Array<ReminderItem>()]
    this.items.retain((item) => !matches(item) || !found.push(item))
    this.aside?.retain((item) => !matches(item) || !aside.push(item))
    for (const item of found) this.count(item, -1)
    for (const { bytes } of aside) this.reminderBytes -= bytes
    this.admitReminders()
    return [...found, ...aside]
  }

  /** Puts an item back, so that it is the next. */
  retry(item: MailboxItem): void {
    this.items.unshift(this.count(item, 1))
  }

  /** Removes the first item. Returns undefined if it was refused. */
  take(now: number): MailboxItem | undefined {
    const item = this.count(this.items.shift()!, -1)
    this.admitReminders()
    // a tell that is tried again has begun, so it ends with a step or as a dead letter
    if (item._tag !== "Call" || item.crashes !== undefined || !this.isLate(item, now)) return item
    this.refuseLate(item, now)
    return undefined
  }

  /** Call it when an item has its answer. */
  finish(item: MailboxItem): void {
    if (item._tag === "Call" && item.blocked !== undefined) this.blocking?.delete(callIdOf(item.delivery.call))
  }

  /** Refuses the calls that can no longer be answered in time. */
  shed(now: number): void {
    const late: Array<CallItem> = []
    let millis = 0
    this.items.retain((item) => {
      if (item._tag === "Call" && item.crashes === undefined && this.isLate(item, now + millis)) return !late.push(item)
      millis += this.costOf(item)
      return true
    })
    this.millis = millis
    this.calls -= late.length
    for (const item of late) this.refuseLate(item, now)
  }

  /** Returns the steps that wait for this actor. */
  *blocked(): Iterable<string> {
    for (const { blocked, delivery } of this.blocking?.values() ?? []) {
      if (this.owner.epoch.isNext(delivery)) yield* blocked!
    }
  }

  /** Takes the steps that wait now for a call that has arrived before. */
  update(call: Delivery["call"]): void {
    const item = this.blocking?.get(callIdOf(call))
    if (item === undefined) return
    if (String(item.blocked) !== String(call.blocked)) this.owner.onBlocked()
    item.blocked = call.blocked
    if (this.closesCycle(item) && this.items.take((other) => other === item)) this.refuseCycle(this.count(item, -1))
  }

  private closesCycle({ arrivedAt, blocked }: CallItem): boolean {
    const { runId } = this.owner
    if (runId === undefined || blocked === undefined) return false
    return blocked.includes(runId) ||
      (blocked.includes(runId + perhaps) && this.env.tasks.now() - arrivedAt >= doubtMillis)
  }

  private refuseCycle(item: MailboxItem): void {
    const detail =
      `${this.owner.name} waits for the step that calls it with ${item.message?.tag}; use self.send instead`
    this.env.tasks.warn("cycle", detail)
    this.owner.decline(item, "Deadlock", detail)
  }
}
