/** One epoch of a partition at its owner: it submits steps, and tells when they are durable. */
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import { type AnyFiber, interrupt } from "../../../../actor/internal/fiber.js"
import { Ring } from "../../../../actor/internal/Ring.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import { serving } from "../../../../protocols/durable-actors/Host.js"
import { overheadBytes, type Table, type Write } from "../../../../protocols/durable-actors/Rows.js"
import { isNext } from "../../../../protocols/durable-actors/Sessions.js"
import type * as Protocol from "../../../../protocols/durable-actors/Types.js"
import { isDurable } from "../../../../protocols/durable-actors/Types.js"
import { invariant, textOf } from "../errors.js"
import type { Inheritance } from "../hosts/StoreLink.js"
import { originOfSend } from "../rows/origins.js"
import * as records from "../rows/records.js"
import { actorKey, ordered, partitionOf, pausedStore } from "../rows/rowKeys.js"
import { nameOf } from "../runtime/Waits.js"
import { declaredTaskOf, taskTitleOf } from "../schemas/taskNames.js"
import { Declines } from "./Declines.js"
import type { Environment } from "./Environment.js"
import { Pauses } from "./Pauses.js"
import { PreparedSteps } from "./PreparedSteps.js"

export type Row = Write<Uint8Array>
export type Send = Protocol.Send<Uint8Array>
export type Delivery = Protocol.Delivery<Uint8Array> & { readonly call: records.Terms }

export const done = records.outcome.encode.bind(undefined, { _tag: "Done" })

/** What takes effect together. Without writes and sends it only waits until the store has confirmed the epoch. */
export interface Step {
  readonly writes?: ReadonlyArray<Row>
  readonly sends?: ReadonlyArray<Send>
  /** The call that the step answers, with `outcome` or with `Done`. */
  readonly delivery?: Delivery | undefined
  readonly outcome?: Uint8Array
  /** Whether a full store may refuse it. Defaults to false. */
  readonly mayGrow?: boolean
  readonly foreign?: Protocol.Step<Uint8Array>["foreign"]
  readonly needsNoReceipt?: boolean
  readonly onCommitted?: (() => void) | undefined
}

/** Follows the rows of a table that become due at some time. */
export interface DueWatcher {
  /** A row has been submitted. */
  readonly expect?: (key: string) => void
  /** A row is durable. */
  readonly add: (key: string) => void
}

/** Returns a name of a call or a send that is the same at all owners. */
export const callIdOf = (
  { partition, sequence, session }: Pick<Delivery["call"], "partition" | "sequence" | "session">
): string => `${session}/${partition}/${sequence}`

/** Returns an upper bound of the bytes that a step adds to a commit, with its receipt and the rows of its sends. */
export const sizeOf = (rows: ReadonlyArray<Row>, sends: ReadonlyArray<Send>, outcome: Uint8Array): number => {
  let bytes = 4 * overheadBytes + outcome.length
  for (const row of rows) bytes += sizeOfRow(row)
  for (const send of sends) bytes += sizeOfSend(send)
  return bytes
}

export const sizeOfRow = ({ key, value }: Row): number => overheadBytes + key.length + (value?.length ?? 0)

export const sizeOfSend = ({ body, from, to }: Send): number =>
  4 * overheadBytes + body.length + from.length + to.length

export const removal = (table: Table, key: string): Row => ({ table, key, value: undefined })

const clockKey = "~clock"
const none: ReadonlyArray<never> = []

export class Epoch {
  /** While it is `draining`, its actors have stopped, and it only commits their last steps before the partition moves. */
  status: "serving" | "draining" | "closed" = "serving"
  /** Set when a handover begins, with monotonic times. The epoch goes on serving until the partition can move. */
  handover: { readonly since: number; readonly deadline: number } | undefined = undefined
  /** The ticket of the last step, and of the last durable one. */
  ticket = 0
  committed = 0
  /** The bytes of the steps of actors that are not durable yet. */
  unconfirmedBytes = 0
  readonly openedAt: number
  readonly pauses: Pauses
  readonly declines = new Declines()
  readonly prepared = new PreparedSteps()
  /** The latest time of day that an owner has stored. It is lowered when the reminders have been pulled back. */
  latestTime: number
  /** Called when the epoch closes. */
  readonly onClose = new Set<() => void>()
  readonly dueWatchers: Partial<Record<Table, DueWatcher>> = {}
  /** Sees the writes of each step. It is set only while troubles of an earlier owner are listed. */
  onWrites: ((writes: ReadonlyArray<Row>) => void) | undefined = undefined
  /** Called with the writes of each step. The list is empty until an operator asks for the counts of failures. */
  readonly writeWatchers: Array<(writes: ReadonlyArray<Row>) => void> = []
  private readonly waiting = new Ring<readonly [ticket: number, then: () => void]>()
  private isMarked: boolean
  /** The value of `StoreLink.served` at which the age was 0. */
  private born: number | undefined = undefined
  private storedAge = 0
  private serial = 0
  /** The ticket of the last step that has written a note of the partition. */
  private notedAt = 0

