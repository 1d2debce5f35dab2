/**
 * An actor that is awake. In each turn it gives one message to its `Steps`, without waiting for their commits.
 *
 * ```
 * Loading -> Loaded -> Idle <-> Running    a handler has returned an Effect, or its step reads rows
 *                      Idle <-> Waiting    for a delay, a finalizer, the store or the quarantine
 * ```
 * Each status can become `Stopped`.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import { type AnyFiber, interrupt } from "../../../actor/internal/fiber.js"
import type { Tagged } from "../../../actor/internal/types.js"
import * as Durations from "../../../time/Durations.js"
import { runIdOf } from "../calls/Origin.js"
import { undeclaredIn } from "../collections/undeclared.js"
import { invariant, textOf } from "../errors.js"
import { type Poll, Subscribers } from "../events/Subscribers.js"
import { type History, stepOf } from "../operations/History.js"
import * as records from "../rows/records.js"
import { purgedKey, reminderNames, timeOfReminder } from "../rows/rowKeys.js"
import { fullDetail } from "../runtime/Capacity.js"
import { type Epoch, removal } from "../runtime/Epoch.js"
import type { Runnable } from "../runtime/Scheduler.js"
import { nameOf, secondsOf, type Wait } from "../runtime/Waits.js"
import type { ActorType } from "../schemas/ActorType.js"
import { cached, hasRemoved } from "../schemas/manifests.js"
import { type Actor, type Result, type Running, Steps, type StepServices } from "../steps/Steps.js"
import type { Subject } from "../steps/Subject.js"
import { isAbandoned, runWithin, type Timeout } from "../steps/timeouts.js"
import type { Code } from "../types.js"
import { Mailbox } from "./Mailbox.js"
import { callIdOf, deliveryOf, identityOf, type MailboxItem, type ReminderItem, type TaskItem } from "./MailboxItem.js"
import { type Quarantine, quarantined } from "./Quarantine.js"
import { giveUp, settle } from "./settlement.js"

type Status = "Loading" | "Loaded" | "Idle" | "Running" | "Waiting" | "Stopped"

const successors: Readonly<Record<Status, ReadonlyArray<Status>>> = {
  Loading: ["Loaded", "Stopped"],
  Loaded: ["Loading", "Idle", "Stopped"],
  Idle: ["Running", "Waiting", "Stopped"],
  Running: ["Idle", "Stopped"],
  Waiting: ["Idle", "Stopped"],
  Stopped: []
}

/** What the actors of a node share. */
export interface ActorServices extends StepServices {
  readonly quarantine: Quarantine
  readonly history: History
  /** The actors that have waiting calls. */
  readonly backlogged: Set<Activation>
}

const wakeRetryMillis = 5_000
const markedAtOnce = 32
/** The names of this many waiting reminders are read together, if the cache has room for them. */
const namesAtOnce = 255
/** A handler that holds the event loop for longer is logged. */
const blockingMillis = 1_000
/** Operators see an actor as stuck after this time in one step. */
export const stuckMillis = 3_000

export class Activation implements Actor, Runnable {
  readonly epoch: Epoch
  readonly type: ActorType
  readonly id: string
  readonly key: string
  readonly mailbox: Mailbox
  lastUsed = 0
  /** Its neighbours among the actors that may sleep. */
  older: Activation | undefined = undefined
  newer: Activation | undefined = undefined
  /** Why this node cannot run the actor. */
  problem: string | undefined = undefined
  /** Whether its row has been decoded. Steps without a handler need no more. */
  private hasRow = false
  stopId: string | undefined = undefined
  /** The activations of this actor before and after this one, while the earlier one stops. */
  predecessor: Activation | undefined = undefined
  successor: Activation | undefined = undefined
  private ownProbes: Set<() => void> | undefined = undefined
  private isProbeDue = false
  /** Whether `onWake` has had its turn. */
  isCalled = false
  /** Ends the wait of a stop for a handler. */
  private onLeftBehind: (() => void) | undefined = undefined
  status: Status = "Loading"
  readonly steps: Steps
  /** The stored row while the status is `Loaded`, and the polls that have come before it. */
  private stored: Uint8Array | undefined = undefined
  private earlyPolls: Array<Poll> | undefined = undefined
  /** The fiber and the wait of the present status. */
  private fiber: AnyFiber | undefined = undefined
  wait: Wait | undefined = undefined
  /** Ends the present status for an operator, if the user's code decides how long it lasts. */
  interrupt: ((cause: string) => void) | undefined = undefined
  private wakeTimer: AnyFiber | undefined = undefined

