/**
 * An actor that is awake, and its mailbox. It gives one message at a time to its `Steps`, without waiting for their
 * commits, and tries again, declines or buries a message that has no step.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Scope from "effect/Scope"
import { type AnyFiber, interrupt } from "../../../actor/internal/fiber.js"
import { Restarts } from "../../../actor/internal/Restarts.js"
import { Ring } from "../../../actor/internal/Ring.js"
import type { Tagged } from "../../../actor/internal/types.js"
import * as Durations from "../../../time/Durations.js"
import { textOf } from "../errors.js"
import { Subscribers } from "../events/Subscribers.js"
import * as records from "../rows/records.js"
import type { Epoch } from "../runtime/Epoch.js"
import type { ActorType } from "../schemas/ActorType.js"
import { isAsk, isStored, isWake, type Item } from "../steps/Item.js"
import { type Host, type Mailbox, NodeFull, type OutboxFull, Steps } from "../steps/Steps.js"
import type { Code } from "../types.js"

/** A step that finds the outbox full waits this long for room, and then counts as a crash. That ends a deadlock. */
const outboxPatienceMillis = 60_000

const wakeRetryMillis = 5_000

/** Ends what a failed attempt of `onWake` has started. */
const release = ({ scope }: Item): Effect.Effect<void> =>
  scope === undefined
    ? Effect.void
    : Effect.uninterruptible(Effect.catchAllCause(Scope.close(scope, Exit.void), Effect.logWarning))

export class Activation implements Mailbox {
  lastUsed = 0
  subscribers: Subscribers | undefined = undefined
  /** Whether it loads, runs a handler, or waits to try a message again. */
  isBusy = true
  /** Why this node cannot run the actor. */
  problem: string | undefined = undefined
  private readonly mailbox = new Ring<Item>()
  private readonly steps: Steps
  private isLooping = false
  private fiber: AnyFiber | undefined = undefined
  private wakeTimer: AnyFiber | undefined = undefined

  constructor(
    readonly epoch: Epoch,
    readonly type: ActorType,
    code: Code,
    readonly id: string,
    readonly key: string,
    node: Host
  ) {
    this.steps = new Steps(this, code, node)
    epoch.get("actors", key, (value) => this.load(value))
  }

  /** Whether the store has all that the actor is. */
  get canSleep(): boolean {
    return !this.isBusy && this.mailbox.length === 0 && this.steps.ticket <= this.epoch.committed &&
      this.subscribers?.isEmpty !== false
  }

  private load(value: Uint8Array | undefined): void {
    const { epoch, id, type } = this
    const { formats, reads, tasks } = epoch.site
    try {
      const row = value === undefined ? this.steps.row : records.actorRow.decode(value)
      const { state } = row
      if (state !== undefined && !formats.has(type, state)) {
        return reads.insist(epoch, formats.fetch(type, state), () => this.load(value))
      }
      this.steps.start(row)
      const wake = type.declared.onWake?.()
      if (wake !== undefined) this.mailbox.unshift({ message: type.write("message", wake._tag, wake) })
    } catch (error) {
      this.problem = `${type.name} ${JSON.stringify(id)} cannot start at ${epoch.site.store.node}: ${textOf(error)}`
      const isInitial = value === undefined
      tasks.warn(`state ${type.name}`, this.problem, isInitial ? Cause.die(error) : Cause.empty)
    }
    this.resume()
  }

  offer(item: Item): void {
    const { mailboxCapacity } = this.epoch.site.settings
    if (this.mailbox.length >= mailboxCapacity) {
      return this.decline(item, "Overloaded", `${mailboxCapacity} messages wait for the actor (mailboxCapacity)`)
    }
    this.mailbox.push(item)
    this.loop()
  }

  private resume(): void {
    this.isBusy = false
    this.fiber = undefined
    this.loop()
  }

  private loop(): void {
    if (this.isLooping) return
    const { epoch } = this
    this.isLooping = true
    try {
      while (!this.isBusy && epoch.isOpen && !epoch.isDraining && this.mailbox.length > 0) {
        this.begin(this.mailbox.shift()!)
      }
    } finally {
      this.isLooping = false
    }
  }

  wait<A, E>(effect: Effect.Effect<A, E>, onExit: (exit: Exit.Exit<A, E>) => void): void {
    const { tasks } = this.epoch.site
    let isDone = false
    this.isBusy = true
    const fiber = tasks.run(effect, (exit) => {
      isDone = true
      this.isBusy = false
      this.fiber = undefined
      if (this.epoch.isOpen) tasks.guard(() => onExit(exit))
      this.loop()
    })
    if (!isDone) this.fiber = fiber
  }

