/**
 * The items that wait for one actor. It refuses a call as soon as the steps before it are expected to outlast its deadline,
 * or when the call closes a cycle.
 */
import { Ring } from "../../../../actor/internal/Ring.js"
import type { Environment } from "../partition/Environment.js"
import type { Delivery } from "../partition/Epoch.js"
import { type CallBytes, isLarge } from "../runtime/CallBytes.js"
import { secondsOf } from "../runtime/Waits.js"
import { waitOf } from "./Lifecycle.js"
import type { Actor, MailboxItem, MailboxView, WaitingCall } from "./types.js"
import type { Waiters } from "./Waiters.js"

type Owner = Pick<Actor, "current" | "decline" | "epoch" | "key" | "name" | "status" | "type"> & {
  readonly waiters: Waiters
}

/** Shorter steps are not recorded. */
const minCostMillis = 0.5
/** An actor that has been idle for this time expects nothing of its next steps. */
const costLifetimeMillis = 1_000
/** Maximum size of the items that are rows of the store, such as reminders. Further ones stay there for now. */
const maxStoredBytes = 2 ** 20
/**
 * Such items can become due by the thousand. So that they do not starve calls, only this many are in the queue, or as many as
 * there are other items. The rest waits aside.
 */
const minStored = 16
/** Stands in the place of a tag for the time for which a part of a transaction keeps the actor locked after its step. */
const lock = Symbol("lock")

type Kind = string | undefined | typeof lock

const bytesOf = ({ message }: MailboxItem): number => message?.bytes.length ?? 0

export class Mailbox implements MailboxView {
  calls = 0
  private readonly items = new Ring<MailboxItem>()
  /** The expected duration of all items in the queue. */
  private millis = 0
  private aside: Ring<MailboxItem> | undefined = undefined
  /** The number of stored items in the queue, and the size of those in the queue and aside. */
  private stored = 0
  private storedBytes = 0
  private recordedAt = 0
  /** The end of the last step that may have locked the actor. */
  private lockedAt: number | undefined = undefined
  /** The expected and the last duration of the steps of each tag. */
  private costs: Map<Kind, { expected: number; last: number }> | undefined = undefined
  /** The large calls that it has accepted. They count against `callBytes` until they end, also while their handlers run. */
  private large: Set<MailboxItem> | undefined = undefined

  constructor(
    private readonly env: Environment,
    private readonly owner: Owner,
    private readonly callBytes: CallBytes | undefined
  ) {}

  get length(): number {
    return this.items.length
  }

  get first(): MailboxItem | undefined {
    return this.items.peek()
  }

  private costOf({ message, transaction }: MailboxItem): number {
    const ofLock = transaction?.isLast === false ? this.costs?.get(lock)?.expected ?? 0 : 0
    return ofLock + (this.costs?.get(message?.tag)?.expected ?? 0)
  }

  /** Records the duration of a step. */
  record({ message, transaction }: MailboxItem, millis: number): void {
    if (transaction?.isLast === false) this.lockedAt = this.env.tasks.now()
    this.learn(message?.tag, millis)
  }

  /** Records the duration of a lock, unless an earlier activation has taken it. */
  recordUnlock(): void {
    if (this.lockedAt !== undefined) this.learn(lock, this.env.tasks.now() - this.lockedAt)
  }

  /** One long step alone raises no expectation, and one short step ends it. */
  private learn(kind: Kind, millis: number): void {
    const cost = this.costs?.get(kind)
    if (cost !== undefined || millis >= minCostMillis) this.recordedAt = this.env.tasks.now()
    if (cost !== undefined) {
      cost.expected = Math.min((cost.expected + Math.min(millis, cost.last)) / 2, 4 * millis)
      cost.last = millis
    } else if (millis >= minCostMillis) (this.costs ??= new Map()).set(kind, { expected: 0, last: millis })
  }

  /** True if the item is a call, and beginning it at this time leaves too little for its step and its commit. */
  private isLate(item: MailboxItem, begin: number): boolean {
    // a tell that is tried again has begun, so it ends with a step or as a dead letter
    if (item.call === undefined || item.crashes > 0) return false
    const { arrivedAt, deadline } = item.call
    const timeout = deadline - arrivedAt
    const needed = this.costOf(item) + 2 * this.env.driver.link.commitMillis + timeout / 10
    return begin + Math.min(needed, timeout / 2) > deadline && timeout < Infinity
  }

  private refuseLate(item: MailboxItem, reason: string): void {
    const { arrivedAt, deadline } = item.call!
    const delay = this.describeDelay()
    const cause = delay === undefined ? reason : `${reason}, and ${delay}`
    this.refuse(item, `${this.owner.name} cannot answer within ${secondsOf(deadline - arrivedAt)}: ${cause}`)
  }

  /** Says what holds the mailbox now. Between two steps, it names the slowest of the recent ones. */
  private describeDelay(): string | undefined {
    const { current, epoch, key, status } = this.owner
    const [wait, prepared] = [waitOf(status), epoch.prepared.get(key)]
    if (prepared !== undefined) return prepared.describe()
    if (wait !== undefined && current?.message !== undefined && current.crashes > 0) {
      const crashes = current.crashes === 1 ? "a crash" : `${current.crashes} crashes`
      return `${current.message.tag} holds the mailbox while it is tried again after ${crashes} of its handler`
    }
    if (wait !== undefined) return `${wait.describe()} has lasted ${secondsOf(this.env.tasks.now() - wait.since)}`
    let slowest: { tag: string; millis: number } | undefined
    for (const [tag, { last }] of this.costs ?? []) {
      if (typeof tag === "string" && last > (slowest?.millis ?? 0)) slowest = { tag, millis: last }
    }
    return slowest && `its last step of ${slowest.tag} took ${Math.ceil(slowest.millis)} ms`
  }

