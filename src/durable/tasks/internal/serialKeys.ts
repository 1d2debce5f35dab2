/**
 * Notices a cancellation or a description that has missed a task because it lacks the serial key, which chooses the shard.
 *
 * Each shard has an index of its tasks with both keys. A miss reads those from the store, so it wakes no shard, and two shards
 * never wait for each other. If the kind has no such task, that is one read of the 16 rows of its actors.
 */
import * as Effect from "effect/Effect"
import { patient } from "../../actors/internal/deploys/register.js"
import { valueIn } from "../../actors/internal/operations/taskShards.js"
import type { Environment } from "../../actors/internal/partition/Environment.js"
import { actorRow } from "../../actors/internal/rows/records.js"
import { actorKey, generationPrefix, partitionOf } from "../../actors/internal/rows/rowKeys.js"
import { intervalOf } from "../../actors/internal/rows/sortKeys.js"
import { shardIds, taskTitleOf } from "../../actors/internal/schemas/taskNames.js"
import { readable } from "../../actors/internal/stores/listings.js"
import { type Definition, windowSize } from "./declaration.js"
import { type Keys, laneOf } from "./names.js"

const digestOf = (key: string): string => laneOf({ key, serialKey: "" })

/** The key of a task in the collection `serialKeys`. */
export const indexKeyOf = (task: Keys) => [digestOf(task.key), laneOf(task)] as const

/**
 * Returns serial keys under which the store has this key. A task that has just ended can be among them, because it stays in the
 * window until its shard's next step.
 */
export const serialKeysOf = Effect.fnUntraced(
  function*(given: Environment, { type: { name } }: Definition, key: string) {
    const env = patient(given)
    const { store } = env
    if (store.readsLatest !== true) yield* store.coordinate([], [])
    const shards = shardIds.map((id) => {
      const key = actorKey(name, id)
      return { table: "actors", partition: partitionOf(key, store.partitions), key } as const
    })
    const range = { prefix: [digestOf(key)], limit: windowSize + 1 }
    const { after, before, limit } = intervalOf(range)
    const ranges = (yield* store.get(shards)).flatMap((row, i) => {
      const [head] = readable(() => row && actorRow.decode(row).collections?.find((one) => one.name === "serialKeys"))
      if (head === undefined) return []
      const prefix = generationPrefix(head.generation)
      const { partition, table } = shards[i]!
      return { table, partition, after: prefix + after, before: prefix + before, limit }
    })

    const pages = ranges.length === 0 ? [] : yield* store.scan(ranges)
    const found = yield* Effect.forEach(
      pages.flatMap(({ rows }) => rows),
      ([, value]) => valueIn<string>(env, { type: name, id: "" }, "serialKeys", value)
    )
    return found.filter((serialKey) => serialKey !== undefined)
  }
)

export const lacksSerialKey = ({ type }: Definition, { key, serialKey }: Keys): string =>
  `${taskTitleOf(type.name, { key })} has the serial key ${
    JSON.stringify(serialKey)
  }, so its key alone does not find ` +
  "it. Give its serialKey too"
