/** The lists of operators, page by page. They read only the store. */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { Buffer } from "node:buffer"
import type { ActorPage, DeadLetterPage, RowPage } from "../../../../cluster/contract/actors/data.js"
import { dateIn } from "../../../../network/codec/values/json.js"
import type { Table } from "../../../../protocols/durable-actors/Rows.js"
import type { Paging } from "../attachments.js"
import { orderOf } from "../calls/inspection.js"
import { textOf } from "../errors.js"
import * as queries from "../indexes/find.js"
import type { Environment } from "../partition/Environment.js"
import { pauseKeyOf } from "../partition/Pauses.js"
import * as records from "../rows/records.js"
import { actorKey, type Address, generationPrefix, ordered, partitionOf, timeOf, unescaped } from "../rows/rowKeys.js"
import { entryOf } from "../schemas/ActorType.js"
import { storedTaskOf, taskTitleOf } from "../schemas/taskNames.js"
import { readable, type Row } from "../stores/listings.js"
import { afterAllKeys } from "../stores/types.js"
import { checkFilter, type FailureFilter, isFiltered, isMatch, maxExamined } from "./causes.js"
import { failureOfLetter, letterIn } from "./letters.js"
import {
  invalid,
  listLength,
  maxListedBytes,
  oneOf,
  presentJson,
  shownJson,
  storedJson,
  typeNamed,
  withPayload
} from "./values.js"

const maxLimit = 1_000

export const limitOf = ({ limit = listLength }: Paging) =>
  Number.isInteger(limit) && limit >= 1 && limit <= maxLimit
    ? Effect.succeed(limit)
    : Effect.fail(invalid(`limit must be an integer from 1 to ${maxLimit}, got ${limit}`))

export const allPartitions = ({ store }: Environment): ReadonlyArray<number> =>
  Array.from({ length: store.partitions }, (_, i) => i)

/** A range excludes its bounds, so it begins just below a key that it must have. */
const justBelow = (key: string): string =>
  key.replace(/.$/, (last) => last === " " ? "" : `${String.fromCharCode(last.charCodeAt(0) - 1)}~~~~`)

export const cursorOf = (key: string): string => Buffer.from(key, "latin1").toString("base64url")

export const keyAt = (cursor: string): string => Buffer.from(cursor, "base64url").toString("latin1")

/** Merges the rows of some partitions in the order of their keys. A page may be shorter than its limit. */
export const pageOf = (
  env: Environment,
  table: Table,
  prefix: string,
  paging: Paging,
  partitions = allPartitions(env)
) =>
  Effect.gen(function*() {
    const { cursor } = paging
    const limit = yield* limitOf(paging)
    const after = cursor === undefined ? justBelow(prefix) : keyAt(cursor)
    if (cursor !== undefined && !(after.startsWith(prefix) && /^[ -~]{1,1024}$/.test(after))) {
      return yield* invalid("the cursor is not one of this list; begin without it")
    }
    const range = {
      table,
      after,
      before: prefix + afterAllKeys,
      limit: Math.min(limit + 1, 4 + Math.ceil(2 * limit / partitions.length))
    }
    yield* env.store.coordinate([], [])
    const pages = yield* env.store.scan(partitions.map((partition) => ({ ...range, partition })))
    const [end] = pages.flatMap(({ hasMore, rows }) => hasMore ? [rows.at(-1)![0]] : []).sort()
    const all = pages.flatMap(({ rows }, i) => rows.map(([key, value]): Row => [partitions[i]!, key, value]))
      .filter(([, key]) => end === undefined || key <= end).sort((a, b) => a[1] < b[1] ? -1 : 1)
    const rows = all.slice(0, limit)
    return {
      rows: rows.filter(([, key]) => key.startsWith(prefix)),
      cursor: end === undefined && all.length <= limit
        ? null
        : cursorOf(rows.at(-1)![1])
    }
  })

