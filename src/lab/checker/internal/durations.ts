/** Tells whether the counterexample of a ready workload needs timers that ignore their durations, as the asynchronous model may. */
import { encode } from "../../../core/Canonical.js"
import { benign } from "../../../core/Choice.js"
import type { Vocabulary } from "../../../core/Protocol.js"
import { describe, type Event } from "../../model/Event.js"
import * as Flight from "../../model/internal/Flight.js"
import type { Overtaking, Pending } from "../../model/internal/Timing.js"
import { type System, type SystemModel, withLastClients } from "../../model/SystemModel.js"
import * as Transitions from "../../model/Transitions.js"
import type { Step, Verdict } from "./search/Report.js"
import { begun, SystemWalk } from "./walks/SystemWalk.js"

/** Ends each report of a run that a bound on the clocks would rule out. */
export const clockAdvice = "If the protocol relies on clocks, as a lease does, give the workload a `clockDrift`"

/** Maximum number of overdue timers that fire before one step. */
const mostOverdue = 200

const eventsOf = <P extends Vocabulary, H>(model: SystemModel<P, H>, trace: ReadonlyArray<Step<System<P, H>>>) =>
  trace.slice(1).flatMap(({ event, taken }, at) =>
    taken as Event<P> | undefined ?? // a random run of this model has taken it
      Transitions.enabled(model, trace[at]!.state).find((one) => describe(one) === event) ?? []
  )

/** Takes the steps again on exact clocks, with each overdue timer in its place. Returns the first of these unless the run `fails` too. */
const neededOvertaking = <P extends Vocabulary, H>(
  model: SystemModel<P, H>,
  trace: ReadonlyArray<Step<System<P, H>>>,
  fails: (system: System<P, H>) => boolean
): Overtaking<P> | undefined => {
  const [exact, { state }] = [{ ...model, clockDrift: 0 }, trace[0]!]
  const start = begun(exact, { ...state, network: Flight.sorted(model, state.network) })
  const walk = new SystemWalk(exact, 0, start, benign, () => {})
  let first: Overtaking<P> | undefined
  let left = 0
  const fire = (firing: Pick<Pending<P>, "slot" | "timer">, outcome: number): void => {
    for (let found; left-- > 0 && (found = walk.timing!.obstacleTo(walk.system, firing));) {
      first ??= found
      fire(found.overdue, 0)
    }
    walk.repeat({ _tag: "Fire", node: model.nodes[firing.slot]!, timer: firing.timer, outcome })
  }
  try {
    for (const event of eventsOf(model, trace)) {
      left = mostOverdue
      if (event._tag !== "Fire") walk.repeat(event)
      else fire({ slot: model.nodes.indexOf(event.node), timer: event.timer }, event.outcome)
    }
    return fails(walk.system) ? undefined : first
  } catch {
    return first // a handler has thrown in a step that the counterexample lacks
  }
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
  const claim = model.properties.find(({ name }) => name === verdict.name)
  const fails = (system: System<P, H>) => claim?.kind === "always" && !claim.holds(system)
  const found = neededOvertaking(isWalk ? withLastClients(model) : model, trace, fails)
  if (found === undefined) return verdict
  const nameOf = ({ slot, timer }: Pending<P>) => `the timer ${encode(timer)} of ${model.nodes[slot]}`
  const { early, overdue } = found
  const caveat = `this run ignores durations: ${nameOf(early)} (at least ${early.min} ms) fires while ` +
    `${nameOf(overdue)} (at most ${overdue.max} ms) is overdue. ${clockAdvice}`
  return { ...verdict, caveat }
}
