/** The notes of one partition, as its owner has them in memory. Each is a row of `counters`, which every new owner loads. */
import { lastSend } from "../../../../protocols/durable-actors/Owner.js"
import { type Epoch, removal, type Row } from "../partition/Epoch.js"
import { keyOfNote, orderPrefix } from "../rows/orderNotes.js"
import { type OrderNote, orderRow } from "../rows/records.js"
import { timeOf } from "../rows/rowKeys.js"
import { readable } from "../stores/listings.js"

/** A further dead letter gets no note. The notes of retried dead letters count, but only the outbox limits them. */
export const maxNotes = 1_000

const none: ReadonlyArray<never> = []

/**
 * Returns the name under which the retried letters of a sender travel. The protocol keeps the sends of one name in order. Under
 * the sender's own name, a dead letter could end up behind the very sends that wait for it.
 */
export const retryLaneOf = (sender: string): string => `${sender}/retry`

/** The letters of one sender to one receiver have different times, which follow the order of their messages. */
export const isOlder = (letter: string, other: string): boolean => timeOf(letter) < timeOf(other)

export const writeOf = (note: OrderNote): Row => (
  { table: "counters", key: keyOfNote(note.origin), value: orderRow.encode(note) }
)

export const removalOf = (note: OrderNote): Row => removal("counters", keyOfNote(note.origin))

export class Notes {
  private readonly byOrigin = new Map<string, OrderNote>()
  /** By receiver, sender and origin. A message of a sender without dead letters finds that out with two lookups at most. */
  private readonly byReceiver = new Map<string, Map<string, Map<string, OrderNote>>>()
  readonly retried = new Set<OrderNote>()

  /** The letter of a note that cannot be read counts as passed. */
  constructor(private readonly epoch: Epoch) {
    for (const [key, value] of epoch.inheritance.notes) {
      if (key.startsWith(orderPrefix)) { for (const note of readable(() => orderRow.decode(value))) this.set(note) }
    }
  }

  get size(): number {
    return this.byOrigin.size
  }

  get all(): ReadonlyArray<OrderNote> {
    return [...this.byOrigin.values()]
  }

  get(origin: string | undefined): OrderNote | undefined {
    return origin === undefined ? undefined : this.byOrigin.get(origin)
  }

  hasAny(receiver: string): boolean {
    return this.byReceiver.has(receiver)
  }

  ofPair(receiver: string, sender: string): ReadonlyArray<OrderNote> {
    const notes = this.byReceiver.get(receiver)?.get(sender)
    return notes === undefined ? none : [...notes.values()]
  }

  sendersTo(receiver: string): Iterable<string> {
    return this.byReceiver.get(receiver)?.keys() ?? none
  }

  /** The outbox decides this, and not the note. So a retry that was discarded or handled holds nothing back. */
  isOnItsWay({ isRetried, receiver, sender }: OrderNote): boolean {
    const { owned } = this.epoch
    return isRetried && (owned === undefined || lastSend(owned, retryLaneOf(sender), receiver) !== undefined)
  }

  /** Changes only the memory. Call it when the row has been submitted. */
  set(note: OrderNote): void {
    const { origin, receiver, sender } = note
    this.delete(origin)
    this.byOrigin.set(origin, note)
    this.byReceiver.getOrInsertComputed(receiver, () => new Map()).getOrInsertComputed(sender, () => new Map()).set(
      origin,
      note
    )
    if (note.isRetried) this.retried.add(note)
  }

  delete(origin: string): void {
    const note = this.byOrigin.get(origin)
    if (note === undefined) return
    const senders = this.byReceiver.get(note.receiver)!
    const pair = senders.get(note.sender)!
    this.byOrigin.delete(origin)
    this.retried.delete(note)
    pair.delete(origin)
    if (pair.size === 0) senders.delete(note.sender)
    if (senders.size === 0) this.byReceiver.delete(note.receiver)
  }

  /** Removes a note in a step of its own. */
  drop(note: OrderNote): void {
    this.delete(note.origin)
    this.epoch.step({ writes: [removalOf(note)] })
  }
}
