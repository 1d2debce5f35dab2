/** Finds the shard of a task, and reaches it by a call or through the SQL inbox. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type { Tagged } from "../../../actor/internal/types.js"
import { isOpen } from "../../../edition/OpenTransactions.js"
import { call, type Mode, targetOf } from "../../actors/internal/calls/calls.js"
import { deliverWaiting } from "../../actors/internal/calls/deliverWaiting.js"
import { inboxOf } from "../../actors/internal/calls/Inbox.js"
import { Refused } from "../../actors/internal/errors.js"
import { contentOf } from "../../actors/internal/keys/digest.js"
import { DurableActors, type Node } from "../../actors/internal/node.js"
import { typeOf } from "../../actors/internal/schemas/ActorType.js"
import { CurrentOrigin, type RunningJob } from "../../actors/internal/step/Origin.js"
import type { Definition, Of } from "./declaration.js"
import { hasLane, type Keys, shardOf, shardOfKeys } from "./names.js"
import { addOf, type AddOptions } from "./options.js"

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

export const add = Effect.fnUntraced(function*(task: Definition, payload: unknown, options: AddOptions) {
  const message = addOf(task, payload, options)
  const node = yield* DurableActors
  const context = yield* Effect.context<never>()
  const inbox = isOpen(context) ? inboxOf(node.env) : undefined
  if (inbox !== undefined) {
    const { id } = targetOf(node, task.type, shardOfAdd(task, message))
    if (yield* inbox.join(node.env, task.type, id, Effect.succeed(message))) return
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
