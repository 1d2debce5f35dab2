/** Reads a shard of tasks from the store. It uses the stored Schemas, so the node need not have that kind of task. */
import * as Effect from "effect/Effect"
import type { TaskCount, TaskState } from "../../../../cluster/contract/actors/tasks.js"
import { noTasks } from "../../../../cluster/contract/actors/taskTexts.js"
import type { Environment } from "../partition/Environment.js"
import { decodeRow, type TaskRow } from "../partition/taskRows.js"
import { keyOfName } from "../reminders/handles.js"
import * as records from "../rows/records.js"
import { actorKey, type Address, generationPrefix, partitionOf, timeOfReminder } from "../rows/rowKeys.js"
import { sortKeyOf } from "../rows/sortKeys.js"
import { jsonIn } from "../schemas/manifests.js"
import { type Head, idOf, laneOf } from "../schemas/taskKeys.js"
import { readable } from "../stores/listings.js"

/** The parts of the shard's state and rows that operators see. `durable/tasks` declares them. */
interface Slot extends Head {
  readonly isCancelled: boolean
}

interface State {
  readonly seq: number
  readonly window: ReadonlyArray<Slot>
  readonly causes?: ReadonlyArray<{ readonly count: number; readonly heldUnder?: string }> | undefined
}

export interface Shard extends Address {
  readonly partition: number
  /** Undefined if the shard has never had a task. */
  readonly row: records.ActorRow | undefined
  readonly state: State
}

/** It sees the steps that were answered before the last `coordinate` of the store. */
export const readShard = Effect.fnUntraced(function*({ formats, store }: Environment, { id, type }: Address) {
  const key = actorKey(type, id)
  const partition = partitionOf(key, store.partitions)
  const [value] = yield* store.get([{ table: "actors", partition, key }])
  const [row] = readable(() => value && records.actorRow.decode(value))
  const json = row?.state && jsonIn(yield* formats.manifestOf(row.state.format), "state", row.state)
  const shard: Shard = { type, id, partition, row, state: json ? JSON.parse(json) : { seq: 0, window: [] } }
  return shard
})

const collectionOf = ({ row }: Shard, name: string) => row?.collections?.find((head) => head.name === name)

/** Returns what the keys of a collection's rows begin with, or undefined if it is empty. */
export const prefixOf = (shard: Shard, collection: string): string | undefined => {
  const head = collectionOf(shard, collection)
  return head && generationPrefix(head.generation)
}

/** Counts the tasks that are rows, without reading them. */
export const rowCountsOf = (shard: Shard): TaskCount["counts"] => {
  const sizeOf = (name: string) => collectionOf(shard, name)?.size ?? 0
  const Waiting = sizeOf("ready") + sizeOf("parked")
  const counts = { ...noTasks, Waiting }
  for (const { count, heldUnder } of shard.state.causes ?? []) counts[heldUnder ? "Held" : "Retrying"] += count
  return { ...counts, Delayed: sizeOf("tasks") - Waiting - counts.Retrying - counts.Held }
}

export const stateOfRow = ({ earlier, group, isDelayed }: TaskRow): TaskState => {
  if (group !== undefined) return earlier?.heldUnder ? "Held" : "Retrying"
  return isDelayed ? "Delayed" : "Waiting"
}

/** Returns the value in a row of a collection, or undefined if it is damaged. JSON is the slow way, with a number for each byte. */
export const valueIn = <A>(env: Environment, shard: Address, tag: string, bytes: Uint8Array) => {
  const [row] = readable(() => records.collectionRow.decode(bytes))
  return row === undefined ? Effect.succeed(undefined) : decodeRow<A>(env, shard, { ...row, tag })
}

const valueAt = Effect.fnUntraced(function*<A>(env: Environment, shard: Shard, collection: string, key: string) {
  const prefix = prefixOf(shard, collection)
  if (prefix === undefined) return undefined
  const { partition } = shard
  const [bytes] = yield* env.store.get([{ table: "actors", partition, key: prefix + sortKeyOf(key, "a key") }])
  return bytes && (yield* valueIn<A>(env, shard, collection, bytes))
})

export const taskRowAt = (env: Environment, shard: Shard, id: string) => valueAt<TaskRow>(env, shard, "tasks", id)

/** Returns the task that holds a serial key, which runs or awaits its next attempt. */
export const holderOf = Effect.fnUntraced(function*(env: Environment, shard: Shard, serialKey: string) {
  const inWindow = ({ state }: Shard) => state.window.find((slot) => slot.serialKey === serialKey)
  const slot = inWindow(shard) ?? (yield* valueAt<Slot>(env, shard, "held", laneOf({ key: "", serialKey }))) ??
    // its next attempt may have begun between the two reads
    inWindow(yield* readShard(env, shard))
  return slot?.isCancelled === false ? slot : undefined
})

/** Returns when a row is due. One that lacks the time has it only in the key of its reminder. */
export const dueAtOf = Effect.fnUntraced(function*(env: Environment, shard: Shard, task: TaskRow) {
  if (!task.isDelayed) return null
  if (task.dueAt !== undefined) return task.dueAt
  const key = yield* keyOfName(env.store, shard.partition, shard.row, `:${idOf(task)}`)
  return key === undefined ? null : timeOfReminder(key)
})
