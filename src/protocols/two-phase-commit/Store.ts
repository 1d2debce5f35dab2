/**
 * A transactional key-value store as a pure value. It locks all keys of a transaction, including those that are only
 * read, from prepare until the decision.
 *
 * Guarantee: if all participants are of this kind, transactions are strictly serializable, because each locks
 * everything before its first lock is released. For this reason a read-only transaction also promises.
 * Non-goals: breaking deadlocks. A vote that comes too late is an abort.
 * Source: strict two-phase locking; Bernstein, Hadzilacos and Goodman, 1987, 3.
 *
 * @since 0.1.0
 */
import { PersistentMap } from "../../core/PersistentMap.js"
import type { Decision } from "./Durable.js"
import { set, without } from "./Durable.js"
import type { TxId } from "./TxId.js"

/**
 * - `Expect`: refuses the transaction if the value is another one. `undefined` expects an absent key.
 * - `Add`: adds to a whole number, or to 0 if the key is absent. Refuses the transaction if the sum is less than
 *   `least`.
 *
 * @since 0.1.0
 * @category models
 */
export type Operation =
  | { readonly _tag: "Put"; readonly key: string; readonly value: string }
  | { readonly _tag: "Delete"; readonly key: string }
  | { readonly _tag: "Expect"; readonly key: string; readonly value: string | undefined }
  | { readonly _tag: "Add"; readonly key: string; readonly amount: number; readonly least?: number | undefined }

/**
 * The writes of a transaction. `undefined` deletes a key. All keys are locked, also those that are not written.
 *
 * @since 0.1.0
 * @category models
 */
export type Writes = ReadonlyArray<readonly [key: string, value: string | undefined]>

/**
 * @since 0.1.0
 * @category models
 */
export type Record =
  | { readonly _tag: "Held"; readonly transaction: TxId; readonly writes: Writes }
  | { readonly _tag: "Released"; readonly transaction: TxId; readonly decision: Decision }

/**
 * @since 0.1.0
 * @category models
 */
export interface Store {
  readonly values: PersistentMap<string>
  readonly held: ReadonlyMap<TxId, Writes>
  readonly locks: ReadonlyMap<string, TxId>
}

/**
 * @since 0.1.0
 * @category constants
 */
export const empty: Store = { values: PersistentMap.empty(), held: new Map(), locks: new Map() }

/**
 * Returns the writes of these operations in order, or the reason why they are refused.
 *
 * @since 0.1.0
 * @category semantics
 */
export const evaluate = ({ values }: Store, operations: ReadonlyArray<Operation>): Writes | string => {
  const writes = new Map<string, string | undefined>()
  const read = (key: string): string | undefined => writes.has(key) ? writes.get(key) : values.get(key)
  for (const operation of operations) {
    const { key } = operation
    const before = read(key)
    switch (operation._tag) {
      case "Put":
        writes.set(key, operation.value)
        break
      case "Delete":
        writes.set(key, undefined)
        break
      case "Expect":
        if (before !== operation.value) return `${key} is ${before ?? "absent"}, not ${operation.value ?? "absent"}`
        writes.set(key, before)
        break
      case "Add": {
        const sum = Number(before ?? 0) + operation.amount
        if (!Number.isSafeInteger(sum)) return `${key} would not be a whole number`
        if (operation.least !== undefined && sum < operation.least) return `${key} would be ${sum}`
        writes.set(key, String(sum))
      }
    }
  }
  return [...writes]
}

/**
 * Returns another transaction that has locked one of these keys, or `undefined` if none has.
 *
 * @since 0.1.0
 * @category semantics
 */
export const holder = (
  { locks }: Store,
  transaction: TxId,
  operations: ReadonlyArray<Operation>
): TxId | undefined => {
  for (const { key } of operations) {
    const by = locks.get(key)
    if (by !== undefined && by !== transaction) return by
  }
  return undefined
}

/**
 * Applies a record. `Held` locks the keys of a transaction, and `Released` unlocks them and carries out the decision.
 *
 * @since 0.1.0
 * @category folding
 */
export const fold = (store: Store, record: Record): Store => {
  const { transaction } = record
  let { locks } = store
  if (record._tag === "Held") {
    for (const [key] of record.writes) locks = set(locks, key, transaction)
    return { values: store.values, held: set(store.held, transaction, record.writes), locks }
  }
  const writes = store.held.get(transaction)
  if (writes === undefined) return store
  const values = PersistentMap.draft(store.values)
  for (const [key, value] of writes) {
    locks = without(locks, key)
    if (record.decision === "abort") continue
    if (value === undefined) values.delete(key)
    else values.set(key, value)
  }
  return { values: values.finish(), held: without(store.held, transaction), locks }
}
