/**
 * Histories of whole transactions on registers or lists. Strict serializability is the linearizability of one object,
 * the database. Keys that no transaction connects, directly or indirectly, form separate partitions.
 */
import type { History } from "../History.js"
import { ImportError } from "../importers/Source.js"
import type { ListOperation, ListTransaction } from "../ListAppend.js"
import type { Specification, Value } from "../Specification.js"
import type { ReadOrWrite, Step, TransactionInput, Transactions } from "../Transactions.js"
import { isList } from "./steps.js"
import { same, valueKey } from "./values.js"

export type TransactionHistory = History<TransactionInput, Value>

const outcomes = { ok: "committed", fail: "aborted", unknown: "unknown" } as const

/** Converts transactions on registers. Reads without a known result are left out. */
export const overRegisters = (
  { operations }: TransactionHistory,
  lines: ReadonlyArray<number>,
  initial: Value
): Transactions | ImportError => {
  const wrong = operations.find(({ input }) => input.steps.some((step) => step.kind === "append" || isList(step.value)))
  if (wrong !== undefined) {
    return new ImportError(lines[wrong.call] ?? 1, "reads and writes of registers (or the model list-append)", "a list")
  }
  const transactions = operations.map(({ id, input, outcome, process }) => ({
    id,
    session: process,
    outcome: outcomes[outcome],
    accesses: input.steps.flatMap(accessOf)
  }))
  return { initial, transactions }
}

const accessOf = ({ key, kind, value }: Step): ReadonlyArray<ReadOrWrite> =>
  kind === "append" || value === undefined || isList(value) ? [] : [{ kind, key, value }]

/** Converts transactions on lists. Lists start empty, so a read of null is a read of the empty list. */
export const overLists = (
  { operations }: TransactionHistory,
  lines: ReadonlyArray<number>
): ReadonlyArray<ListTransaction> | ImportError => {
  const wrong = operations.find(({ input }) =>
    input.steps.some(({ kind, value }) =>
      kind === "write" || (kind === "read" && value !== undefined && value !== null && !isList(value))
    )
  )
  if (wrong !== undefined) {
    return new ImportError(lines[wrong.call] ?? 1, "appends, and reads of lists (or the model kv)", "a register")
  }
  return operations.map((operation): ListTransaction => ({
    process: operation.process,
    outcome: outcomes[operation.outcome],
    operations: operation.input.steps.flatMap(listOperationOf),
    call: operation.call,
    return: operation.outcome === "ok" ? operation.return : Number.POSITIVE_INFINITY
  }))
}

const listOperationOf = ({ key, kind, value }: Step): ReadonlyArray<ListOperation> => {
  if (kind === "read") return [{ kind, key, values: isList(value) ? value : value === null ? [] : undefined }]
  return kind === "append" ? [{ kind, key, value }] : []
}

/** The keys whose value differs from the initial value. */
type Database = ReadonlyMap<string, Value>

type Accesses = ReadonlyArray<ReadOrWrite>

/** Returns the transactions as operations of one object in real time, and the specification of this object. */
export const asObject = (
  history: TransactionHistory,
  { initial, transactions }: Transactions
): readonly [Specification<Database, Accesses, Value>, History<Accesses, Value>] => {
  const partitionOf = joined(transactions.map(({ accesses }) => accesses.map(({ key }) => key)))
  const operations = history.operations.map((operation) => ({
    ...operation,
    input: transactions[operation.id]!.accesses
  }))
  return [
    {
      name: "database",
      initial: new Map(),
      step: (state, accesses) => {
        let next: Map<string, Value> | undefined
        for (const { key, kind, value } of accesses) {
          const present = next ?? state
          if (same(present.has(key) ? present.get(key)! : initial, value)) continue
          if (kind === "read") return undefined
          next ??= new Map(state)
          if (same(value, initial)) next.delete(key)
          else next.set(key, value)
        }
        return next ?? state
      },
      stateKey: (state) => [...state].map(([key, value]) => valueKey(key) + valueKey(value)).sort().join(),
      operationKey: (accesses) => accesses.map(({ key, kind, value }) => kind + valueKey(key) + valueKey(value)).join(),
      isPure: (accesses) => accesses.every(({ kind }) => kind === "read"),
      partition: ([first]) => first === undefined ? "" : partitionOf(first.key)
    },
    { events: [], operations }
  ]
}

/** Groups keys: all keys of one list are in the same group. Returns a function from a key to the name of its group. */
const joined = (lists: ReadonlyArray<ReadonlyArray<string>>): (key: string) => string => {
  const parents = new Map<string, string>()
  const rootOf = (key: string): string => {
    let root = key
    for (let parent = parents.get(root); parent !== undefined; parent = parents.get(root)) root = parent
    for (let at = key; at !== root;) {
      const next = parents.get(at)!
      parents.set(at, root)
      at = next
    }
    return root
  }
  for (const [first, ...others] of lists) {
    for (const key of others) {
      const [a, b] = [rootOf(first!), rootOf(key)]
      if (a !== b) parents.set(a, b)
    }
  }
  return rootOf
}
