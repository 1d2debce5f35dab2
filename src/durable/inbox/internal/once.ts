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
import { runningIn } from "./work.js"

/** How often each attempt has used each name. A use that has failed does not count. */
const uses = new WeakMap<object, Map<string, number>>()

const repeatedName = (name: string): Error =>
  new Error(
    `SqlInbox.once(${
      JSON.stringify(name)
    }) is used twice by one attempt, or by the compensations of one execution, so ` +
      "its second change has not run. Give each change its own name, as by adding the element of a loop. Put a retry " +
      "directly around SqlInbox.once"
  )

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

    const counts = cached(uses, running.attempt, () => new Map())
    const count = (step: number) => counts.set(name, (counts.get(name) ?? 0) + step)
    count(1)
    return receipts.pipe(
      Effect.flatMap((table) =>
        inSchemaOf(running.env, exactlyOnceOn(table, running, name, Effect.as(change, ""), isolation))
      ),
      Effect.tapError(() => Effect.sync(() => count(-1))),
      // only the receipt tells whether an earlier use has committed, because a transaction around it may have rolled back
      Effect.flatMap(({ isSkipped }) =>
        isSkipped && counts.get(name)! > 1 ? Effect.die(repeatedName(name)) : Effect.void
      )
    )
  })

export const once = onceOn(Effect.map(SqlClient, receiptTableOf))
