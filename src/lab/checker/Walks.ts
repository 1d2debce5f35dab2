/**
 * Random walks: many short, seeded runs of a model, which look for violations that lie too deep for the exhaustive search.
 *
 * A run of a system has two parts. First, messages arrive and timers fire in any order, with the faults that the model
 * allows. Then the faults end, messages are faster than timers, and the clients finish.
 *
 * Each run draws its own strategy. Most begin where an earlier one has met a rare situation.
 *
 * Guarantee: a violation is a run of the model, and it is shortened. One of a claim about whole runs ends in a fair loop,
 * as in `Checker`. Equal seeds give equal runs. Walks never show that a claim holds, and do not judge `sometimes` and
 * `ltl`.
 *
 * @since 0.1.0
 */
import { encode } from "../../core/Canonical.js"
import type { Vocabulary } from "../../core/Protocol.js"
import type { ActionModel } from "../model/ActionModel.js"
import { describe, type Event } from "../model/Event.js"
import { keyOf } from "../model/internal/Flight.js"
import { isDelayed, type System, type SystemModel, withLastClients } from "../model/SystemModel.js"
import * as Transitions from "../model/Transitions.js"
import { check, checkSystem, type Exploration } from "./Checker.js"
import { Refusal } from "./internal/Refusal.js"
import { checkOf } from "./internal/search/exploration.js"
import type { Report } from "./internal/search/Report.js"
import { actionPoint, nameOf, type Taken } from "./internal/walks/ActionWalk.js"
import { settle } from "./internal/walks/settle.js"
import { begun, type Progress, SystemWalk } from "./internal/walks/SystemWalk.js"
import type { Point } from "./internal/walks/Walk.js"
import { type Finding, type Terrain, Walker } from "./internal/walks/Walker.js"
import { wander } from "./internal/walks/wander.js"

/**
 * What the walks covered.
 *
 * @since 0.1.0
 * @category models
 */
export interface Coverage {
  readonly walks: number
  readonly seed: number
  /** Number of steps in all walks together. */
  readonly steps: number
  /** Number of walks that ended while a claim about whole runs was unmet, and do not prove that it stays so. */
  readonly undecided: number
  /** Whether the last walk has failed. */
  readonly isFailed: boolean
}

/**
 * The report of a search, with what the walks have found.
 *
 * @since 0.1.0
 * @category models
 */
export interface WalkReport<S> extends Report<S> {
  readonly walks: Coverage
}

/**
 * Walks that can be continued.
 *
 * @since 0.9.0
 * @category models
 */
export interface Walking<S> {
  /** Takes walks until one fails, `walks` or `steps` were taken in all, or `isInterrupted` returns true. */
  readonly run: (
    limits: { readonly walks?: number; readonly steps?: number; readonly isInterrupted?: () => boolean }
  ) => Coverage
  /**
   * Returns the mean number of steps for each request so far, or 0 without requests.
   *
   * @internal
   */
  readonly stepsPerRequest: () => number
  /** Adds the result to the report of a search of the same model. A violation that the search has found stays. */
  readonly addTo: (report: Report<S>) => WalkReport<S>
}

/**
 * Prepares walks through the model of an exploration.
 *
 * @since 0.9.0
 * @category checking
 */
export const start = <S>(exploration: Exploration<S>, seed: number): Walking<S> => {
  const { model, review } = checkOf(exploration)
  // an exploration has one of the two kinds of models, and `S` is the type of its states
  const terrain = "actions" in model
    ? actionTerrain(model as ActionModel<{ readonly [name: string]: unknown }>)
    : systemTerrain(model as SystemModel<Vocabulary, unknown>)
  const walker = new Walker(terrain as unknown as Terrain<S, unknown>, seed)
  let done = 0
  let finding: Finding<S> | undefined
  const coverage = (): Coverage => {
    const { steps, undecided } = walker
    return { walks: done, seed, steps, undecided, isFailed: finding !== undefined }
  }
  return {
    run: ({ isInterrupted = () => false, steps = Infinity, walks = Infinity }) => {
      const isOver = () => done >= walks || Math.max(done, walker.steps) >= steps || isInterrupted()
      while (finding === undefined && !isOver()) finding = walker.walk(done++)
      return coverage()
    },
    stepsPerRequest: () => walker.requests === 0 ? 0 : walker.steps / walker.requests,
    addTo: (report) => {
      const found = finding !== undefined && "verdict" in finding ? review(finding.verdict) : undefined
      const properties = report.properties.map((own) =>
        own.name === found?.name && own.kind === found.kind && own.verdict !== "violated"
          ? found
          : own.untested === "needs runs" && done > 0
          ? { ...own, reason: "no random run has violated it, and only runs can test it" }
          : own
      )
      const failure = report.failure ?? (finding !== undefined && "failure" in finding ? finding.failure : undefined)
      return { ...report, properties, failure, walks: coverage() }
    }
  }
}

