/**
 * Checks sequential consistency: one order of all operations must keep the order of each session, and a sequential
 * object must return the recorded results in this order. Real time does not matter.
 *
 * Guarantee: `consistent` (with an order) and `inconsistent` are exact. The problem is NP-hard, so a check may exceed
 * its budget and end as `unknown`.
 *
 * Flow: first a short search for a linearization, which is also a sequentially consistent order. Then, if each value
 * that was read has one source, the causal patterns and the edges that every total order must have. This takes
 * polynomial time and refutes most inconsistent histories. Then a search among the orders that are left. All keys are
 * checked together, because sequential consistency is not compositional.
 *
 * Model: an operation with an unknown outcome may take effect at the end of its session, or never.
 *
 * Non-goals: real time; memory models with fences.
 *
 * Source: Lamport, How to make a multiprocessor computer that correctly executes multiprocess programs (IEEE ToC 1979);
 * Gibbons and Korach 1997.
 *
 * @since 0.1.0
 */
import type { History, Operation } from "./History.js"
import { Exhausted } from "./internal/dataflow.js"
import { interleaveFlow } from "./internal/flowSearch.js"
import { interleave, type Unit } from "./internal/interleaving.js"
import { judge, meterOf, spendingOf } from "./internal/judge.js"
import { Precedence } from "./internal/precedence.js"
import { saturateTotal } from "./internal/totalOrder.js"
import { type Meter, Transitions } from "./internal/transitions.js"
import * as Linearizability from "./Linearizability.js"
import type { Specification, Value } from "./Specification.js"
import { fromHistory, type Transactions, Unsupported } from "./Transactions.js"
import type { Budget, Verdict, Violation } from "./Verdict.js"

/**
 * Checks whether a history is sequentially consistent with respect to a specification. All its objects are checked
 * together.
 *
 * @example
 * ```ts
 * import { History, Sequential, Specification } from "synod/lab"
 *
 * const recorder = History.makeRecorder<Specification.RegisterInput, Specification.Value>()
 * const write = (process: string, value: number) => {
 *   recorder.invoke(process, { _tag: "Write", value })
 *   recorder.ok(process, null)
 * }
 * const read = (process: string, value: number) => {
 *   recorder.invoke(process, { _tag: "Read" })
 *   recorder.ok(process, value)
 * }
 * write("a", 1)
 * write("b", 2)
 * for (const value of [1, 2]) read("c", value)
 * for (const value of [2, 1]) read("d", value) // c and d saw the writes in different orders
 * Sequential.check(Specification.casRegister(), recorder.history()).verdict // "inconsistent"
 * ```
 *
 * @since 0.1.0
 * @category checking
 */
export const check = <S, I>(
  specification: Specification<S, I, Value>,
  history: History<I, Value>,
  budget: Budget = {}
): Verdict => {
  // A linearization keeps the order of sessions too, often exists, and is then found quickly.
  const steps = budget.steps ?? 50_000_000
  const timed = Linearizability.check(specification, history, {
    ...budget,
    steps: Math.min(100_000, Math.floor(steps / 4))
  })
  if (timed.verdict === "consistent") {
    const { linearization, operations, steps } = timed
    return {
      verdict: "consistent",
      operations,
      steps,
      ...(linearization === undefined ? {} : { witness: linearization })
    }
  }
  const left = { ...budget, steps: Math.max(0, steps - timed.steps) }
  const transactions = fromHistory(specification, history)
  if (!(transactions instanceof Unsupported)) {
    const verdict = checkTransactions(transactions, left)
    if (verdict.verdict !== "unknown" || verdict.reason !== "values") return verdict
  }
  return search(specification, history, left)
}

