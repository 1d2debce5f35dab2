/** Finds the shard of a task, and reaches it by a call or through the SQL inbox. */
import * as Effect from "effect/Effect"
import type { Tagged } from "../../../actor/internal/types.js"
import { isOpen } from "../../../fibers/OpenTransactions.js"
import { call, type Mode, targetOf, tooLarge } from "../../actors/internal/calls/calls.js"
import { deliverWaiting } from "../../actors/internal/calls/deliverWaiting.js"
import type { JoinedRow } from "../../actors/internal/calls/Inbox.js"
import { joinOr, mayOnlyRead } from "../../actors/internal/calls/openTransactions.js"
import { Refused } from "../../actors/internal/errors.js"
import { contentOf } from "../../actors/internal/keys/digest.js"
import { DurableActors, type Node } from "../../actors/internal/node.js"
import { inTime } from "../../actors/internal/operations/overview.js"
import { assertListed } from "../../actors/internal/partition/Environment.js"
import { typeOf } from "../../actors/internal/schemas/ActorType.js"
import { type RunningJob, runningOrigin } from "../../actors/internal/step/Origin.js"
import type { Definition, Of, Status } from "./declaration.js"
import { hasLane, type Keys, laneOf, shardOf, shardOfKeys } from "./names.js"
import { addOf, type AddOptions, type Address, type Item, keysOf } from "./options.js"
import { lacksSerialKey, serialKeysOf } from "./serialKeys.js"

/** Places a task without keys by its content. A `job` names that as its idempotency key does, which outlasts a change of the Schema. */
export const shardOfAdd = ({ type: { declared } }: Definition, add: Of<"Add">, job?: RunningJob): string => {
  if (hasLane(add)) return shardOfKeys(add)
  const type = typeOf(declared)
  const message = type.write("message", add._tag, add)
  return shardOf(job?.contentOf(type, message) ?? contentOf(type, message, undefined))
}

/** Waits until the shard has handled the committed rows of the SQL inbox that have the lane of these keys. */
const awaitRows = (node: Node, { type }: Definition, keys: Keys) =>
  Effect.mapError(
    deliverWaiting(node, type.name, shardOfKeys(keys), { lane: laneOf(keys) }),
    ({ detail }) => new Refused({ reason: "Unreachable", detail })
  )

const callWithLane = (node: Node, { type }: Definition, message: Keys & Tagged, mode: Mode) =>
  Effect.flatMap(runningOrigin, (origin) => {
    const shard = targetOf(node, type, shardOfKeys(message))
    // a job may add other tasks in each attempt, and a handler is recognized by the positions of its calls
    const isOfJob = message.key !== "" && origin?.job !== undefined
    const target = isOfJob ? { ...shard, subject: JSON.stringify([message.serialKey, message.key]) } : shard
    return call(target, message, mode, undefined)
  })

/** Calls the shard of these keys after it has handled their committed rows of the SQL inbox. */
const askInTurn = (node: Node, task: Definition, message: Keys & Tagged) =>
  Effect.gen(function*() {
    assertListed(node.env, typeOf(task.type.declared))
    yield* awaitRows(node, task, message)
    return yield* callWithLane(node, task, message, "ask")
  })

const statusOf = (node: Node, task: Definition, keys: Keys) =>
  askInTurn(node, task, new task.messages.Describe(keys)) as Effect.Effect<Status, unknown> // its Schema has decoded it

const exists = ({ _tag }: Status): boolean => _tag !== "Unknown" && _tag !== "Succeeded" && _tag !== "Cancelled"

/** Call it when no task has these keys. It fails if they lack the serial key of a task that has this key. */
const checkMiss = Effect.fnUntraced(function*(node: Node, task: Definition, { key, serialKey: given }: Keys) {
  const { env, env: { settings, tasks } } = node
  if (given !== "" || tasks.mode.outside(env.store) === undefined) return
  const serialKeys = yield* Effect.mapError(
    inTime(serialKeysOf(env, task, key), settings.timeout),
    ({ message }) => new Refused({ reason: "Unreachable", detail: message })
  )
  for (const serialKey of serialKeys) {
    if (!exists(yield* statusOf(node, task, { key, serialKey }))) continue
    return yield* new Refused({ reason: "Unsupported", detail: lacksSerialKey(task, { key, serialKey }) })
  }
})

export const describe = Effect.fnUntraced(function*(task: Definition, address: Address) {
  const keys = keysOf(task, address)
  const node = yield* DurableActors
  const status = yield* statusOf(node, task, keys)
  if (status._tag === "Unknown") yield* checkMiss(node, task, keys)
  return status
})

export const cancel = Effect.fnUntraced(function*(task: Definition, address: Address) {
  const keys = keysOf(task, address)
  const node = yield* DurableActors
  const message = new task.messages.Cancel(keys)
  const mustJoin = mayOnlyRead(yield* Effect.context<never>())
  const isFound = mustJoin ? exists(yield* statusOf(node, task, keys)) : yield* askInTurn(node, task, message)
  if (!isFound) yield* checkMiss(node, task, keys)
  if (!mustJoin) return isFound

  const row = { type: task.type, rows: Effect.succeed([{ id: shardOfKeys(keys), lane: laneOf(keys), message }]) }
  yield* joinOr(node.env, { ...row, title: `the cancellation of ${task.title}`, explicit: "cancelTask" }, Effect.void)
  return isFound
})

