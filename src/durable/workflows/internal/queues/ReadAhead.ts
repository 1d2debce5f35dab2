/**
 * Lets the steps of a queue share their reads. A step that misses the rows of its item also reads those that the next steps need:
 * of the messages in the mailbox, or of the next ready items. It only fills the cache, so a wrong guess changes no result.
 */
import * as Effect from "effect/Effect"
import { hasProperty } from "effect/Predicate"
import type { Actor, MailboxItem } from "../../../actors/internal/activation/types.js"
import type { Changes } from "../../../actors/internal/collections/Changes.js"
import { part, reminderNames } from "../../../actors/internal/rows/rowKeys.js"
import { sortKeyOf } from "../../../actors/internal/rows/sortKeys.js"
import { readable } from "../../../actors/internal/stores/listings.js"

/** The most items that share a read. */
const maxItems = 64

/** By the actor: how many ready items its next read may fetch. That depends on the size of their elements. */
const readyCounts = new WeakMap<object, number>()

export class ReadAhead {
  constructor(private readonly actor: Pick<Actor, "mailbox" | "type">, private readonly changes: Changes) {}

  /** Reads the rows for a message about one item. Only an offer needs the element. */
  forMessage(key: string, isOffer: boolean): Effect.Effect<unknown> {
    const { actor: { mailbox }, changes: { rows } } = this
    const own = this.unknownRows(key, isOffer, isOffer)
    if (own.length === 0) return Effect.void
    const next = mailbox.peek(Math.min(4 * maxItems, rows.roomFor([]))).flatMap((item) => this.rowsFor(item))
    return rows.read([...own, ...next].slice(0, 3 * maxItems))
  }

  /** Reads the rows for the first ready item. `ready` returns the keys of that many. */
  forTake(
    key: string,
    ready: (count: number) => Effect.Effect<ReadonlyArray<string>>
  ): Effect.Effect<unknown> {
    const { actor, changes: { rows } } = this
    if (this.unknownRows(key, true).length === 0) return Effect.void
    return ready(readyCounts.get(actor) ?? 4).pipe(
      Effect.flatMap((keys) => rows.read(keys.flatMap((one) => this.unknownRows(one, true)))),
      Effect.map((found) => readyCounts.set(actor, Math.min(maxItems, Math.ceil(rows.roomFor(found) / 3))))
    )
  }

  /** A message of another release is left out, because reading it may need its Schemas. */
  private rowsFor(item: MailboxItem): ReadonlyArray<string> {
    const { type } = this.actor
    const { message } = item
    if (message?.format !== type.format || message.tag === "Take") return []
    const [decoded] = readable(() => type.read("message", message, undefined))
    if (!hasProperty(decoded, "key") || typeof decoded.key !== "string") return []
    return this.unknownRows(decoded.key, message.tag === "Offer", message.tag === "Offer")
  }

  /** The item, the name of its reminder, its element and its mark. */
  private unknownRows(key: string, hasElement: boolean, hasMark = false): ReadonlyArray<string> {
    const { changes } = this
    const sortKey = sortKeyOf(key, "the key of an item")
    return [
      changes.of("items").unknownRow(sortKey),
      changes.of(reminderNames).unknownRow(part(`:${key}`)),
      hasElement ? changes.of("elements").unknownRow(sortKey) : undefined,
      hasMark ? changes.of("marks").unknownRow(sortKey) : undefined
    ].filter((row) => row !== undefined)
  }
}