/**
 * Takes random walks instead of a search, until one fails. Throws a `Refusal` if `walks` is not a positive integer.
 *
 * @example
 * ```ts
 * import { ActionModel, Checker, Walks } from "synod/lab"
 *
 * const model = ActionModel.make<{ readonly n: number }>({
 *   name: "counter",
 *   initial: [{ n: 0 }],
 *   actions: [{ name: "add", reads: ["n"], step: ({ n }) => [{ n: n + 1 }, { n: n + 2 }] }],
 *   properties: [{ name: "not 100", kind: "always", holds: ({ n }) => n !== 100 }]
 * })
 * const report = Walks.run(Checker.start(model), { walks: 50, seed: 1 })
 * report.properties[0]?.verdict // "violated"
 * ```
 *
 * @since 0.1.0
 * @category checking
 */
export const run = <S>(
  exploration: Exploration<S>,
  options: { readonly walks: number; readonly seed: number; readonly isInterrupted?: () => boolean }
): WalkReport<S> => {
  if (!Number.isSafeInteger(options.walks) || options.walks < 1) {
    throw new Refusal("limit", "walks", `walks must be a positive integer, but is ${options.walks}`)
  }
  const report = exploration.run({ maxStates: 1 })
  const walking = start(exploration, options.seed)
  walking.run(options)
  return walking.addTo(report.complete ? report : { ...report, end: "walks" })
}

const actionTerrain = <V extends { readonly [name: string]: unknown }>(model: ActionModel<V>): Terrain<V, Taken> => ({
  name: model.name,
  properties: model.properties,
  starts: model.initial.map((state) => actionPoint(model, state)),
  describe: (event) => nameOf(model, event),
  partsOf: Object.values,
  search: (states) => {
    const keys = new Set(states.map((state) => encode(state)))
    return check({ ...model, boundary: (state) => keys.has(encode(state)) && model.boundary?.(state) !== false })
  }
})

const systemTerrain = <P extends Vocabulary, H>(given: SystemModel<P, H>): Terrain<System<P, H>, Event<P>> => {
  const model = withLastClients(given)
  const pointOf = (progress: Progress<P, H>): Point<System<P, H>, Event<P>> => ({
    state: progress.system,
    resume: (choice, onStep) => {
      const walk = new SystemWalk(model, given.clients.length, progress, choice, onStep)
      return {
        events: walk.events,
        save: () => pointOf(walk.save()),
        wander: (steps) => wander(walk, steps),
        repeat: (event) => walk.repeat(event),
        settle: (owes, isBrief) => {
          walk.choice = choice.fork("calm") // the same for a shorter walk
          return settle(walk, owes, isBrief)
        }
      }
    }
  })
  const textOf = ({ clients, cut, history, isStable, last, network, nodes, used }: System<P, H>): string =>
    encode([nodes, clients, history, used, cut, isStable, last, network.map(keyOf).toSorted()])
  return {
    name: model.name,
    properties: model.properties,
    starts: Transitions.initial(model).map((system) => pointOf(begun(model, system))),
    describe,
    partsOf: ({ nodes }) => nodes.map(({ state }) => state),
    crashesOf: ({ used }) => used.crashes,
    hasLastRequests: model.ending !== undefined,
    clients: {
      of: (event) => event._tag === "Request" ? event.client : undefined,
      give: (event, client) => event._tag === "Request" ? { ...event, client } : event
    },
    search: (states) => {
      const keys = new Set(states.map(textOf))
      const locals = new Set(states.flatMap(({ nodes }) => nodes.map((node) => encode(node))))
      return checkSystem({
        ...model,
        durability: isDelayed(model) ? "delayed" : "atomic", // without a bound on the unfinished writes
        // the last clients are not forced to ask
        clients: model.clients.map((client, at) => at < given.clients.length ? client : { ...client, asks: () => [] }),
        nodeBoundary: (node) => locals.has(encode(node)),
        boundary: (system) => keys.has(textOf(system))
      })
    }
  }
}