/**
 * Checks whether transactions are serializable in an order that keeps the order of each session.
 *
 * @example
 * ```ts
 * import { Sequential } from "synod/lab"
 *
 * const { verdict } = Sequential.checkTransactions({
 *   initial: 0,
 *   transactions: [ // both read 0 before they write, so one of the writes is lost
 *     {
 *       id: 0,
 *       session: "a",
 *       outcome: "committed",
 *       accesses: [{ kind: "read", key: "x", value: 0 }, { kind: "write", key: "x", value: 1 }]
 *     },
 *     {
 *       id: 1,
 *       session: "b",
 *       outcome: "committed",
 *       accesses: [{ kind: "read", key: "x", value: 0 }, { kind: "write", key: "x", value: 2 }]
 *     }
 *   ]
 * }) // "inconsistent"
 * ```
 *
 * @since 0.1.0
 * @category checking
 */
export const checkTransactions = (transactions: Transactions, budget: Budget = {}): Verdict =>
  judge(transactions, budget, (flow, spending) => {
    const order = saturateTotal(flow, spending)
    if (!(order instanceof Precedence)) return order
    if (flow.ambiguous !== undefined) return undefined
    const found = interleaveFlow(flow, order, spending, meterOf(budget, spending))
    return found?.map((unit) => flow.units[unit]!.id) ?? none(flow.units)
  })

const none = (units: ReadonlyArray<{ readonly id: number }>): Violation => ({
  pattern: "NoOrder",
  operations: units.map(({ id }) => id),
  path: []
})

/** Searches without reads-from: works for any object, and for values that were written twice. */
const search = <S, I>(
  specification: Specification<S, I, Value>,
  history: History<I, Value>,
  budget: Budget
): Verdict => {
  const spending = spendingOf(budget)
  const meter = meterOf(budget, spending)
  const operations = history.operations.length
  const happened = history.operations.filter(({ outcome }) => outcome !== "fail")
  const objects = new Objects(specification, meter)
  const outputOf = (operation: Operation<I, Value>) => operation.outcome === "ok" ? operation.output : undefined
  const positions = happened.map((operation) =>
    objects.add(specification.partition?.(operation.input) ?? "", operation.input, outputOf(operation))
  )
  const compiled = objects.compile()
  const sessions = new Map<unknown, Array<number>>()
  const units = happened.map((operation, unit): Unit => {
    const session = sessions.get(operation.process)
    if (session === undefined) sessions.set(operation.process, [unit])
    else session.push(unit)
    return {
      steps: [compiled.stepOf(positions[unit]!)],
      isPure: operation.outcome === "ok" && specification.isPure(operation.input, operation.output),
      isOptional: operation.outcome !== "ok"
    }
  })
  try {
    const order = interleave(
      { units, sessions: [...sessions.values()], objects: compiled.transitions },
      spending,
      meter
    )
    const { steps } = spending
    if (order === undefined) return { verdict: "inconsistent", operations, steps, violation: none(happened) }
    return { verdict: "consistent", operations, steps, witness: order.map((unit) => happened[unit]!.id) }
  } catch (error) {
    if (!(error instanceof Exhausted)) throw error
    return { verdict: "unknown", operations, steps: spending.steps, reason: error.reason }
  }
}

interface Position {
  readonly object: number
  readonly index: number
}

/** The independent objects of a history. Operations are first collected by key and then compiled. */
class Objects<S, I> {
  private readonly ids = new Map<string, number>()
  private readonly inputs: Array<Array<I>> = []
  private readonly outputs: Array<Array<Value | undefined>> = []

  constructor(private readonly specification: Specification<S, I, Value>, private readonly meter: Meter) {}

  add(key: string, input: I, output: Value | undefined): Position {
    let object = this.ids.get(key)
    if (object === undefined) {
      this.ids.set(key, object = this.inputs.push([]) - 1)
      this.outputs.push([])
    }
    this.outputs[object]!.push(output)
    return { object, index: this.inputs[object]!.push(input) - 1 }
  }

  compile() {
    const transitions = this.inputs.map((inputs, object) =>
      new Transitions(this.specification, inputs, this.outputs[object]!, this.meter)
    )
    const stepOf = ({ index, object }: Position) => ({ object, operationClass: transitions[object]!.classOf[index]! })
    return { transitions, stepOf }
  }
}
