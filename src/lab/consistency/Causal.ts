/**
 * Checks causal consistency, its two stronger variants, and PRAM. At these levels the reads of each session must be
 * explainable, but no single order has to explain all operations.
 *
 * Guarantee: exact if every value that was read has one possible source. Otherwise `inconsistent` is exact, and the
 * result is `unknown` instead of `consistent`. The check is polynomial: it saturates vector clocks with one entry per
 * session for each transaction.
 *
 * Model: the causal order (co) is the transitive closure of session order and reads-from.
 * - *Causal*: no read returns a value that was already overwritten in the causal order.
 * - *Causal convergence*: also, one order of all writes decides between concurrent writes.
 * - *Causal memory*: each session has its own order of all writes, which respects the causal order.
 * - *PRAM*: each session has its own order of all writes, which respects the order of every session, but not what other
 *   sessions read.
 *
 * Non-goals: real time; operations whose effect depends on the state (failed swaps, appends, deletes).
 *
 * Source: Bouajjani, Enea, Guerraoui and Hamza, On verifying causal consistency (POPL 2017, arXiv 1611.00580). Causal
 * convergence of transactions: Biswas and Enea (OOPSLA 2019).
 *
 * @since 0.1.0
 */
import { type Dataflow, INITIAL, type Spending } from "./internal/dataflow.js"
import { judge } from "./internal/judge.js"
import { causalOrder, cyclic, forEachRival, overwritten, rivalOfInitial } from "./internal/patterns.js"
import { Precedence } from "./internal/precedence.js"
import type { Transactions } from "./Transactions.js"
import type { Budget, Verdict, Violation } from "./Verdict.js"

/**
 * The levels that this module checks.
 *
 * @since 0.1.0
 * @category models
 */
export type CausalLevel = "causal" | "causal-convergence" | "causal-memory" | "pram"

/**
 * Checks transactions at one causal level, and returns the verdict with its evidence.
 *
 * @example
 * ```ts
 * import { Causal } from "synod/lab"
 * import type { Transactions } from "synod/lab"
 *
 * // c has read the answer of b, but not the question of a, which b had read before
 * const history: Transactions.Transactions = {
 *   initial: null,
 *   transactions: [
 *     { id: 0, session: "a", outcome: "committed", accesses: [{ kind: "write", key: "question", value: "why?" }] },
 *     { id: 1, session: "b", outcome: "committed", accesses: [{ kind: "read", key: "question", value: "why?" }] },
 *     { id: 2, session: "b", outcome: "committed", accesses: [{ kind: "write", key: "answer", value: "because" }] },
 *     { id: 3, session: "c", outcome: "committed", accesses: [{ kind: "read", key: "answer", value: "because" }] },
 *     { id: 4, session: "c", outcome: "committed", accesses: [{ kind: "read", key: "question", value: null }] }
 *   ]
 * }
 * Causal.check("causal", history).verdict // "inconsistent"
 * Causal.check("pram", history).verdict // "consistent"
 * ```
 *
 * @since 0.1.0
 * @category checking
 */
export const check = (level: CausalLevel, transactions: Transactions, budget: Budget = {}): Verdict =>
  judge(transactions, budget, (flow, spending) => {
    switch (level) {
      case "causal":
        return causal(flow, spending)
      case "causal-convergence":
        return causalConvergence(flow, spending)
      case "causal-memory":
        return causalMemory(flow, spending)
      case "pram":
        return pram(flow, spending)
    }
  })

const causal = (flow: Dataflow, spending: Spending): Violation | undefined => {
  const order = causalOrder(flow, spending)
  return order instanceof Precedence ? overwritten(flow, order, spending) : order
}

const causalConvergence = (flow: Dataflow, spending: Spending): Violation | ReadonlyArray<number> => {
  const order = causalOrder(flow, spending)
  if (!(order instanceof Precedence)) return order
  const violation = overwritten(flow, order, spending)
  if (violation !== undefined) return violation
  const arbitration = order.copy()
  for (let unit = 0; unit < flow.units.length; unit++) {
    for (const { key, source } of flow.reads[unit]!) {
      spending.step(flow.writersOf[key]!.length + 1)
      forEachRival(flow, order, unit, { key, source }, (rival) => {
        arbitration.link(rival, { to: source, because: "overwritten", key, reader: unit })
        return undefined
      })
    }
  }
  const cycle = arbitration.settle()
  return cycle === undefined ? arbitration.topological().map((unit) => flow.units[unit]!.id) : cyclic("CyclicCF", cycle)
}

const causalMemory = (flow: Dataflow, spending: Spending): Violation | undefined => {
  const order = causalOrder(flow, spending)
  if (!(order instanceof Precedence)) return order
  const violation = overwritten(flow, order, spending)
  if (violation !== undefined) return violation
  for (const members of flow.sessions) {
    if (!hasRead(flow, members)) continue
    const seen = order.copy()
    const found = saturate(flow, seen, members, spending)
    seen.release()
    if (found !== undefined) return found
  }
  order.release()
  return undefined
}

const pram = (flow: Dataflow, spending: Spending): Violation | undefined => {
  for (let session = 0; session < flow.sessions.length; session++) {
    if (!hasRead(flow, flow.sessions[session]!)) continue
    const order = Precedence.of(flow, spending, (unit) => flow.session[unit] === session)
    if (!(order instanceof Precedence)) return cyclic("CyclicHB", order)
    const found = saturate(flow, order, flow.sessions[session]!, spending)
    order.release()
    if (found !== undefined) return found
  }
  return undefined
}

/** A session without reads cannot observe a violation. */
const hasRead = (flow: Dataflow, members: ReadonlyArray<number>): boolean =>
  members.some((unit) => flow.reads[unit]!.length > 0)

/**
 * Orders the writes that one session observed, until nothing changes: if another write to the key precedes a read, it
 * also precedes the write that was read. Returns the cycle if there is one.
 */
const saturate = (
  flow: Dataflow,
  order: Precedence,
  members: ReadonlyArray<number>,
  spending: Spending
): Violation | undefined => {
  for (let isChanged = true; isChanged;) {
    isChanged = false
    for (const unit of members) {
      for (const { key, source } of flow.reads[unit]!) {
        spending.step(flow.writersOf[key]!.length + 1)
        const violation = forEachRival(flow, order, unit, { key, source }, (rival) => {
          if (source === INITIAL) return rivalOfInitial("WriteHBInitRead", flow, order, rival, unit)
          if (order.isBefore(rival, source)) return undefined
          order.link(rival, { to: source, because: "overwritten", key, reader: unit })
          isChanged = true
          return undefined
        })
        if (violation !== undefined) return violation
      }
    }
    const cycle = isChanged ? order.settle() : undefined
    if (cycle !== undefined) return cyclic("CyclicHB", cycle)
  }
  return undefined
}
