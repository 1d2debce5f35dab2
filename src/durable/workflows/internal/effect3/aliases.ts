/**
 * Finds an execution of Effect 3 by the id that Effect 4 derives from its key. A hash cannot be inverted, so the hosts go through
 * the stored executions of each workflow once, and give both ids of each old one to a keeper.
 *
 * The keeper stores a batch together with the position behind it. So a kill loses nothing, and several hosts may work at once. No
 * execution of Effect 3 begins after the upgrade, so one pass finds all. An alias only says that two ids have the same key: it
 * counts for as long as the old id has an execution or a mark.
 */
import * as Effect from "effect/Effect"
import { targetOf } from "../../../actors/internal/calls/calls.js"
import { briefOf } from "../../../actors/internal/errors.js"
import type { Node } from "../../../actors/internal/node.js"
import type { Environment } from "../../../actors/internal/partition/Environment.js"
import { actorRow } from "../../../actors/internal/rows/records.js"
import { part, purgedKey } from "../../../actors/internal/rows/rowKeys.js"
import { beyondAll } from "../../../actors/internal/rows/sortKeys.js"
import type { ActorStoreError } from "../../../actors/internal/stores/types.js"
import { Client } from "../client.js"
import type { Engine } from "../Engine.js"
import { actorIdOf, executionIdIn, hasEnded, typeName, workflowIn } from "../execution/data.js"
import { Execution } from "../execution/declaration.js"
import { executionIdOf } from "../execution/ids.js"
import { type Collections, executionIn, valueAt, valuesOf } from "../operations/collections.js"
import { computedKeyOf, plainKeyOf } from "./keys.js"
import { AddAliases, isComplete, keeperOf, type Progress } from "./messages.js"

const batchSize = 128

/** The key of a row keeps this much of a long id. */
const maxPrefixLength = 208

/** The passes of each node by their workflows. One that has failed keeps its cause. */
const passes = new WeakMap<Environment, Map<string, { isRunning: boolean; obstacle?: string | undefined }>>()

/** Sees each step that was answered before. `hasMark` is true if only the mark of an execution is left. */
export const readActor = Effect.fnUntraced(function*(node: Node, actorId: string) {
  const { env: { store } } = node
  const { key, partition } = targetOf(node, Execution, actorId)
  yield* store.coordinate([], [])
  const [own, tombstone] = yield* store.get(
    [key, purgedKey(key)].map((one) => ({ table: "actors", partition, key: one }))
  )
  const last = own ?? tombstone
  return {
    found: yield* executionIn(node, own),
    hasMark: last !== undefined && actorRow.decode(last).mark !== undefined
  }
})

/** Returns the actor of the old id for that of a new one. `isKnown` is false if it may still get one. */
export const aliasOf = Effect.fnUntraced(function*(node: Node, actorId: string) {
  const workflow = workflowIn(actorId)
  const { found: keeper } = yield* readActor(node, keeperOf(workflow))
  const isKnown = keeper?.state.aliased !== undefined && isComplete(keeper.state.aliased)
  const head = keeper?.collections.find(({ name }) => name === "aliases")
  if (keeper === undefined || head === undefined) return { isKnown, oldId: undefined }

  const old = yield* valueAt(keeper.target, "aliases", head.generation, executionIdIn(actorId))
  if (old === undefined) return { isKnown, oldId: undefined }
  return { isKnown: true, oldId: actorIdOf(workflow, old as string) } // its Schema has decoded it
})

/** Lets this node write the missing aliases of a workflow in the background. Returns what keeps requests waiting. */
export const writeAliases = (engine: Engine, node: Node, workflow: string): string => {
  const ofNode = passes.getOrInsertComputed(node.env, () => new Map())
  const pass = ofNode.getOrInsertComputed(workflow, () => ({ isRunning: false }))
  if (!pass.isRunning) {
    pass.isRunning = true
    node.env.tasks.run(continuePass(engine, node, workflow), (exit) => {
      pass.isRunning = false
      pass.obstacle = exit._tag === "Failure" ? briefOf(exit.cause) : undefined
      if (pass.obstacle === undefined) ofNode.delete(workflow)
    })
  }
  return `the executions of ${workflow} that Effect 3 has begun do not all have their new ids yet` +
    (pass.obstacle === undefined ? "" : `: ${pass.obstacle}`)
}

const continuePass = Effect.fnUntraced(function*(engine: Engine, node: Node, workflow: string) {
  const { partitions } = node.env.store
  const keeper = new Client(node, keeperOf(workflow))
  const prefix = `${part(typeName)}/${part(`${workflow}/`).slice(0, maxPrefixLength)}`
  const stored = (yield* readActor(node, keeperOf(workflow))).found?.state.aliased
  let progress: Progress = stored !== undefined && (isComplete(stored) || stored.partitions === partitions)
    ? stored
    : { partitions, partition: 0, after: "" }

  while (!isComplete(progress)) {
    const { after, partition } = progress
    const range = { table: "actors", partition, after: after || prefix, before: prefix + beyondAll } as const
    const [page] = yield* node.env.reads.patient.scan([{ ...range, limit: batchSize }])
    const { hasMore, rows } = page!
    const found = yield* Effect.forEach(rows, ([, value]) => aliasesIn(engine, node, workflow, value), {
      concurrency: 8
    })
    const aliases = found.flat()
    progress = hasMore
      ? { partitions, partition, after: rows.at(-1)![0] }
      : { partitions, partition: partition + 1, after: "" }
    if (aliases.length > 0 || hasMore || isComplete(progress)) {
      progress = yield* keeper.ask(new AddAliases({ aliases, progress }))
    }
  }
})

/** An execution that has only signals gets its alias from its start. One that cannot be read can get no request either. */
const aliasesIn = Effect.fnUntraced(function*(engine: Engine, node: Node, workflow: string, value: Uint8Array) {
  const stored = yield* Effect.catchDefect(executionIn(node, value), () => Effect.succeed(undefined))
  if (stored?.state.workflow !== workflow || stored.state.edition !== 3 || stored.state.version === 0) return []
  const key = stored.state.key ?? (yield* keyOf(engine, stored))
  return key === undefined ? [] : [{ newId: executionIdOf(workflow, key), oldId: executionIdIn(stored.target.id) }]
})

/** An open execution whose payload does not fit holds the pass up, because a corrected release must find it. */
const keyOf = Effect.fnUntraced(function*(engine: Engine, stored: Collections) {
  const { state: { edition, status, version }, target: { id } } = stored
  const payload = yield* payloadOf(stored, 0)
  if (payload === undefined) return undefined
  return plainKeyOf(id, payload) ?? (yield* Effect.catch(
    computedKeyOf(engine, id, { edition, payload, version }),
    ({ detail, reason }) =>
      reason === "Misfit" && hasEnded(status)
        ? Effect.succeed(undefined)
        : Effect.fail(
          new Error(
            reason === "Misfit" ? `${detail}. Deploy a Schema that reads it, or terminate that execution` : detail
          )
        )
  ))
})

/** Only early signals precede the payload. Returns undefined if the execution has been deleted meanwhile, or cannot be read. */
const payloadOf = (stored: Collections, position: number): Effect.Effect<string | undefined, ActorStoreError> =>
  valuesOf(stored, "history", 1, position).pipe(
    Effect.flatMap(({ items: [entry] }) =>
      entry === undefined || entry.kind === "payload" ? Effect.succeed(entry?.value) : payloadOf(stored, position + 1)
    ),
    Effect.catchTag("OperationRefused", () => Effect.succeed(undefined))
  )
