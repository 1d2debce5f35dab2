/** Gives the calls that a worker makes to actors their automatic keys. They are the same in each attempt at an item. */
import * as Effect from "effect/Effect"
import { withFiber } from "../../../../actor/internal/fiber.js"
import type { Target } from "../../../actors/internal/calls/calls.js"
import { mayOnlyRead } from "../../../actors/internal/calls/openTransactions.js"
import { Refused } from "../../../actors/internal/errors.js"
import { contentOf } from "../../../actors/internal/keys/digest.js"
import type { Epoch } from "../../../actors/internal/partition/Epoch.js"
import type { FirstCallee } from "../../../actors/internal/rows/callRecords.js"
import { withCallee } from "../../../actors/internal/step/FirstCallees.js"
import { Origin, type RunningJob } from "../../../actors/internal/step/Origin.js"
import { ask } from "./calls.js"
import { type Lease, NoteCallee } from "./declaration.js"

export const originOfItem = (queue: Target, item: Lease): Origin => {
  const { key: actorKey, node: { env }, partition } = queue
  const { attempt, key, position, row = key } = item
  let stored = item.firstCallees

  const store = (callee: FirstCallee, timeout: number) =>
    withFiber((fiber) => {
      // a call inside a SQL transaction changes nothing, and the queue would refuse a change too
      if (position === undefined || mayOnlyRead(fiber.context)) return Effect.void
      return Effect.mapBoth(ask(queue, new NoteCallee({ key, position, callee }), { timeout }), {
        onSuccess: () => {
          stored = withCallee(stored, callee)
        },
        onFailure: ({ message }) => new Refused({ reason: "Unreachable", detail: `the queue of the item: ${message}` })
      })
    })

  const job: RunningJob = {
    failures: attempt - 1,
    mayOmit: item.mayOmit,
    // the keys last as long as this row
    work: () => ({ partition, actor: row }),
    contentOf: (type, message) => contentOf(type, message, undefined),
    firstCallees: () => stored,
    // the lease is durable, and a queue sends nothing that these calls could overtake
    gate: (_callee, deadline, _isByContent, first) => {
      if (first === undefined || withCallee(stored, first) === stored) return Effect.void
      return store(first, Math.max(1, deadline - env.tasks.now()))
    }
  }
  // a worker may run at a node that only calls, and only the calls of steps need more of a partition
  const epoch = { env, partition } as Epoch
  return new Origin(epoch, actorKey, () => ({ name: `${actorKey}/${row}/${position}` }), undefined, job)
}
