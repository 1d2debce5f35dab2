/**
 * The strategy `mixed`: a portfolio of profiles, of which each seed draws one. A profile has few kinds of faults, because
 * they mask each other: a crash ends the request whose late message would have done harm.
 *
 * A change of this file, or of what its faults do, changes the runs of pinned seeds. It needs a new name of the strategy.
 *
 * @internal
 */
import type { Choice } from "../../../core/Choice.js"
import * as TimerBudget from "../../model/internal/TimerBudget.js"
import type { FaultPlan } from "../Faults.js"
import * as Faults from "../Faults.js"
import type { Assumption, Declared } from "../Scenario.js"
import { assumptions } from "../Scenario.js"

/** The rates of each kind of fault, of which a seed draws one. */
type Profile = { readonly [Kind in keyof FaultPlan]?: ReadonlyArray<number> }

/** Requests race, and the nodes between them forget what they have not written. */
const restarts: Profile = {
  hurry: [1],
  burstRestart: [1, 1, 0.5],
  burstHoldCompeting: [1, 1, 1, 0],
  burstHoldLink: [0, 0.1]
}

/** Messages are late, out of order or repeated, and timeouts are early. */
const delays: Profile = {
  hurry: [1, 1, 1, 0],
  reorder: [0.5],
  burstHoldLink: [0.1, 0.2, 0.4],
  burstHoldCompeting: [0, 0, 0, 1],
  burstHoldNode: [0, 0, 0.1],
  burstClockJump: [0, 0.1, 0.3],
  burstDuplicate: [0, 0.3]
}

/** One operation is left half done, while others pass it. */
const stalls: Profile = {
  hurry: [1, 1, 1, 0],
  reorder: [0.5],
  burstHoldBroadcast: [0.3, 0.7]
}

/** A node crashes while its broadcast is on its way, so that only some receivers get it. */
const interruptions: Profile = {
  hurry: [1, 1, 0],
  burstCrashBroadcast: [0.3, 0.5],
  lostInCrash: [0.01, 0.3]
}

/** A node hears nothing for a while, so that it tries again before its answers arrive. */
const timeouts: Profile = {
  hurry: [1],
  burstHoldAnswers: [0.5]
}

/** Anything can happen after any step, in addition to the faults that follow the clock. */
const everything: Profile = {
  hurry: [1, 1, 0],
  burstCrash: [0.03, 0.1, 0.3],
  lostInCrash: [0, 0.5],
  burstHoldLink: [0, 0.1, 0.3],
  burstHoldNode: [0, 0.1],
  burstClockJump: [0, 0.1],
  burstDrop: [0, 0.15],
  burstDuplicate: [0, 0, 0.3]
}

/** Delays mean nothing, and nodes are cut off for a while. Only the strategy `wide` has it, for asynchronous models. */
const disorder: Profile = {
  anyOrder: [1],
  hurry: [1, 0],
  reorder: [0.1, 0.5, 1],
  burstHoldNode: [0, 0.03, 0.1],
  burstCrash: [0, 0.03, 0.1],
  tornFlush: [0, 0.02, 0.1],
  slowDisk: [0, 1],
  partition: [0, 0.5, 1]
}

/** How many of 20 seeds get each profile. `undefined` leaves the run of `random` unchanged. */
const shares: ReadonlyArray<readonly [Profile | undefined, number]> = [
  [undefined, 4],
  [restarts, 5],
  [interruptions, 3],
  [delays, 3],
  [stalls, 2],
  [timeouts, 1],
  [everything, 2]
]

const portfolio = shares.flatMap(([profile, seeds]) => Array.from({ length: seeds }, () => profile))

