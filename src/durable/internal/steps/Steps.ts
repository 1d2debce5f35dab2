/** The steps of an actor that is awake: it runs a handler, checks the result, and submits it. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import * as Scope from "effect/Scope"
import { Answered, isLater } from "../../../actor/internal/Envelope.js"
import type { Tagged } from "../../../actor/internal/types.js"
import { refusePromise } from "../../../core/internal/promises.js"
import { type Gate, surrounded } from "../../../edition/Surroundings.js"
import { type Blocker, CurrentOrigin, type Identity, Origin, StartedIn } from "../calls/Origin.js"
import { ActorCollections, type CollectionServices, type Plan } from "../collections/ActorCollections.js"
import type { Changes } from "../collections/Changes.js"
import { invariant, textOf } from "../errors.js"
import { numberAt } from "../events/numbers.js"
import type { Subscribers } from "../events/Subscribers.js"
import { deliveryOf, identityOf, isAsk, type MailboxItem, traceOf } from "../hosting/MailboxItem.js"
import type { Jobs } from "../jobs/Jobs.js"
import { Recording } from "../journal/Recording.js"
import type { SpentKeys } from "../keys/SpentKeys.js"
import type { ReminderChanges } from "../reminders/ReminderChanges.js"
import { skewMillis } from "../reminders/schedules.js"
import { fitted, jsonBytesOf } from "../rows/json.js"
import { readable } from "../rows/listings.js"
import * as records from "../rows/records.js"
import { Continuations } from "../runtime/Continuations.js"
import { done, type Epoch, type Row, sizeOf } from "../runtime/Epoch.js"
import { nameOf } from "../runtime/Waits.js"
import type { ActorType } from "../schemas/ActorType.js"
import { reservedBytes } from "../settings.js"
import type { Code, Handlers } from "../types.js"
import { type Detached, detached } from "./asyncContext.js"
import { Draft } from "./Draft.js"
import { chargeOfJob, chargeOfSend, type Outbox } from "./Outbox.js"
import { Resources } from "./Resources.js"
import { selfOf } from "./self.js"
import { type Change, State } from "./State.js"
import type { Subject } from "./Subject.js"
import { isAbandoned, TimedOut } from "./timeouts.js"
import { traced } from "./tracing.js"

/** What the steps of a node share. */
export interface StepServices extends CollectionServices {
  readonly jobs: Jobs
  readonly outbox: Outbox
  readonly spentKeys: SpentKeys
  /** By the keys of their actors. */
  readonly subscribers: Map<string, Subscribers>
  pullBackReminders(): void
}

export interface Actor extends Subject, Blocker {
  readonly isOpen: boolean
}

/** How an attempt has ended. Only the first two have submitted a step. The others have changed nothing. */
export type Result =
  | { readonly _tag: "Succeeded" | "Failed" }
  | { readonly _tag: "StoreFull"; readonly bytes: number }
  | { readonly _tag: "Crashed"; readonly cause: Cause.Cause<unknown> }
  /** It has timed out because the store did not give it its rows. */
  | { readonly _tag: "Stalled" }
  /** It writes a collection while a host of 0.3.0 runs. */
  | { readonly _tag: "TooEarly" }
  /** A declared failure that nobody receives. */
  | { readonly _tag: "Unheard"; readonly detail: string }
  /** `isOwn` says that the actor has reached its own limit, or that its own messages are in the way. */
  | { readonly _tag: "OutboxFull"; readonly detail: string; readonly isOwn: boolean }

/** An attempt that waits: for a handler that has returned an Effect, or for the rows that its writes replace. */
export interface Running {
  readonly _tag: "Running"
  readonly isHandler: boolean
  readonly effect: Effect.Effect<unknown, unknown>
  readonly end: (exit: Exit.Exit<unknown, unknown>) => Result | Running
}

const unchanged: Change = {}

/** Maximum size of the steps of one actor that are not durable yet. A partition may have 8 times as much. */
const maxUnconfirmedBytes = 2 ** 20

