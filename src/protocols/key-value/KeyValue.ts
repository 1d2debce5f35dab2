/**
 * The key-value state machine, from strings to strings. The demo, `synod node`, the simulator and the benchmarks
 * replicate it.
 *
 * @since 0.1.0
 */
import { PersistentMap } from "../../core/PersistentMap.js"
import { inJson } from "../replication/JsonImage.js"
import type { StateMachine } from "../replication/Types.js"
import type { Counting, Details, Packers, Table } from "./Entries.js"
import { CountingDraft, CountingStore, ledgerOf } from "./Entries.js"
import type { Leased, LeaseRequest } from "./Leases.js"
import { lease } from "./Leases.js"
import type { Transacted, Transaction } from "./Transaction.js"
import { transact } from "./Transaction.js"

/**
 * @since 0.1.0
 * @category models
 */
export type Command =
  | { readonly _tag: "Put"; readonly key: string; readonly value: string }
  | { readonly _tag: "Delete"; readonly key: string }
  /** Writes `to` if the value is `from`. `undefined` means an absent key. */
  | { readonly _tag: "CompareAndSet"; readonly key: string; readonly from: string | undefined; readonly to: string }
  /** `key` is the first key that the transaction names. */
  | ({ readonly _tag: "Transact"; readonly key: string } & Transaction)
  /** `key` is empty. */
  | { readonly _tag: "Lease"; readonly key: string; readonly request: LeaseRequest }

/**
 * Whether a command changed the key, and the value that a comparison found. Only comparisons return a value, so that a
 * put does not carry the old one.
 *
 * @since 0.1.0
 * @category models
 */
export interface Result {
  readonly previous: string | undefined
  readonly applied: boolean
  /** Of a transaction: its result, or why it was not executed. */
  readonly transacted?: Transacted | "TooLarge" | "LeaseNotFound" | undefined
  /** Of a request for a lease. */
  readonly leased?: Leased | "LeaseNotFound" | undefined
}

/**
 * @since 0.1.0
 * @category models
 */
export type Store = PersistentMap<string>

/**
 * The empty store.
 *
 * @since 0.1.0
 * @category constructors
 */
export const initial: Store = PersistentMap.empty()

const done: Result = { previous: undefined, applied: true }
const nothing: Result = { previous: undefined, applied: false }

/**
 * Executes one command. Returns the next store, and the result. A comparison that fails is a result, not an error.
 * `revision` is the number of the command, and defaults to 1.
 *
 * @since 0.1.0
 * @category semantics
 */
export const apply = (store: Store, command: Command, revision = 1): readonly [Store, Result] => {
  const [after, [result]] = applyAll(store, [command], revision)
  return [after, result!] // one result for each command
}

/**
 * Executes several commands in order. `revision` is the number of the first one. Stores that nobody uses between calls
 * can be changed in place, if these calls have the same `series` (`PersistentMap.draft`).
 *
 * @since 0.1.0
 * @category semantics
 */
export const applyAll = (
  store: Store,
  commands: ReadonlyArray<Command>,
  revision = 1,
  series?: object,
  packers?: Packers
): readonly [Store, ReadonlyArray<Result>] => {
  const results: Array<Result> = []
  let counting = store
  if (!(store instanceof CountingStore)) {
    const draft = PersistentMap.draft(store, series).packedBy(packers?.values)
    for (const command of commands) {
      const result = execute(draft, command)
      if (result === undefined) break
      results.push(result)
    }
    counting = draft.finish()
    if (results.length === commands.length) return [counting, results]
  }
  const draft = new CountingDraft(counting, revision + results.length, series, packers)
  for (let i = results.length; i < commands.length; i++) results.push(count(draft, commands[i]!, revision + i))
  return [draft.finish(), results]
}

/**
 * Executes a command on a store that does not count, and changes the store. Returns `undefined` if the store has to
 * count for it.
 *
 * @since 0.2.0
 * @category semantics
 */
export const execute = (store: Table<string>, command: Command): Result | undefined => {
  switch (command._tag) {
    case "Put":
      store.set(command.key, command.value)
      return done
    case "Delete":
      return store.delete(command.key) ? done : nothing
    case "CompareAndSet": {
      const previous = store.get(command.key)
      if (previous !== command.from) return { previous, applied: false }
      store.set(command.key, command.to)
      return { previous, applied: true }
    }
    default:
      return undefined
  }
}

/**
 * Executes a command on a store that counts, and changes the store. `revision` is the number of the command.
 *
 * @since 0.2.0
 * @category semantics
 */
export const count = (store: Counting, command: Command, revision: number): Result => {
  switch (command._tag) {
    case "Put":
      store.put(command.key, command.value, revision)
      return done
    case "Delete":
      return store.delete(command.key) ? done : nothing
    case "CompareAndSet": {
      const previous = store.get(command.key)
      if (previous !== command.from) return { previous, applied: false }
      store.put(command.key, command.to, revision)
      return { previous, applied: true }
    }
    case "Transact": {
      const transacted = transact(store, command, revision)
      const applied = typeof transacted !== "string" &&
        transacted.results.some((one) => one._tag === "Put" || (one._tag === "Delete" && one.existed))
      return { previous: undefined, applied, transacted }
    }
    case "Lease": {
      const leased = lease(store, command.request, revision)
      return { previous: undefined, applied: leased !== "LeaseNotFound" && leased.ended.length > 0, leased }
    }
  }
}

type Entries<A> = ReadonlyArray<readonly [string, A]>

type Saved = Entries<string> | {
  readonly values: Entries<string>
  readonly details: Entries<Details>
  readonly leases: Entries<{ readonly ttl: number; readonly renewals: number; readonly keys: Entries<true> }>
  readonly begun: number
}

/**
 * The state machine for Raft in the simulator.
 *
 * @since 0.1.0
 * @category constructors
 */
export const machine: StateMachine<Store, Command, Result> = inJson({
  initial,
  apply,
  save: (store) => {
    const ledger = ledgerOf(store)
    return ledger === undefined ? store : { ...ledger, values: store }
  },
  restore: (saved: Saved) =>
    "begun" in saved
      ? new CountingStore(PersistentMap.from(saved.values), {
        begun: saved.begun,
        details: PersistentMap.from(saved.details),
        leases: PersistentMap.from(
          saved.leases.map(([id, lease]) => [id, { ...lease, keys: PersistentMap.from(lease.keys) }])
        )
      })
      : PersistentMap.from(saved)
})
