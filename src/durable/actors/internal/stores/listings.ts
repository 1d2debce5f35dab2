/** Reads whole tables in pages. A listing sees each step that was answered before it began. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as Stream from "effect/Stream"
import type { Table } from "../../../../protocols/durable-actors/Rows.js"
import * as records from "../rows/records.js"
import { endOf, generationPrefix, middleOfReminder, part, prefixOfReminder } from "../rows/rowKeys.js"
import { beyondAll } from "../rows/sortKeys.js"
import type { ActorStoreError, ActorStoreService, Range } from "./types.js"

export type Row = readonly [partition: number, key: string, value: Uint8Array]

/**
 * Returns the position behind a row. The key of a repeated reminder ends with `=` and a hash of its message, which `onWake` can
 * change between two pages. The position is behind all such keys, so that the reminder is neither missed nor listed twice.
 */
const behind = (table: Table, key: string): string => {
  const stem = table === "reminders" ? prefixOfReminder(key) + middleOfReminder(key) : key
  return stem === key ? key : `${stem}>`
}

/** Returns the least key above all rows that a range has now. */
const boundOf = (store: ActorStoreService, range: Range): Effect.Effect<string, ActorStoreError> =>
  Effect.flatMap(store.scan([range]), ([page]) => {
    const after = behind(range.table, page!.rows.at(-1)?.[0] ?? range.after)
    return page!.hasMore ? boundOf(store, { ...range, after }) : Effect.succeed(`${after} `)
  })

/** Reads ranges page by page. Those that have further rows share each call of the store, whose rows form one chunk. */
export const rowsIn = (store: Pick<ActorStoreService, "scan">, first: ReadonlyArray<Range>) =>
  Stream.paginate(first, (ranges) =>
    Effect.map(store.scan(ranges), (pages) => {
      const all = pages.flatMap(({ rows }, i) => rows.map(([key, value]): Row => [ranges[i]!.partition, key, value]))
      const rest = pages.flatMap(({ hasMore, rows }, i) =>
        hasMore && rows.length > 0 ? [{ ...ranges[i]!, after: rows.at(-1)![0] }] : []
      )
      return [all, rest.length > 0 ? Option.some(rest) : Option.none()] as const
    }))

/** Counts the rows of a range. It stops when it has found more than `most`. */
export const countRows = (store: ActorStoreService, range: Omit<Range, "limit">, most: number) =>
  Stream.runCount(Stream.take(rowsIn(store, [{ ...range, limit: 1_000 }]), most + 1))

/** With a `sample` it reads only that many rows of each partition. */
export const rowsOf = (
  store: ActorStoreService,
  table: Table,
  prefix?: string,
  sample?: number
): Stream.Stream<Row, ActorStoreError> => {
  const [start, end] = prefix === undefined ? ["", undefined] : [`${prefix}/`, endOf(prefix)]
  const from = (partition: number, after: string, before = end, left = sample ?? Infinity) => ({
    partition,
    after,
    before,
    left
  })
  const pages = Stream.paginate(
    from(0, start),
    ({ after, before, left, partition }) =>
      Effect.gen(function*() {
        const range = { table, partition, after, before, limit: Math.min(left, 256) }
        const [page] = yield* store.scan([range])
        // the actor with the empty id has the key at which the range begins
        const [first] = prefix !== undefined && after === start
          ? yield* store.get([{ table, partition, key: start }])
          : []
        const rows = page!.rows.map(([key, value]): Row => [partition, key, value])
        // reminders and dead letters return under later keys, which a listing without a bound would follow forever
        const next = page!.hasMore && rows.length < left
          ? from(
            partition,
            behind(table, rows.at(-1)![1]),
            before ?? (yield* boundOf(store, range)),
            left - rows.length
          )
          : from(partition + 1, start)
        const all = first === undefined ? rows : [[partition, start, first] as const, ...rows]
        return [all, next.partition < store.partitions ? Option.some(next) : Option.none()] as const
      })
  )
  return Stream.unwrap(Effect.as(store.coordinate([], []), pages))
}