  constructor(subject: Subject, code: Code, private readonly services: ActorServices) {
    this.epoch = subject.epoch
    this.type = subject.type
    this.id = subject.id
    this.key = subject.key
    this.steps = new Steps(this, code, services)
    this.mailbox = new Mailbox(this.epoch.env, this)
    this.wait = this.epoch.env.waits.begin(
      "step",
      () => `the wake of ${this.name}${this.predecessor === undefined ? "" : ", behind its last stop,"}`
    )
  }

  get name(): string {
    return nameOf(this.type.name, this.id)
  }

  get group(): string {
    return this.type.name
  }

  get runId(): string | undefined {
    return this.predecessor?.stopId ?? this.steps.draft?.origin?.runId
  }

  get isReady(): boolean {
    return this.epoch.status === "serving" &&
      (this.status === "Idle" ? this.mailbox.length > 0 : this.status === "Loaded")
  }

  get isPaused(): boolean {
    return this.epoch.pauses.has(this.key)
  }

  get isRunning(): boolean {
    return this.status === "Running"
  }

  /** Whether the store has all that the actor is. */
  get canSleep(): boolean {
    const isResting = this.status === "Idle" || (this.status === "Loading" && this.earlyPolls === undefined)
    return isResting && this.mailbox.length === 0 && this.steps.ticket <= this.epoch.committed
  }

  blocked(): Iterable<string> {
    return this.status === "Stopped" ? this.successor?.blocked() ?? [] : this.mailbox.blocked()
  }

  get probes(): Set<() => void> {
    return this.ownProbes ??= new Set()
  }

  onBlocked(): void {
    const probes = (this.predecessor ?? this).ownProbes
    if (probes === undefined || probes.size === 0 || this.isProbeDue) return
    this.isProbeDue = true
    this.epoch.env.tasks.soon(() => {
      this.isProbeDue = false
      for (const probe of probes) probe()
    })
  }

  get isOpen(): boolean {
    return this.status !== "Stopped"
  }

  abort(): void {
    this.epoch.abort()
  }

  private become(status: Status, describe?: () => string): void {
    const { scheduler, waits } = this.epoch.env
    invariant(successors[this.status].includes(status), `an activation cannot become ${status} from ${this.status}`)
    waits.end(this.wait)
    this.status = status
    this.fiber = this.interrupt = undefined
    this.wait = describe && waits.begin("step", describe)
    scheduler.add(this)
  }

  /** Waits until `begin` calls its argument. `then` runs before the next message. */
  private waitFor(
    item: MailboxItem,
    begin: (resume: () => void) => AnyFiber | undefined | void,
    then: () => void
  ): void {
    this.become("Waiting", () => {
      const reason = this.interrupt === undefined ? "the store or the quarantine" : "a finalizer or its next attempt"
      return `the wait of ${item.message?.tag ?? "a task"} at ${this.name} for ${reason}`
    })
    const { wait } = this
    const fiber = begin(() => {
      if (this.status === "Stopped") return
      this.become("Idle")
      then()
      this.epoch.env.scheduler.add(this)
    })
    if (this.wait === wait && fiber) this.fiber = fiber
  }

  /** Reads the row of the actor, and with it the row that a purge may have left in its place. */
  load(): void {
    const { env, partition, pauses } = this.epoch
    const keys = pauses.hasPurges ? [this.key, purgedKey(this.key)] : [this.key]
    let left = keys.length
    this.predecessor = undefined
    for (const key of keys) {
      const onValue = (value: Uint8Array | undefined): void => {
        this.stored = key === this.key ? value ?? this.stored : this.stored ?? value
        if (--left === 0) this.become("Loaded")
      }
      env.reads.get({ key: { table: "actors", partition, key }, reader: this, onValue })
    }
  }

  turn(): void {
    const { tasks } = this.epoch.env
    if (this.status === "Loaded") return this.start()
    const now = tasks.now()
    const item = this.mailbox.take(now)
    if (item !== undefined && this.isAdmitted(item)) this.handle(item, now)
  }

  /** Returns the read of the next Schemas that this node lacks for a row. */
  private schemasFor({ collections, state }: records.ActorRow): Effect.Effect<unknown, unknown> | undefined {
    const { epoch: { env: { carriers, formats } }, type } = this
    if (state !== undefined && !carriers.has(type, state)) return carriers.prepare(type, state)
    const head = collections && undeclaredIn(type, collections).find((one) => !formats.has(type, one))
    return head && formats.fetch(type, head)
  }