  decline(item: Item, reason: "Overloaded" | "OutboxFull" | "Unsupported", detail: string): void {
    item.claim?.release()
    item.reminder?.onEnd(false)
    if (item.delivery !== undefined) this.epoch.decline(item.delivery, reason, detail)
  }

  private begin(item: Item): void {
    const { epoch, type } = this
    const { body, delivery, message, reminder } = item
    const { formats, reads, tasks } = epoch.site
    if (this.problem !== undefined) return this.decline(item, "Unsupported", this.problem)
    if (delivery !== undefined && !epoch.isNext(delivery)) return this.decline(item, "Overloaded", "it came too early")
    if (body?._tag === "Poll") {
      return (this.subscribers ??= new Subscribers(this, () => this.steps.row)).poll(delivery!, body.after)
    }
    if (reminder !== undefined && !this.steps.row.reminders.some(([, key]) => key === reminder.key)) {
      // it was removed after it had been read, or while it was a dead letter
      const removal = { table: "reminders", key: reminder.key, value: undefined } as const
      return void epoch.step([removal], [], undefined, undefined, () => reminder.onEnd(true))
    }
    if (message === undefined) return this.steps.pass(item)
    if (!formats.has(type, message)) {
      this.mailbox.unshift(item)
      this.isBusy = true
      return reads.insist(epoch, formats.fetch(type, message), () => this.resume())
    }
    const format = formats.of(type, message)
    let decoded: Tagged
    try {
      decoded = type.read("message", message, format) as Tagged // it is a message class
    } catch (error) {
      const detail = `${message.tag} for ${type.name} cannot be read at ${epoch.site.store.node}: ${textOf(error)}`
      tasks.warn(`message ${type.name} ${message.tag}`, detail)
      // what a later release has stored waits for the upgrade of this node
      return isStored(item) && format?.isEarlier !== false
        ? this.giveUp(item, detail)
        : this.decline(item, "Unsupported", detail)
    }
    this.steps.handle(item, decoded)
  }

  postpone(item: Item, error: OutboxFull): void {
    const now = this.epoch.site.tasks.now()
    // a reminder waits in the store, where it takes no memory
    if (!isStored(item) || (error instanceof NodeFull && item.reminder !== undefined)) {
      return this.decline(item, "OutboxFull", error.message)
    }
    if (now - (item.fullSince ??= now) >= outboxPatienceMillis) return this.crash(item, Cause.die(error))
    this.wait(Effect.zipRight(release(item), Durations.sleep(100)), () => this.mailbox.unshift(item))
  }

  /** An asker gets the crash as its answer. Any other message is tried again as the supervision says. */
  crash(item: Item, cause: Cause.Cause<unknown>): void {
    const { epoch, id, type } = this
    const { counters, tasks } = epoch.site
    const { supervision } = type
    const tag = item.message?.tag
    const detail = `${tag} for ${type.name} ${JSON.stringify(id)} crashed: ${textOf(Cause.squash(cause))}`
    counters.crashes++
    tasks.crashed(this.key, `${tag} has crashed`, cause)
    if (isAsk(item)) {
      item.claim?.release()
      return epoch.answer(item.delivery!, { _tag: "Crashed", detail })
    }
    const crashes = item.crashes = (item.crashes ?? 0) + 1
    const again = Effect.flatMap(
      release(item),
      () =>
        crashes <= supervision.intensity && supervision.decide(cause) === "restart"
          ? Effect.zipLeft((item.restarts ??= new Restarts(supervision, tasks.now)).delay(cause), Durations.sleep(1))
          : Effect.succeed(false)
    )
    this.wait(again, (exit) => {
      if (exit._tag === "Success" && exit.value) this.mailbox.unshift(item)
      else this.giveUp(item, textOf(Cause.squash(cause)))
    })
  }

  /** Lets the mailbox continue. The message becomes a dead letter, except that of `onWake`, which returns later. */
  giveUp(item: Item, text: string): void {
    if (!isWake(item)) return this.steps.bury(item, text)
    const { epoch: { site: { tasks } }, id, type } = this
    tasks.warn(`wake ${type.name}`, `onWake of ${type.name} ${JSON.stringify(id)} is tried again: ${text}`)
    this.wait(release(item), () => {
      this.wakeTimer = tasks.run(Durations.sleep(wakeRetryMillis), () => {
        if (this.wakeTimer === undefined) return
        this.mailbox.unshift(item)
        this.loop()
      })
    })
  }

  /** Ends the actor. Returns what is left to do for that. */
  close(): Effect.Effect<void> | undefined {
    const { wakeTimer } = this
    this.wakeTimer = undefined
    if (wakeTimer !== undefined) interrupt(wakeTimer)
    return this.steps.close(this.fiber)
  }
}
