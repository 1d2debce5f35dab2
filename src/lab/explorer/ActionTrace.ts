/**
 * Converts runs of models with variables and guarded actions to traces. Each variable is a lane, which shows when it
 * changes.
 *
 * @since 0.1.0
 */
import type { ActionModel } from "../model/ActionModel.js"
import { claimsOf, failureIn } from "./internal/claims.js"
import type { Found, Step, Trace } from "./Trace.js"
import * as Value from "./Value.js"

/**
 * Creates the trace of a run, for example of one that violates a property:
 *
 * @example
 * ```ts
 * import { ActionModel, ActionTrace, Checker, TraceText } from "synod/lab"
 *
 * const model = ActionModel.make<{ readonly n: number }>({
 *   name: "counter",
 *   initial: [{ n: 0 }],
 *   actions: [{ name: "add", reads: ["n"], step: ({ n }) => n < 9 ? [{ n: n + 1 }] : [] }],
 *   properties: [{ name: "below 2", kind: "always", holds: ({ n }) => n < 2 }]
 * })
 * const [property] = Checker.check(model).properties
 * const trace = ActionTrace.make(model, { steps: property?.trace ?? [], finding: "below 2 is violated" })
 * console.log(TraceText.toText(trace))
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const make = <V extends { readonly [name: string]: unknown }>(
  model: ActionModel<V>,
  found: Found<V>
): Trace => {
  const steps = found.steps.map(({ event, state }, i): Step => ({
    kind: i === 0 ? "start" : "action",
    label: event ?? "start",
    headline: event ?? "start",
    state: Object.entries(state).map(([name, value]) => ({ name, kind: "variable", value: Value.of(value) })),
    claims: claimsOf(model.properties, found.steps[i - 1]?.state, { event: event ?? "", state })
  }))
  return {
    title: model.name,
    finding: found.finding,
    lanes: Object.keys(found.steps[0]?.state ?? {}),
    steps,
    messages: [],
    bands: [],
    operations: [],
    loop: found.loop,
    failsAt: failureIn(steps, found.finding)
  }
}
