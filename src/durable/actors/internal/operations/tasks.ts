/**
 * Lists and counts the tasks of one kind. A task is a job of its shard, a row of the shard's collection `tasks`, or a dead letter,
 * so a list goes through several sections. Its cursor names a section, and a position in that.
 *
 * A serial key has no index. It lies in one shard, and each request reads a bounded part of that.
 */
import * as Effect from "effect/Effect"
import type { Input } from "../../../../cluster/contract/actors/api.js"
import type { ListedTask, TaskCount, TaskCountPage, TaskPage } from "../../../../cluster/contract/actors/tasks.js"
import { byTurn, joinCounts, noTasks } from "../../../../cluster/contract/actors/taskTexts.js"
import type { Paging, ReadError } from "../attachments.js"
import { deliverWaiting } from "../calls/deliverWaiting.js"
import { Refused } from "../errors.js"
import type { Node } from "../node.js"
import type { Environment } from "../partition/Environment.js"
import type { TaskRow } from "../partition/taskRows.js"
import { jobRow, type Value } from "../rows/records.js"
import { actorKey, type Address, partitionOf } from "../rows/rowKeys.js"
import { type Head, headOf, laneOf, shardOf } from "../schemas/taskKeys.js"
import { isTaskType, keysIn, shardIds } from "../schemas/taskNames.js"
import { readable, type Row } from "../stores/listings.js"
import { afterAllKeys } from "../stores/types.js"
import { maxExamined } from "./causes.js"
import { letterIn } from "./letters.js"
import * as owners from "./owners.js"
import { cursorOf, keyAt, limitOf, pageOf } from "./pages.js"
import { handleOfRow } from "./taskHandles.js"
import type { JobQuery, JobReport } from "./taskJobs.js"
import * as Shards from "./taskShards.js"
import { invalid, maxListedBytes, oneOf, payloadJson } from "./values.js"

export type TaskFilter = Pick<Input<"tasks">, "key" | "serialKey" | "state" | "type">

/** A task without the fields that need further reads. */
export interface Found extends Omit<ListedTask, "json" | "nextAt" | "number" | "priority" | "task" | "type"> {
  readonly head: Head
  readonly nextAt: Effect.Effect<number | null, ReadError>
  readonly message: Effect.Effect<Value | undefined, ReadError>
  /** Set for a dead letter. */
  readonly letter?: Row
}

/** One row or job that a section has read. The section continues after its `position`. */
interface Examined {
  readonly position: string
  readonly bytes: number
  readonly found: Found | undefined
}

/** Reads the next part of a section. `next` is the position of the part after that, or null at the end. */
export type Section = (
  position: string | undefined
) => Effect.Effect<{ readonly examined: ReadonlyArray<Examined>; readonly next: string | null }, ReadError | Refused>

/** A request ends after it has read about this much, even if it has found nothing. */
const maxExaminedBytes = 8 * 1_048_576

const rowsPerRead = 256

const catchUpMillis = 5_000

const nothing = { examined: [], next: null }

const isGiveUp = (tag: string): boolean => tag.endsWith(".GiveUp")

export const kindsOf = (env: Environment): ReadonlyArray<string> =>
  [...env.types.keys()].filter((name) => isTaskType(env, name))

/** Checks a filter, and returns the shards that can have its tasks. */
export const shardsFor = Effect.fnUntraced(function*(env: Environment, { key, serialKey, type }: TaskFilter) {
  yield* oneOf("task", type, kindsOf(env))
  // an unset variable of a script would select all tasks without a serial key
  if (serialKey === "" || key === "") return yield* invalid("a key or a serial key must not be empty")
  yield* env.store.coordinate([], [])
  const lane = serialKey ?? key
  return (lane === undefined ? shardIds : [shardOf(lane)]).map((id): Address => ({ type, id }))
})

/** Lets the tasks of a serial key leave the SQL inbox. Returns why some may not have. Those must not hide the others. */
const problemOfInbox = Effect.fnUntraced(function*(node: Node, filter: TaskFilter & Pick<Paging, "cursor">) {
  const { cursor, serialKey } = filter
  if (serialKey === undefined || cursor !== undefined) return null
  const [shard] = yield* shardsFor(node.env, filter)
  const options = { lane: laneOf({ key: "", serialKey }), timeout: catchUpMillis }
  return yield* Effect.match(deliverWaiting(node, filter.type, shard!.id, options), {
    onFailure: ({ detail }) => detail,
    onSuccess: () => null
  })
})

const askOwner = (node: Node, { id, type }: Address, query: JobQuery) =>
  owners.read<JobReport>(node, { action: "tasks", type, id, target: JSON.stringify(query) })