  private start(): void {
    const { epoch, stored, type } = this
    const { reads, types } = epoch.env
    try {
      const row = stored === undefined ? this.steps.row : records.actorRow.decode(stored)
      const schemas = types.has(type.name) ? this.schemasFor(row) : undefined
      if (schemas !== undefined) {
        this.become("Loading", () => `the wake of ${this.name}`)
        return reads.insist(epoch, schemas, () => this.status === "Loading" && this.become("Loaded"))
      }
      if (row.id === this.id) this.steps.setRow(row, stored?.length ?? 0)
      else this.steps.setRow({ ...row, id: this.id }, 0) // what a purge has left
      this.hasRow = true
      if (!types.has(type.name)) throw new TypeError("its type is not in DurableActors.layer")
      this.steps.start()
    } catch (error) {
      this.fail(error, stored === undefined && types.has(type.name) ? Cause.die(error) : Cause.empty)
    }
    if (this.isCalled && this.problem === undefined) this.offerWake()
    this.stored = undefined
    this.become("Idle")
    for (const poll of this.earlyPolls?.splice(0) ?? []) this.poll(poll)
  }

  /** Lets `onWake` run before the first message. The runtime also loads an actor for its own work, which is no wake. */
  call(): void {
    if (this.isCalled || this.isPaused) return
    this.isCalled = true
    if (this.status === "Loading" || this.status === "Loaded" || this.problem !== undefined) return
    this.offerWake()
    this.epoch.env.scheduler.add(this)
  }

  private offerWake(): void {
    const { epoch, services: { quarantine }, type } = this
    try {
      const wake = type.declared.onWake?.()
      if (wake === undefined) return
      const message = type.write("message", wake._tag, wake)
      this.mailbox.retry({ _tag: "Wake", name: epoch.env.unique(), message, isEarly: quarantine.isEarly(epoch) })
    } catch (error) {
      this.fail(error, Cause.die(error))
    }
  }

  private fail(error: unknown, cause: Cause.Cause<unknown>): void {
    const { store, tasks } = this.epoch.env
    tasks.warn(
      `state ${this.type.name}`,
      this.problem = `${this.name} cannot start at ${store.node}: ${textOf(error)}`,
      cause
    )
  }

  offer(item: MailboxItem): void {
    const { epoch, mailbox, services: { backlogged, quarantine } } = this
    if (item.message !== undefined && this.isPaused) return this.hold(item)
    if (item._tag === "Task" && item.delivery !== undefined) return this.offerFirst(item)
    // a reminder that was deleted with its actor wakes nobody
    if (item.message !== undefined && item._tag !== "Reminder") this.call()
    if (!mailbox.offer(item)) return
    if (quarantine.hasSuspects(epoch)) this.screen(item)
    if (
      epoch.inheritance.isUnclean && item.message !== undefined && (item._tag !== "Call" || item.delivery.call.isRetry)
    ) {
      item.isEarly = quarantine.isEarly(
        epoch,
        item._tag === "Reminder" ? epoch.env.time.now() - timeOfReminder(item.key) : 0
      )
    }
    if (mailbox.calls > 0 && (mailbox.length > 1 || !this.isReady)) backlogged.add(this)
    epoch.env.scheduler.add(this)
  }

  /** An operator waits only for the running step. */
  private offerFirst(item: TaskItem): void {
    const { epoch: { env: { scheduler, tasks } }, wait } = this
    if (wait !== undefined && this.interrupt !== undefined && tasks.now() - wait.since >= stuckMillis) {
      return this.decline(item, "Overloaded", `${wait.describe()} has not ended; interrupt it first`)
    }
    this.mailbox.retry(item)
    scheduler.add(this)
  }

  /** Refuses a message of a paused actor. A stored one comes again, and `onWake` runs after the pause. */
  hold(item: MailboxItem): void {
    if (item._tag === "Wake") this.isCalled = false
    this.decline(item, "Paused", `an operator has paused ${this.name}`)
  }

  /** A subscriber needs only the row, so it does not wait behind the mailbox. */
  poll(poll: Poll): void {
    const { epoch, key, services: { subscribers } } = this
    if (poll.body._tag === "Poll") this.call()
    if (this.status === "Loading" || this.status === "Loaded") (this.earlyPolls ??= []).push(poll)
    else if (this.problem !== undefined) epoch.decline(poll.delivery, this.refusal, this.problem)
    else cached(subscribers, key, () => new Subscribers(epoch, key, this.steps.row)).poll(poll)
  }

