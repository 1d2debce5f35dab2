/** Lists what a paused store runs when it is resumed: all jobs, the reminders that are due or wait for a retry, and queue items. */
import * as Effect from "effect/Effect"
import type { DuePage } from "../../../../cluster/contract/actors/data.js"
import { attachmentNamed, type Paging, type ReadError } from "../attachments.js"
import type { Node } from "../node.js"
import type { Environment } from "../partition/Environment.js"
import { retryOf } from "../reminders/retries.js"
import * as records from "../rows/records.js"
import { timeOfReminder } from "../rows/rowKeys.js"
import { storedTaskOf } from "../schemas/taskNames.js"
import { messageIn, readable, type Row, tableOf } from "../stores/listings.js"
import type { Range } from "../stores/types.js"
import { reminderIn, storedIn } from "./describe.js"
import { dueTasksOf } from "./dueTasks.js"
import { allPartitions, cursorOf, keyAt, limitOf } from "./pages.js"
import { invalid, IsMasked } from "./values.js"

type Kind = "job" | "reminder"

/** Two partitions can have the same key, so the list goes through one after the other, and its cursor names both. */
const cursorAt = (kind: Kind | "item", partition: number, after: string) => cursorOf(`${kind}/${partition}/${after}`)

const cursorPattern = /^(job|reminder|item)\/(\d{1,4})\/([ -~]{0,4096})$/

/** Returns up to `limit` rows, and whether the table may have further ones. */
const rowsFrom = (env: Environment, kind: Kind, first: number, after: string, limit: number) =>
  Effect.gen(function*() {
    const ranges = allPartitions(env).slice(first).map((partition): Range => (
      { table: tableOf[kind], partition, after: partition === first ? after : "", before: undefined, limit: 1 }
    ))
    const firsts = yield* env.store.scan(ranges) // one call finds the partitions that have rows
    const rows: Array<Row> = []
    for (const range of ranges.filter((_, i) => firsts[i]!.rows.length > 0)) {
      const [page] = yield* env.store.scan([{ ...range, limit: limit - rows.length }])
      for (const [key, value] of page!.rows) rows.push([range.partition, key, value])
      if (page!.hasMore || rows.length === limit) return { rows, hasMore: true }
    }
    return { rows, hasMore: false }
  })

/** A row that cannot be decoded is listed too, with an empty actor and tag. */
const itemOf = (env: Environment, kind: Kind, row: Row) => {
  const [{ id = "", type = "" } = {}] = messageIn(kind, row[2])
  return kind === "job"
    ? storedIn(env, kind, row, { kind, type, id, due: null })
    : Effect.map(reminderIn(env, row), ({ due, json, key, tag }) => ({ key, tag, json, kind, type, id, due }))
}

/** A reminder without a message only removes the events of a deleted actor. */
const isHousekeeping = (value: Uint8Array): boolean =>
  readable(() => records.reminderRow.decode(value).message === undefined)[0] === true

/** A page has the due ones among `limit` rows, so it may be empty before the list ends. */
export const due = (node: Node, paging: Paging): Effect.Effect<DuePage, ReadError> =>
  Effect.gen(function*() {
    const { env } = node
    const limit = yield* limitOf(paging)
    const place = cursorPattern.exec(keyAt(paging.cursor ?? cursorAt("job", 0, "")))
    if (place === null || Number(place[2]) >= env.store.partitions) {
      return yield* invalid("the cursor is not one of this list; begin without it")
    }
    const listItems = [...env.types.keys()].map((type) => attachmentNamed(node, type)?.listItems).find(Boolean)
    const kind = place[1] as Kind | "item" // the pattern has these words
    if (kind === "item") {
      // the listing needs the rows themselves, and their values have no Schema
      const page = listItems === undefined
        ? { items: [], cursor: null }
        : yield* Effect.provideService(listItems(node, place[3]!, limit), IsMasked, false)
      const queueItems = (yield* IsMasked) ? page.items.map((item) => ({ ...item, json: null })) : page.items
      return { items: [], queueItems, cursor: page.cursor && cursorAt(kind, 0, page.cursor) }
    }

    yield* env.store.coordinate([], [])
    const { hasMore, rows } = yield* rowsFrom(env, kind, Number(place[2]), place[3]!, limit)
    const now = env.time.now()
    const dueTask = dueTasksOf(env, now)
    const items: Array<DuePage["items"][number]> = []
    for (const row of rows) {
      const [, key, value] = row
      const [stored] = messageIn(kind, value)
      const task = stored && (yield* storedTaskOf(env, stored))
      const isDue = kind === "job" || retryOf(key) !== undefined ||
        !(timeOfReminder(key) > now || isHousekeeping(value))
      if (!isDue && task === undefined) continue
      const item = yield* itemOf(env, kind, row)
      if (task !== undefined) {
        const shown = kind === "job" ? { ...item, task } : yield* dueTask(item)
        if (shown !== undefined) items.push(shown)
        continue
      }
      const attachment = attachmentNamed(node, item.type)
      // its reminders run no code of the application
      if (attachment?.insteadOfDiscard !== undefined) continue
      const execution = attachment?.operatorOf && (yield* attachment.operatorOf(node, "").identify(item.id))
      items.push(execution ? { ...item, execution } : item)
    }

    const last = rows.at(-1)!
    if (hasMore) return { items, cursor: cursorAt(kind, last[0], last[1]) }
    if (kind === "job") return { items, cursor: cursorAt("reminder", 0, "") }
    return { items, cursor: listItems === undefined ? null : cursorAt("item", 0, "") }
  })
