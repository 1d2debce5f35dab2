/** One epoch of a partition at its owner: it submits steps, and tells when they are durable. */
import * as Effect from "effect/Effect"
import { Ring } from "../../../actor/internal/Ring.js"
import { serving } from "../../../protocols/durable-actors/Host.js"
import { laneOf } from "../../../protocols/durable-actors/Lanes.js"
import { lastSend } from "../../../protocols/durable-actors/Owner.js"
import { overheadBytes, type Table, type Write } from "../../../protocols/durable-actors/Rows.js"
import { isNext } from "../../../protocols/durable-actors/Sessions.js"
import * as Protocol from "../../../protocols/durable-actors/Types.js"
import * as Durations from "../../../time/Durations.js"
import { Refused, textOf } from "../errors.js"
import * as records from "../rows/records.js"
import { actorKey, ordered, partitionOf, timeOf } from "../rows/rowKeys.js"
import type { Origin, Site } from "./Site.js"

export type Row = Write<Uint8Array>
export type Send = Protocol.Send<Uint8Array>
export type Delivery = Protocol.Delivery<Uint8Array>

/** The tables whose keys begin with the time at which the row is due. */
export type Calendar = "reminders" | "expiry"

export const done = records.outcome.encode.bind(undefined, { _tag: "Done" })

/** Returns an upper bound of the bytes that a step adds to a commit, with its receipt and the rows of its sends. */
export const sizeOf = (rows: ReadonlyArray<Row>, sends: ReadonlyArray<Send>, outcome: Uint8Array): number => {
  let bytes = 4 * overheadBytes + outcome.length
  for (const { key, value } of rows) bytes += overheadBytes + key.length + (value?.length ?? 0)
  for (const { body, from, to } of sends) bytes += 4 * overheadBytes + body.length + from.length + to.length
  return bytes
}

const hasMoved = () => new Refused({ reason: "Unreachable", detail: "the calling actor has moved" })

export class Epoch {
  isOpen = true
  /** Whether it is being handed over. No further handler begins. */
  isDraining = false
  /** The ticket of the last step, and of the last durable one. */
  ticket = 0
  committed = 0
  /** The earliest time at which a row may be due that has not been looked at. */
  readonly due: Record<Calendar, number> = { reminders: -Infinity, expiry: -Infinity }
  private readonly gates = new Set<() => void>()
  private readonly waiting = new Ring<readonly [ticket: number, then: () => void]>()

  constructor(readonly site: Site, readonly partition: number, readonly epoch: number) {}

  private get owned(): Protocol.Owned<Uint8Array> | undefined {
    return serving(this.site.driver.state, this.partition, this.epoch)
  }

  /** Submits a step, and returns its ticket. */
  step(
    writes: ReadonlyArray<Row>,
    sends: ReadonlyArray<Send>,
    delivery?: Delivery,
    outcome: Uint8Array = done(),
    onCommitted?: () => void
  ): number {
    const { epoch, partition } = this
    const ticket = ++this.ticket
    for (const { key, table, value } of writes) {
      if (value === undefined || (table !== "reminders" && table !== "expiry")) continue
      this.waiting.push([ticket, () => this.due[table] = Math.min(this.due[table], timeOf(key))])
    }
    if (onCommitted !== undefined) this.waiting.push([ticket, onCommitted])
    const answer = delivery && { delivery, outcome }
    this.site.driver.request({ _tag: "Step", partition, epoch, ticket, writes, sends, answer })
    return ticket
  }

  /** Answers with a step that changes nothing. */
  answer(delivery: Delivery, outcome: records.Outcome): void {
    this.step([], [], delivery, records.outcome.encode(outcome))
  }

  decline(delivery: Delivery, reason: (records.Outcome & { _tag: "Refused" })["reason"], detail: string): void {
    const outcome = records.outcome.encode({ _tag: "Refused", reason, detail })
    this.site.driver.request({ _tag: "Decline", delivery, outcome })
  }

  /** Waits until the steps so far are durable, and the store has confirmed the epoch. */
  private readonly gate: Effect.Effect<void, Refused> = Effect.async((resume) => {
    const refuse = () => resume(Effect.fail(hasMoved()))
    if (!this.isOpen) return refuse()
    this.gates.add(refuse)
    this.step([], [], undefined, undefined, () => {
      this.gates.delete(refuse)
      resume(Effect.void)
    })
  })

