/** The origin of the calls that a worker makes to actors. Their keys are the same in each attempt at an item. */
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import type { Target } from "../../../actors/internal/calls/calls.js"
import type { Epoch } from "../../../actors/internal/partition/Epoch.js"
import { Misuse } from "../../../actors/internal/runtime/Holds.js"
import { Origin, type RunningJob } from "../../../actors/internal/step/Origin.js"
import type { Lease } from "./declaration.js"

/** Ends an attempt without a result, because a call was refused. The worker takes the next item. */
export class ItemHeld extends Data.TaggedError("ItemHeld")<{ readonly message: string }> {}

/** The refusal that no release can correct. Its item is given up. */
export class FormerCalls extends Misuse {}

const formerCalls =
  "a worker has had it under Synod 0.9.0, and the calls of actors that it made then cannot be recognized. In a retry, " +
  "each that had no key takes effect again. Discard it, or undo the effects of those calls and then retry it"

export const originOfItem = (queue: Target, { isFormer, key, position, row = key }: Lease): Origin => {
  const { key: actorKey, node: { env }, partition } = queue
  const job: RunningJob = {
    // the keys last as long as this row
    work: () => ({ partition, actor: row }),
    // the lease is durable, and a queue sends nothing that these calls could overtake
    gate: () => Effect.void,
    around: (call, _, { key, once }) => {
      if (isFormer !== true || (once ?? key) === undefined) return call
      return Effect.die(origin.misuse ??= new FormerCalls({ message: formerCalls }))
    }
  }
  // a worker may run at a node that only calls, and only the calls of steps need more of a partition
  const epoch = { env, partition } as Epoch
  const origin: Origin = new Origin(epoch, actorKey, () => ({ name: `${actorKey}/${row}/${position}` }), undefined, job)
  return origin
}
