/** Finds the anomalies that single reads of lists show, and the dependencies between transactions. */
import type { ProcessId } from "../History.js"
import type { Value } from "../Specification.js"
import type { Spending } from "./dataflow.js"
import type { Dependency } from "./dependencies.js"
import { jsonText, same } from "./values.js"

/**
 * One step of a transaction. `values` is undefined if the result of the read is not known.
 *
 * @since 0.1.0
 * @category models
 */
export type ListOperation =
  | { readonly kind: "append"; readonly key: string; readonly value: Value }
  | { readonly kind: "read"; readonly key: string; readonly values: ReadonlyArray<Value> | undefined }

/**
 * A transaction. `call` and `return` are its positions in real time. If the outcome is unknown, `return` is Infinity.
 * Transactions of one process do not overlap.
 *
 * @since 0.1.0
 * @category models
 */
export interface ListTransaction {
  readonly process: ProcessId
  readonly outcome: "committed" | "aborted" | "unknown"
  readonly operations: ReadonlyArray<ListOperation>
  readonly call: number
  readonly return: number
}

/**
 * An anomaly, with the name that Elle gives it. A read shows `G1a`, `G1b`, `internal`, `incompatible-order` or
 * `phantom`. A cycle is `G0`, `G1c`, `G-single-item`, `G-nonadjacent-item` or `G2-item`, with the suffix `-process` or
 * `-realtime` if it depends on session order or real time. Transactions are named by their index.
 *
 * @since 0.1.0
 * @category models
 */
export interface Anomaly {
  readonly name: string
  readonly transactions: ReadonlyArray<number>
  /** For a cycle: why each transaction comes before the next one. */
  readonly dependencies: ReadonlyArray<Dependency>
}

/**
 * The history appends the same value to the same key twice, so a read does not show which append it saw.
 *
 * @since 0.1.0
 * @category errors
 */
export class AppendedTwice extends Error {
  readonly _tag = "AppendedTwice"
  constructor(readonly key: string, readonly value: Value, readonly transactions: readonly [number, number]) {
    super(`transactions ${transactions.join(" and ")} both append ${jsonText(value)} to ${key}`)
    this.name = "AppendedTwice"
  }
}

/** An append: its transaction, and whether it is the last one of that transaction to the key. */
interface Append {
  readonly by: number
  readonly value: Value
  isLast: boolean
}

/** What a transaction read of a key, without its own appends. */
interface Sight {
  readonly by: number
  readonly values: ReadonlyArray<Value>
}

export interface Observed {
  readonly anomalies: ReadonlyArray<Anomaly>
  readonly dependencies: ReadonlyArray<Dependency>
}

