/** The state of an actor that is awake, and its steps: it runs a handler, checks the result, and submits it. */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as ExecutionStrategy from "effect/ExecutionStrategy"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import * as Scope from "effect/Scope"
import * as Tracer from "effect/Tracer"
import { Buffer } from "node:buffer"
import { Answered, isLater } from "../../../actor/internal/Envelope.js"
import { type AnyFiber, closeEmpty, contextHere, ended, interrupt, makeScope } from "../../../actor/internal/fiber.js"
import type { Tagged } from "../../../actor/internal/types.js"
import { textOf } from "../errors.js"
import type { Subscribers } from "../events/Subscribers.js"
import type { Jobs } from "../jobs/Jobs.js"
import * as records from "../rows/records.js"
import { done, type Epoch, sizeOf } from "../runtime/Epoch.js"
import { callKeys, CurrentOrigin } from "../runtime/Site.js"
import type { ActorType } from "../schemas/ActorType.js"
import type { Code, Handlers, Self } from "../types.js"
import { Draft, type Subject } from "./Draft.js"
import { isAsk, isStored, isWake, type Item } from "./Item.js"

export class OutboxFull extends RangeError {}
export class NodeFull extends OutboxFull {}

/** What the actors of a node share. */
export interface Host {
  readonly jobs: Jobs
  readonly onResize: (bytes: number) => void
}

/** The mailbox decides what becomes of a message whose step was not submitted. The step has been undone by then. */
export interface Mailbox extends Subject {
  readonly subscribers: Subscribers | undefined
  /** Runs an effect while the mailbox waits. */
  wait<A, E>(effect: Effect.Effect<A, E>, onExit: (exit: Exit.Exit<A, E>) => void): void
  decline(item: Item, reason: "Overloaded", detail: string): void
  postpone(item: Item, error: OutboxFull): void
  crash(item: Item, cause: Cause.Cause<unknown>): void
  giveUp(item: Item, text: string): void
}

/** Runs a handler in a Scope below that of its actor, so that what a failed attempt has started can be ended. */
const inOwnScope = (item: Item, handler: Effect.Effect<unknown, unknown>) =>
  Effect.scope.pipe(
    Effect.flatMap((parent) => Scope.fork(parent, ExecutionStrategy.sequential)),
    Effect.flatMap((scope) => Effect.provideService(handler, Scope.Scope, item.scope = scope))
  )

export class Steps implements Subject {
  readonly epoch: Epoch
  readonly type: ActorType
  readonly id: string
  readonly key: string
  /** The row after the last step, and the ticket of that step. */
  row: records.ActorRow
  ticket = 0
  private state: unknown = undefined
  /** The encoded state. It is the initial one while the row has none. */
  private bytes: Uint8Array | undefined = undefined
  private isMigrated = false
  private draft: Draft | undefined = undefined
  private handlers: Handlers | undefined = undefined
  private scope: Scope.CloseableScope | undefined = undefined

  constructor(private readonly mailbox: Mailbox, private readonly code: Code, private readonly node: Host) {
    this.epoch = mailbox.epoch
    this.type = mailbox.type
    this.id = mailbox.id
    this.key = mailbox.key
    this.row = { id: this.id, state: undefined, reminders: [], firstEvent: 1, lastEvent: 0 }
  }

  /** Reads the state of a row, whose format this node has fetched. Throws if it cannot. */
  start(row: records.ActorRow): void {
    const { epoch, id, type } = this
    const { state } = this.row = row
    const format = state && epoch.site.formats.of(type, state)
    this.isMigrated = this.isOld(state)
    if (state === undefined) this.reset(type.declared.initial(id))
    else if (format === undefined) this.setState(state.bytes, type.read("state", state, undefined))
    else this.reset(type.read("state", state, format, id))
  }