/** Returns a type of this node, or a stand-in for one whose actors only the store has. */
export const storedType = (env: Environment, name: string) =>
  Effect.catch(typeNamed(env, name), (refusal) =>
    Effect.gen(function*() {
      const prefix = actorKey(name, "")
      for (const [table, start] of [["actors", prefix], ["counters", pauseKeyOf(prefix)]] as const) {
        if ((yield* pageOf(env, table, start, { limit: 1 })).rows.length > 0) return env.unknown.typeOf(name)
      }
      return yield* refusal
    }))

export const list = (
  env: Environment,
  query: Paging & { readonly type: string; readonly prefix?: string | undefined }
) =>
  Effect.gen(function*() {
    const type = yield* storedType(env, query.type)
    const { cursor, rows } = yield* pageOf(env, "actors", actorKey(type.name, query.prefix ?? ""), query)
    const items: Array<ActorPage["items"][number]> = []
    for (const [, key, value] of rows) {
      const [{ id = unescaped(key.slice(key.indexOf("/") + 1)), state } = {}] = readable(() =>
        records.actorRow.decode(value)
      )
      const isShown = state !== undefined && state.bytes.length <= maxListedBytes
      items.push({ id, state: isShown ? (yield* presentJson(env, type, "state", state, id)).json : null })
    }
    return { items, cursor } satisfies ActorPage
  })

/** Reads the value of an index as a person types it. The sort key of a `sample` entry tells strings from numbers and dates. */
const keyIn = (text: string, sample: string): unknown => {
  const [parsed = text] = readable((): unknown => JSON.parse(text))
  if (sample.startsWith("s")) return typeof parsed === "string" ? parsed : text
  const kinds = sample.split(" ").flatMap((part) => part.replace(/^t+/, "")[0] ?? [])
  const typed = (value: unknown): unknown =>
    Array.isArray(value) ? value.map(typed) : kinds.shift() === "d" ? dateIn(value) ?? value : value
  return typed(parsed)
}

type Bounds = Readonly<Partial<Record<"equals" | "prefix" | "from" | "to", string | undefined>>>

export const find = (env: Environment, query: Paging & Bounds & { readonly type: string; readonly index: string }) =>
  Effect.gen(function*() {
    const type = yield* typeNamed(env, query.type)
    const limit = yield* limitOf(query)
    yield* oneOf("index", query.index, type.indexes.map(({ name }) => name))
    const { prefix } = type.indexes.find(({ name }) => name === query.index)!
    const sample = (yield* pageOf(env, "actors", prefix, { limit: 1 })).rows[0]?.[1].slice(prefix.length) ?? ""
    const bounds = () =>
      (["equals", "prefix", "from", "to"] as const).flatMap((name) =>
        query[name] === undefined ? [] : [[name, keyIn(query[name], sample)] as const]
      )
    const results = yield* Effect.try({
      try: () =>
        queries.find(env, type, query.index, {
          ...Object.fromEntries(bounds()),
          cursor: query.cursor,
          limit: limit + 1
        }),
      catch: (error) => invalid(textOf(error))
    })
    const found = yield* Stream.runCollect(Stream.mapEffect(results, ({ cursor, id, state }) => {
      const value = type.write("state", "", state)
      const shown = value.bytes.length > maxListedBytes ? Effect.succeed(null) : shownJson(type, "state", value)
      return Effect.map(shown, (json) => ({ cursor, item: { id, state: json } }))
    }))
    const items = found.slice(0, limit).map(({ item }) => item)
    return { items, cursor: found.length > limit ? found[limit - 1]!.cursor : null } satisfies ActorPage
  })

/** Reads the row of an actor, with each step that was answered before. */
export const rowOf = ({ store }: Environment, { id, type }: Address) => {
  const key = actorKey(type, id)
  const read = store.get([{ table: "actors", partition: partitionOf(key, store.partitions), key }])
  return Effect.map(
    Effect.andThen(store.coordinate([], []), read),
    ([value]) => readable(() => value && records.actorRow.decode(value))[0]
  )
}