  /** Returns the gate of the calls of an actor. Those of a job need not wait for any commit, unless sends are left. */
  gateOf(from: string, isJob: boolean): Origin["gate"] {
    return ({ key, partition }, deadline) =>
      Effect.suspend(() => {
        const { owned } = this
        const sequence = owned && lastSend(owned, from, key)
        if (sequence === undefined) return isJob ? Effect.void : this.gate
        return Effect.flatMap(this.gate, () => this.delivery(partition, sequence, deadline, 1))
      })
  }

  /** Waits until a committed send has been handled. Answers cause no event, so it looks at growing intervals. */
  private delivery(
    partition: number,
    sequence: number,
    deadline: number,
    millis: number
  ): Effect.Effect<void, Refused> {
    const { driver, tasks } = this.site
    if (this.owned === undefined) return Effect.fail(hasMoved())
    if (laneOf(driver.state, Protocol.sessionOf(this.partition), partition)?.calls.has(String(sequence)) !== true) {
      return Effect.void
    }
    if (tasks.now() < deadline) {
      return Effect.flatMap(
        Durations.sleep(millis),
        () => this.delivery(partition, sequence, deadline, Math.min(2 * millis, 50))
      )
    }
    const detail = "an earlier send of the calling actor to this one has not been handled before the deadline"
    return Effect.fail(new Refused({ reason: "Unreachable", detail }))
  }

  close(): void {
    this.isOpen = false
    for (const refuse of this.gates) refuse()
  }

  confirm(ticket: number): void {
    this.committed = ticket
    while (this.isOpen && (this.waiting.peek()?.[0] ?? Infinity) <= ticket) {
      this.site.tasks.guard(this.waiting.shift()![1])
    }
  }

  isNext({ call }: Delivery): boolean {
    const { owned } = this
    return owned !== undefined && isNext(owned, call)
  }

  /** Returns the number of unanswered sends of an actor. */
  backlog(actorKey: string): number {
    return this.owned?.backlog.get(actorKey) ?? 0
  }

  get(table: Table, key: string, onValue: (value: Uint8Array | undefined) => void): void {
    this.site.reads.get(this, { table, partition: this.partition, key }, onValue)
  }

  sendOf(from: string, type: string, id: string, message: records.Value, trace?: records.Trace, origin?: string): Send {
    const to = actorKey(type, id)
    const body = records.body.encode({
      _tag: "Message",
      type,
      id,
      message,
      isAsk: false,
      key: undefined,
      trace,
      origin
    })
    return { partition: partitionOf(to, this.site.store.partitions), from, to, body }
  }

  /** Moves a row that cannot be decoded into a dead letter, which keeps its bytes. */
  setAside(table: Calendar | "jobs", key: string, bytes: Uint8Array, error: unknown, onCommitted?: () => void): void {
    const cause = `the row ${key} of ${table} cannot be read at ${this.site.store.node}: ${textOf(error)}`
    const message = { format: "", tag: table, bytes }
    const rows = [
      { table, key, value: undefined },
      this.deadLetter({ type: "", id: "", message, isJob: false, origin: key, cause })
    ]
    if (sizeOf(rows, [], done()) <= this.site.settings.maxStepBytes) {
      this.step(rows, [], undefined, undefined, onCommitted)
    } else {this.site.tasks.warn(
        "large row",
        `${cause}. It is too large for a dead letter, and waits for the next owner`
      )}
  }

  /** Returns the row of a new dead letter. */
  deadLetter(letter: records.DeadLetterRow): Row {
    const { counters, tasks, unique } = this.site
    const { cause, id, message, type } = letter
    counters.deadLetters++
    tasks.warn(
      `dead ${type} ${message.tag}`,
      `${
        message.format === "" ? "a row" : `${message.tag} for ${type} ${JSON.stringify(id)}`
      } is a dead letter: ${cause}`
    )
    const key = `${ordered(tasks.timeOfDay())}/${unique()}`
    return { table: "dead_letters", key, value: records.deadLetterRow.encode(letter) }
  }
}
