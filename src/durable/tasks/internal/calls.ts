/** Finds the shard of a task, and reaches it by a call or through the SQL inbox. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type { Tagged } from "../../../actor/internal/types.js"
import { call, type Mode, targetOf } from "../../actors/internal/calls/calls.js"
import { deliverWaiting } from "../../actors/internal/calls/deliverWaiting.js"
import { joinOr, mayOnlyRead } from "../../actors/internal/calls/openTransactions.js"
import { Refused } from "../../actors/internal/errors.js"
import { contentOf } from "../../actors/internal/keys/digest.js"
import { DurableActors, type Node } from "../../actors/internal/node.js"
import { typeOf } from "../../actors/internal/schemas/ActorType.js"
import { CurrentOrigin, type RunningJob } from "../../actors/internal/step/Origin.js"
import type { Definition, Of, Status } from "./declaration.js"
import { hasLane, type Keys, shardOf, shardOfKeys } from "./names.js"
import { addOf, type AddOptions, type Address, keysOf } from "./options.js"

/**
 * Only its shard can recognize an addition that a job repeats. So a task without keys is placed by the name of its content from
 * which the call gets its idempotency key. That name outlasts a change of the Schema.
 */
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
    return yield* call(shard, message, mode, undefined)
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
  if (mayOnlyRead(context)) {
    const { id } = targetOf(node, task.type, shardOfAdd(task, message))
    const row = { type: task.type, id, message: Effect.succeed(message), needsKey: true }
    return yield* joinOr(node.env, { ...row, title: `the addition of ${task.title}`, explicit: "addTask" }, Effect.void)
  }
  if (hasLane(message)) return void (yield* callInTurn(node, task, message, "execute"))
  const origin = Option.getOrUndefined(Context.getOption(context, CurrentOrigin))
  const job = origin?.isEnded === false ? origin.job : undefined
  const once = Effect.suspend(() => {
    const shard = targetOf(node, task.type, shardOfAdd(task, message, job))
    return call(shard, message, "execute", undefined, undefined, true)
  })
  if (job?.around === undefined) return void (yield* once)
  // an activity can name the content of a call only inside `around`
  yield* job.around(once, [typeOf(task.type.declared)], false)
})