/** Replaces each value by any number of others. Unlike `Stream.flatMap`, it keeps the values of a page in one batch. */
export const expand = <A, E, B>(stream: Stream.Stream<A, E>, f: (value: A) => ReadonlyArray<B>): Stream.Stream<B, E> =>
  Stream.flattenIterable(Stream.map(Stream.chunks(stream), (values) => values.flatMap((value) => f(value))))

/** A row that cannot be decoded belongs to no release of the user. Its owner reports it. */
export const readable = <A>(decode: () => A | undefined): ReadonlyArray<A> => {
  const value = Result.getOrUndefined(Result.try(decode))
  return value === undefined ? [] : [value]
}

/** The state of an actor, or with a tag a row of that collection. */
export interface Owned {
  readonly id: string
  readonly state: records.Value
}

export const stateIn = (value: Uint8Array): ReadonlyArray<Owned> =>
  readable(() => {
    const { id, state } = records.actorRow.decode(value)
    return state && { id, state }
  })

/** The number of rows that one actor adds to a sample. */
const sampledRows = 32

/** Lists the states of a type, or with a `tag` the rows of that collection. A `sample` has at most that many rows in all. */
export const contentsOf = (
  store: ActorStoreService,
  type: string,
  tag: string,
  sample?: number
): Stream.Stream<Owned, ActorStoreError> => {
  const actors = rowsOf(store, "actors", part(type), sample)
  if (tag === "") return expand(actors, ([, , value]) => stateIn(value))
  const limit = sample === undefined ? 256 : sampledRows
  const owners = expand(
    actors,
    ([partition, , value]) =>
      readable(() => {
        const { collections, id } = records.actorRow.decode(value)
        const head = collections?.find(({ name }) => name === tag)
        return head && { id, partition, prefix: generationPrefix(head.generation) }
      })
  )
  const rows = Stream.flatMap(owners, ({ id, partition, prefix }) => {
    const all = rowsIn(store, [{ table: "actors", partition, after: prefix, before: prefix + beyondAll, limit }])
    return expand(sample === undefined ? all : Stream.take(all, limit), ([, , row]) => {
      const found = readable(() => records.collectionRow.decode(row))
      return found.map(({ bytes, format }): Owned => ({ id, state: { format, tag, bytes } }))
    })
  }, { concurrency: sample === undefined ? 16 : 1 })
  return sample === undefined ? rows : Stream.take(rows, sample)
}

/** A message in the store, and the actor for which it waits. */
export interface Addressed {
  readonly type: string
  readonly id: string
  readonly message: records.Value
}

export const tableOf = { send: "outbox", job: "jobs", reminder: "reminders" } as const

export const messageInBody = (bytes: Uint8Array): ReadonlyArray<Addressed> =>
  readable(() => {
    const body = records.body.decode(bytes)
    return body._tag === "Message" ? body : undefined
  })

export const messageIn = (kind: keyof typeof tableOf, value: Uint8Array): ReadonlyArray<Addressed> =>
  readable((): Addressed | undefined => {
    if (kind === "send") {
      const stored = records.stored.decode(value)
      return stored._tag === "Sent" ? messageInBody(stored.body)[0] : undefined
    }
    const row = kind === "job" ? records.jobRow.decode(value) : records.reminderRow.decode(value)
    const message = "job" in row ? row.job : row.message
    return message && { type: row.type, id: row.id, message }
  })

/** Returns the part of a transaction that a row of an outbox carries to its next actor. */
export const partIn = (value: Uint8Array): ReadonlyArray<Addressed> =>
  readable(() => {
    const stored = records.stored.decode(value)
    const body = stored._tag === "Sent" ? records.body.decode(stored.body) : undefined
    return body?._tag === "Prepare" ? body.parts[0] : undefined
  })

/** Lists the sends, the jobs and the reminders. */
export const storedMessages = (store: ActorStoreService) =>
  Stream.flatMap(
    Stream.make(...["send", "job", "reminder"] as const),
    (kind) =>
      expand(
        rowsOf(store, tableOf[kind]),
        ([partition, key, value]) =>
          messageIn(kind, value).map(({ id, message, type }) => ({ kind, partition, key, type, id, message }))
      )
  )
