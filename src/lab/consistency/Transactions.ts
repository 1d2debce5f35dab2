/**
 * Histories as sessions of transactions that read and write, without real time. A single operation becomes a
 * transaction with one access.
 *
 * Guarantee: the order of each session is kept, and no other order.
 *
 * Model: a client that continues under a new process id after an unknown outcome becomes a new session. The order
 * between the two sessions is not checked, so a violation there may be missed. No false violation is reported.
 *
 * @since 0.1.0
 */
import type { History, Operation, ProcessId } from "./History.js"
import { isValue } from "./internal/values.js"
import type { Specification, Value } from "./Specification.js"

/**
 * A read with the value that it returned, or a write.
 *
 * @since 0.1.0
 * @category models
 */
export interface ReadOrWrite {
  readonly kind: "read" | "write"
  readonly key: string
  readonly value: Value
}

/**
 * Accesses that take effect together. `aborted` means that they had no effect. `unknown` means that all of them took
 * effect, or none.
 *
 * @since 0.1.0
 * @category models
 */
export interface Transaction {
  readonly id: number
  readonly session: ProcessId
  readonly outcome: "committed" | "aborted" | "unknown"
  readonly accesses: ReadonlyArray<ReadOrWrite>
}

/**
 * Transactions. Those of one session appear in its order. Every key starts as `initial`.
 *
 * @since 0.1.0
 * @category models
 */
export interface Transactions {
  readonly initial: Value
  readonly transactions: ReadonlyArray<Transaction>
}

/**
 * A step of a transaction, as its client recorded it. `value` is missing if the result of a read is not known. The
 * `value` of a list is the whole list.
 *
 * @since 0.2.0
 * @category models
 */
export type Step =
  | { readonly kind: "read"; readonly key: string; readonly value?: Value | ReadonlyArray<Value> }
  | { readonly kind: "write" | "append"; readonly key: string; readonly value: Value }

/**
 * A whole transaction as one operation of a history. The results of its reads are in its steps, so its output is null.
 *
 * @since 0.2.0
 * @category models
 */
export interface TransactionInput {
  readonly _tag: "Txn"
  readonly steps: ReadonlyArray<Step>
}

/**
 * The operation is not a read, a write or a successful swap. Its meaning depends on the state, so its values do not
 * show what it read.
 *
 * @since 0.1.0
 * @category errors
 */
export class Unsupported extends Error {
  readonly _tag = "Unsupported"
  constructor(readonly operation: number) {
    super(`operation ${operation} is not a read, a write or a successful swap`)
    this.name = "Unsupported"
  }
}

/**
 * Converts a history: each operation becomes a transaction with the same id. Reads with an unknown outcome are left
 * out. Returns `Unsupported` for the first operation that is not a read, a write or a successful swap.
 *
 * @example
 * ```ts
 * import { Consistency, History, Specification, Transactions } from "synod/lab"
 *
 * const recorder = History.makeRecorder<Specification.KeyValueInput, Specification.Value>()
 * recorder.invoke("a", { _tag: "Put", key: "x", value: 1 })
 * recorder.ok("a", null)
 * recorder.invoke("b", { _tag: "Get", key: "x" })
 * recorder.ok("b", null) // a stale read
 *
 * const transactions = Transactions.fromHistory(Specification.keyValue(), recorder.history())
 * if (!(transactions instanceof Transactions.Unsupported)) {
 *   for (const [level, { verdict }] of Consistency.checkAll(transactions)) console.log(level, verdict)
 * }
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const fromHistory = <S, I>(
  specification: Specification<S, I, Value>,
  history: History<I, Value>
): Transactions | Unsupported => {
  const transactions: Array<Transaction> = []
  for (const operation of history.operations) {
    const accesses = accessesOf(specification, operation)
    if (accesses === undefined) return new Unsupported(operation.id)
    if (accesses.length === 0) continue
    const { id, outcome, process: session } = operation
    transactions.push({
      id,
      session,
      outcome: outcome === "ok" ? "committed" : outcome === "fail" ? "aborted" : "unknown",
      accesses
    })
  }
  // objects with reads and writes hold a value; others get here only with an empty history
  return { initial: isValue(specification.initial) ? specification.initial : null, transactions }
}

const accessesOf = <S, I>(
  { access, partition }: Specification<S, I, Value>,
  operation: Operation<I, Value>
): ReadonlyArray<ReadOrWrite> | undefined => {
  const meaning = access?.(operation.input)
  const key = partition?.(operation.input) ?? ""
  switch (meaning?._tag) {
    case "Read":
      return operation.outcome === "ok" ? [{ kind: "read", key, value: operation.output }] : []
    case "Write":
      return [{ kind: "write", key, value: meaning.value }]
    case "Cas":
      return operation.outcome === "ok" && operation.output !== true ? undefined : [
        { kind: "read", key, value: meaning.from },
        { kind: "write", key, value: meaning.to }
      ]
    default:
      return undefined
  }
}
