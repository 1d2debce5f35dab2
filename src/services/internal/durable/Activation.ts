/**
 * An actor that is awake: its state in memory, and its mailbox. It handles one message at a time, and submits each step
 * without waiting for its commit.
 */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import * as Scope from "effect/Scope"
import * as Tracer from "effect/Tracer"
import { Buffer } from "node:buffer"
import { Answered, isLater } from "../../../actor/internal/Envelope.js"
import { type AnyFiber, closeEmpty, contextHere, interrupt, makeScope } from "../../../actor/internal/fiber.js"
import { Restarts } from "../../../actor/internal/Restarts.js"
import { Ring } from "../../../actor/internal/Ring.js"
import type { Tagged } from "../../../actor/internal/types.js"
import { isDurable } from "../../../protocols/durable-actors/Types.js"
import * as Durations from "../../../time/Durations.js"
import type { ActorType } from "./ActorType.js"
import { Draft, type Subject } from "./Draft.js"
import { type Delivery, done, type Epoch, sizeOf } from "./Epoch.js"
import { textOf } from "./errors.js"
import type { Jobs } from "./Jobs.js"
import type { Claim } from "./Keys.js"
import * as records from "./records.js"
import { callKeys, CurrentOrigin } from "./Site.js"
import { Subscribers } from "./Subscribers.js"
import type { Code, Handlers, Self } from "./types.js"

/** An entry of a mailbox: a call, a reminder, or the message of `onWake`. */
export interface Item {
  readonly message: records.Value | undefined
  readonly delivery?: Delivery
  readonly body?: records.BodyOf<"Message" | "Poll">
  readonly claim?: Claim | undefined
  /** `onEnd` is called when the reminder has fired, or with false if it must be tried again later. */
  readonly reminder?: {
    readonly key: string
    readonly row: records.ReminderRow
    readonly onEnd: (isDone: boolean) => void
  }
  crashes?: number
  restarts?: Restarts
  fullSince?: number
}

/** A step that finds the outbox full waits this long for room, and then counts as a crash. That ends a deadlock. */
const outboxPatienceMillis = 60_000

class OutboxFull extends RangeError {}
class NodeFull extends OutboxFull {}

/** Whether the message is in the store. Otherwise a caller waits, who can be refused. */
const isStored = ({ delivery }: Item): boolean => delivery === undefined || isDurable(delivery.call.session)

const isAsk = ({ body }: Item): boolean => body?._tag === "Message" && body.isAsk

export class Activation implements Subject {
  lastUsed = 0
  /** The encoded state. It is the initial one while the row has none. */
  bytes: Uint8Array | undefined = undefined
  subscribers: Subscribers | undefined = undefined
  /** Whether it loads, runs a handler, or waits to try a message again. */
  isBusy = true
  private readonly mailbox = new Ring<Item>()
  private row: records.ActorRow
  private state: unknown = undefined
  /** Why this node cannot run the actor. */
  problem: string | undefined = undefined
  private isMigrated = false
  private ticket = 0
  private isLooping = false
  private draft: Draft | undefined = undefined
  private handlers: Handlers | undefined = undefined
  private fiber: AnyFiber | undefined = undefined
  private scope: Scope.CloseableScope | undefined = undefined

  constructor(
    readonly epoch: Epoch,
    readonly type: ActorType,
    private readonly code: Code,
    readonly id: string,
    readonly key: string,
    private readonly node: { readonly jobs: Jobs; readonly onResize: (bytes: number) => void }
  ) {
    this.row = { id, state: undefined, reminders: [], firstEvent: 1, lastEvent: 0 }
    epoch.get("actors", key, (value) => this.load(value))
  }

  /** Whether the store has all that the actor is. */
  get canSleep(): boolean {
    return !this.isBusy && this.mailbox.length === 0 && this.ticket <= this.epoch.committed &&
      this.subscribers?.isEmpty !== false
  }

  private load(value: Uint8Array | undefined): void {
    const { epoch, id, type } = this
    const { formats, reads, tasks } = epoch.site
    try {
      if (value !== undefined) this.row = records.actorRow.decode(value)
      const { state } = this.row
      if (state !== undefined && !formats.has(type, state)) {
        return reads.insist(epoch, formats.fetch(type, state), () => this.load(value))
      }
      const format = state && formats.of(type, state)
      this.isMigrated = format !== undefined && format.manifest.version < type.manifest.version
      if (state === undefined) this.reset(type.declared.initial(id))
      else if (format === undefined) this.setState(state.bytes, type.read("state", state, undefined))
      else this.reset(type.read("state", state, format, id))
      const wake = type.declared.onWake?.()
      if (wake !== undefined) this.mailbox.unshift({ message: type.write("message", wake._tag, wake) })
    } catch (error) {
      this.problem = `${type.name} ${JSON.stringify(id)} cannot start at ${epoch.site.store.node}: ${textOf(error)}`
      const isInitial = value === undefined
      tasks.warn(`state ${type.name}`, this.problem, isInitial ? Cause.die(error) : Cause.empty)
    }
    this.resume()
  }

