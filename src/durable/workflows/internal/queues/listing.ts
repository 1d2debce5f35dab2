/** Lists the unfinished items of all queues. It reads only the store. */
import * as Effect from "effect/Effect"
import { hasProperty } from "effect/Predicate"
import type { QueueItem } from "../../../../cluster/contract/actors/data.js"
import { type Attachment, findWorkflows } from "../../../actors/internal/attachments.js"
import { type Target, targetOf } from "../../../actors/internal/calls/calls.js"
import type { Node } from "../../../actors/internal/node.js"
import * as pages from "../../../actors/internal/operations/pages.js"
import { maxListedBytes } from "../../../actors/internal/operations/values.js"
import { queuePrefix } from "../execution/data.js"
import { valueAt } from "../operations/collections.js"
import { type Item, Queue } from "./declaration.js"

/** A page has items of one queue. Its cursor joins that of the queues with that of the rows. */
export const listItems: NonNullable<Attachment["listItems"]> = Effect.fnUntraced(
  function*(node: Node, cursor: string, limit: number) {
    const [ofQueues, ofRows] = cursor.split(".").map((part) => part || undefined)
    const type = Queue.name
    const queues = yield* pages.list(node.env, { type, cursor: ofQueues, limit: 1 })
    const [queue] = queues.items
    if (queue === undefined) return { items: [], cursor: queues.cursor }

    const { id } = queue
    const page = yield* pages.rows(node.env, { type, id, collection: "elements", cursor: ofRows, limit })
    const heads = (yield* pages.rowOf(node.env, { type, id }))?.collections
    const generation = heads?.find(({ name }) => name === "items")?.generation
    const target = targetOf(node, Queue, id)
    const listed = yield* Effect.forEach(
      page.items,
      ({ key, value }) =>
        key === null || value === null || generation === undefined
          ? Effect.succeed([])
          : describe(target, generation, JSON.parse(key), JSON.parse(value)),
      { concurrency: 16 }
    )
    return { items: listed.flat(), cursor: page.cursor === null ? queues.cursor : `${ofQueues ?? ""}.${page.cursor}` }
  }
)

/** Returns nothing for a row that is no item, and for an item that no worker will begin. */
const describe = Effect.fnUntraced(function*(queue: Target, generation: string, key: string, element: string) {
  const item = (yield* valueAt(queue, "items", generation, key)) as Item | undefined // its Schema has decoded it
  if (item === undefined || item.isWithdrawn === true) return []
  const { id, waiter } = item
  const workflows = findWorkflows(queue.node, "")
  const execution = waiter !== null && workflows !== undefined ? yield* workflows.identify(waiter.execution) : undefined
  if (execution === null) return []

  const { value = null }: { readonly value?: unknown } = JSON.parse(element)
  const json = JSON.stringify(queue.id.startsWith(queuePrefix) && hasProperty(value, "payload") ? value.payload : value)
  const listed: QueueItem = {
    queue: queue.id,
    itemId: id,
    itemKey: key,
    json: json.length > maxListedBytes ? null : json
  }
  return [execution === undefined ? listed : { ...listed, execution }]
})