  /** The callers of an actor that has a problem wait if another release can read its state. */
  private get refusal(): records.Refusal {
    const { epoch: { env: { formats, releases } }, steps: { row: { state } }, type } = this
    return state !== undefined && formats.has(type, state) && releases.canRead(type, "state", state)
      ? "Unknown"
      : "Unsupported"
  }

  /** Looks whether a message may have ended the last owner. The marks of the next messages share the commit of its mark. */
  private screen(first: MailboxItem): void {
    const { epoch, services: { quarantine } } = this
    const items = first.isEarly === true ? [first, ...this.mailbox.peek(markedAtOnce - 1)] : [first]
    for (const item of items) {
      const name = () =>
        item._tag === "Wake"
          ? `wake ${this.key}`
          : item._tag === "Call"
          ? callIdOf(item.delivery.call)
          : identityOf(item).name
      if (item.message !== undefined) item.suspect ??= quarantine.find(epoch, name, item.isEarly === true)
      item.isEarly = false
    }
  }

  /** Forgets an item that has its step or its refusal. */
  finish(item: MailboxItem): void {
    this.mailbox.finish(item)
    this.services.quarantine.clear(item.suspect)
  }

  decline(item: MailboxItem, reason: records.Refusal, detail: string): void {
    const delivery = deliveryOf(item)
    this.finish(item)
    if (item._tag === "Call") item.reservation?.release()
    if (item._tag === "Reminder") item.onEnd(false)
    if (item._tag === "Task") item.onEnd?.(detail)
    if (delivery !== undefined) this.epoch.decline(delivery, reason, detail)
  }

  /** Returns whether the handler of an item may begin now. Otherwise it has taken care of the item. */
  private isAdmitted(item: MailboxItem): boolean {
    const { epoch, mailbox, problem, type } = this
    const { capacity, formats, reads, types } = epoch.env
    const { message } = item
    const delivery = deliveryOf(item)
    const again = () => mailbox.retry(item)
    // the stored messages of a type that this node lacks are unknown ones
    const needsState = item._tag === "Task"
      ? item.rewrites !== undefined
      : message !== undefined && types.has(type.name)
    if (message !== undefined && this.isPaused) this.hold(item)
    else if (problem !== undefined && (needsState || !this.hasRow)) this.decline(item, this.refusal, problem)
    else if (delivery !== undefined && !epoch.isNext(delivery)) this.decline(item, "Overloaded", "it came too early")
    else if (item._tag === "Send" && !capacity.hasRoomForSend(() => callIdOf(item.delivery.call))) {
      this.decline(item, "Full", fullDetail)
    } else if (item._tag === "Reminder" && !this.isCurrent(item)) return false
    else if (message !== undefined && !this.isCalled) {
      again()
      this.call()
    } else if (this.steps.isAhead) this.waitFor(item, (resume) => void epoch.step({ onCommitted: resume }), again)
    else if (item._tag === "Task" && item.load !== undefined) this.loadFor(item, item.load)
    else if (message === undefined) this.pass(item)
    else if (!formats.has(type, message)) {
      this.waitFor(item, (resume) => reads.insist(epoch, formats.fetch(type, message), resume), again)
    } else return this.isCleared(item)
    return false
  }

  private pass(item: MailboxItem): void {
    const detail = item._tag === "Task" ? item.conflict?.(this.steps.row) : undefined
    if (detail !== undefined) this.epoch.reply(deliveryOf(item)!, { _tag: "Conflict", detail })
    else this.follow(item, this.steps.pass(item), (result) => settle(this, item, result))
  }

  private loadFor(item: TaskItem, load: NonNullable<TaskItem["load"]>): void {
    const { epoch, mailbox, steps } = this
    const begin = (resume: () => void) =>
      void epoch.step({ onCommitted: () => epoch.env.reads.insist(this, load(steps.row), resume) })
    this.waitFor(item, begin, () => mailbox.retry({ ...item, load: undefined }))
  }

