/** Shows the jobs and reminders of a `Task` in the list of due work. Tasks that are no jobs yet are rows of its collections. */
import * as Effect from "effect/Effect"
import type { DuePage, TaskKeys } from "../../../../cluster/contract/actors/data.js"
import type { Environment } from "../partition/Environment.js"
import { collectionRow, reminderRow } from "../rows/records.js"
import { actorKey, generationPrefix, partitionOf } from "../rows/rowKeys.js"
import { sortKeyOf } from "../rows/sortKeys.js"
import { entryOf } from "../schemas/ActorType.js"
import { jsonIn } from "../schemas/manifests.js"
import { keysIn } from "../schemas/taskNames.js"
import { readable, type Row } from "../stores/listings.js"
import { rowOf } from "./pages.js"
import { withPayload } from "./values.js"
import { waitingIn } from "./WaitingItems.js"

type Item = DuePage["items"][number]

/** The reminder of a delayed task has only the key of its row. */
const delayedTask = Effect.fnUntraced(function*(env: Environment, item: Item) {
  const head = (yield* rowOf(env, item))?.collections?.find(({ name }) => name === "tasks")
  const [key] = readable(() =>
    head && generationPrefix(head.generation) + sortKeyOf(JSON.parse(item.json!).id, "a key")
  )
  if (key === undefined) return item
  const partition = partitionOf(actorKey(item.type, item.id), env.store.partitions)
  const [value] = yield* env.store.get([{ table: "actors", partition, key }])
  const [row] = readable(() => value && collectionRow.decode(value))
  const json = row && jsonIn(yield* env.formats.manifestOf(row.format), "collection", { ...row, tag: "tasks" })
  if (!json) return item
  const fields = entryOf(JSON.parse(json))[1] as TaskKeys // it is a row of that collection
  return { ...item, task: keysIn(fields), json: JSON.stringify(yield* withPayload(env, item.type, fields)) }
})

/**
 * Returns the entry for a job or a reminder of a task, or undefined if it runs no code of the application. A shard polls each
 * second while tasks wait in it, so its one repeating reminder stands for them.
 */
export const dueTask = Effect.fnUntraced(function*(env: Environment, item: Item, [, , value]: Row) {
  if (item.kind === "job") return item
  if (item.tag === `${item.type}.Due`) return yield* delayedTask(env, item)
  if (reminderRow.decode(value).repeat === undefined) return undefined
  const waiting = waitingIn((yield* rowOf(env, item))?.collections)
  return waiting === 0 ? undefined : { ...item, waiting }
})
