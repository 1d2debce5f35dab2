/**
 * Checks transactions that append to lists and read whole lists. It finds the anomalies of a history and the isolation
 * levels that they exclude.
 *
 * Guarantee: every reported anomaly is real and names its transactions. A history without a cycle in its data
 * dependencies is serializable. If there is no cycle with session order (or real time) either, it is serializable in
 * that order too. A check that exceeds its budget ends as `unknown`.
 *
 * Model: a read shows the order of all appends before it, so the order of versions is known. Each value is appended to
 * a key at most once. A transaction with an unknown outcome counts if one of its appends was read.
 *
 * Flow: first, anomalies that single reads show (aborted, intermediate, incompatible). Then the dependencies, from the
 * longest read of each key. Then the worst cycle among them.
 *
 * Non-goals: predicates; writes that overwrite.
 *
 * Source: Kingsbury and Alvaro, Elle, VLDB 2020; Adya, MIT 1999; Cerone and Gotsman, PODC 2016.
 *
 * @since 0.1.0
 */
import type { ProcessId } from "./History.js"
import { Exhausted, type Spending } from "./internal/dataflow.js"
import type { Dependency } from "./internal/dependencies.js"
import { worstCycle } from "./internal/dependencies.js"
import type { IsolationLevel, Ordering } from "./internal/isolation.js"
import { excluded } from "./internal/isolation.js"
import { spendingOf } from "./internal/judge.js"
import { type Anomaly, AppendedTwice, type ListTransaction, observe } from "./internal/listAppend.js"
import type { Budget, Reason } from "./Verdict.js"

export type { Dependency } from "./internal/dependencies.js"
export type { IsolationLevel, Ordering } from "./internal/isolation.js"
export { AppendedTwice } from "./internal/listAppend.js"

/** @since 0.1.0 */
export type { Anomaly, ListOperation, ListTransaction } from "./internal/listAppend.js"

/**
 * The verdict. `ruledOut` are the weakest isolation levels that the history violates.
 *
 * @since 0.1.0
 * @category models
 */
export type Result =
  | { readonly verdict: "consistent"; readonly transactions: number; readonly steps: number }
  | {
    readonly verdict: "inconsistent"
    readonly transactions: number
    readonly steps: number
    readonly anomalies: ReadonlyArray<Anomaly>
    readonly ruledOut: ReadonlyArray<IsolationLevel>
  }
  | { readonly verdict: "unknown"; readonly transactions: number; readonly steps: number; readonly reason: Reason }

/**
 * `ordering` is the order that must hold in addition to the data dependencies: "none", the order of each process, or
 * real time, which includes the order of each process. Defaults to "none".
 *
 * @since 0.1.0
 * @category models
 */
export interface Options extends Budget {
  readonly ordering?: Ordering
}

/**
 * Finds the anomalies of a history: all those that single reads show, and the worst cycle. Returns `AppendedTwice` if a
 * value is appended to the same key twice.
 *
 * @example
 * ```ts
 * import { ListAppend } from "synod/lab"
 *
 * // both transactions read the empty list and append to it: the second one has missed the first
 * const transaction = (process: string, value: number, call: number): ListAppend.ListTransaction => ({
 *   process,
 *   outcome: "committed",
 *   operations: [{ kind: "read", key: "x", values: [] }, { kind: "append", key: "x", value }],
 *   call,
 *   return: call + 2
 * })
 * const result = ListAppend.check([
 *   transaction("a", 1, 0),
 *   transaction("b", 2, 1),
 *   {
 *     process: "c",
 *     outcome: "committed",
 *     operations: [{ kind: "read", key: "x", values: [1, 2] }],
 *     call: 4,
 *     return: 5
 *   }
 * ])
 * if ("verdict" in result && result.verdict === "inconsistent") console.log(result.anomalies, result.ruledOut)
 * ```
 *
 * @since 0.1.0
 * @category checking
 */
export const check = (
  transactions: ReadonlyArray<ListTransaction>,
  options: Options = {}
): Result | AppendedTwice => {
  const spending = spendingOf(options)
  const counts = () => ({ transactions: transactions.length, steps: spending.steps })
  try {
    const observed = observe(transactions, spending)
    if (observed instanceof AppendedTwice) return observed
    const anomalies = [...observed.anomalies]
    const orders = orderings.slice(0, orderings.indexOf(options.ordering ?? "none") + 1)
    for (const order of orders) {
      const edges = [...observed.dependencies, ...orderOf(transactions, order, spending)]
      const worst = worstCycle(transactions.length, edges, spending)
      if (worst === undefined) continue
      anomalies.push({
        name: order === "none" ? worst.name : `${worst.name}-${order}`,
        transactions: worst.cycle.map(({ from }) => from),
        dependencies: worst.cycle
      })
      break
    }
    if (anomalies.length === 0) return { verdict: "consistent", ...counts() }
    return { verdict: "inconsistent", ...counts(), anomalies, ruledOut: excluded(anomalies.map(({ name }) => name)) }
  } catch (error) {
    if (error instanceof Exhausted) return { verdict: "unknown", ...counts(), reason: error.reason }
    throw error
  }
}

const orderings: ReadonlyArray<Ordering> = ["none", "process", "realtime"]

/** The edges of session order or real time. Edges that follow from others are left out. */
const orderOf = (
  transactions: ReadonlyArray<ListTransaction>,
  ordering: Ordering,
  spending: Spending
): ReadonlyArray<Dependency> => {
  if (ordering === "none") return []
  const edge = (from: number, to: number): Dependency => ({ kind: "order", from, to, key: undefined })
  const counted = [...transactions.keys()].filter((at) => transactions[at]!.outcome !== "aborted")
  const byCall = counted.toSorted((a, b) => transactions[a]!.call - transactions[b]!.call)
  const edges: Array<Dependency> = []
  const latest = new Map<ProcessId, number>()
  const byReturn = counted.toSorted((a, b) => transactions[a]!.return - transactions[b]!.return)
  // the latest returned transactions: those that returned before no other returned transaction was called
  let front: Array<number> = []
  let returned = 0
  for (const at of byCall) {
    const { call, process } = transactions[at]!
    const before = latest.get(process)
    if (before !== undefined) edges.push(edge(before, at))
    latest.set(process, at)
    if (ordering === "process") continue
    for (; returned < byReturn.length && transactions[byReturn[returned]!]!.return < call; returned++) {
      const done = byReturn[returned]!
      front = [...front.filter((other) => transactions[other]!.return >= transactions[done]!.call), done]
    }
    for (const other of front) edges.push(edge(other, at))
    spending.step(1 + front.length)
  }
  return edges
}