export const observe = (
  transactions: ReadonlyArray<ListTransaction>,
  spending: Spending
): Observed | AppendedTwice => {
  const anomalies: Array<Anomaly> = []
  const report = (name: string, ...of: ReadonlyArray<number>) =>
    anomalies.push({ name, transactions: of, dependencies: [] })
  const appends = appendsOf(transactions)
  if (appends instanceof AppendedTwice) return appends
  const sights = new Map<string, Array<Sight>>()
  for (const [by, transaction] of transactions.entries()) {
    if (transaction.outcome !== "committed") continue
    const { isInternal, seen } = sightsOf(transaction, spending)
    if (!isInternal) report("internal", by)
    for (const [key, values] of seen) {
      const known = sights.get(key)
      if (known === undefined) sights.set(key, [{ by, values }])
      else known.push({ by, values })
    }
  }
  const dependencies: Array<Dependency> = []
  const seenBy = new Set<number>()
  const longestOf = new Map<string, ReadonlyArray<Value>>()
  for (const [key, all] of sights) {
    const ofKey = appends.get(key) ?? new Map<Value, Append>()
    const longest = all.reduce((a, b) => b.values.length > a.values.length ? b : a)
    longestOf.set(key, longest.values)
    for (const { by, values } of all) {
      spending.step(1 + values.length)
      const differs = values.findIndex((value, i) => !same(value, longest.values[i]!))
      if (differs >= 0) report("incompatible-order", by, longest.by)
      const strange = values.find((value) => !ofKey.has(value))
      if (strange !== undefined) report("phantom", by)
      for (const value of values) {
        const append = ofKey.get(value)
        if (append === undefined) continue
        if (transactions[append.by]!.outcome === "aborted") report("G1a", append.by, by)
        seenBy.add(append.by)
      }
      const last = values.length === 0 ? undefined : ofKey.get(values.at(-1)!)
      if (last !== undefined && !last.isLast && last.by !== by) report("G1b", last.by, by)
    }
  }
  const counts = (by: number) => transactions[by]!.outcome === "committed" || seenBy.has(by)
  for (const [key, ofKey] of appends) {
    const longest = longestOf.get(key) ?? []
    const authors = longest.map((value) => ofKey.get(value)?.by)
    const unseen = [...ofKey.values()].filter(({ by, value }) =>
      counts(by) && !longest.some((other) => same(other, value))
    ).map(({ by }) => by)
    const add = (kind: Dependency["kind"], from: number | undefined, to: number | undefined): void => {
      if (from !== undefined && to !== undefined && from !== to) dependencies.push({ kind, from, to, key })
    }
    // the transactions that appended the next version; unseen appends come after all that were read
    const nextOf = (length: number) => length < longest.length ? [authors[length]] : unseen
    for (const [i, author] of authors.entries()) for (const next of nextOf(i + 1)) add("ww", author, next)
    for (const { by, values } of sights.get(key) ?? []) {
      if (values.length > 0) add("wr", ofKey.get(values.at(-1)!)?.by, by)
      for (const next of nextOf(values.length)) add("rw", by, next)
      spending.step(unseen.length)
    }
  }
  return { anomalies, dependencies }
}

/** Appends by key and value. */
const appendsOf = (
  transactions: ReadonlyArray<ListTransaction>
): ReadonlyMap<string, ReadonlyMap<Value, Append>> | AppendedTwice => {
  const appends = new Map<string, Map<Value, Append>>()
  for (const [by, { operations }] of transactions.entries()) {
    const own = new Map<string, Append>()
    for (const operation of operations) {
      if (operation.kind !== "append") continue
      const { key, value } = operation
      let ofKey = appends.get(key)
      if (ofKey === undefined) appends.set(key, ofKey = new Map())
      const known = ofKey.get(value)
      if (known !== undefined) return new AppendedTwice(key, value, [known.by, by])
      const before = own.get(key)
      if (before !== undefined) before.isLast = false
      const append = { by, value, isLast: true }
      own.set(key, append)
      ofKey.set(value, append)
    }
  }
  return appends
}

/**
 * The values that a transaction read from others, for each key, and whether its reads agree with its own earlier reads
 * and appends.
 */
const sightsOf = (
  { operations }: ListTransaction,
  spending: Spending
): { readonly seen: ReadonlyMap<string, ReadonlyArray<Value>>; readonly isInternal: boolean } => {
  const seen = new Map<string, ReadonlyArray<Value>>()
  const own = new Map<string, Array<Value>>()
  let isInternal = true
  for (const operation of operations) {
    const { key } = operation
    const mine = own.get(key) ?? []
    if (operation.kind === "append") {
      own.set(key, [...mine, operation.value])
      continue
    }
    const { values } = operation
    if (values === undefined) continue
    spending.step(1 + values.length)
    const foreign = values.slice(0, Math.max(0, values.length - mine.length))
    const known = seen.get(key)
    const ends = values.slice(foreign.length)
    const isMine = ends.length === mine.length && mine.every((value, i) => same(value, ends[i]!))
    const isSame = known === undefined ||
      (known.length === foreign.length && known.every((v, i) => same(v, foreign[i]!)))
    if (!isMine || !isSame) isInternal = false
    else if (known === undefined) seen.set(key, foreign)
  }
  return { seen, isInternal }
}