const stuckMillis = 5_000

const succeeded: Result = { _tag: "Succeeded" }
const crashed = (error: unknown): Result => ({ _tag: "Crashed", cause: Cause.die(error) })

export class Steps implements Subject {
  readonly epoch: Epoch
  readonly type: ActorType
  readonly id: string
  readonly key: string
  /** The row after the last step, and the ticket of that step. */
  row: records.ActorRow
  ticket = 0
  draft: Draft | undefined = undefined
  /** That of the running attempt, if the node has a journal. */
  recording: Recording | undefined = undefined
  renewed: ReminderChanges["renewed"] = undefined
  resources: Resources | undefined = undefined
  /** Since when sends to this actor have found its outbox full. */
  outboxFullSince: number | undefined = undefined
  private continuations: Continuations | undefined = undefined
  private ownCollections: ActorCollections | undefined = undefined
  private rowBytes = 0
  private unconfirmedBytes = 0
  private readonly state: State
  private handlers: Handlers | undefined = undefined

  constructor(private readonly actor: Actor, private readonly code: Code, private readonly services: StepServices) {
    this.epoch = actor.epoch
    this.type = actor.type
    this.id = actor.id
    this.key = actor.key
    this.state = new State(this, services.onResize)
    this.row = { id: this.id, state: undefined, reminders: [], firstEvent: 1, lastEvent: 0 }
  }

  /** Whether the next step must wait for commits. */
  get isAhead(): boolean {
    return this.unconfirmedBytes > maxUnconfirmedBytes || this.epoch.unconfirmedBytes > 8 * maxUnconfirmedBytes
  }

  get collections(): ActorCollections {
    return this.ownCollections ??= new ActorCollections(this.actor, this.services)
  }

  openChanges(): Changes {
    return this.collections.open(this.row)
  }

  setRow(row: records.ActorRow, rowBytes: number): void {
    this.row = row
    this.rowBytes = rowBytes
  }

  /** Reads the state of the row, whose format this node has prepared. Throws if it cannot. */
  start(): void {
    this.state.load(this.row.state)
    if (this.row.collections !== undefined || this.type.chain.length > 1) this.collections.start(this.row)
  }

  /** Returns a stored message of an earlier version in this one, unless a host could then no longer read it. */
  private converted(message: records.Value): records.Value {
    const { epoch: { env: { formats, releases } }, type } = this
    if (formats.versionOf(type, message) >= type.manifest.version || releases.hasEarlier(type)) return message
    return readable(() => type.convert(message, formats.of(type, message)))[0] ?? message
  }

  /** Begins a draft. A reminder fires in it, and continues with the changes in `row`. */
  private open(item: MailboxItem, row?: Partial<records.ReminderRow>, pauseMillis = 0): Draft {
    const draft = new Draft(this, item, this.row)
    if (item._tag === "Reminder") draft.fire(item, { ...item.row, ...row }, pauseMillis)
    if (item._tag === "Task") item.edit(draft)
    return draft
  }

  /** Takes a step without a handler. */
  pass(item: MailboxItem): Result | Running {
    let draft: Draft
    let change = unchanged
    try {
      draft = this.open(item)
      if (item._tag === "Task" && (item.state !== undefined || draft.isDeleted)) {
        change = this.state.changeTo(item.state?.value, draft, this.ownCollections?.movedBytes ?? 0)
      } else if (item._tag === "Task" && item.rewrites === "state") change = this.state.converted(this.row.state)
    } catch (error) {
      return crashed(error)
    }
    return this.load(draft, change, done(), () => {})
  }

