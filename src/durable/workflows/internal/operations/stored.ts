/** Reads an execution from the store. That wakes no actor, and also works while the actor is paused or has no host. */
import * as Effect from "effect/Effect"
import type { AnyRequest, Success, Tagged } from "../../../../actor/Actor.js"
import type { ExecutionName } from "../../../../cluster/contract/actors/executions.js"
import type { OutcomeUnknown } from "../../../../services/consensus/ReplicatedStateMachine.js"
import { call, targetOf } from "../../../actors/internal/calls/calls.js"
import { deliverWaiting } from "../../../actors/internal/calls/deliverWaiting.js"
import { hasHadEffect3 } from "../../../actors/internal/deploys/workflowEditions.js"
import { briefOf, OperationRefused, type Refused, type StepFailed } from "../../../actors/internal/errors.js"
import type { Node } from "../../../actors/internal/node.js"
import { invalid } from "../../../actors/internal/operations/values.js"
import { pauseKeyOf } from "../../../actors/internal/partition/Pauses.js"
import { eachAttempt } from "../../../actors/internal/runtime/callOptions.js"
import { Client } from "../client.js"
import { aliasOf, readActor } from "../effect3/aliases.js"
import { actorIdOf, type Entry, type State } from "../execution/data.js"
import { Execution, type Interrupt, Look, type Terminate } from "../execution/declaration.js"
import { executionIdOf, oldIdOf } from "../execution/ids.js"
import { maxNameLength } from "../settings.js"
import {
  type Collections,
  conflict,
  executionIn,
  nameIn,
  orUnreadable,
  type Reading,
  subjectOf,
  valuesOf
} from "./collections.js"

export { type Collections, conflict, nameIn, subjectOf, valuesOf }

export type PresentState = State & { readonly status: Exclude<State["status"], "absent"> }

export interface Stored extends Collections {
  readonly state: PresentState
  readonly isPaused: boolean
  readonly wasWaiting?: boolean
}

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

/** It sees each step that was answered before. */
export const findStored = (node: Node, name: ExecutionName): Reading<Stored | undefined> =>
  Effect.gen(function*() {
    const { store } = node.env
    yield* Effect.andThen(checkName(name.workflow), checkName(name.executionId))
    const target = targetOf(node, Execution, actorIdOf(name.workflow, name.executionId))
    const { key, partition } = target
    yield* store.coordinate([], [])
    const [value, pause] = yield* store.get([
      { table: "actors", partition, key },
      { table: "counters", partition, key: pauseKeyOf(key) }
    ])
    const found = yield* orUnreadable(target, executionIn(node, value))
    if (found === undefined) return undefined
    const { collections, state } = found
    if (state.status === "absent") return undefined
    return { target, state: { ...state, status: state.status }, isPaused: pause !== undefined, collections }
  })

/** Prefers an execution that has started to signals that wait under the other id of its key. */
export const findByKey = Effect.fnUntraced(function*(node: Node, workflow: string, key: string) {
  const own = yield* findStored(node, { workflow, executionId: executionIdOf(workflow, key) })
  const found = (own === undefined || own.state.status === "early") && hasHadEffect3(node.env)
    ? (yield* findStored(node, { workflow, executionId: oldIdOf(workflow, key) })) ?? own
    : own
  return found && { ...found, state: { ...found.state, key } }
})

/** The time for which an operator waits until all executions of Effect 3 have their new ids. */
const maxAliasMillis = 5_000

/** Finds an execution by the id of its key under which it is not stored. It wakes an actor only while aliases are missing. */
const findByOtherId = Effect.fnUntraced(function*(node: Node, { executionId, workflow }: ExecutionName) {
  if (!hasHadEffect3(node.env) || !/^[\da-f]{32}$/.test(executionId)) return undefined
  const actorId = actorIdOf(workflow, executionId)
  const pointer = (yield* readActor(node, actorId)).found?.state.otherId
  const { isKnown, oldId } = pointer === undefined ? yield* aliasOf(node, actorId) : { isKnown: true, oldId: pointer }
  const deadline = node.env.tasks.now() + maxAliasMillis
  const otherId = isKnown ? oldId : yield* Effect.catchDefect(
    Effect.map(
      new Client(node, actorId).ask(new Look(), { isOver: () => node.env.tasks.now() >= deadline }),
      ({ movedTo }) => movedTo
    ),
    (error) =>
      Effect.fail(conflict(
        `this may be the new id of an execution of Effect 3. Give its idempotency key, or try again: ${briefOf(error)}`
      ))
  )
  return otherId === undefined ? undefined : yield* findStored(node, nameIn(otherId))
})

const findByIdOrKey = Effect.fnUntraced(function*(node: Node, name: ExecutionName) {
  return (yield* findStored(node, name)) ?? (yield* findByKey(node, name.workflow, name.executionId)) ??
    (yield* findByOtherId(node, name))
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
  call(target, request, "ask", eachAttempt) as Effect.Effect<Success<Q>, Refused | OutcomeUnknown | StepFailed>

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
