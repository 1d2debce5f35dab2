/**
 * An explicit-state model checker. It visits every reachable state of a model and checks its properties.
 *
 * Guarantee: every reported violation is real. Breadth first, its trace is a shortest one; for an infinite run, the
 * path into its cycle is shortest. `holds` means that every reachable state was visited, except for the probability
 * `collisionProbability` that two states share a 64-bit fingerprint. If a limit ends the search, undecided properties
 * are `unknown`, and the search can be continued. Properties of whole runs are checked for the runs inside the model's
 * boundary.
 *
 * @since 0.1.0
 */
import type { Vocabulary } from "../../core/Protocol.js"
import type { ActionModel } from "../model/ActionModel.js"
import type { Property } from "../model/Property.js"
import type { System, SystemModel } from "../model/SystemModel.js"
import { withDurations } from "./internal/durations.js"
import { Check, Explored } from "./internal/search/exploration.js"
import { ActionSpace } from "./internal/space/ActionSpace.js"
import type { Audit } from "./internal/space/Audit.js"
import { Purity } from "./internal/space/Purity.js"
import type { Occurrences, Readable } from "./internal/space/Space.js"
import { SystemSpace } from "./internal/space/SystemSpace.js"
import { reducedActions, reducedSystem } from "./internal/symmetry/reduction.js"
import type { SymmetricSpace } from "./internal/symmetry/SymmetricSpace.js"
import type { Exploration, Limits, Settings } from "./internal/types.js"
import { validateActions, validateOptions, validSystem } from "./internal/validation.js"

export { Refusal } from "./internal/Refusal.js"
export type { Coverage } from "./internal/search/coverage.js"
export type { End, Failure, Report, Step, Verdict } from "./internal/search/Report.js"
import type { Report, Verdict } from "./internal/search/Report.js"

/** @since 0.1.0 */
export type { Limits, Settings } from "./internal/types.js"

/**
 * Limits and settings of a check.
 *
 * @since 0.1.0
 * @category models
 */
export interface Options extends Limits, Settings {}

/** @since 0.1.0 */
export type { Exploration, Progress } from "./internal/types.js"

/**
 * Checks a model of variables and guarded actions. Throws a `Refusal` if the model or the options cannot be checked.
 *
 * @example
 * ```ts
 * import { ActionModel, Checker } from "synod/lab"
 *
 * const model = ActionModel.make<{ readonly n: number }>({
 *   name: "counter",
 *   initial: [{ n: 0 }],
 *   actions: [{ name: "add", reads: ["n"], step: ({ n }) => n < 9 ? [{ n: n + 1 }] : [] }],
 *   properties: [{ name: "below 4", kind: "always", holds: ({ n }) => n < 4 }]
 * })
 * const [belowFour] = Checker.check(model).properties
 * belowFour?.verdict // "violated"
 * belowFour?.trace?.map(({ state }) => state.n) // [0, 1, 2, 3, 4]
 * ```
 *
 * @since 0.1.0
 * @category checking
 */
export const check = <V extends { readonly [name: string]: unknown }>(
  model: ActionModel<V>,
  options: Options = {}
): Report<V> => start(model, options).run(options)

/**
 * Checks a system of nodes. `SystemModel.make` has an example. Throws a `Refusal` if the model or the options cannot be
 * checked.
 *
 * @example
 * ```ts
 * import { PaxosModel } from "synod/catalogue"
 * import { Checker } from "synod/lab"
 *
 * const { properties } = Checker.checkSystem(PaxosModel.paxos({ nodes: 2, proposers: 2 }))
 * for (const { name, verdict } of properties) console.log(name, verdict)
 * ```
 *
 * @since 0.1.0
 * @category checking
 */
export const checkSystem = <P extends Vocabulary, H>(
  model: SystemModel<P, H>,
  options: Options = {}
): Report<System<P, H>> => startSystem(model, options).run(options)

/**
 * Prepares a check of a model of variables and guarded actions. Nothing is searched before `run` is called.
 *
 * @example
 * ```ts
 * import { ActionModel, Checker } from "synod/lab"
 *
 * const model = ActionModel.make<{ readonly n: number }>({
 *   name: "counter",
 *   initial: [{ n: 0 }],
 *   actions: [{ name: "add", reads: ["n"], step: ({ n }) => n < 5_000 ? [{ n: n + 1 }] : [] }],
 *   properties: []
 * })
 * const exploration = Checker.start(model)
 * exploration.run({ maxStates: 1_000 }).complete // false
 * exploration.run().distinctStates // 5001: the search has continued
 * ```
 *
 * @since 0.1.0
 * @category checking
 */
export const start = <V extends { readonly [name: string]: unknown }>(
  model: ActionModel<V>,
  options: Settings = {}
): Exploration<V> => {
  validateActions(model)
  validateOptions(options)
  const settings = { ...options, strict: options.strict ?? model.strict }
  return new Check(model, (audit) => {
    const plain = new ActionSpace(model, new Purity(settings.purity), audit)
    const { name, properties } = model
    return settings.symmetry === true
      ? new Reduced(reducedActions(plain, model, settings), plain, name, properties, settings)
      : new Explored(plain, plain, name, properties, settings)
  })
}

/**
 * Prepares a check of a system of nodes. Nothing is searched before `run` is called.
 *
 * @example
 * ```ts
 * import { PaxosModel } from "synod/catalogue"
 * import { Checker } from "synod/lab"
 *
 * const exploration = Checker.startSystem(PaxosModel.paxos({ nodes: 2, proposers: 2 }))
 * const first = exploration.run({ maxStates: 1_000 })
 * const report = first.complete ? first : exploration.run() // continues the search
 * ```
 *
 * @since 0.1.0
 * @category checking
 */
export const startSystem = <P extends Vocabulary, H>(
  given: SystemModel<P, H>,
  options: Settings = {}
): Exploration<System<P, H>> => {
  const model = validSystem(given)
  validateOptions(options)
  const settings = { ...options, strict: options.strict ?? model.strict }
  const untested = (model.ending?.claims ?? []).map(({ name }): Verdict<System<P, H>> => ({
    name,
    kind: "eventually",
    verdict: "unknown",
    trace: undefined,
    loop: undefined,
    reason: "only random runs and simulations can test it",
    untested: "needs runs"
  }))
  // the search knows no durations, so it keeps a bound on the clocks by letting no time pass
  const searched = model.clockDrift === undefined ? model : { ...model, faults: { ...model.faults, timers: 0 } }
  const search = (audit: Audit) => {
    const plain = new SystemSpace(searched, new Purity(settings.purity), audit)
    const { name, properties } = model
    return settings.symmetry === true
      ? new Reduced(reducedSystem(plain, searched, settings), plain, name, properties, settings)
      : new Explored(plain, plain, name, properties, settings)
  }
  return new Check(model, search, untested, (verdict) => withDurations(model, verdict))
}

/** A search that visits one state of each orbit. */
class Reduced<S, R> extends Explored<S, R> {
  constructor(
    private readonly orbits: SymmetricSpace,
    states: Readable<S, R>,
    model: string,
    properties: ReadonlyArray<Property<S, R>>,
    settings: Settings
  ) {
    super(orbits, states, model, properties, settings)
  }

  override occurrences(): Occurrences {
    this.include(this.orbits.occurrences())
    return super.occurrences()
  }

  override run(limits: Limits = {}): Report<S> {
    const report = super.run(limits)
    return { ...report, coveredStates: this.orbits.covered }
  }
}
