/**
 * Transactions over the keys of a store.
 *
 * @internal
 */
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import type { Command, Result, Store } from "../../../protocols/key-value/KeyValue.js"
import type { Transacted, Transaction } from "../../../protocols/key-value/Transaction.js"
import type { OutcomeUnknown, ProposeOptions, Replica } from "../../consensus/ReplicatedStateMachine.js"
import { Unavailable } from "../../consensus/ReplicatedStateMachine.js"
import { withoutClaims } from "./claimMarks.js"
import { firstKeyOf } from "./commandCodecs.js"

/** The lease has ended, or never existed. Nothing was executed. */
export class LeaseNotFound extends Data.TaggedError("LeaseNotFound")<{ readonly lease?: number | undefined }> {
  override get message(): string {
    return `lease ${this.lease} has ended or never existed; nothing was executed`
  }
}

const tooLarge = new Unavailable({
  reason: "TooLarge",
  detail: "the values that the transaction reads have more than 2 MiB together, or a lease would have over 4,096 keys"
})

export const transact = (
  replica: Pick<Replica<Store, Command, Result>, "propose">,
  transaction: Transaction,
  options?: ProposeOptions
): Effect.Effect<Transacted, Unavailable | OutcomeUnknown | LeaseNotFound> =>
  Effect.flatMap(
    replica.propose({ _tag: "Transact", key: firstKeyOf(transaction), ...withoutClaims(transaction) }, options),
    ({ transacted }): Effect.Effect<Transacted, Unavailable | LeaseNotFound> => {
      if (transacted === "TooLarge") return Effect.fail(tooLarge)
      if (transacted === "LeaseNotFound") return Effect.fail(new LeaseNotFound({ lease: leaseOf(transaction) }))
      return Effect.succeed(transacted!) // every transaction has a result
    }
  )

/** The lease that a transaction names first. */
const leaseOf = ({ failure = [], success = [] }: Transaction): number | undefined => {
  for (const one of [...success, ...failure]) if (one._tag === "Put" && one.lease !== undefined) return one.lease
  return undefined
}
