/**
 * The subscribers of one actor. Each asks for the events after a number. It gets stored events at once, and otherwise
 * waits for the next step that publishes, or for `pollMillis`. So an owner keeps nothing for a subscriber that has left.
 * The latest events stay in memory, and subscribers that ask for the same older ones share a read.
 * Polls and answers have numbers, and all else has places (`numbers.ts`).
 */
import * as Effect from "effect/Effect"
import { textOf } from "../errors.js"
import * as records from "../rows/records.js"
import { endOf, eventKey } from "../rows/rowKeys.js"
import type { Delivery } from "../runtime/Epoch.js"
import type { Subject } from "../steps/Subject.js"
import type { Page } from "../stores/types.js"
import { numberAt, placeOf } from "./numbers.js"

export const pollMillis = 5_000
const eventsAtOnce = 256
const maxRecentBytes = 262_144

const sizeOf = ({ bytes }: records.Value): number => bytes.length + 32

export class Subscribers {
  private waiting: Array<{ readonly delivery: Delivery; readonly after: number; readonly until: number }> = []
  /** The polls that wait for a read, by the number after which it begins. */
  private readonly reading = new Map<number, Array<Delivery>>()
  /** The events up to the last one of the actor. */
  private readonly recent: Array<records.Value> = []
  private recentBytes = 0
  private usedAt = 0
  /** The last answer from memory. Subscribers that keep up all get the same. */
  private cached: { readonly after: number; readonly last: number; readonly outcome: Uint8Array } | undefined =
    undefined

  constructor(private readonly subject: Subject, private readonly row: () => records.ActorRow) {}

  get isEmpty(): boolean {
    return this.waiting.length + this.reading.size === 0
  }

  isUnused(now: number): boolean {
    return this.isEmpty && now - this.usedAt > 2 * pollMillis
  }

  poll(delivery: Delivery, number: number | undefined): void {
    const { epoch } = this.subject
    const { eventOffsets, firstEvent: first, lastEvent: last } = this.row()
    const after = number === undefined ? undefined : placeOf(eventOffsets, number)
    this.usedAt = epoch.env.tasks.now()
    if (after === undefined) epoch.answer(delivery, { _tag: "Events", after: this.numberAt(last), values: [] })
    else if (after + 1 < first || after > last) epoch.answer(delivery, this.lost())
    else if (after === last) this.waiting.push({ delivery, after, until: this.usedAt + pollMillis })
    else if (last - after > this.recent.length) this.read(delivery, after)
    else {
      if (this.cached?.after !== after || this.cached.last !== last) {
        this.cached = { after, last, outcome: this.outcomeOf(after, this.recent.slice(after - last)) }
      }
      epoch.step({ delivery, outcome: this.cached.outcome })
    }
  }

  private numberAt(place: number): number {
    return numberAt(this.row().eventOffsets, place)
  }

  private lost(): records.Outcome {
    const { firstEvent, lastEvent } = this.row()
    return { _tag: "Lost", first: this.numberAt(firstEvent), last: this.numberAt(lastEvent) }
  }

  /** Encodes as many of these events as fit into an answer, and have consecutive numbers. */
  private outcomeOf(after: number, all: ReadonlyArray<records.Value>): Uint8Array {
    let bytes = 0
    const most = this.subject.epoch.env.settings.maxStepBytes / 2
    const first = this.numberAt(after + 1)
    const values = all.filter((value, i) =>
      ((bytes += sizeOf(value)) <= most || i === 0) && this.numberAt(after + 1 + i) === first + i
    )
    return records.outcome.encode({ _tag: "Events", after: first - 1, values })
  }

  private read(delivery: Delivery, after: number): void {
    const others = this.reading.get(after)
    if (others !== undefined) return void others.push(delivery)
    const { epoch, key } = this.subject
    const { env: { reads, store }, partition } = epoch
    const range = {
      table: "events",
      partition,
      after: eventKey(key, after),
      before: endOf(key),
      limit: eventsAtOnce
    } as const
    const rows = Effect.map(Effect.suspend(() => store.scan([range])), ([page]) => page!.rows)
    this.reading.set(after, [delivery])
    epoch.step({ onCommitted: () => reads.insist(epoch, rows, (found) => this.answer(after, found)) })
  }

  private answer(after: number, rows: Page["rows"]): void {
    const { epoch, key } = this.subject
    const deliveries = this.reading.get(after)!
    const values: Array<records.Value> = []
    this.reading.delete(after)
    try {
      for (const [name, value] of rows) {
        if (name !== eventKey(key, after + values.length + 1)) break
        values.push(records.eventRow.decode(value))
      }
    } catch (error) {
      const detail = `the event ${after + 1} cannot be read: ${textOf(error)}`
      if (values.length === 0) return deliveries.forEach((delivery) => epoch.decline(delivery, "Unsupported", detail))
    }
    const outcome = values.length === 0
      ? records.outcome.encode(this.lost())
      : this.outcomeOf(after, values)
    for (const delivery of deliveries) epoch.step({ delivery, outcome })
  }

  /** Answers with the events of a step that has been submitted. */
  notify(values: ReadonlyArray<records.Value>): void {
    const { recent, waiting } = this
    for (const value of values) {
      recent.push(value)
      this.recentBytes += sizeOf(value)
    }
    while (recent.length > eventsAtOnce || this.recentBytes > maxRecentBytes) {
      this.recentBytes -= sizeOf(recent.shift()!)
    }
    if (waiting.length === 0) return
    this.waiting = []
    const outcome = this.outcomeOf(waiting[0]!.after, values)
    for (const { delivery } of waiting) this.subject.epoch.step({ delivery, outcome })
  }

  expire(now: number): void {
    const count = this.waiting.findIndex(({ until }) => until > now)
    for (const { after, delivery } of this.waiting.splice(0, count < 0 ? Infinity : count)) {
      this.subject.epoch.answer(delivery, { _tag: "Events", after: this.numberAt(after), values: [] })
    }
  }
}