  /** Like `isAdmitted`, for the quarantine. */
  private isCleared(item: MailboxItem): boolean {
    const { epoch, services: { quarantine }, type } = this
    if (item.isEarly === true || quarantine.hasSuspects(epoch)) this.screen(item)
    if (item.suspect === undefined) return true
    let proceed: (() => void) | undefined
    const subject = `${item.message!.tag} for ${this.name}`
    const verdict = quarantine.admit(item.suspect, "step", subject, () => proceed?.())
    if (verdict === "run") return true
    if (verdict === "wait") this.waitFor(item, (resume) => void (proceed = resume), () => this.mailbox.retry(item))
    else if (item._tag === "Wake") {
      epoch.env.tasks.warn(
        `state ${type.name}`,
        this.problem = `onWake of ${this.name} cannot run: ${quarantined}. It is tried again within ten minutes`
      )
    } else if (item._tag === "Call") {
      const detail = `${subject} cannot run: ${quarantined}`
      epoch.env.tasks.log(detail)
      this.decline(item, "Unsupported", detail)
    } else giveUp(this, item, quarantined)
    return false
  }

  /** Like `isAdmitted`: whether the name of a reminder still has its row. */
  private isCurrent(item: ReminderItem): boolean {
    const { epoch, steps, steps: { row, ticket } } = this
    // a single reminder keeps its key when `onWake` sets it again, and it may have been read before
    const renewed = steps.renewed?.get(item.key)
    if (renewed?.key === item.key) {
      steps.renewed!.delete(item.key)
      this.mailbox.retry({ ...item, ...renewed, message: renewed.row.message })
      return false
    }
    if (row.reminders.some(([, key]) => key === item.key)) return true
    const head = row.collections?.find(({ name }) => name === reminderNames)
    if (head !== undefined && item.named?.ticket !== ticket) {
      const count = Math.min(namesAtOnce, epoch.env.settings.maxAwakeBytes / 4_096)
      const next = () => this.mailbox.peek(count).flatMap((other) => other._tag === "Reminder" ? [other.row.name] : [])
      const read = Effect.map(
        steps.collections.keyOfReminder(head.generation, item.row.name, next),
        (key) => item.named = { key, ticket }
      )
      this.waitFor(
        item,
        (resume) => epoch.run(read, resume),
        () =>
          item.named?.ticket === ticket
            ? this.mailbox.retry(item)
            : this.decline(item, "Unsupported", "its name is damaged")
      )
    } else if (head !== undefined && item.named!.key === item.key) return true
    else this.dropReminder(item)
    return false
  }

  /** The reminder was replaced or removed after it had been read, or while it was a dead letter. */
  private dropReminder(item: ReminderItem): void {
    const renewed = item.isDue ? this.steps.renewed?.get(item.key) : undefined
    if (renewed !== undefined) return this.mailbox.retry({ ...item, ...renewed, message: renewed.row.message })
    this.epoch.step({ writes: [removal("reminders", item.key)], onCommitted: () => item.onEnd(true) })
    this.finish(item)
  }

  private timeoutOf(item: MailboxItem): Timeout {
    const millis = this.type.stepTimeout ?? this.epoch.env.settings.stepTimeout
    return {
      millis,
      option: "stepTimeout",
      describe: () => `the step of ${item.message?.tag ?? "a task"} at ${this.name}`,
      onWait: (expire) =>
        this.interrupt = (cause) => {
          item.isInterrupted = true
          expire(cause)
        }
    }
  }

  /** Runs an attempt to its end. `onEnd` also learns whether its handler was left behind. */
  private follow(
    item: MailboxItem,
    attempt: Result | Running,
    onEnd: (result: Result, isLeft: boolean) => void,
    isLeft = false
  ): void {
    if (attempt._tag !== "Running") return onEnd(attempt, isLeft)
    const timeout = this.timeoutOf(item)
    this.become("Running", timeout.describe)
    const { epoch, wait } = this
    const fiber = runWithin(
      epoch,
      attempt.effect,
      attempt.isHandler ? timeout : { ...timeout, millis: Infinity },
      (exit) => {
        if (this.status === "Stopped") return this.onLeftBehind?.()
        this.become("Idle")
        this.follow(item, attempt.end(exit), onEnd, isAbandoned(exit))
        epoch.env.scheduler.add(this)
      }
    )
    if (fiber !== undefined && this.wait === wait) this.fiber = fiber
  }