  private refuseWaited(item: MailboxItem, now: number): void {
    this.refuseLate(item, `the call has waited ${secondsOf(now - item.call!.arrivedAt)}`)
  }

  private refuse(item: MailboxItem, detail: string): void {
    if (item.call !== undefined) {
      this.env.counters.overloads++
      this.env.tasks.warn(`overload ${this.owner.type.name}`, `calls are refused, because ${detail}`)
    }
    this.owner.decline(item, "Overloaded", detail)
  }

  /** Adds an item, or declines it. Returns true if it was added. */
  offer(item: MailboxItem): boolean {
    const { call, storedAs } = item
    const { settings: { mailboxCapacity }, tasks } = this.env
    const isIdle = this.costs !== undefined && this.length === 0 && this.owner.status._tag !== "Running"
    if (isIdle && tasks.now() - this.recordedAt > costLifetimeMillis) this.costs = undefined
    const isLargeCall = call !== undefined && isLarge(bytesOf(item))
    const shortage = isLargeCall ? this.callBytes?.shortage(this.owner.key, call.blocked !== undefined) : undefined
    if (shortage !== undefined) this.refuse(item, `at ${this.env.store.node}, ${shortage}`)
    else if (this.length >= mailboxCapacity || (storedAs !== undefined && this.storedBytes > maxStoredBytes)) {
      this.refuse(item, `${this.length} messages wait for ${this.owner.name} (mailboxCapacity)`)
    } else if (call?.blocked !== undefined && this.owner.waiters.closesCycle(call)) this.refuseCycle(item)
    else if (call !== undefined && this.isLate(item, call.arrivedAt + this.millis)) {
      this.refuseLate(item, `${this.length === 1 ? "1 message waits" : `${this.length} messages wait`} for it`)
    } else if (storedAs !== undefined) {
      ;(this.aside ??= new Ring()).push(item)
      this.storedBytes += storedAs.bytes
      this.admitStored()
      return true
    } else {
      if (call?.blocked !== undefined) this.owner.waiters.add(call)
      if (isLargeCall) this.hold(item)
      this.items.push(this.count(item, 1))
      return true
    }
    return false
  }

  private hold(item: MailboxItem): void {
    ;(this.large ??= new Set()).add(item)
    this.callBytes?.add(this.owner.key, bytesOf(item))
  }

  /** Gives back the memory of an item that has ended. */
  release(item: MailboxItem): void {
    if (this.large?.delete(item) === true) this.callBytes?.add(this.owner.key, -bytesOf(item))
  }

  /** The activation stops, and its items do not end here. */
  releaseAll(): void {
    for (const item of this.large ?? []) this.release(item)
  }

  private admitStored(): void {
    if (this.aside === undefined) return
    while (this.aside.length > 0 && this.stored < Math.max(minStored, this.length - this.stored)) {
      const item = this.aside.shift()!
      this.storedBytes -= item.storedAs!.bytes
      this.items.push(this.count(item, 1))
    }
  }

  private count(item: MailboxItem, sign: 1 | -1): MailboxItem {
    this.millis = this.length === 0 && sign < 0 ? 0 : Math.max(0, this.millis + sign * this.costOf(item))
    if (item.call !== undefined) this.calls += sign
    else if (item.storedAs !== undefined) {
      this.stored += sign
      this.storedBytes += sign * item.storedAs.bytes
    }
    return item
  }

  peek(count: number): ReadonlyArray<MailboxItem> {
    return [...this.items.toArray(), ...this.aside?.toArray() ?? []].slice(0, count)
  }

  extract(matches: (item: MailboxItem) => boolean): ReadonlyArray<MailboxItem> {
    const [found, aside] = [new Array<MailboxItem>(), new Array<MailboxItem>()]
    this.items.retain((item) => !matches(item) || !found.push(item))
    this.aside?.retain((item) => !matches(item) || !aside.push(item))
    for (const item of found) this.count(item, -1)
    for (const { storedAs } of aside) this.storedBytes -= storedAs!.bytes
    this.admitStored()
    return [...found, ...aside]
  }

  /** Makes an item the next one, whatever the limits say. */
  putFirst(item: MailboxItem): void {
    this.items.unshift(this.count(item, 1))
  }

  /** Removes the first item. Returns undefined if it was a call that is too late now. */
  take(now: number): MailboxItem | undefined {
    const item = this.count(this.items.shift()!, -1)
    this.admitStored()
    if (!this.isLate(item, now)) return item
    this.refuseWaited(item, now)
    return undefined
  }

  /** Refuses the calls that can no longer be answered in time. */
  shed(now: number): void {
    const late: Array<MailboxItem> = []
    let millis = 0
    this.items.retain((item) => {
      if (this.isLate(item, now + millis)) return !late.push(item)
      millis += this.costOf(item)
      return true
    })
    this.millis = millis
    this.calls -= late.length
    for (const item of late) this.refuseWaited(item, now)
  }

  /** A waiting call has arrived again, with the steps that wait for it now. They may close a cycle. */
  update(repeated: Delivery["call"]): void {
    const { waiters } = this.owner
    const call: WaitingCall | undefined = waiters.update(repeated)
    if (call === undefined || !waiters.closesCycle(call)) return
    for (const item of this.extract((one) => one.call === call)) this.refuseCycle(item)
  }

  private refuseCycle(item: MailboxItem): void {
    const detail =
      `${this.owner.name} waits for the step that calls it with ${item.message?.tag}; use self.send instead`
    this.env.tasks.warn("cycle", detail)
    this.owner.decline(item, "Deadlock", detail)
  }
}
