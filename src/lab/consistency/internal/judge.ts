/**
 * The common frame of all checks below linearizability: it resolves the sources of reads, applies the rules of the
 * level, and handles the budget.
 */
import type { Transactions } from "../Transactions.js"
import type { Budget, Verdict, Violation } from "../Verdict.js"
import { type Dataflow, Exhausted, resolve, Spending } from "./dataflow.js"
import type { Meter } from "./transitions.js"

/**
 * The result of a level's rules: a violation, an order that explains the history, or undefined if no violation was
 * found.
 */
export type Finding = Violation | ReadonlyArray<number> | undefined

const isViolation = (finding: Dataflow | Finding): finding is Violation =>
  typeof finding === "object" && "pattern" in finding

export const spendingOf = (budget: Budget): Spending =>
  new Spending(budget.steps ?? 50_000_000, budget.memory ?? 512 * 1024 * 1024, budget.isInterrupted)

export const meterOf = (budget: Budget, spending: Spending): Meter => ({
  bytes: 0,
  limit: budget.memory ?? 512 * 1024 * 1024,
  poll: (work) => spending.poll(work)
})

export const judge = (
  transactions: Transactions,
  budget: Budget,
  rules: (flow: Dataflow, spending: Spending) => Finding
): Verdict => {
  const spending = spendingOf(budget)
  const operations = transactions.transactions.length
  try {
    const flow = resolve(transactions, spending)
    if (isViolation(flow)) return { verdict: "inconsistent", operations, steps: 0, violation: flow }
    const finding = rules(flow, spending)
    const { steps } = spending
    if (isViolation(finding)) return { verdict: "inconsistent", operations, steps, violation: finding }
    if (flow.ambiguous !== undefined) {
      return { verdict: "unknown", operations, steps, reason: "values", at: flow.ambiguous }
    }
    return { verdict: "consistent", operations, steps, ...(finding === undefined ? {} : { witness: finding }) }
  } catch (error) {
    if (!(error instanceof Exhausted)) throw error
    return { verdict: "unknown", operations, steps: spending.steps, reason: error.reason }
  }
}