  private handle(item: MailboxItem, beganAt: number): void {
    const { epoch, steps, type } = this
    const { settings, tasks } = epoch.env
    const message = this.decode(item, item.message!)
    if (message === undefined) return
    const begun = steps.begin(item, message)
    const tag = message._tag
    if (begun._tag === "Running") {
      const resources = begun.isHandler ? steps.resources : undefined
      steps.recording?.wait(stepOf(item, { _tag: "Succeeded" }, 0, epoch.env.time.now()))
      this.follow(item, begun, (result, isLeft) => {
        this.endRecording(item, result, beganAt)
        this.record(item, result, beganAt, tasks.now())
        const cleanUp = result._tag === "Succeeded" ? undefined : resources?.discard(isLeft)
        if (result._tag === "Succeeded" && item._tag === "Wake") resources?.keepForWake()
        if (cleanUp === undefined) return settle(this, item, result)
        this.waitFor(
          item,
          (resume) => runWithin(epoch, cleanUp, this.timeoutOf(item), resume),
          () => settle(this, item, result)
        )
      })
    } else {
      this.endRecording(item, begun, beganAt)
      settle(this, item, begun)
    }
    const millis = tasks.now() - beganAt
    if (begun._tag !== "Running") this.record(item, begun, beganAt, beganAt + millis)
    if (millis >= Math.min(blockingMillis, settings.warnAfter)) {
      tasks.warn(
        `blocking ${type.name}`,
        `the step of ${tag} at ${this.name} has blocked its process for ${secondsOf(millis)}`
      )
    }
  }

  /** Call it before `settle`, whose dead letter is another step. */
  private endRecording(item: MailboxItem, result: Result, beganAt: number): void {
    const { recording } = this.steps
    if (recording === undefined) return
    const { tasks, time } = this.epoch.env
    this.steps.recording = undefined
    recording.end(stepOf(item, result, tasks.now() - beganAt, time.now()), "cause" in result ? result.cause : undefined)
  }

  private record(item: MailboxItem, result: Result, beganAt: number, now: number): void {
    this.mailbox.record(item, now - beganAt)
    this.services.history.record(this, item, result, now - beganAt, now)
  }

  /** Returns undefined for a message that this node cannot read. */
  private decode(item: MailboxItem, message: records.Value): Tagged | undefined {
    const { epoch: { env: { formats, releases, store, tasks, unknown } }, type } = this
    const format = formats.of(type, message)
    try {
      return type.read("message", message, format) as Tagged // it is a message class
    } catch (error) {
      const detail = `${message.tag} for ${type.name} cannot be read at ${store.node}: ${textOf(error)}`
      tasks.warn(`message ${type.name} ${message.tag}`, detail)
      if (item._tag !== "Call" && unknown.isLost(type, message)) giveUp(this, item, detail)
      else {
        const isGone = hasRemoved(type.manifest, message.tag) && !releases.canRead(type, "message", message)
        this.decline(item, format === undefined || isGone ? "Unsupported" : "Unknown", detail)
      }
      return undefined
    }
  }

  /** Lets `onWake` run again after a while. */
  retryWake(item: MailboxItem): void {
    this.wakeTimer = this.epoch.run(Durations.sleep(wakeRetryMillis), () => {
      if (this.status === "Stopped") return
      this.mailbox.retry(item)
      this.epoch.env.scheduler.add(this)
    })
  }

  /** Waits for `delay`, which an operator can interrupt. The item is then the next if that says so. */
  retryAfter(item: MailboxItem, delay: Effect.Effect<boolean>, otherwise: () => void): void {
    let isRetried = false
    this.waitFor(item, (resume) =>
      this.epoch.run(delay, (exit) => {
        isRetried = exit._tag === "Success" && exit.value
        resume()
      }), () => isRetried ? this.mailbox.retry(item) : otherwise())
    const { fiber } = this
    if (fiber !== undefined) this.interrupt = () => interrupt(fiber)
  }

  /** Interrupts the handler, and closes the Scopes. Returns what is left to do for that. */
  stop(): Effect.Effect<void> | undefined {
    const { fiber, steps, wakeTimer } = this
    this.become("Stopped")
    if (steps.resources !== undefined) this.stopId = runIdOf(this.epoch, this.key)
    steps.stop()
    if (wakeTimer !== undefined) interrupt(wakeTimer)
    if (fiber === undefined) return steps.resources?.close()
    interrupt(fiber)
    const end = Effect.async<void>((resume) => {
      this.onLeftBehind = () => resume(Effect.void)
      fiber.addObserver(this.onLeftBehind)
    })
    return Effect.uninterruptible(Effect.flatMap(end, () => steps.resources?.close() ?? Effect.void))
  }
}
