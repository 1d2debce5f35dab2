/** Gives the calls that a worker makes to actors their automatic keys. They are the same in each attempt at an item. */
import * as Effect from "effect/Effect"
import type { Target } from "../../../actors/internal/calls/calls.js"
import { contentOf } from "../../../actors/internal/keys/digest.js"
import type { Epoch } from "../../../actors/internal/partition/Epoch.js"
import { Origin, type RunningJob } from "../../../actors/internal/step/Origin.js"
import type { Lease } from "./declaration.js"

export const originOfItem = ({ key: actorKey, node: { env }, partition }: Target, item: Lease): Origin => {
  const { attempt, key, position, row = key } = item
  const job: RunningJob = {
    failures: attempt - 1,
    mayOmit: item.mayOmit,
    // the keys last as long as this row
    work: () => ({ partition, actor: row }),
    contentOf: (type, message) => contentOf(type, message, undefined),
    // the lease is durable, and a queue sends nothing that these calls could overtake
    gate: () => Effect.void
  }
  // a worker may run at a node that only calls, and only the calls of steps need more of a partition
  const epoch = { env, partition } as Epoch
  return new Origin(epoch, actorKey, () => ({ name: `${actorKey}/${row}/${position}` }), undefined, job)
}
