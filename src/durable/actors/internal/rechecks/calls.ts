/** The calls to the owners that keep the rechecks and the admissions. */
import * as Effect from "effect/Effect"
import { hash } from "node:crypto"
import type { OutcomeUnknown } from "../../../../services/consensus/ReplicatedStateMachine.js"
import type { Target } from "../calls/calls.js"
import { Refused } from "../errors.js"
import type { Node } from "../node.js"
import * as records from "../rows/records.js"
import { actorKey, hashed, partitionOf } from "../rows/rowKeys.js"
import { runningOrigin } from "../step/Origin.js"
import { pollMillis } from "./Ring.js"

/** Every store has this partition. */
export const partition = 0

export type News = Extract<records.Outcome, { readonly _tag: "Rechecks" }>

/** The name of an actor in a recheck. A hash bounds its size, and a collision only causes a needless check. */
export const digestOf = (type: string, id: string): string => hashed(actorKey(type, id))

const inStep =
  "a handler cannot call ActorGateway.recheck, because its step is not committed yet, and gateways would " +
  "find the old rights. Call it from a job that the handler starts"

export const recheck = Effect.fnUntraced(function*(node: Node, type: string, id: string) {
  const { env } = node
  if (typeof id !== "string") throw new TypeError(`the id of ${type} must be a string, got ${typeof id}`)
  const origin = yield* runningOrigin
  if (origin?.isOfStep === true) throw new Error(inStep)
  const caller = env.tasks.mode.outside(node.caller)
  if (caller === undefined) return
  const body = records.body.encode({ _tag: "Recheck", actor: digestOf(type, id) })
  const { timeout } = env.settings
  // in this order, because the streams that pass the recheck renew their admissions
  const ended = yield* Effect.exit(caller.call({ ...admissionOf(node, actorKey(type, id)), timeout }))
  yield* caller.call({ partition, body, timeout })
  yield* ended
})

/** Waits for the rechecks after those that a gateway has `known`. */
export const awaitRechecks = (
  { caller, env: { settings } }: Node,
  gateway: string,
  known: News | undefined
): Effect.Effect<News, Refused | OutcomeUnknown> => {
  const body = records.body.encode({ _tag: "AwaitRechecks", gateway, ring: known?.ring, after: known?.last ?? 0 })
  const outcome = caller.call({ partition, body, timeout: pollMillis + 3 * settings.lostAfter })
  return Effect.map(outcome, (news) => news as News) // such a poll has no other outcome
}

/**
 * Returns the number after which a user may read, and keeps it for `millis`. For a user without an admission that is `last`.
 */
export const admit = (target: Target, user: string, last: number, millis: number): Effect.Effect<number, Refused> => {
  const { caller, env } = target.node
  const call = admissionOf(target.node, target.key, user, last, millis)
  return Effect.mapBoth(caller.call({ ...call, timeout: pollMillis + 3 * env.settings.lostAfter }), {
    onSuccess: (outcome) => outcome._tag === "Events" ? outcome.after : last,
    onFailure: (error) =>
      error._tag === "Refused" ? error : new Refused({ reason: "Unreachable", detail: error.message })
  })
}

/** Ends the admission of a user, so that a later one does not open the time in between. If that fails, it still expires. */
export const dismiss = ({ key, node }: Target, user: string): Effect.Effect<void> =>
  Effect.ignore(node.caller.call({ ...admissionOf(node, key, user), timeout: 3 * node.env.settings.lostAfter }))

const admissionOf = ({ env }: Node, key: string, user?: string, last?: number, millis = 0) => {
  const nameOf = (...parts: ReadonlyArray<string>) => hash("sha256", JSON.stringify(parts), "base64url")
  const names = { actor: nameOf(key), user: user === undefined ? undefined : nameOf(key, user) }
  return {
    partition: partitionOf(key, env.store.partitions),
    body: records.body.encode({ _tag: "Admission", ...names, last, millis })
  }
}
