/**
 * The consistency levels by name, the implications between them, and a function that checks any of them.
 *
 * ```
 * linearizable -> sequential -> causal-convergence -> causal
 *                 sequential -> causal-memory -> causal
 *                               causal-memory -> pram
 * causal-convergence, pram -> read-your-writes, monotonic-reads, monotonic-writes
 * causal-convergence, causal-memory -> writes-follow-reads;  causal -> read-your-writes
 * ```
 *
 * Causal convergence and causal memory are incomparable. Neither causal consistency nor causal convergence implies
 * PRAM. Other tools, such as Elle, may call causal memory "causal". Eventual consistency asks a different question, so
 * it neither implies nor follows from another level here.
 *
 * @since 0.1.0
 */
import * as Causal from "./Causal.js"
import * as Eventual from "./Eventual.js"
import type { History } from "./History.js"
import { checkInRealTime } from "./internal/realTime.js"
import type * as Linearizability from "./Linearizability.js"
import * as Sequential from "./Sequential.js"
import * as SessionGuarantees from "./SessionGuarantees.js"
import type { Specification, Value } from "./Specification.js"
import { fromHistory, type Transactions, Unsupported } from "./Transactions.js"
import type { Budget, Verdict } from "./Verdict.js"

/**
 * All levels. A level comes before the levels that it implies.
 *
 * @since 0.1.0
 * @category models
 */
export const levels = [
  "linearizable",
  "sequential",
  "causal-convergence",
  "causal-memory",
  "causal",
  "pram",
  "read-your-writes",
  "monotonic-reads",
  "monotonic-writes",
  "writes-follow-reads",
  "eventual"
] as const

/**
 * The name of a level, as in `--consistency`.
 *
 * @since 0.1.0
 * @category models
 */
export type Level = typeof levels[number]

/**
 * The levels that do not depend on real time. Transactions without timestamps can be checked at these levels.
 *
 * @since 0.1.0
 * @category models
 */
export type UntimedLevel = Exclude<Level, "linearizable" | "eventual">

const weaker: { readonly [level in Level]: ReadonlyArray<Level> } = {
  linearizable: ["sequential"],
  sequential: ["causal-convergence", "causal-memory"],
  "causal-convergence": [
    "causal",
    "read-your-writes",
    "monotonic-reads",
    "monotonic-writes",
    "writes-follow-reads"
  ],
  "causal-memory": ["causal", "pram", "writes-follow-reads"],
  causal: ["read-your-writes"],
  pram: ["read-your-writes", "monotonic-reads", "monotonic-writes"],
  "read-your-writes": [],
  "monotonic-reads": [],
  "monotonic-writes": [],
  "writes-follow-reads": [],
  eventual: []
}

/**
 * Returns true if every history that satisfies `level` also satisfies `other`. A level implies itself.
 *
 * @since 0.1.0
 * @category models
 */
export const implies = (level: Level, other: Level): boolean =>
  level === other || weaker[level].some((next) => implies(next, other))

/**
 * Checks a history at one level. If the search for a linearization exceeds its budget, weaker levels are checked too,
 * because a violation of them refutes linearizability.
 *
 * @example
 * ```ts
 * import { Consistency, History, Specification } from "synod/lab"
 *
 * // b reads the initial value after a has written 1
 * const history = History.fromEvents<Specification.RegisterInput, Specification.Value>([
 *   { type: "invoke", process: "a", input: { _tag: "Write", value: 1 } },
 *   { type: "ok", process: "a", output: null },
 *   { type: "invoke", process: "b", input: { _tag: "Read" } },
 *   { type: "ok", process: "b", output: null }
 * ])
 * if (!(history instanceof Error)) {
 *   Consistency.check("linearizable", Specification.casRegister(), history).verdict // "inconsistent"
 *   Consistency.check("sequential", Specification.casRegister(), history).verdict // "consistent"
 * }
 * ```
 *
 * @since 0.1.0
 * @category checking
 */
export const check = <S, I>(
  level: Level,
  specification: Specification<S, I, Value>,
  history: History<I, Value>,
  budget: Budget = {}
): Verdict | Linearizability.Result | Eventual.Result => {
  if (level === "sequential") return Sequential.check(specification, history, budget)
  if (level === "eventual") return Eventual.check(specification, history, budget)
  if (level === "linearizable") {
    return checkInRealTime(specification, history, () => fromHistory(specification, history), budget)
  }
  const transactions = fromHistory(specification, history)
  if (!(transactions instanceof Unsupported)) return checkTransactions(level, transactions, budget)
  const operations = history.operations.length
  return { verdict: "unknown", operations, steps: 0, reason: "operation", at: transactions.operation }
}

/**
 * Checks transactions at one level.
 *
 * @example
 * ```ts
 * import type { Transactions } from "synod/lab"
 * import { Consistency } from "synod/lab"
 *
 * const transactions: Transactions.Transactions = {
 *   initial: null,
 *   transactions: [
 *     { id: 0, session: "a", outcome: "committed", accesses: [{ kind: "write", key: "x", value: 1 }] },
 *     { id: 1, session: "a", outcome: "committed", accesses: [{ kind: "read", key: "x", value: null }] }
 *   ]
 * }
 * Consistency.checkTransactions("read-your-writes", transactions).verdict // "inconsistent"
 * ```
 *
 * @since 0.1.0
 * @category checking
 */
export const checkTransactions = (level: UntimedLevel, transactions: Transactions, budget: Budget = {}): Verdict => {
  switch (level) {
    case "sequential":
      return Sequential.checkTransactions(transactions, budget)
    case "causal-convergence":
    case "causal-memory":
    case "causal":
    case "pram":
      return Causal.check(level, transactions, budget)
    default:
      return SessionGuarantees.check(level, transactions, budget)
  }
}

/**
 * Checks transactions at every level that does not depend on real time. It starts with the weakest level: a violation
 * there also refutes the stronger levels, with the same evidence.
 *
 * @example
 * ```ts
 * import type { Transactions } from "synod/lab"
 * import { Consistency } from "synod/lab"
 *
 * const write = (key: string) => ({ kind: "write", key, value: 1 }) as const
 * const miss = (key: string) => ({ kind: "read", key, value: null }) as const
 * const transactions: Transactions.Transactions = {
 *   initial: null,
 *   transactions: [ // neither sees the write of the other
 *     { id: 0, session: "a", outcome: "committed", accesses: [write("x"), miss("y")] },
 *     { id: 1, session: "b", outcome: "committed", accesses: [write("y"), miss("x")] }
 *   ]
 * }
 * const verdicts = Consistency.checkAll(transactions)
 * verdicts.get("sequential")?.verdict // "inconsistent"
 * verdicts.get("causal")?.verdict // "consistent"
 * ```
 *
 * @since 0.1.0
 * @category checking
 */
export const checkAll = (transactions: Transactions, budget: Budget = {}): ReadonlyMap<UntimedLevel, Verdict> => {
  const verdicts = new Map<UntimedLevel, Verdict>()
  for (const level of levels.toReversed()) {
    if (level === "linearizable" || level === "eventual") continue
    const settled = [...verdicts].find(([below, { verdict }]) => verdict === "inconsistent" && implies(level, below))
    verdicts.set(level, settled?.[1] ?? checkTransactions(level, transactions, budget))
  }
  return verdicts
}