/** The kind of fault that a named plan must have for a profile to add another. */
const requires: { readonly [Kind in keyof FaultPlan]?: keyof FaultPlan } = {
  reorder: "reorder",
  anyOrder: "slowLink",
  partition: "partition",
  burstCrash: "crash",
  tornFlush: "crash",
  slowDisk: "slowDisk",
  burstCrashBroadcast: "crash",
  burstRestart: "crash",
  lostInCrash: "crash",
  burstHoldLink: "slowLink",
  burstHoldCompeting: "slowLink",
  burstHoldBroadcast: "slowLink",
  burstHoldAnswers: "slowLink",
  burstHoldNode: "pause",
  burstClockJump: "clockJump",
  burstDrop: "drop",
  burstDuplicate: "duplicate"
}

/** The faults of a seed, and the assumptions of its model that it keeps. */
export interface Mix {
  readonly plan: FaultPlan
  readonly keeps: ReadonlyArray<Assumption>
}

/** What the user has asked for: the name of a plan, the plan itself, and the model if there is one. */
interface Asked {
  readonly faults: Faults.FaultKind
  readonly named: FaultPlan
  readonly declared: Declared | undefined
  readonly isWide: boolean
}

/**
 * Returns the faults of a seed. `drawn` is its plan under `random`.
 *
 * @internal
 */
export const mix = ({ declared, faults, isWide, named }: Asked, drawn: FaultPlan, choice: Choice): Mix => {
  const usual = portfolio[choice.below(portfolio.length, "profile")]
  // it replaces most of the seeds that aim at nothing
  const isDisordered = isWide && declared?.time.kind === "asynchronous" && (usual ?? everything) === everything
    && choice.fork("wide").below(6, "wide") > 0
  const picked = isDisordered ? disorder : usual
  if (picked === undefined) return { plan: drawn, keeps: [] }

  const mayCrash = named.crash > 0 && (faults === "crash" || declared?.faults.crashes !== 0)
  const mayRestart = named.crash > 0 && (faults === "crash" || declared?.faults.restarts !== 0)
  const isPointless = picked === restarts ? !mayRestart : picked === interruptions && !mayCrash
  const profile = isPointless ? [delays, stalls][choice.below(2, "instead")]! : picked
  const plan = { ...(profile === everything ? drawn : Faults.none), byzantine: named.byzantine }
  for (const kind of Faults.kinds) {
    const rates = profile[kind]
    const required = requires[kind]
    if (rates === undefined || (required !== undefined && named[required] === 0)) continue
    plan[kind] = rates[choice.fork(kind).below(rates.length, "rate")]!
  }

  if (declared === undefined) return { plan, keeps: [] }
  // the checker ignores the delays of timers, so those of a model may be too short for any message to arrive in time
  if (named.clockJump > 0) plan.lateTimer = [0, 0, 0.5, 1][choice.fork("lateTimer").below(4, "rate")]!
  if (named.byzantine > 0) {
    plan.collusion = 1
    plan.repetition = [0, 0, 0.5, 1][choice.fork("repetition").below(4, "rate")]!
  }
  if (choice.below(5, "within") < 2) return { plan, keeps: assumptions }
  // who names a kind of faults wants them, whether or not the model has them
  return { plan, keeps: faults === "all" ? withoutBudgets(declared) : [] }
}

/**
 * Returns the assumptions that allow the kinds of faults of a model, in any number. A bug shows more often in such a run,
 * and shrinking then brings it within the budgets. Crashes without restarts keep theirs, as no protocol survives all.
 */
const withoutBudgets = ({ faults }: Declared): ReadonlyArray<Assumption> => {
  const lifted: ReadonlyArray<Assumption> = [
    ...(faults.crashes > 0 && faults.restarts > 0 ? ["crashes", "restarts"] as const : []),
    ...(faults.drops > 0 ? ["drops"] as const : []),
    ...(faults.duplicates > 0 ? ["duplicates"] as const : []),
    ...(TimerBudget.bounds(faults.timers).some((most) => most > 0 && most < Infinity) ? ["timers"] as const : [])
  ]
  return assumptions.filter((assumption) => !lifted.includes(assumption))
}