  constructor(
    readonly env: Environment,
    readonly partition: number,
    readonly epoch: number,
    readonly inheritance: Inheritance,
    private readonly onSend: (send: Send) => void
  ) {
    const value = inheritance.notes.get(clockKey)
    const clock = value && records.clockRow.decode(value)
    this.openedAt = env.tasks.now()
    this.pauses = new Pauses(inheritance.notes)
    if (this.pauses.holdsAll) env.tasks.warn("paused store", pausedStore)
    this.latestTime = clock?.time ?? -Infinity
    this.isMarked = clock !== undefined
    if (clock !== undefined) this.born = env.driver.link.served - (this.storedAge = clock.age)
  }

  get isOpen(): boolean {
    return this.status !== "closed"
  }

  /** The time for which hosts have served this partition. No clock can make it run faster than real time. */
  get age(): number {
    const now = this.env.driver.link.served
    return now - (this.born ??= now)
  }

  get owned(): Protocol.Owned<Uint8Array> | undefined {
    return serving(this.env.driver.state, this.partition, this.epoch)
  }

  /** Submits a step, and returns its ticket. */
  step(step: Step): number {
    const isHeld = (step.delivery ?? step.writes) !== undefined &&
      this.env.controls?.holdStep(() => this.submit(step)) === true
    return isHeld ? this.ticket : this.submit(step)
  }

  private submit(step: Step): number {
    const { delivery, foreign, mayGrow = false, needsNoReceipt, onCommitted, outcome, sends = none, writes = none } =
      step
    const { dueWatchers, epoch, partition } = this
    if (!this.isOpen) return this.ticket
    const due = this.announce(writes)
    const ticket = ++this.ticket
    for (const { key, table } of due) dueWatchers[table]!.expect?.(key)
    if (writes.some(({ table }) => table === "counters")) this.notedAt = ticket
    if (due.length > 0) this.waiting.push([ticket, () => due.forEach(({ key, table }) => dueWatchers[table]!.add(key))])
    if (onCommitted !== undefined) this.waiting.push([ticket, onCommitted])
    for (const send of sends) this.onSend(send)
    const answer = delivery && { delivery, outcome: outcome ?? done() }
    this.env.driver.request({
      _tag: "Step",
      partition,
      epoch,
      ticket,
      writes,
      sends,
      answer,
      mayGrow,
      foreign,
      needsNoReceipt
    })
    return ticket
  }

  /** Returns the rows that become due at some time. */
  private announce(writes: ReadonlyArray<Row>): ReadonlyArray<Row> {
    const { dueWatchers } = this
    this.onWrites?.(writes)
    for (const watch of this.writeWatchers) watch(writes)
    const due = writes.filter(({ table, value }) => value !== undefined && dueWatchers[table] !== undefined)
    if (writes.length > 0) {
      this.storeClock(due.length === 0 ? Infinity : this.env.time.now() > this.latestTime + 5_000 ? 0 : 1_000)
    }
    return due
  }

  /** Follows rows that the batch of another partition has stored here. */
  adopt(rows: ReadonlyArray<Row>): void {
    for (const { key, table } of this.announce(rows)) this.dueWatchers[table]!.add(key)
  }

  /** Waits until the step with this ticket is durable, and all notes so far, such as those of indexes and pauses. */
  whenDurable(ticket: number, then: () => void): void {
    if (Math.max(ticket, this.notedAt) <= this.committed) then()
    else this.waiting.push([this.ticket, then])
  }

  /** Waits until `begin` calls back. If the epoch ends first, the wait ends with `ending`. */
  wait<A, E = never>(begin: (done: (value: A) => void) => void, ending: Effect.Effect<never, E> = Effect.interrupt) {
    return Microtask.callback<A, E>((resume) => {
      const onClose = () => resume(ending)
      if (!this.isOpen) return onClose()
      this.onClose.add(onClose)
      begin((value) => {
        this.onClose.delete(onClose)
        resume(Effect.succeed(value))
      })
    })
  }

  /** Submits a step, and waits until it is durable. The end of the epoch interrupts the wait. */
  commit(step: Step): Effect.Effect<void> {
    return this.wait<void>((onCommitted) => this.step({ ...step, onCommitted }))
  }

  /** Returns a short name that this partition has never used. */
  unique(): string {
    return `${this.epoch.toString(36)}.${(this.serial++).toString(36)}`
  }

  /** Stores the age of the partition if it has none, or if the stored one is behind by `maxLag`. */
  storeClock(maxLag: number): void {
    if (this.isMarked && (maxLag === Infinity || this.age - this.storedAge < maxLag)) return
    const { age, epoch, partition } = this
    this.isMarked = true
    this.storedAge = age
    this.latestTime = Math.max(this.latestTime, this.env.time.now())
    const value = records.clockRow.encode({ age, time: this.latestTime })
    const writes = [{ table: "counters", key: clockKey, value }] as const
    const ticket = ++this.ticket
    this.env.driver.request({ _tag: "Step", partition, epoch, ticket, writes, sends: none, answer: undefined })
  }

  /** Answers with a step that changes nothing. */
  answer(delivery: Delivery, outcome: records.Outcome): void {
    this.step({ delivery, outcome: records.outcome.encode(outcome) })
  }