  /** Calls the handler of a message. */
  begin(item: MailboxItem, message: Tagged): Result | Running {
    invariant(this.draft === undefined, "an actor has one step at a time")
    const { code, epoch } = this
    const trace = epoch.env.settings.tracing ? traceOf(item) : undefined
    let result: unknown
    let around: Detached | undefined
    if (epoch.env.journal !== undefined) this.recording = new Recording(epoch.env.journal, this, item, this.state.own)
    this.ownCollections?.rows.stalls.reset()
    try {
      this.handlers ??= typeof code.handlers === "function" ? code.handlers(selfOf(this)) : code.handlers
      const handler = this.handlers[message._tag]
      if (typeof handler !== "function") throw new TypeError(`there is no handler for ${message._tag}`)
      if (item._tag === "Call") item.reservation?.identify(message)
      const isRepeated = item._tag === "Reminder" && item.row.repeat !== undefined
      const draft = this.open(item, isRepeated ? { message: this.converted(item.message!) } : undefined)
      this.draft = draft
      if (typeof code.handlers === "function") around = detached(draft.owner = {})
      if (trace !== undefined) result = this.traced(draft, trace, message, handler)
      else if (around === undefined) result = handler(this.state.value, message)
      else result = around(() => handler(this.state.value, message))
    } catch (error) {
      this.undo()
      return crashed(error)
    }
    if (result instanceof Answered || !Effect.isEffect(result)) return this.finish(message._tag, result)
    const effect = this.provide(this.draft, result as Effect.Effect<unknown, unknown>, around)
    return { _tag: "Running", isHandler: true, effect, end: (exit) => this.end(message._tag, exit) }
  }

  private get gate(): Gate | undefined {
    return (this.continuations ??= new Continuations(this.epoch.env, this.type.name)).gate
  }

  private traced(draft: Draft, trace: records.Trace, message: Tagged, handler: NonNullable<Handlers[string]>): unknown {
    return traced(trace, message._tag, this.key, (own) => {
      draft.trace = own
      const result = handler(this.state.value, message)
      return Effect.isEffect(result) && !(result instanceof Answered) ? result : Effect.succeed(result)
    })
  }

  private provide(
    draft: Draft,
    handler: Effect.Effect<unknown, unknown>,
    around = detached()
  ): Effect.Effect<unknown, unknown> {
    const { actor, epoch, key } = this
    const scope = (this.resources ??= new Resources(epoch.env.tasks, nameOf(this.type.name, this.id))).open()
    let identity: Identity | undefined
    const minKeyLifetime = draft.item._tag === "Call" ? draft.item.body.key?.minLifetime : undefined
    const origin = draft.origin = new Origin(epoch, key, () => identity ??= identityOf(draft.item), {
      scope,
      actor,
      minKeyLifetime
    })
    return surrounded(origin.enter(handler), {
      services: [[CurrentOrigin, origin], [StartedIn, origin], [Scope.Scope, scope]],
      around,
      gate: this.gate
    })
  }

  /** Ends the attempt whose handler has returned an Effect. */
  private end(tag: string, exit: Exit.Exit<unknown, unknown>): Result | Running {
    if (exit._tag === "Success") return this.finish(tag, exit.value)
    const { cause } = exit
    const { item, origin } = this.draft!
    origin!.isCutOff = isAbandoned(exit)
    // a concurrent operator adds the interruptions of its other fibers to a failure
    const failure = Cause.isDie(cause) ? Option.none() : Cause.failureOption(cause)
    this.undo()
    const isStalled = this.ownCollections?.rows.stalls.explainTimeout() === true && item.isInterrupted !== true
    if (isStalled && Option.getOrUndefined(failure) instanceof TimedOut) return { _tag: "Stalled" }
    if (Option.isNone(failure) || failure.value instanceof TimedOut) return { _tag: "Crashed", cause }
    let value: records.Value
    try {
      value = this.type.write("failure", tag, failure.value)
    } catch {
      return { _tag: "Crashed", cause } // the request has not declared it
    }
    if (!isAsk(item)) return { _tag: "Unheard", detail: `nobody receives its failure: ${textOf(cause)}` }
    const outcome = records.outcome.encode({ _tag: "Failure", value })
    const result = this.submit(() => Object.assign(this.open(item), { origin }), unchanged, outcome)
    return result === succeeded ? { _tag: "Failed" } : result
  }

