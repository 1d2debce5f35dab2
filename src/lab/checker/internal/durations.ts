/** Tells whether the counterexample of a ready workload ignores the durations of its timers, as the asynchronous model may. */
import { encode } from "../../../core/Canonical.js"
import { benign } from "../../../core/Choice.js"
import type { Vocabulary } from "../../../core/Protocol.js"
import { describe, type Event } from "../../model/Event.js"
import * as Enabled from "../../model/internal/Enabled.js"
import * as Flight from "../../model/internal/Flight.js"
import { Overtaking, type Pending, Timing } from "../../model/internal/Timing.js"
import { type System, type SystemModel, withLastClients } from "../../model/SystemModel.js"
import type { Step, Verdict } from "./search/Report.js"
import { begun, SystemWalk } from "./walks/SystemWalk.js"

/** Ends each report of a run that a bound on the clocks would rule out. */
export const clockAdvice = "If the protocol relies on clocks, as a lease does, give the workload a `clockDrift`"

const overtakingIn = <P extends Vocabulary, H>(
  model: SystemModel<P, H>,
  [first, ...steps]: ReadonlyArray<Step<System<P, H>>>
): Overtaking<P> | undefined => {
  let before = first!.state
  let timing = Timing.start(model, before)
  for (const { event, state, taken: known } of steps) {
    const system = { ...before, network: Flight.sorted(model, before.network) }
    // a random run has not tried the other steps, whose handlers may throw
    const candidates = known === undefined
      ? Enabled.all(model, system)
      : new SystemWalk(model, 0, begun(model, system), benign, () => {}).sourceOf(known as Event<P>) // of this model
    const taken = candidates.find((one) =>
      describe(one.event) === event &&
      (one.step === undefined || encode(one.step.made.local.state) === encode(state.nodes[one.step.slot]!.state))
    )
    const next = taken === undefined ? timing : timing.after(before, taken, state)
    if (next instanceof Overtaking) return next
    timing = next
    before = state
  }
  return undefined
}

/** Adds a caveat to such a violation. */
export const withDurations = <P extends Vocabulary, H>(
  model: SystemModel<P, H>,
  verdict: Verdict<System<P, H>>
): Verdict<System<P, H>> => {
  const { trace } = verdict
  const isAsynchronous = model.ending !== undefined && model.clockDrift === undefined
  if (!isAsynchronous || verdict.verdict !== "violated" || trace === undefined) return verdict
  const isWalk = trace[0]!.state.clients.length > model.clients.length
  const found = overtakingIn(isWalk ? withLastClients(model) : model, trace)
  if (found === undefined) return verdict
  const nameOf = ({ slot, timer }: Pending<P>) => `the timer ${encode(timer)} of ${model.nodes[slot]}`
  const { early, overdue } = found
  const caveat =
    `this run ignores durations: ${nameOf(early)} (at least ${early.min} ms) fires while ${nameOf(overdue)} ` +
    `(at most ${overdue.max} ms) is overdue. ${clockAdvice}`
  return { ...verdict, caveat }
}
