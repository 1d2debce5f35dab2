/** All that the store and its owner have of one actor. */
import * as Effect from "effect/Effect"
import type { Activity, Description, HostReport } from "../../../../cluster/contract/actors/data.js"
import { isHost } from "../../../../protocols/durable-actors/Imports.js"
import type { Table } from "../../../../protocols/durable-actors/Rows.js"
import { nodeOf } from "../../../../protocols/durable-actors/Types.js"
import { isWhole } from "../deploys/operations.js"
import type { Node } from "../node.js"
import type { Environment } from "../partition/Environment.js"
import { pauseKeyOf } from "../partition/Pauses.js"
import { handleOf, isByName } from "../reminders/handles.js"
import { isNameOfResult } from "../reminders/retries.js"
import { numberAt, type Offsets } from "../rows/eventNumbers.js"
import * as records from "../rows/records.js"
import {
  actorKey,
  type Address,
  addressOf,
  generationPrefix,
  partitionOf,
  reminderNames,
  timeOfReminder
} from "../rows/rowKeys.js"
import type { ActorType } from "../schemas/ActorType.js"
import { messageIn, partIn, readable, type Row } from "../stores/listings.js"
import { afterAllKeys, type Range } from "../stores/types.js"
import { inTime } from "./overview.js"
import * as owners from "./owners.js"
import { allPartitions, deadLetterIn, storedType } from "./pages.js"
import { listLength, presentJson, revisionOf, storedJson } from "./values.js"

/**
 * Sends, jobs and dead letters are not ordered by their actors, nor the names of reminders by time. A description
 * looks at this many of each.
 */
const maxSearchedRows = 50_000

const rangeOf = (table: Table, partition: number, prefix = "", limit = 256): Range => ({
  table,
  partition,
  after: prefix,
  before: prefix + afterAllKeys,
  limit
})

/** Returns the first rows that match. */
const search = (
  { store, tasks }: Environment,
  first: ReadonlyArray<Range>,
  matches: (value: Uint8Array) => boolean,
  most = listLength
) =>
  Effect.gen(function*() {
    const rows: Array<Row> = []
    let [ranges, searched] = [first, 0]
    while (ranges.length > 0 && searched < maxSearchedRows && rows.length <= most) {
      if (searched > 0) yield* tasks.nextTurn
      const pages = yield* store.scan(ranges)
      for (const page of pages) searched += page.rows.length
      ranges = ranges.flatMap((range, i) => {
        const page = pages[i]!

        for (const [key, value] of page.rows) {
          if (readable(() => matches(value))[0]) rows.push([range.partition, key, value])
        }
        return page.hasMore ? [{ ...range, after: page.rows.at(-1)![0] }] : []
      })
    }
    return { rows: rows.slice(0, most), isComplete: ranges.length === 0 && rows.length <= most }
  })

const listOf = <A, E>(
  { isComplete, rows }: { readonly rows: ReadonlyArray<Row>; readonly isComplete: boolean },
  itemOf: (row: Row) => Effect.Effect<A, E>
) => Effect.map(Effect.forEach(rows, itemOf), (items) => ({ items, isComplete }))

/** Adds what all stored messages have to the `fields` of one. */
export const storedIn = <A>(
  env: Environment,
  kind: "send" | "job" | "reminder",
  [partition, key, value]: Row,
  fields: A
) => {
  const message = (messageIn(kind, value)[0] ?? (kind === "send" ? partIn(value)[0] : undefined))?.message
  return Effect.map(
    message === undefined ? Effect.succeed(null) : storedJson(env, "message", message),
    (json) => ({ key: `${kind}/${partition}/${key}`, tag: message?.tag ?? "", json, ...fields })
  )
}

