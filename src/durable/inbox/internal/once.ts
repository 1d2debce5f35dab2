/** `SqlInbox.once`. */
import { SqlClient } from "@effect/sql/SqlClient"
import * as Effect from "effect/Effect"
import { withFiber } from "../../../actor/internal/fiber.js"
import { inboxOf } from "../../actors/internal/calls/Inbox.js"
import { cached } from "../../actors/internal/schemas/manifests.js"
import { assertName } from "../../actors/internal/step/messages.js"
import { inSchemaOf } from "./behavior.js"
import { exactlyOnceOn } from "./receipts.js"
import { type Isolation, isolationLevels, type ReceiptTable, receiptTableOf } from "./ReceiptTable.js"
import { type Running, runningIn } from "./work.js"

/** The names that each attempt has used. */
const used = new WeakMap<object, Set<string>>()
const maxUsed = 1_000

/** A loop that gives all its changes one name makes only the first. A retry within the attempt looks the same, so this only warns. */
const noteUse = ({ attempt, env }: Running, name: string): void => {
  const names = cached(used, attempt, () => new Set())
  if (names.has(name)) {
    env.tasks.warn(
      "name of a receipt",
      `SqlInbox.once has skipped ${JSON.stringify(name)}, which this attempt has committed before. ` +
        "If that is another change, as in a loop, give it another name"
    )
  }
  if (names.size < maxUsed) names.add(name)
}

/** Returns `once` for a table of receipts. */
export const onceOn = <T>(receipts: Effect.Effect<ReceiptTable, never, T>) =>
<A, E, R>(
  name: string,
  change: Effect.Effect<A, E, R>,
  options?: { readonly isolation?: Isolation | undefined }
): Effect.Effect<void, E, R | T> =>
  withFiber((fiber): Effect.Effect<void, E, R | T> => {
    assertName("the name of a change", name)
    const isolation = options?.isolation
    if (isolation !== undefined && !isolationLevels.includes(isolation)) {
      throw new RangeError(
        `isolation must be one of ${JSON.stringify(isolationLevels)}, not ${JSON.stringify(isolation)}`
      )
    }
    const running = runningIn(fiber)
    if (running === undefined) {
      throw new Error("SqlInbox.once works only in a job, an activity, a compensation or the worker of a queue")
    }
    if (inboxOf(running.env) === undefined) {
      throw new Error("SqlInbox.once needs SqlInbox.actor() in the list of the node, which deletes its receipts")
    }
    if (running.isCompensation === true && used.get(running.attempt)?.has(name) === true) {
      throw new Error(
        `the compensations of this execution have used SqlInbox.once(${
          JSON.stringify(name)
        }) before. Give each change its own name`
      )
    }
    return receipts.pipe(
      Effect.flatMap((table) =>
        inSchemaOf(running.env, exactlyOnceOn(table, running, name, Effect.as(change, ""), isolation))
      ),
      Effect.map(() => noteUse(running, name))
    )
  })

export const once = onceOn(Effect.map(SqlClient, receiptTableOf))