  /** Checks what a handler has returned, and submits the step. */
  private finish(tag: string, returned: unknown): Result | Running {
    const draft = this.draft!
    let checked: ReturnType<Steps["check"]>
    this.close()
    try {
      checked = this.check(draft, tag, returned)
    } catch (error) {
      this.undo()
      return crashed(error)
    }
    return this.load(draft, checked.change, checked.outcome, () => this.undo())
  }

  private collectionsFor(draft: Draft): ActorCollections | undefined {
    const isNeeded = draft.ownChanges !== undefined || this.ownCollections?.hasMoves === true
    return isNeeded ? this.collections : undefined
  }

  /** Reads the rows that a step replaces, and then submits it. `undo` runs if it is not submitted. */
  private load(draft: Draft, change: Change, outcome: Uint8Array, undo: () => void): Result | Running {
    const ended = (result: Result): Result => {
      if (result !== succeeded) undo()
      return result
    }
    let effect: Effect.Effect<void> | undefined
    try {
      effect = this.collectionsFor(draft)?.prepare(draft)
    } catch (error) {
      return ended(crashed(error))
    }
    if (effect === undefined) return ended(this.submit(() => draft, change, outcome))
    const end: Running["end"] = (exit) =>
      exit._tag === "Success"
        ? this.load(draft, change, outcome, undo)
        : ended({ _tag: "Crashed", cause: exit.cause })
    return { _tag: "Running", isHandler: false, effect: surrounded(effect, { gate: this.gate }), end }
  }

  /** Returns the encoded answer, and what becomes of the state. */
  private check(draft: Draft, tag: string, returned: unknown) {
    const { item } = draft
    const { type } = this
    const isReply = returned instanceof Answered
    refusePromise(isReply ? returned.next : returned, "the handler")
    if (type.has("success", tag) && (!isReply || isLater(returned))) throw new TypeError("a request needs Actor.reply")
    if (isReply && item._tag === "Call" && item.body.isView === true) {
      if (draft.hasEffects || !this.state.equals(returned.next)) {
        throw new TypeError(`${tag} is a view, so its handler may only read`)
      }
      const [value, number] = [
        type.write("success", tag, returned.value),
        numberAt(this.row.eventOffsets, this.row.lastEvent)
      ]
      return { outcome: records.outcome.encode({ _tag: "View", value, number }), change: unchanged }
    }
    const isWanted = item._tag === "Call" && (item.body.isAsk || item.reservation !== undefined)
    const outcome = isReply && isWanted && type.has("success", tag)
      ? records.outcome.encode({ _tag: "Success", value: type.write("success", tag, returned.value) })
      : done()
    const movedBytes = this.ownCollections?.movedBytes ?? 0
    return { outcome, change: this.state.changeTo(isReply ? returned.next : returned, draft, movedBytes) }
  }

