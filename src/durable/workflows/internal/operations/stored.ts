/** Reads an execution from the store. That wakes no actor, and also works while the actor is paused or has no host. */
import * as Effect from "effect/Effect"
import type { AnyRequest, Success, Tagged } from "../../../../actor/Actor.js"
import type { Range } from "../../../../actor/declare/internal/collections.js"
import type { ExecutionName } from "../../../../cluster/contract/actors/executions.js"
import type { OutcomeUnknown } from "../../../../services/consensus/ReplicatedStateMachine.js"
import { call, readValue, type Target, targetOf } from "../../../actors/internal/calls/calls.js"
import { deliverWaiting } from "../../../actors/internal/calls/deliverWaiting.js"
import { OperationRefused, type Refused, type StepFailed, textOf } from "../../../actors/internal/errors.js"
import type { Node } from "../../../actors/internal/node.js"
import { invalid } from "../../../actors/internal/operations/values.js"
import { pauseKeyOf } from "../../../actors/internal/partition/Pauses.js"
import { actorRow, collectionRow } from "../../../actors/internal/rows/records.js"
import { generationPrefix } from "../../../actors/internal/rows/rowKeys.js"
import { beyondAll, intervalOf } from "../../../actors/internal/rows/sortKeys.js"
import { entryOf } from "../../../actors/internal/schemas/ActorType.js"
import type { ActorStoreError } from "../../../actors/internal/stores/types.js"
import { actorIdOf, type Entry, executionIdIn, quote, type State, workflowIn } from "../execution/data.js"
import { Execution, type Interrupt, type Terminate } from "../execution/declaration.js"
import { executionIdOf } from "../execution/ids.js"
import { maxNameLength } from "../settings.js"

type Reading<A> = Effect.Effect<A, ActorStoreError | OperationRefused>

export type PresentState = State & { readonly status: Exclude<State["status"], "absent"> }

/** Where the collections of an execution are stored. */
export interface Collections {
  readonly target: Target
  readonly state: State
  readonly collections: ReadonlyArray<{ readonly name: string; readonly generation: string; readonly size: number }>
}

export interface Stored extends Collections {
  readonly state: PresentState
  readonly isPaused: boolean
  readonly wasWaiting?: boolean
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

export const missing = (name: ExecutionName) =>
  new OperationRefused({
    reason: "NotFound",
    detail: `${subjectOf(name)} does not exist. It has never started, or its retention has ended, or it was purged. ` +
      "Give its execution id or its whole idempotency key: `synod actors workflows list` shows them"
  })

export const checkName = (name: string): Effect.Effect<void, OperationRefused> =>
  name.length <= maxNameLength
    ? Effect.void
    : Effect.fail(invalid(`the name of a workflow and an execution id have at most ${maxNameLength} characters`))

const orUnreadable = <A>({ id }: Target, read: Reading<A>): Reading<A> =>
  Effect.catchDefect(
    read,
    (error) => Effect.fail(conflict(`this node cannot read ${subjectOf(nameIn(id))}: ${textOf(error)}`))
  )

/** It sees each step that was answered before. */
export const findStored = (node: Node, name: ExecutionName): Reading<Stored | undefined> =>
  Effect.gen(function*() {
    const { store } = node.env
    yield* Effect.andThen(checkName(name.workflow), checkName(name.executionId))
    const target = targetOf(node, Execution, actorIdOf(name.workflow, name.executionId))
    const { id, key, partition, type } = target
    yield* store.coordinate([], [])
    const [value, pause] = yield* store.get([
      { table: "actors", partition, key },
      { table: "counters", partition, key: pauseKeyOf(key) }
    ])
    const decode = Effect.gen(function*() {
      const row = value && actorRow.decode(value)
      const state = row?.state && ((yield* readValue(node, type, "state", row.state, id)) as State) // its Schema has decoded it
      if (state === undefined || state.status === "absent") return undefined
      const { collections = [] } = row!
      return { target, state: { ...state, status: state.status }, isPaused: pause !== undefined, collections }
    })
    return yield* orUnreadable(target, decode)
  })

const findByIdOrKey = Effect.fnUntraced(function*(node: Node, name: ExecutionName) {
  const { executionId: key, workflow } = name
  const byId = yield* findStored(node, name)
  if (byId !== undefined) return byId
  const byKey = yield* findStored(node, { workflow, executionId: executionIdOf(workflow, key) })
  return byKey && { ...byKey, state: { ...byKey.state, key } }
})

/**
 * Takes an execution id or an idempotency key. It also finds an execution whose start has committed in the SQL inbox, and then
 * sets `wasWaiting`. Such a start arrives together with `stop`, so that it begins no activity.
 */
export const storedOf = Effect.fnUntraced(function*(node: Node, name: ExecutionName, stop?: Interrupt | Terminate) {
  const { executionId, workflow } = name
  let stored: Stored | undefined = yield* findByIdOrKey(node, name)
  for (const id of [executionId, executionIdOf(workflow, executionId)]) {
    if (stored !== undefined && stored.state.status !== "early") break
    const { id: actorId, type } = targetOf(node, Execution, actorIdOf(workflow, id))
    const followUp = stop && node.env.releases.forAll(type, type.write("message", stop._tag, stop))
    const hadInbox = yield* deliverWaiting(node, Execution.name, actorId, { followUp })
    if (!hadInbox) break
    const found = yield* findByIdOrKey(node, name)
    stored = found && { ...found, wasWaiting: true }
  }
  return stored ?? (yield* missing(name))
})

/** Each repair adds an entry, and a later execution with the same id has another start. */
export const revisionOf = ({ length, startedAt }: State): string => `${Math.floor(startedAt).toString(36)}-${length}`

/** Makes one call of its actor. */
export const ask = <Q extends Tagged & AnyRequest>({ target }: Stored, request: Q) =>
  // its Schema has decoded the answer, and it declares no failure
  call(target, request, "ask", undefined) as Effect.Effect<Success<Q>, Refused | OutcomeUnknown | StepFailed>

export const historyOf = (stored: Collections): Reading<ReadonlyArray<Entry>> =>
  Effect.gen(function*() {
    const [entries, { length }] = [new Array<Entry>(), stored.state]
    while (entries.length < length) {
      const { items } = yield* valuesOf(stored, "history", Math.min(1_000, length - entries.length), entries.length)
      if (items.length === 0) return yield* missing(nameIn(stored.target.id))
      for (const item of items) entries.push(item)
    }
    return entries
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
