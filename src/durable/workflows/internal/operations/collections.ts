/** Reads the collections of an execution from the store. */
import * as Effect from "effect/Effect"
import type { Range } from "../../../../actor/declare/internal/collections.js"
import type { ExecutionName } from "../../../../cluster/contract/actors/executions.js"
import { readValue, type Target, targetOf } from "../../../actors/internal/calls/calls.js"
import { OperationRefused, textOf } from "../../../actors/internal/errors.js"
import type { Node } from "../../../actors/internal/node.js"
import { actorRow, collectionRow } from "../../../actors/internal/rows/records.js"
import { generationPrefix } from "../../../actors/internal/rows/rowKeys.js"
import { beyondAll, intervalOf } from "../../../actors/internal/rows/sortKeys.js"
import { entryOf } from "../../../actors/internal/schemas/ActorType.js"
import type { ActorStoreError } from "../../../actors/internal/stores/types.js"
import { type Entry, executionIdIn, quote, type State, workflowIn } from "../execution/data.js"
import { Execution } from "../execution/declaration.js"

export type Reading<A> = Effect.Effect<A, ActorStoreError | OperationRefused>

/** Where the collections of an execution are stored. */
export interface Collections {
  readonly target: Target
  readonly state: State
  readonly collections: ReadonlyArray<{ readonly name: string; readonly generation: string; readonly size: number }>
}

interface Rows {
  readonly history: Entry
  readonly parents: string
  readonly children: { readonly id: string }
}

/** A page of a history ends when it has this size. */
const maxPageBytes = 4 * 2 ** 20

export const nameIn = (actorId: string): ExecutionName => (
  { workflow: workflowIn(actorId), executionId: executionIdIn(actorId) }
)

export const subjectOf = ({ executionId, workflow }: ExecutionName): string =>
  `the execution ${quote(executionId)} of ${quote(workflow)}`

export const conflict = (detail: string) => new OperationRefused({ reason: "Conflict", detail })

export const orUnreadable = <A>({ id }: Target, read: Reading<A>): Reading<A> =>
  Effect.catchDefect(
    read,
    (error) => Effect.fail(conflict(`this node cannot read ${subjectOf(nameIn(id))}: ${textOf(error)}`))
  )

/** Decodes the row of an execution's actor. Returns undefined if it has no state. Dies if it cannot be read. */
export const executionIn = Effect.fnUntraced(function*(node: Node, row: Uint8Array | undefined) {
  if (row === undefined) return undefined
  const { collections = [], id, state: stored } = actorRow.decode(row)
  if (stored === undefined) return undefined
  const target = targetOf(node, Execution, id)
  const state = (yield* readValue(node, target.type, "state", stored, id)) as State // its Schema has decoded it
  return { target, state, collections } satisfies Collections
})

/** Returns the value under a key in a map of any actor, or undefined. */
export const valueAt = Effect.fnUntraced(function*(target: Target, tag: string, generation: string, key: string) {
  const { id, node, partition, type } = target
  const prefix = generationPrefix(generation)
  const bounds = { equals: key, limit: 1 }
  const { after, before } = intervalOf(bounds)
  const range = { table: "actors", partition, after: prefix + after, before: prefix + before, limit: 1 } as const
  const [page] = yield* node.env.store.scan([range])
  const [, value] = page!.rows[0] ?? []
  if (value === undefined) return undefined
  return entryOf(yield* readValue(node, type, "collection", { ...collectionRow.decode(value), tag }, id))[1]
})

/** Returns at most `limit` values of a collection. `from` is a position of the history. */
export const valuesOf = <Name extends keyof Rows>(
  { collections, state: { largest, length }, target }: Collections,
  tag: Name,
  limit: number,
  from?: number
): Reading<{ readonly items: ReadonlyArray<Rows[Name]>; readonly isComplete: boolean }> =>
  orUnreadable(
    target,
    Effect.gen(function*() {
      const { id, node, partition, type } = target
      const head = collections.find(({ name }) => name === tag)
      const items: Array<Rows[Name]> = []
      if (head === undefined) return { items, isComplete: true }
      const prefix = generationPrefix(head.generation)
      const most = tag === "history" ? Math.max(1, Math.floor(maxPageBytes / largest)) : limit
      const range = { table: "actors", partition, before: prefix + beyondAll } as const
      const bounds: Range<number> = { from }
      const start = intervalOf(bounds).after
      let [after, bytes, hasMore] = [prefix + start, 0, true]
      while (hasMore && items.length < limit && bytes < maxPageBytes) {
        const scan = node.env.store.scan([{ ...range, after, limit: Math.min(most, limit - items.length) }])
        // on a connection that often breaks, a history of many pages would never be read whole
        const [page] = yield* items.length === 0 ? scan : Effect.retry(scan, { times: 2 })
        for (const [key, value] of page!.rows) {
          const map = yield* readValue(node, type, "collection", { ...collectionRow.decode(value), tag }, id)
          const [position, item] = entryOf(map)
          const next = (from ?? 0) + items.length
          if (tag === "history" && position !== next) throw new Error(`its history lacks entry ${next} of ${length}`)
          items.push(item as Rows[Name]) // its Schema has decoded it
          bytes += value.length
          after = key
        }
        hasMore = page!.hasMore
      }
      return { items, isComplete: !hasMore || items.length >= head.size }
    })
  )