  /** Submits a step, unless it exceeds a limit. */
  private submit(open: () => Draft, change: Change, outcome: Uint8Array): Result {
    const { epoch, key, services: { jobs, spentKeys } } = this
    const { capacity, counters, settings: { maxStepBytes }, tasks, time } = epoch.env
    let draft: Draft
    let plan: Plan | undefined
    try {
      draft = open()
      plan = this.collectionsFor(draft)?.complete(draft, change.stored !== undefined || draft.isDeleted)
      if (draft.row.collections !== undefined && !epoch.env.membership.upgrade()) return { _tag: "TooEarly" }
      this.state.write(draft, change)
    } catch (error) {
      return crashed(error)
    }
    const { cancelledJobs, events, item, origin, rows, sends } = draft
    const cancelled = cancelledJobs.flatMap((name) => jobs.named(key, name) ?? [])
    for (const row of cancelled.flatMap((job) => jobs.removalOf(job))) rows.push(row)
    const reservation = item._tag === "Call" ? item.reservation : undefined
    // a handler that runs again must see the present, unless its earlier call had an effect
    const isRepeatable = reservation?.isDerived === true && rows.length + sends.length === 0
    for (const row of isRepeatable ? [] : reservation?.rowsFor(outcome, draft.isDeadLetter) ?? []) rows.push(row)
    draft.removeCleared(outcome)
    const bytes = sizeOf(rows, sends, outcome)
    const writes = bytes <= maxStepBytes ? rows : this.fit(draft, outcome)
    if (writes instanceof RangeError) return crashed(writes)
    const refusal = sends.length + draft.jobs.length > 0 ? this.checkOutbox(draft) : undefined
    if (refusal !== undefined) return refusal
    const growth = draft.growth(this.rowBytes, plan?.movedBytes ?? 0)
    if ((growth.isExact || growth.bytes < 0) && !capacity.take(growth.bytes)) {
      return { _tag: "StoreFull", bytes: growth.bytes }
    }
    if (draft.isDeleted && draft.rowBytes !== undefined) capacity.reopen()
    const after = [...cancelled.map((job) => jobs.cancel(job)), ...draft.jobs.map((job) => jobs.add(epoch, job))]
    if (reservation !== undefined) after.push(reservation.release)
    if (item._tag === "Reminder") after.push(() => item.onEnd(true))
    if (item._tag === "Task") after.push(() => item.onEnd?.())
    for (const kept of draft.kept) this.keep(kept)
    if (plan !== undefined) after.unshift(plan.submit())
    if (origin !== undefined && origin.keys.length > 0 && !isRepeatable) {
      after.push(() => spentKeys.add(origin, item._tag === "Call" ? Math.max(0, item.deadline - tasks.now()) : 0))
    }
    if (rows.length + sends.length > 0) {
      const total = bytes + (plan?.movedBytes ?? 0) + (draft.ownChanges?.keptBytes ?? 0)
      this.unconfirmedBytes += total
      epoch.unconfirmedBytes += total
      after.push(() => {
        this.unconfirmedBytes -= total
        epoch.unconfirmedBytes -= total
      })
    }
    counters.steps++
    this.row = draft.row
    this.state.accept(draft, change)
    this.rowBytes = draft.rowBytes ?? this.rowBytes
    const { renewed = this.renewed, scheduledAt = -Infinity } = draft.ownReminders ?? {}
    this.renewed = renewed
    const confirm = this.recording?.submit(draft, this.state.own, outcome, cancelled.map((job) => job.key))
    if (confirm !== undefined) after.unshift(confirm)
    const onCommitted = after.length === 0 ? undefined : () => after.forEach((f) => f())
    const mayGrow = growth.bytes > 0
    this.ticket = epoch.step({ writes, sends, delivery: deliveryOf(item), outcome, mayGrow, onCommitted })
    if (scheduledAt > epoch.latestTime + skewMillis) epoch.latestTime = scheduledAt
    if (scheduledAt > -Infinity && scheduledAt > time.now() + skewMillis) this.services.pullBackReminders()
    if (draft.row !== draft.before || draft.ownChanges?.hasWrites === true) {
      const isReplaced = draft.isDeleted || (item._tag === "Task" && item.state !== undefined)
      this.services.subscribers.get(key)?.notify(
        draft.row,
        events,
        isReplaced ? "replacement" : item._tag === "Wake" ? "wake" : "step"
      )
    }
    return succeeded
  }

  /** Returns the writes of a step that exceeds its limit only by its JSON. That may take the rest of a commit. */
  private fit({ rows, sends }: Draft, outcome: Uint8Array): ReadonlyArray<Row> | RangeError {
    const { settings: { maxStepBytes }, store } = this.epoch.env
    const [total, most] = [sizeOf(rows, sends, outcome), store.maxCommitBytes - reservedBytes]
    const own = rows.reduce((rest, row) => rest - jsonBytesOf(row), total)
    const writes = fitted(rows, maxStepBytes, total - most)
    if (own <= maxStepBytes && sizeOf(writes, sends, outcome) <= most) return writes
    const bytes = own > maxStepBytes ? own : total
    return new RangeError(`the step has ${bytes} bytes, and the maximum is ${maxStepBytes} (maxStepBytes)`)
  }

