/** Finds the shard of a task, and reaches it by a call or through the SQL inbox. */
import * as Effect from "effect/Effect"
import type { Tagged } from "../../../actor/internal/types.js"
import { isOpen } from "../../../edition/OpenTransactions.js"
import { call, type Mode, targetOf } from "../../actors/internal/calls/calls.js"
import { deliverWaiting } from "../../actors/internal/calls/deliverWaiting.js"
import { joinOr, mayOnlyRead } from "../../actors/internal/calls/openTransactions.js"
import { Refused } from "../../actors/internal/errors.js"
import { contentOf } from "../../actors/internal/keys/digest.js"
import { DurableActors, type Node } from "../../actors/internal/node.js"
import { typeOf } from "../../actors/internal/schemas/ActorType.js"
import { type RunningJob, runningOrigin } from "../../actors/internal/step/Origin.js"
import type { Definition, Of, Status } from "./declaration.js"
import { hasLane, type Keys, shardOf, shardOfKeys } from "./names.js"
import { addOf, type AddOptions, type Address, keysOf } from "./options.js"

/** Places a task without keys by its content. A `job` names that as its idempotency key does, which outlasts a change of the Schema. */
export const shardOfAdd = ({ type: { declared } }: Definition, add: Of<"Add">, job?: RunningJob): string => {
  if (hasLane(add)) return shardOfKeys(add)
  const type = typeOf(declared)
  const message = type.write("message", add._tag, add)
  return shardOf(job?.contentOf(type, message) ?? contentOf(type, message, undefined))
}

/** Calls the shard of these keys after it has handled its committed rows of the SQL inbox. */
export const callInTurn = (node: Node, { type }: Definition, message: Keys & Tagged, mode: Mode) =>
  Effect.gen(function*() {
    const shard = targetOf(node, type, shardOfKeys(message))
    yield* Effect.mapError(
      deliverWaiting(node, type.name, shard.id),
      ({ detail }) => new Refused({ reason: "Unreachable", detail })
    )
    // a job may add other tasks in each attempt, and a handler is recognized by the positions of its calls
    const isOfJob = message.key !== "" && (yield* runningOrigin)?.job !== undefined
    const target = isOfJob ? { ...shard, subject: JSON.stringify([message.serialKey, message.key]) } : shard
    return yield* call(target, message, mode, undefined)
  })

export const cancel = Effect.fnUntraced(function*(task: Definition, address: Address) {
  const keys = keysOf(task, address)
  const node = yield* DurableActors
  const message = new task.messages.Cancel(keys)
  if (!mayOnlyRead(yield* Effect.context<never>())) return yield* callInTurn(node, task, message, "ask")

  const { _tag } = (yield* callInTurn(node, task, new task.messages.Describe(keys), "ask")) as Status // its Schema has decoded it
  const row = { type: task.type, id: shardOfKeys(keys), message: Effect.succeed(message) }
  yield* joinOr(node.env, { ...row, title: `the cancellation of ${task.title}`, explicit: "cancelTask" }, Effect.void)
  return _tag !== "Unknown" && _tag !== "Succeeded" && _tag !== "Cancelled"
})

export const add = Effect.fnUntraced(function*(task: Definition, payload: unknown, options: AddOptions) {
  const message = addOf(task, payload, options)
  const node = yield* DurableActors
  const context = yield* Effect.context<never>()
  const direct = hasLane(message) ? callInTurn(node, task, message, "execute") : addWithoutLane(node, task, message)
  if (!isOpen(context) && !mayOnlyRead(context)) return yield* Effect.asVoid(direct)

  const { id } = targetOf(node, task.type, shardOfAdd(task, message))
  const row = { type: task.type, id, message: Effect.succeed(message), needsKey: true }
  yield* joinOr(node.env, { ...row, title: `the addition of ${task.title}`, explicit: "addTask" }, direct)
})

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