export const jobSection = (node: Node, address: Address, { serialKey, state }: TaskFilter): Section =>
  Effect.fnUntraced(function*(position) {
    const { env, env: { store } } = node
    if (state === "Delayed" || state === "Failed") return nothing
    const { partition, row } = yield* Shards.readShard(env, address)
    if (row === undefined) return nothing
    const { problem, report } = yield* askOwner(node, address, { after: position && keyAt(position), serialKey })
    if (report === null) {
      return yield* new Refused({ reason: "Unreachable", detail: `the shard ${address.id} is missing: ${problem}` })
    }

    const examined = report.jobs.map(({ bytes, key, nextAt, tag, ...job }): Examined => {
      const isShown = bytes <= maxListedBytes
      const message = Effect.map(
        Effect.suspend(() => isShown ? store.get([{ table: "jobs", partition, key }]) : Effect.succeed([])),
        ([value]) => readable(() => value && jobRow.decode(value).job)[0]
      )
      const names = { key: handleOfRow(address, job.head), id: address.id, isGiveUp: isGiveUp(tag) }
      const found = { ...job, ...names, nextAt: Effect.succeed(nextAt), message }
      return { position: cursorOf(key), bytes: isShown ? bytes : 0, found }
    })
    return { examined, next: report.hasMore ? examined.at(-1)?.position ?? null : null }
  })

export const foundInRow = (env: Environment, shard: Shards.Shard, task: TaskRow): Found => {
  const { earlier, key, priority, run, seq, serialKey } = task
  return {
    key: handleOfRow(shard, task),
    id: shard.id,
    head: { key, serialKey, seq, priority },
    state: Shards.stateOfRow(task),
    isGiveUp: isGiveUp(run.tag),
    failures: earlier?.failures ?? 0,
    cause: earlier?.cause || null,
    nextAt: Shards.dueAtOf(env, shard, task),
    message: Effect.sync(() => ({ ...run, bytes: Uint8Array.from(run.bytes) }))
  }
}

export const rowSection = (env: Environment, address: Address, { state }: TaskFilter): Section =>
  Effect.fnUntraced(function*(position) {
    const shard = yield* Shards.readShard(env, address)
    const prefix = Shards.prefixOf(shard, "tasks")
    if (prefix === undefined || (state !== undefined && Shards.rowCountsOf(shard)[state] === 0)) return nothing
    // a collection that has been empty meanwhile has another prefix, and only later tasks
    const cursor = position !== undefined && keyAt(position).startsWith(prefix) ? position : undefined
    const page = yield* pageOf(env, "actors", prefix, { cursor, limit: rowsPerRead }, [shard.partition])

    const examined: Array<Examined> = []
    for (const [, key, value] of page.rows) {
      const task = yield* Shards.valueIn<TaskRow>(env, shard, "tasks", value)
      examined.push({ position: cursorOf(key), bytes: value.length, found: task && foundInRow(env, shard, task) })
    }
    return { examined, next: page.cursor }
  })

/** Returns undefined for the dead letter of another type, or of a message such as a malformed row of the SQL inbox. */
const foundInLetter = (type: string, row: Row): Found | undefined => {
  const [partition, key, value] = row
  const letter = letterIn(value)
  const head = letter.type === type && letter.isJob ? readable(() => headOf(letter.message))[0] : undefined
  return head && {
    key: `${partition}/${key}`,
    id: letter.id,
    head,
    state: "Failed",
    isGiveUp: isGiveUp(letter.message.tag),
    failures: null,
    cause: letter.cause,
    nextAt: Effect.succeed(null),
    message: Effect.succeed(letter.message),
    letter: row
  }
}

/** The oldest come first. */
export const letterSection = (env: Environment, shards: ReadonlyArray<Address>, filter: TaskFilter): Section =>
  Effect.fnUntraced(function*(cursor) {
    if (filter.state !== undefined && filter.state !== "Failed") return nothing
    const partitions = new Set(shards.map(({ id, type }) => partitionOf(actorKey(type, id), env.store.partitions)))
    const page = yield* pageOf(env, "dead_letters", "", { cursor, limit: rowsPerRead }, [...partitions])
    const examined = page.rows.map((row) => (
      { position: cursorOf(row[1]), bytes: row[2].length, found: foundInLetter(filter.type, row) }
    ))
    return { examined, next: page.cursor }
  })