  private checkOutbox({ item, jobs, sends }: Draft): Result | undefined {
    const { epoch, key, services } = this
    const { settings: { outboxCapacity }, tasks } = epoch.env
    const added = sends.length + jobs.length
    // the result of a job and a send to itself are in the outbox until their step ends
    const capacity = item._tag === "Call" ? outboxCapacity : 2 * outboxCapacity
    const isFull = added + (epoch.owned?.backlog.get(key) ?? 0) + services.jobs.countOf(key) > capacity
    // actors in a cycle may wait for each other, and a step that passes one send on adds nothing in all
    const isStuck = item._tag === "Send" && added === 1 &&
      tasks.now() - (this.outboxFullSince ?? Infinity) >= stuckMillis
    if (isFull && !isStuck) {
      const name = `${this.type.name} ${JSON.stringify(this.id)}`
      const detail = `${name} would have more than ${outboxCapacity} unfinished sends and jobs (outboxCapacity)`
      return added > capacity ? crashed(new RangeError(detail)) : { _tag: "OutboxFull", detail, isOwn: true }
    }
    const charges = () => [...sends.map(chargeOfSend), ...jobs.map(([, row]) => chargeOfJob(key, row))]
    const shortage = services.outbox.shortage(
      charges,
      item._tag === "Send" ? { type: this.type.name, bytes: item.delivery.call.body.length } : undefined
    )
    if (shortage !== undefined) return { _tag: "OutboxFull", detail: shortage.detail, isOwn: shortage.receiver === key }
    if (!isFull) this.outboxFullSince = undefined
    return undefined
  }

  private keep({ fields, row }: Draft["kept"][number]): void {
    const { epoch, id, type: { name } } = this
    epoch.step({ writes: [row], mayGrow: true })
    const names = fields.join(", ")
    epoch.env.tasks.warn(
      `kept ${name} ${names}`,
      `a step of ${nameOf(name, id)} cannot carry ${names}, which another release has stored. Its earlier state is ` +
        "kept, and DurableActors.keptStates lists it and those of other actors"
    )
  }

  /** Ends the attempt. Its fibers and promises can no longer use `self`, and their calls are those of outsiders. */
  private close(): void {
    if (this.draft?.origin !== undefined) this.draft.origin.isEnded = true
    this.draft = undefined
  }

  /** Forgets what the handler has done, also to the state in place. */
  private undo(): void {
    this.close()
    this.state.restore()
  }

  /** Makes a message a dead letter, in a step that leaves the state as it is. A repeated reminder has one, with a count. */
  deadLetter(item: MailboxItem, text: string, pauseMillis: number): Result {
    const { epoch, id, type } = this
    const { name, stable } = identityOf(item)
    const cause = text.slice(0, epoch.env.settings.maxStepBytes / 16)
    const row = {
      type: type.name,
      id,
      message: this.converted(item.message!),
      isJob: false,
      origin: epoch.isUpgraded ? stable ?? name : name,
      cause
    }
    const isCounted = item._tag === "Reminder" && item.row.repeat !== undefined && epoch.isUpgraded
    const { count, key } = (isCounted ? item.row.failures : undefined) ?? { key: epoch.deadLetterKey(), count: 0 }
    const open = (): Draft => {
      const draft = this.open(item, isCounted ? { failures: { key, count: count + 1 } } : undefined, pauseMillis)
      draft.isDeadLetter = true
      draft.rows.push(epoch.deadLetter(isCounted ? { ...row, count: count + 1 } : row, key))
      return draft
    }
    return this.submit(open, unchanged, done())
  }

  stop(): void {
    if (this.draft?.origin !== undefined) this.draft.origin.isCutOff = true
    this.close()
    this.state.release()
    this.ownCollections?.stop()
  }
}