/** Lists the sends whose one `end` is an actor, with their other ends. */
const sendsOf = (env: Environment, ranges: ReadonlyArray<Range>, end: "from" | "to", key: string) =>
  Effect.gen(function*() {
    const endOf = (value: Uint8Array, which: "from" | "to"): string => {
      const row = records.stored.decode(value)
      return row._tag === "Sent" ? row[which] : ""
    }
    const found = yield* search(env, ranges, (value) => endOf(value, end) === key)
    const other = end === "from" ? "to" : "from"
    return yield* listOf(found, (row) => storedIn(env, "send", row, addressOf(endOf(row[2], other))))
  })

const isListed = (name: string): boolean => isByName(name) || isNameOfResult(name)

export const reminderIn = (env: Environment, row: Row) => {
  const [partition, key, value] = row
  const [{ id = "", name = "", repeat, type = "" } = {}] = readable(() => records.reminderRow.decode(value))
  return storedIn(env, "reminder", row, {
    ...isListed(name) && { key: `reminder/${partition}/${handleOf(type, id, name, key)}` },
    name: name.slice(1),
    due: timeOfReminder(key),
    repeats: repeat !== undefined
  })
}

const remindersOf = (env: Environment, partition: number, { collections, reminders }: records.ActorRow) =>
  Effect.gen(function*() {
    const head = collections?.find(({ name }) => name === reminderNames)
    const ranges = head === undefined
      ? []
      : [rangeOf("actors", partition, generationPrefix(head.generation))]
    const named = yield* search(env, ranges, () => true, maxSearchedRows)
    const all = [
      ...reminders.flatMap(([name, key]) => isListed(name) ? [key] : []),
      ...named.rows.flatMap(([, , value]) => readable(() => records.reminderNameRow.decode(value)))
    ]
    const keys = all.sort((a, b) => timeOfReminder(a) - timeOfReminder(b)).slice(0, listLength)
    const values = keys.length === 0
      ? []
      : yield* env.store.get(keys.map((key) => ({ table: "reminders", partition, key })))
    const rows = values.flatMap((value, i): ReadonlyArray<Row> =>
      value === undefined ? [] : [[partition, keys[i]!, value]]
    )
    const isComplete = named.isComplete && all.length <= listLength
    return yield* listOf({ rows, isComplete }, (row) => reminderIn(env, row))
  })

const eventsOf = (env: Environment, partition: number, key: string, offsets: Offsets) =>
  Effect.gen(function*() {
    const [page] = yield* env.store.scan([{ ...rangeOf("events", partition, `${key}/`, listLength), isReversed: true }])
    const items = yield* Effect.forEach(page!.rows, ([name, value]) => {
      const [event] = readable(() => records.eventRow.decode(value))
      return Effect.map(
        event === undefined ? Effect.succeed(null) : storedJson(env, "event", event),
        (json) => ({ number: numberAt(offsets, Number(name.slice(key.length + 1))), json })
      )
    })
    return { items, isComplete: !page!.hasMore }
  })

type Stored = Omit<Description, "activity" | "id" | "partition" | "type" | "waitingSends">