/** Returns up to `limit` tasks that match, from a cursor on. */
export const search = Effect.fnUntraced(function*(
  { tasks }: Environment,
  sections: ReadonlyArray<Section>,
  { cursor = "0.", key, serialKey, state }: TaskFilter & Pick<Paging, "cursor">,
  limit: number
) {
  const place = /^(\d{1,2})\.([\w-]{0,4096})$/.exec(cursor)
  if (place === null || Number(place[1]) >= sections.length) {
    return yield* invalid("the cursor is not one of this list; begin without it")
  }
  const hasKeys = ({ head }: Found) =>
    (serialKey ?? key) === undefined || (head.serialKey === (serialKey ?? "") && head.key === (key ?? head.key))
  const isMatch = (task: Found) => (state === undefined || task.state === state) && hasKeys(task)

  const found: Array<Found> = []
  let index = Number(place[1])
  let position = place[2] || undefined
  let rows = 0
  let bytes = 0
  const paused = () => ({ found, cursor: `${index}.${position ?? ""}` })
  const isSpent = () => rows >= maxExamined || bytes >= maxExaminedBytes
  while (index < sections.length) {
    if (isSpent()) return paused()
    const { examined, next } = yield* sections[index]!(position)
    for (const one of examined) {
      const task = one.found !== undefined && isMatch(one.found) ? one.found : undefined
      if (isSpent() || (task !== undefined && found.length === limit)) return paused()
      if (task !== undefined) found.push(task)
      position = one.position
      rows++
      bytes += one.bytes
    }
    if (next === null) index++
    position = next ?? undefined
    if (examined.length > 0) yield* tasks.nextTurn
  }
  return { found, cursor: null }
})

/** The jobs come first, then the rows, and the dead letters last. */
export const sectionsOf = (node: Node, shards: ReadonlyArray<Address>, filter: TaskFilter): ReadonlyArray<Section> => [
  ...shards.map((shard) => jobSection(node, shard, filter)),
  ...shards.map((shard) => rowSection(node.env, shard, filter)),
  letterSection(node.env, shards, filter)
]

const listedOf = Effect.fnUntraced(function*(env: Environment, type: string, found: Found) {
  const { cause, failures, head, id, isGiveUp, key, state } = found
  const message = yield* found.message
  const json = message === undefined ? null : yield* payloadJson(env, message)
  const names = { key, type, id, task: keysIn(head), number: head.seq, priority: head.priority }
  const nextAt = yield* found.nextAt
  const listed: ListedTask = { ...names, state, isGiveUp, nextAt: nextAt && Math.round(nextAt), failures, cause, json }
  return listed
})

export const listTasks = Effect.fnUntraced(function*(node: Node, query: Input<"tasks">) {
  const { env } = node
  yield* problemOfInbox(node, query)
  const sections = sectionsOf(node, yield* shardsFor(env, query), query)
  const { cursor, found } = yield* search(env, sections, query, yield* limitOf(query))
  const items = yield* Effect.forEach(found, (task) => listedOf(env, query.type, task), { concurrency: 16 })
  // the rows lie in the order of their hashes
  if (query.serialKey !== undefined) items.sort(byTurn)
  return { items, cursor } satisfies TaskPage
})

export const countShard = Effect.fnUntraced(function*(node: Node, address: Address) {
  const { type } = address
  const shard = yield* Shards.readShard(node.env, address)
  const ofRows: TaskCount = { type, counts: Shards.rowCountsOf(shard), problem: null }
  if (shard.row === undefined) return [ofRows]

  const { problem, report } = yield* askOwner(node, address, { after: afterAllKeys })
  const missing = problem && `the running and the failed tasks of the shard ${address.id} are missing: ${problem}`
  return [ofRows, { type, counts: report?.counts ?? noTasks, problem: missing }]
})

export const countTasks = Effect.fnUntraced(function*(node: Node, { cursor, serialKey, type }: Input<"taskCounts">) {
  const { env } = node
  if (serialKey === undefined) {
    const shards = yield* Effect.forEach(type === undefined ? kindsOf(env) : [type], (type) => shardsFor(env, { type }))
    const parts = yield* Effect.forEach(shards.flat(), (shard) => countShard(node, shard), { concurrency: 64 })
    return { items: joinCounts(parts.flat()), cursor: null } satisfies TaskCountPage
  }

  if (type === undefined) return yield* invalid("a serial key belongs to one kind of task, so name that too")
  const filter = { type, serialKey }
  const problem = yield* problemOfInbox(node, { ...filter, cursor })
  const page = yield* search(
    env,
    sectionsOf(node, yield* shardsFor(env, filter), filter),
    { ...filter, cursor },
    Infinity
  )
  const counts = { ...noTasks }
  for (const { state } of page.found) counts[state]++
  return { items: [{ type, counts, problem }], cursor: page.cursor } satisfies TaskCountPage
})