/** Returns the messages that add these tasks. It throws if an option or a payload is invalid. */
export const addsOf = (task: Definition, items: Iterable<Item<unknown>>): ReadonlyArray<Of<"Add">> =>
  Array.from(items, ({ payload, ...options }) => addOf(task, payload, options))

/** Fails if an addition is too large. Returns the size of the largest. */
export const checkSizes = (task: Definition, adds: ReadonlyArray<Of<"Add">>, maxStepBytes: number) =>
  Effect.suspend((): Effect.Effect<number, Refused> => {
    const type = typeOf(task.type.declared)
    const most = Math.floor(maxStepBytes / 2)
    let largest = 0
    for (const add of adds) {
      const { length } = type.write("message", add._tag, add).bytes
      if (length > most) return tooLarge(add._tag, length, most, "bytes")
      largest = Math.max(largest, length)
    }
    return Effect.succeed(largest)
  })

export const rowsOf = (task: Definition, adds: ReadonlyArray<Of<"Add">>): ReadonlyArray<JoinedRow> =>
  adds.map((message) => ({ id: shardOfAdd(task, message), lane: hasLane(message) ? laneOf(message) : "", message }))

export const add = (task: Definition, payload: unknown, options: AddOptions) => addAll(task, [{ ...options, payload }])

export const addAll = Effect.fnUntraced(function*(task: Definition, items: Iterable<Item<unknown>>) {
  const adds = addsOf(task, items)
  const node = yield* DurableActors
  assertListed(node.env, typeOf(task.type.declared))
  const largest = yield* checkSizes(task, adds, node.env.settings.maxStepBytes)
  const context = yield* Effect.context<never>()
  const direct = addDirectly(node, task, adds, Math.min(maxCalls, Math.ceil(maxBytes / largest)))
  if (!isOpen(context) && !mayOnlyRead(context)) return yield* direct

  const joining = { type: task.type, rows: Effect.sync(() => rowsOf(task, adds)), needsKey: true }
  yield* joinOr(node.env, { ...joining, title: `the addition of ${task.title}`, explicit: "addTask" }, direct)
})

/** The most calls that one `addAll` has under way, and about the most bytes. They share their commits. */
const maxCalls = 256
const maxBytes = 8 * 2 ** 20

const addDirectly = Effect.fnUntraced(
  function*(node: Node, task: Definition, adds: ReadonlyArray<Of<"Add">>, atOnce: number) {
    const addOne = (add: Of<"Add">) =>
      hasLane(add) ? callWithLane(node, task, add, "execute") : addWithoutLane(node, task, add)
    // the calls of a handler are recognized by their positions, which concurrent ones would mix up
    const origin = yield* runningOrigin
    const isByPosition = origin !== undefined && (origin.isOfStep || origin.hasEarlierRules)
    const size = isByPosition ? 1 : Math.min(atOnce, Math.ceil(node.env.settings.maxCalls / 4))
    for (const [number, round] of roundsOf(adds).entries()) {
      for (let i = 0; i < round.length; i += size) {
        const some = round.slice(i, i + size)
        if (number === 0) yield* forAll(some.filter(hasLane), (add) => awaitRows(node, task, add))
        yield* forAll(some, addOne)
      }
    }
  }
)

/** A single call stays in its fiber, where the runtime knows who waits for it. */
const forAll = <A, E>(all: ReadonlyArray<A>, run: (one: A) => Effect.Effect<unknown, E>): Effect.Effect<unknown, E> =>
  all.length === 1 ? run(all[0]!) : Effect.forEach(all, run, { concurrency: "unbounded", discard: true })

/** Returns the first addition of each lane, then the second of each, and so on, because concurrent calls have no order. */
const roundsOf = (adds: ReadonlyArray<Of<"Add">>): ReadonlyArray<ReadonlyArray<Of<"Add">>> => {
  const rounds: Array<Array<Of<"Add">>> = []
  const counts = new Map<string, number>()
  for (const add of adds) {
    const lane = add.serialKey === "" ? `k${add.key}` : `s${add.serialKey}`
    const number = counts.get(lane) ?? 0
    if (hasLane(add)) counts.set(lane, number + 1)
    if (number === rounds.length) rounds.push([])
    rounds[number]!.push(add)
  }
  return rounds
}

/** Only a shard can tell that an attempt repeats an addition with another payload. So all additions of one piece of work go to one. */
const addWithoutLane = (node: Node, task: Definition, message: Of<"Add">) =>
  Effect.flatMap(runningOrigin, (origin) => {
    const job = origin?.job
    const once = Effect.suspend(() => {
      const id = origin === undefined || origin.hasEarlierRules
        ? shardOfAdd(task, message, job)
        : shardOf(origin.workName)
      return call(targetOf(node, task.type, id), message, "execute", undefined, undefined, true)
    })
    // an activity can name the content of a call only inside `around`
    return job?.around?.(once, [typeOf(task.type.declared)], false) ?? once
  })