  private reset(state: unknown): void {
    const [value, checked] = this.type.check("state", "", state)
    this.setState(value.bytes, checked)
  }

  private setState(bytes: Uint8Array, state: unknown): void {
    this.node.onResize(bytes.length - (this.bytes?.length ?? 0))
    this.bytes = bytes
    this.state = state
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

  /** Runs an effect while the mailbox waits. */
  private wait<A, E>(effect: Effect.Effect<A, E>, onExit: (exit: Exit.Exit<A, E>) => void): void {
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

  private decline(item: Item, reason: "Overloaded" | "OutboxFull" | "Unsupported", detail: string): void {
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
      return (this.subscribers ??= new Subscribers(this, () => this.row)).poll(delivery!, body.after)
    }
    if (reminder !== undefined && !this.row.reminders.some(([, key]) => key === reminder.key)) {
      // it was removed after it had been read, or while it was a dead letter
      const removal = { table: "reminders", key: reminder.key, value: undefined } as const
      return void epoch.step([removal], [], undefined, undefined, () => reminder.onEnd(true))
    }
    if (message === undefined) return this.submit(item, this.open(item), this.row.state, done())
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
        ? this.bury(item, detail)
        : this.decline(item, "Unsupported", detail)
    }
    this.handle(item, decoded)
  }

  private open({ reminder }: Item): Draft {
    const draft = new Draft(this, this.row)
    if (reminder !== undefined) draft.fire(reminder.key, reminder.row)
    return draft
  }

  private makeHandlers(): Handlers {
    const { handlers } = this.code
    if (typeof handlers !== "function") return handlers
    const current = (): Draft => {
      const { draft } = this
      // a fiber that an earlier step has forked does not belong to the step that waits now
      const context = draft?.origin === undefined ? undefined : contextHere()
      const origin = context && Option.getOrUndefined(Context.getOption(context, CurrentOrigin))
      if (draft !== undefined && (origin === undefined || origin === draft.origin)) return draft
      throw new Error(`self of ${this.type.name} was used outside of a step. Tell the actor a message instead`)
    }
    const self: Self<Tagged, unknown, Tagged> = {
      id: this.id,
      send: (type, id, message) => current().send(type, id, message as Tagged), // a type has only such messages
      remind: (name, when, message) => current().remind(name, when, message),
      cancel: (name) => current().cancel(`:${name}`),
      publish: (event) => current().publish(event),
      run: (job) => current().run(job),
      delete: () => current().delete()
    }
    return handlers(self)
  }

  private handle(item: Item, message: Tagged): void {
    const trace = item.body?._tag === "Message" && this.epoch.site.settings.tracing ? item.body.trace : undefined
    let result: unknown
    let draft: Draft
    try {
      const handler = (this.handlers ??= this.makeHandlers())[message._tag]
      if (typeof handler !== "function") throw new TypeError(`there is no handler for ${message._tag}`)
      draft = this.draft = this.open(item)
      result = trace === undefined ? handler(this.state, message) : this.traced(draft, trace, message, handler)
    } catch (error) {
      return this.crash(item, Cause.die(error))
    }
    if (result instanceof Answered || !Effect.isEffect(result)) return this.finish(item, message, draft, result)
    this.wait(Effect.provide(result as Effect.Effect<unknown, unknown>, this.contextOf(item, draft)), (exit) => {
      if (exit._tag === "Success") this.finish(item, message, draft, exit.value)
      else this.fail(item, message, exit.cause)
    })
  }

  private traced(draft: Draft, trace: records.Trace, message: Tagged, handler: NonNullable<Handlers[string]>): unknown {
    const options = { parent: Tracer.externalSpan(trace), kind: "consumer", attributes: { actor: this.key } } as const
    return Effect.useSpan(`synod.durable.${message._tag}`, options, (span) => {
      draft.trace = { traceId: span.traceId, spanId: span.spanId }
      const result = handler(this.state, message)
      return Effect.isEffect(result) && !(result instanceof Answered)
        ? Effect.withParentSpan(result, span)
        : Effect.succeed(result)
    })
  }