  private isOld(value: records.Value | undefined): boolean {
    return value !== undefined && this.epoch.site.formats.versionOf(this.type, value) < this.type.manifest.version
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

  /** A repeated reminder of an earlier version continues with its `converted` message. */
  private open({ reminder }: Item, converted?: Tagged): Draft {
    const draft = new Draft(this, this.row)
    if (reminder === undefined) return draft
    const { key, row } = reminder
    const isRenewed = converted !== undefined && row.repeat !== undefined && this.isOld(row.message)
    draft.fire(key, isRenewed ? { ...row, message: this.type.write("message", converted._tag, converted) } : row)
    return draft
  }

  /** Takes a step without a handler. */
  pass(item: Item): void {
    this.submit(item, this.open(item), this.row.state, done())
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

  /** Runs the handler of a message. */
  handle(item: Item, message: Tagged): void {
    const trace = item.body?._tag === "Message" && this.epoch.site.settings.tracing ? item.body.trace : undefined
    let result: unknown
    let draft: Draft
    try {
      const handler = (this.handlers ??= this.makeHandlers())[message._tag]
      if (typeof handler !== "function") throw new TypeError(`there is no handler for ${message._tag}`)
      draft = this.draft = this.open(item, message)
      result = trace === undefined ? handler(this.state, message) : this.traced(draft, trace, message, handler)
    } catch (error) {
      return this.crash(item, Cause.die(error))
    }
    if (result instanceof Answered || !Effect.isEffect(result)) return this.finish(item, message, draft, result)
    const effect = result as Effect.Effect<unknown, unknown>
    this.mailbox.wait(
      Effect.provide(isWake(item) ? inOwnScope(item, effect) : effect, this.contextOf(item, draft)),
      (exit) => {
        if (exit._tag === "Success") this.finish(item, message, draft, exit.value)
        else this.fail(item, message, exit.cause)
      }
    )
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
      this.undo()
      if (error instanceof OutboxFull) this.mailbox.postpone(item, error)
      else this.mailbox.crash(item, Cause.die(error))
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
    if (events.length > 0) this.mailbox.subscribers?.notify(events)
  }

  /** Forgets what the handler has done, also to the state in place. */
  private undo(): void {
    const { bytes, type } = this
    this.draft = undefined
    this.state = type.read("state", { format: type.format, tag: "", bytes: bytes! }, undefined)
  }

  private crash(item: Item, cause: Cause.Cause<unknown>): void {
    this.undo()
    this.mailbox.crash(item, cause)
  }

  private fail(item: Item, { _tag: tag }: Tagged, cause: Cause.Cause<unknown>): void {
    const failure = Cause.isDie(cause) || Cause.isInterrupted(cause) ? Option.none() : Cause.failureOption(cause)
    if (Option.isNone(failure) || !this.type.has("failure", tag)) return this.crash(item, cause)
    this.undo()
    try {
      const value = this.type.write("failure", tag, failure.value)
      if (!isAsk(item)) return this.mailbox.giveUp(item, `nobody receives its failure: ${textOf(failure.value)}`)
      this.submit(item, this.open(item), this.row.state, records.outcome.encode({ _tag: "Failure", value }))
    } catch {
      this.crash(item, cause) // the request has not declared it
    }
  }

  /** Makes a message a dead letter, in a step that leaves the state as it is. */
  bury(item: Item, text: string): void {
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
      this.mailbox.decline(item, "Overloaded", textOf(error))
    }
  }

  /** Interrupts the handler, and closes the Scope. Returns what is left to do for that. */
  close(fiber: AnyFiber | undefined): Effect.Effect<void> | undefined {
    const { scope } = this
    this.draft = undefined
    this.node.onResize(-(this.bytes?.length ?? 0))
    if (fiber !== undefined) interrupt(fiber)
    if (scope === undefined || (fiber === undefined && closeEmpty(scope, Exit.void))) return undefined
    return Effect.uninterruptible(
      Effect.zipRight(fiber === undefined ? Effect.void : ended(fiber), Scope.close(scope, Exit.void))
    )
  }
}
