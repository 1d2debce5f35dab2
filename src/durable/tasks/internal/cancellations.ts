/**
 * Keeps a task from running after a cancellation that has committed in the SQL inbox. The polls of the inbox may come too late,
 * so an attempt has the rows of its lane delivered before it begins, and `SqlInbox.once` looks again in its transaction.
 */
import * as Effect from "effect/Effect"
import { clampedMillis } from "../../../fibers/clamping.js"
import * as Durations from "../../../time/Durations.js"
import type { Target } from "../../actors/internal/calls/calls.js"
import { briefMillis, deliverWaiting } from "../../actors/internal/calls/deliverWaiting.js"
import type { Inbox } from "../../actors/internal/calls/Inbox.js"
import type { OperationRefused } from "../../actors/internal/errors.js"
import type { Attempt } from "../../actors/internal/jobs/Attempt.js"
import { Parked } from "../../actors/internal/jobs/attempts.js"
import type { Definition } from "./declaration.js"
import { awaitingRows } from "./memory.js"
import { type Keys, laneOf } from "./names.js"

/**
 * For each attempt that a row can cancel, a read for an open transaction. It gives true if the table has that row. Otherwise it
 * waits until the shard has handled the rows that have left the table.
 */
export const cancellations = new WeakMap<Attempt, (isNested: boolean) => Effect.Effect<boolean, OperationRefused>>()

/** Waits until the shard has handled the committed rows of a lane. If the inbox cannot be read, the attempt ends without a failure. */
export const takeRows = (
  { messages, settings }: Definition,
  inbox: Inbox,
  { id, node, node: { env }, type }: Target,
  attempt: Attempt,
  { key, serialKey }: Keys
): Effect.Effect<void, Parked> => {
  const lane = laneOf({ key, serialKey })
  const isCancelled = Effect.fnUntraced(function*(isNested: boolean) {
    const cancel = type.write("message", messages.Cancel._tag, new messages.Cancel({ key, serialKey }))
    const peeked = yield* inbox.peek(env, { type: type.name, id, lane }, { only: cancel, isOfHost: !isNested })
    if (peeked !== "some") yield* deliverWaiting(node, type.name, id, { lane, peeked })
    return peeked === "some"
  })
  cancellations.set(attempt, isCancelled)

  // the timeout of the attempt would count as a failure
  const timeout = Math.min(env.settings.timeout, clampedMillis(settings.timeout ?? env.settings.jobTimeout) / 2)
  const delivery = Effect.acquireUseRelease(
    Effect.sync(() => awaitingRows.add(attempt.job)),
    () => deliverWaiting(node, type.name, id, { lane, timeout }),
    () => Effect.sync(() => awaitingRows.delete(attempt.job))
  )
  return Effect.mapError(
    delivery,
    ({ detail }) => new Parked({ message: detail, obstacle: detail, until: Durations.sleep(briefMillis) })
  )
}