  /** Returns a name of a message that is the same each time that it is handled. */
  private nameOf({ body, claim, delivery, reminder }: Item): string {
    const { epoch } = this
    const resent = body?._tag === "Message" ? body.origin : undefined
    const call = delivery && `${delivery.call.session}/${epoch.partition}/${delivery.call.sequence}`
    return resent ?? claim?.name ?? reminder?.key ?? call ?? epoch.site.unique()
  }

  private contextOf(item: Item, draft: Draft): Context.Context<CurrentOrigin | Scope.Scope> {
    let keys: ReturnType<typeof callKeys> | undefined
    const keyFor = (actorKey: string, tag: string): string | undefined => {
      if (this.draft !== draft) return undefined
      if (actorKey === this.key) throw new Error(`${this.type.name} would wait for itself. Use self.send instead`)
      return (keys ??= callKeys(this.nameOf(item)))(actorKey, tag)
    }
    draft.origin = { keyFor, gate: this.epoch.gateOf(this.key, false) }
    return Context.add(Context.make(CurrentOrigin, draft.origin), Scope.Scope, this.scope ??= makeScope())
  }

  /** Checks what a handler has returned, and submits the step. */
  private finish(item: Item, message: Tagged, draft: Draft, result: unknown): void {
    const { type } = this
    this.draft = undefined
    try {
      const tag = message._tag
      const isReply = result instanceof Answered
      if (result instanceof Promise) throw new TypeError("the handler returned a Promise. Wrap it in Effect.promise")
      if (type.has("success", tag) && (!isReply || isLater(result))) throw new TypeError("a request needs Actor.reply")
      const outcome = isReply && type.has("success", tag) && (isAsk(item) || item.claim !== undefined)
        ? records.outcome.encode({ _tag: "Success", value: type.write("success", tag, result.value) })
        : done()
      const next: unknown = draft.isDeleted ? type.declared.initial(this.id) : isReply ? result.next : result
      // the handler may have changed the state in place
      const bytes = Object.is(next, this.state) && !this.isMigrated ? type.uncheckedBytes(next) : undefined
      if (bytes !== undefined && Buffer.compare(bytes, this.bytes!) === 0) {
        return this.submit(item, draft, draft.isDeleted ? undefined : this.row.state, outcome)
      }
      const [value, checked] = type.check("state", "", next)
      const isSame = !this.isMigrated && Buffer.compare(value.bytes, this.bytes!) === 0
      this.submit(item, draft, draft.isDeleted ? undefined : isSame ? this.row.state : value, outcome)
      this.isMigrated = false
      this.setState(value.bytes, checked)
    } catch (error) {
      if (error instanceof OutboxFull) this.postpone(item, error)
      else this.crash(item, Cause.die(error))
    }
  }

  /** Throws if the step exceeds a limit. */
  private submit(item: Item, draft: Draft, state: records.Value | undefined, outcome: Uint8Array): void {
    const { epoch, key } = this
    const { counters, settings: { maxStepBytes, outboxCapacity } } = epoch.site
    const { claim, reminder } = item
    const { events, jobs, rows, sends } = draft
    draft.complete(state)
    // a handler that runs again must see the present, unless its earlier call had an effect
    const isKept = claim !== undefined && (!claim.isDerived || rows.length + sends.length > 0)
    for (const row of isKept ? claim.rowsFor(outcome) : []) rows.push(row)
    const bytes = sizeOf(rows, sends, outcome)
    if (bytes > maxStepBytes) {
      throw new RangeError(`the step has ${bytes} bytes, and the maximum is ${maxStepBytes} (maxStepBytes)`)
    }
    const added = sends.length + jobs.length
    // the result of a job and a send to itself are in the outbox until their step ends
    const capacity = isStored(item) ? 2 * outboxCapacity : outboxCapacity
    if (added > 0 && added + epoch.backlog(key) + this.node.jobs.countOf(key) > capacity) {
      const Refusal = added > capacity ? RangeError : OutboxFull
      throw new Refusal(`the actor would have more than ${outboxCapacity} unfinished sends and jobs (outboxCapacity)`)
    }
    const isSend = item.delivery !== undefined && isStored(item)
    const shortage = added > 0 ? this.node.jobs.shortage(isSend ? 2 : 1) : undefined
    if (shortage !== undefined) throw new NodeFull(shortage)
    const starts = jobs.map(([name, row]) => this.node.jobs.add(epoch, name, row))
    const onCommitted = claim === undefined && reminder === undefined && starts.length === 0 ? undefined : () => {
      claim?.release()
      reminder?.onEnd(true)
      for (const start of starts) start()
    }
    counters.steps++
    this.row = draft.row
    this.ticket = epoch.step(rows, sends, item.delivery, outcome, onCommitted)
    if (events.length > 0) this.subscribers?.notify(events)
  }