const storedOf = (env: Environment, type: ActorType, id: string, partition: number) =>
  Effect.gen(function*() {
    const [{ store }, { name }] = [env, type]
    const key = actorKey(name, id)
    const { owner } = (yield* inTime(store.coordinate([], []))).partitions[partition]!
    const [value, pause] = yield* store.get([
      { table: "actors", partition, key },
      { table: "counters", partition, key: pauseKeyOf(key) }
    ])
    const [row] = readable(() => value && records.actorRow.decode(value))
    const state = row?.state && (yield* presentJson(env, type, "state", row.state, id))
    const whole = row?.state && state?.problem === undefined &&
      !isWhole(type, yield* env.formats.fetch(type, row.state)) &&
      ((yield* storedJson(env, "state", row.state)) ?? "ask a node of that release")
    const own = (table: Table, { decode }: Pick<records.Layout<Address>, "decode">) =>
      search(env, [rangeOf(table, partition)], (bytes) => {
        const other = decode(bytes)
        return other.type === name && other.id === id
      })
    const outboxes = allPartitions(env).map((source) => rangeOf("outbox", source, `${partition}/`, 64))
    const stored: Stored = {
      owner: isHost(owner) ? nodeOf(owner) : null,
      isStored: value !== undefined,
      isPaused: pause !== undefined,
      problems: [
        pause && records.pauseRow.decode(pause).isPurging && "its purge has not ended",
        value && !row && "its row is damaged, or a later version of Synod has written it",
        row?.collections?.some(({ name, size }) => name === reminderNames && size > maxSearchedRows) &&
        `it has more than ${maxSearchedRows} reminders, so the list may lack the earliest`,
        whole && `its state has the fields of another release, and ${store.node} shows only its own: ${whole}`,
        state?.problem && `${store.node} cannot read its state: ${state.problem}`
      ].filter((one) => typeof one === "string"),
      state: state?.json ?? null,
      revision: revisionOf(row?.state),
      collections: (row?.collections ?? []).flatMap(({ name, size }) => name === reminderNames ? [] : [{ name, size }]),
      sends: yield* sendsOf(env, [rangeOf("outbox", partition)], "from", key),
      incoming: yield* sendsOf(env, outboxes, "to", key),
      jobs: yield* listOf(yield* own("jobs", records.jobRow), (one) => storedIn(env, "job", one, {})),
      reminders: row === undefined ? { items: [], isComplete: true } : yield* remindersOf(env, partition, row),
      events: yield* eventsOf(env, partition, key, row?.eventOffsets),
      deadLetters: yield* listOf(yield* own("dead_letters", records.deadLetterRow), (one) => deadLetterIn(env, one))
    }
    return stored
  })

const unread = { items: [], isComplete: false }

/** `owner` is the last one that this node has known. */
const withoutStore = (owner: string, activity: Activity | null, cause: string): Stored => ({
  owner: isHost(owner) ? nodeOf(owner) : null,
  isStored: null,
  isPaused: activity?.isPaused ?? null,
  problems: [`its state, collections, events and stored messages are missing: ${cause}`],
  state: null,
  revision: "",
  collections: [],
  sends: unread,
  incoming: unread,
  jobs: { ...unread, items: activity?.jobs.map(({ key, tag }) => ({ key, tag, json: null })) ?? [] },
  reminders: unread,
  events: unread,
  deadLetters: unread
})

/** Returns the waiting sends of an actor or to it. The hosts of their senders know why they wait, and each is asked once. */
const waitingSendsOf = (node: Node, { incoming, sends }: Stored): Effect.Effect<Description["waitingSends"]> =>
  Effect.gen(function*() {
    const keys = new Set([...sends.items, ...incoming.items].map(({ key }) => key))
    const sources = Array.from(keys, (key) => Number(key.split("/")[1]))
    const byOwner = new Map(sources.map((source) => [node.env.driver.state.routes[source]!.owner, source]))
    const answers = yield* Effect.forEach(
      [...byOwner.values()],
      (partition) => owners.read<HostReport>(node, { action: "report", partition }),
      { concurrency: 64 }
    )
    return answers.flatMap(({ report }) => report?.waitingSends ?? [])
      .filter(({ isPaused, key }) => !isPaused && keys.has(key))
  })

export const describe = (node: Node, { id, type: name }: Address) =>
  Effect.gen(function*() {
    const { env, env: { driver, settings, store } } = node
    const type = yield* storedType(env, name)
    const partition = partitionOf(actorKey(name, id), store.partitions)
    const { problem, report: activity } = yield* owners.read<Activity>(node, { action: "describe", type: name, id })
    const stored = yield* Effect.catch(
      inTime(storedOf(env, type, id, partition), Math.max(settings.timeout, 10_000)),
      ({ message }) => Effect.succeed(withoutStore(driver.state.routes[partition]!.owner, activity, message))
    )
    const problems = [...problem === null ? [] : [problem], ...stored.problems]
    const waitingSends = yield* waitingSendsOf(node, stored)
    const description: Description = { type: name, id, partition, activity, ...stored, problems, waitingSends }
    return description
  })
