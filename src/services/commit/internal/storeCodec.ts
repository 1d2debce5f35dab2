/**
 * The disk format of the transactional store, and the wire format of its operations.
 *
 * @internal
 */
import { combine, persistentMap } from "../../../network/Codec.js"
import { constant, list, map, number, optional, pair, string, unionAfter } from "../../../network/codec/combinators.js"
import type { Operation, Record, Store } from "../../../protocols/two-phase-commit/Store.js"
import { empty, fold } from "../../../protocols/two-phase-commit/Store.js"
import { transaction } from "./codec.js"

/** The operations of a transaction on a store. */
export const operationsCodec = list(unionAfter<Operation, "key">("operation", ["key", string], {
  Put: [0, { value: string }],
  Delete: [1, {}],
  Expect: [2, { value: optional(string) }],
  Add: [3, { amount: number, least: optional(number) }]
}))

const writes = list(pair(string, optional(string)))

/** The records of the journal. */
export const recordCodec = unionAfter<Record, "transaction">("record", ["transaction", transaction], {
  Held: [0, { writes }],
  Released: {
    any: [
      [1, { decision: constant("commit") }, ({ decision }) => decision === "commit"],
      [2, { decision: constant("abort") }]
    ]
  }
})

/** The content of a checkpoint: the values, and what transactions hold. The locks follow from these. */
export const storeCodec = combine<Store, readonly [Store["values"], Store["held"]]>(
  [persistentMap(string), map(transaction, writes)],
  ({ held, values }) => [values, held],
  (values, held) => {
    let store: Store = { ...empty, values }
    for (const [transaction, writes] of held) store = fold(store, { _tag: "Held", transaction, writes })
    return store
  }
)