  /** Forgets what the handler has done, also to the state in place. */
  private undo(): void {
    const { bytes, type } = this
    this.draft = undefined
    this.state = type.read("state", { format: type.format, tag: "", bytes: bytes! }, undefined)
  }

  private fail(item: Item, { _tag: tag }: Tagged, cause: Cause.Cause<unknown>): void {
    const failure = Cause.isDie(cause) || Cause.isInterrupted(cause) ? Option.none() : Cause.failureOption(cause)
    if (Option.isNone(failure) || !this.type.has("failure", tag)) return this.crash(item, cause)
    this.undo()
    try {
      const value = this.type.write("failure", tag, failure.value)
      if (!isAsk(item)) return this.bury(item, `nobody receives its failure: ${textOf(failure.value)}`)
      this.submit(item, this.open(item), this.row.state, records.outcome.encode({ _tag: "Failure", value }))
    } catch {
      this.crash(item, cause) // the request has not declared it
    }
  }

  private postpone(item: Item, error: OutboxFull): void {
    const now = this.epoch.site.tasks.now()
    this.undo()
    // a reminder waits in the store, where it takes no memory
    if (!isStored(item) || (error instanceof NodeFull && item.reminder !== undefined)) {
      return this.decline(item, "OutboxFull", error.message)
    }
    if (now - (item.fullSince ??= now) >= outboxPatienceMillis) return this.crash(item, Cause.die(error))
    this.wait(Durations.sleep(100), () => this.mailbox.unshift(item))
  }

  /** An asker gets the crash as its answer. Any other message is tried again as the supervision says. */
  private crash(item: Item, cause: Cause.Cause<unknown>): void {
    const { epoch, id, type } = this
    const { counters, tasks } = epoch.site
    const { supervision } = type
    const tag = item.message?.tag
    const detail = `${tag} for ${type.name} ${JSON.stringify(id)} crashed: ${textOf(Cause.squash(cause))}`
    this.undo()
    counters.crashes++
    tasks.crashed(this.key, `${tag} has crashed`, cause)
    if (isAsk(item)) {
      item.claim?.release()
      return epoch.answer(item.delivery!, { _tag: "Crashed", detail })
    }
    const crashes = item.crashes = (item.crashes ?? 0) + 1
    const again = Effect.suspend(() =>
      crashes <= supervision.intensity && supervision.decide(cause) === "restart"
        ? Effect.zipLeft((item.restarts ??= new Restarts(supervision, tasks.now)).delay(cause), Durations.sleep(1))
        : Effect.succeed(false)
    )
    this.wait(again, (exit) => {
      if (exit._tag === "Success" && exit.value) this.mailbox.unshift(item)
      else this.bury(item, textOf(Cause.squash(cause)))
    })
  }

  /** Makes a message a dead letter, in a step that leaves the state as it is. */
  private bury(item: Item, text: string): void {
    const { epoch, id, type } = this
    const draft = this.open(item)
    const cause = text.slice(0, epoch.site.settings.maxStepBytes / 16)
    draft.rows.push(
      epoch.deadLetter({ type: type.name, id, message: item.message!, isJob: false, origin: this.nameOf(item), cause })
    )
    try {
      this.submit(item, draft, this.row.state, done())
    } catch (error) {
      epoch.site.tasks.warn(`bury ${type.name}`, `a dead letter of ${type.name} cannot be stored: ${textOf(error)}`)
      this.decline(item, "Overloaded", textOf(error))
    }
  }

  /** Interrupts the handler, and closes the Scope. Returns what is left to do for that. */
  close(): Effect.Effect<void> | undefined {
    const { fiber, scope } = this
    this.draft = undefined
    this.node.onResize(-(this.bytes?.length ?? 0))
    if (fiber !== undefined) interrupt(fiber)
    if (scope === undefined || (fiber === undefined && closeEmpty(scope, Exit.void))) return undefined
    return Effect.uninterruptible(Effect.zipRight(fiber?.await ?? Effect.void, Scope.close(scope, Exit.void)))
  }
}
