/**
 * Converts the operations of clients to operations on a trace: when each was called and returned, and the result of a
 * linearizability check.
 *
 * @since 0.1.0
 */
import type { History, Operation as Entry } from "../consistency/History.js"
import type { Result } from "../consistency/Linearizability.js"
import type { Operation } from "./Trace.js"
import * as Value from "./Value.js"

/**
 * Returns the operations of a history. `stepOf` returns the step of the trace for an event of the history, given its
 * index there. It must not decrease for later events. With a `result`, each operation in the order that was found also
 * has the first step at which it can take effect.
 *
 * @example
 * ```ts
 * import { History, Linearizability, Specification, TraceOperations } from "synod/lab"
 *
 * const recorder = History.makeRecorder<Specification.RegisterInput, Specification.Value>()
 * recorder.invoke("writer", { _tag: "Write", value: 1 })
 * recorder.ok("writer", null)
 * const history = recorder.history()
 * const result = Linearizability.check(Specification.casRegister(), history)
 * // for the `operations` of a trace in which each event of the history is a step after the start
 * const operations = TraceOperations.fromHistory(history, (position) => position + 1, result)
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const fromHistory = <I, O>(
  { operations }: History<I, O>,
  stepOf: (position: number) => number,
  result?: Result | undefined
): ReadonlyArray<Operation> => {
  const positions = pointsOf(operations, stepOf, result)
  const violated = result?.verdict === "inconsistent" ? result.blocked : undefined
  return operations.map((operation): Operation => ({
    client: String(operation.process),
    request: Value.gist(Value.of(operation.input)),
    reply: operation.outcome === "ok"
      ? Value.gist(Value.of(operation.output))
      : operation.outcome === "fail"
      ? "failed"
      : undefined,
    invoked: stepOf(operation.call),
    returned: operation.outcome === "ok" ? stepOf(operation.return) : undefined,
    ...positions.get(operation.id),
    isViolation: operation.id === violated
  }))
}

const pointsOf = <I, O>(
  operations: ReadonlyArray<Entry<I, O>>,
  stepOf: (position: number) => number,
  result: Result | undefined
): ReadonlyMap<number, { readonly point: number; readonly order: number }> => {
  const order = result === undefined || result.verdict === "unknown" ? [] : result.linearization ?? []
  const positions = new Map<number, { readonly point: number; readonly order: number }>()
  let point = 0
  for (const [i, id] of order.entries()) {
    point = Math.max(point, stepOf(operations[id]!.call))
    positions.set(id, { point, order: i + 1 })
  }
  return positions
}