  decline(delivery: Delivery, reason: records.Refusal, detail: string, ground?: records.Ground): void {
    // a send behind an unhandled one has that as its reason, and thousands of those would fill the table
    if (isDurable(delivery.call.session) && this.isNext(delivery)) {
      this.declines.add(callIdOf(delivery.call), detail, this.env.tasks.now())
    }
    this.reply(delivery, { _tag: "Refused", reason, detail, ground } as records.Outcome) // it is one of two
  }

  /** Answers at once, without a step. */
  reply(delivery: Delivery, outcome: records.Outcome): void {
    this.env.driver.request({ _tag: "Decline", delivery, outcome: records.outcome.encode(outcome) })
  }

  confirm(ticket: number): void {
    invariant(ticket > this.committed && ticket <= this.ticket, "steps are committed once, and in order")
    this.committed = ticket

    while (this.isOpen && (this.waiting.peek()?.[0] ?? Infinity) <= ticket) this.waiting.shift()![1]()
  }

  close(): void {
    this.status = "closed"
    for (const f of this.onClose) this.env.tasks.guard(f)
  }

  /** Ends the epoch after a defect. Nothing that it has not committed takes effect. */
  readonly abort = (): void => {
    if (this.isOpen) this.env.driver.request({ _tag: "Abort", partition: this.partition, epoch: this.epoch })
  }

  /** Starts a fiber. A defect in `onExit` ends the epoch. */
  run<A, E>(effect: Effect.Effect<A, E>, onExit: (exit: Exit.Exit<A, E>) => void): AnyFiber | undefined {
    const { controls, tasks } = this.env
    return tasks.run(controls?.run(effect) ?? effect, (exit) => tasks.guard(() => onExit(exit), this))
  }

  /** Like `run`, and the end of the epoch interrupts the fiber. */
  fork<A, E>(effect: Effect.Effect<A, E>, onExit: (exit: Exit.Exit<A, E>) => void): AnyFiber | undefined {
    let fiber: AnyFiber | undefined = undefined
    const onClose = (): void => {
      if (fiber !== undefined) interrupt(fiber)
    }
    this.onClose.add(onClose)
    return fiber = this.run(effect, (exit) => {
      this.onClose.delete(onClose)
      onExit(exit)
    })
  }

  isNext({ call }: Delivery): boolean {
    const { owned } = this
    return owned !== undefined && isNext(owned, call)
  }

  /** `from` is the key of the sender. Without an `origin`, the send gets one that names its sender. */
  sendOf(
    from: string,
    { id, message, origin, trace, type }: Pick<records.BodyOf<"Message">, "id" | "message" | "type"> & {
      readonly trace?: records.Trace | undefined
      readonly origin?: string
    }
  ): Send {
    const to = actorKey(type, id)
    const body = records.body.encode({
      _tag: "Message",
      type,
      id,
      message,
      isAsk: false,
      key: undefined,
      trace,
      origin: origin ?? originOfSend(from, this.unique())
    })
    return { partition: partitionOf(to, this.env.store.partitions), from, to, body }
  }

  /** Moves a row that cannot be decoded into a dead letter, which keeps its bytes. */
  setAside(table: Table, [key, bytes]: readonly [string, Uint8Array], error: unknown, onCommitted?: () => void): void {
    const { capacity, settings, store, tasks } = this.env
    const cause = `the row ${key} of ${table} cannot be read at ${store.node}: ${textOf(error)}`
    const message = { format: "", tag: table, bytes }
    const writes = [
      removal(table, key),
      this.deadLetter({ type: "", id: "", message, isJob: false, origin: key, cause })
    ]
    if (sizeOf(writes, none, done()) <= settings.maxStepBytes && capacity.take(2 * cause.length)) {
      this.step({ writes, mayGrow: true, onCommitted })
    } else tasks.warn("large row", `${cause}. There is no room for its dead letter, so it waits for the next owner`)
  }

  deadLetterKey(): string {
    return `${ordered(this.env.time.now())}/${this.env.unique()}`
  }

  /** Returns the row of a dead letter. */
  deadLetter(row: records.DeadLetterRow, key = this.deadLetterKey()): Row {
    this.reportDeadLetter(row)
    return { table: "dead_letters", key, value: records.deadLetterRow.encode(row) }
  }

  /** Counts and logs a dead letter. */
  reportDeadLetter({ cause, id, message, type }: records.DeadLetterRow): void {
    const { counters, tasks } = this.env
    const task = declaredTaskOf(this.env, { type, id, message })
    const named = task === undefined ? `${message.tag} for ${nameOf(type, id)}` : taskTitleOf(type, task)
    const subject = message.format === "" ? "a row" : named
    counters.deadLetters++
    this.env.journal?.add({
      _tag: "Note",
      time: this.env.time.now(),
      kind: "dead letter",
      who: message.format === "" ? "the store" : { type, id },
      text: `makes ${message.format === "" ? "a row" : message.tag} a dead letter: ${cause}`
    })
    tasks.warn(`dead ${type} ${message.tag}`, `${subject} is a dead letter: ${cause}`)
  }
}