export const rows = (env: Environment, query: Paging & Address & { readonly collection: string }) =>
  Effect.gen(function*() {
    const { collection: tag, id } = query
    const type = yield* storedType(env, query.type)
    const head = (yield* rowOf(env, query))?.collections?.find(({ name }) => name === tag && name !== "")
    const items: Array<RowPage["items"][number]> = []
    if (head === undefined) {
      yield* oneOf("collection", tag, Object.keys(type.declared.collections ?? {}))
      return { items, cursor: null }
    }
    const partition = partitionOf(actorKey(type.name, id), env.store.partitions)
    const page = yield* pageOf(env, "actors", generationPrefix(head.generation), query, [partition])
    for (const [, , bytes] of page.rows) {
      const [row] = readable(() => records.collectionRow.decode(bytes))
      const json = row && (yield* presentJson(env, type, "collection", { ...row, tag }, id)).json
      if (!json) {
        items.push({ key: null, value: null })
        continue
      }
      const [key, value] = entryOf(JSON.parse(json))
      const shown = yield* withPayload(env, type.name, value)
      items.push({ key: JSON.stringify(key) ?? null, value: JSON.stringify(shown) ?? null })
    }
    return { items, cursor: page.cursor } satisfies RowPage
  })

export const deadLetterIn = (env: Environment, [partition, key, value]: Row) => {
  const letter = letterIn(value)
  const { cause, count = 1, id, message, type } = letter
  const fields = { key: `${partition}/${key}`, type, id, time: timeOf(key), cause, count, tag: message.tag }
  return Effect.map(
    Effect.all([storedJson(env, "message", message), orderOf(env, partition, key, letter), storedTaskOf(env, letter)]),
    ([json, order, task]) => ({
      ...fields,
      ...task && { task },
      json,
      ...order,
      sender: order.sender ?? null,
      causeId: failureOfLetter(key, letter).id
    })
  )
}

/** Returns the next dead letters that match. Their keys begin with their times, so it reads none outside of the range. */
const matchingLetters = Effect.fnUntraced(function*(env: Environment, query: FailureFilter & Paging) {
  const { since = 0, until = Infinity } = query
  const limit = yield* limitOf(query)
  const found: Array<Row> = []
  let cursor = query.cursor ?? (since >= 1 ? cursorOf(ordered(Math.floor(since))) : undefined)
  for (let examined = 0; examined < maxExamined;) {
    const page = yield* pageOf(env, "dead_letters", "", { cursor, limit: examined === 0 ? limit : maxLimit })
    for (const row of page.rows) {
      const [, key, value] = row
      if (timeOf(key) > until) return { rows: found, cursor: null }
      const letter = letterIn(value)
      const failure = failureOfLetter(key, letter)
      const task = yield* storedTaskOf(env, letter)
      const text = task === undefined ? failure.text : `${taskTitleOf(letter.type, task)}: ${failure.text}`
      if (!isMatch(query, { ...failure, text })) continue
      if (found.length === limit) return { rows: found, cursor: cursorOf(found.at(-1)![1]) }
      found.push(row)
    }
    if (page.cursor === null) return { rows: found, cursor: null }
    cursor = page.cursor
    examined += page.rows.length
  }
  return { rows: found, cursor: cursor ?? null }
})

/** The oldest come first. */
export const deadLetters = (env: Environment, query: FailureFilter & Paging) =>
  Effect.gen(function*() {
    yield* checkFilter(query)
    const { cursor, rows } = yield* isFiltered(query)
      ? matchingLetters(env, query)
      : pageOf(env, "dead_letters", "", query)
    const items = yield* Effect.forEach(rows, (row) => deadLetterIn(env, row), { concurrency: 16 })
    return { items, cursor } satisfies DeadLetterPage
  })
