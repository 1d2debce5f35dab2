/**
 * Deterministic simulation: runs a whole cluster on virtual time with seeded faults, and checks its properties after
 * every step.
 *
 * Guarantee: a run is a function of the scenario, the plan, the strategy and the seed. Equal seeds give equal trace hashes on every
 * machine, and the tape of a run replays it.
 *
 * @since 0.1.0
 */
import { Digest } from "../../core/Canonical.js"
import type { Choice } from "../../core/Choice.js"
import * as Choices from "../../core/Choice.js"
import type { NodeId } from "../../core/NodeId.js"
import type { Vocabulary } from "../../core/Protocol.js"
import type { TapeMismatch } from "../../core/Tape.js"
import * as Tapes from "../../core/Tape.js"
import type { Lie } from "./Byzantine.js"
import type { FaultKind, FaultPlan, Strategy } from "./Faults.js"
import * as Faults from "./Faults.js"
import { Cluster } from "./internal/Cluster.js"
import { noCounters } from "./internal/Nemesis.js"
import { mix } from "./internal/portfolio.js"
import type { Recording } from "./Recording.js"
import type { Declared, Scenario, Violation } from "./Scenario.js"
import { assumptions } from "./Scenario.js"
import type { Watcher } from "./Watcher.js"

/**
 * @since 0.1.0
 * @category models
 */
export interface Options {
  readonly seed: number
  readonly faults: FaultKind
  /** The exact fault rates. By default the strategy draws them as a variation of the plan `faults`. */
  readonly plan?: Partial<FaultPlan>
  /**
   * How the seed chooses its faults. Defaults to `mixed`.
   *
   * @since 0.8.0
   */
  readonly strategy?: Strategy | undefined
  /** Virtual milliseconds with faults. */
  readonly duration: number
  /** Virtual milliseconds between the end of the faults and the final checks. */
  readonly calm: number
  /**
   * The maximum number of events. A longer run ends with the violation `EventBudget`, so that a protocol that never
   * rests does not hang the simulation. Defaults to 100,000 plus 100 for each virtual millisecond.
   */
  readonly eventBudget?: number
  /**
   * The maximum number of Byzantine nodes, under the faults `byzantine` or `all`. Defaults to that of the scenario. A
   * model has one under `byzantine`, and none under `all`.
   *
   * @since 0.8.0
   */
  readonly liars?: number | undefined
}

/**
 * The result of a run.
 *
 * @since 0.1.0
 * @category models
 */
export interface Report {
  readonly seed: number
  readonly faults: FaultKind
  readonly events: number
  readonly virtualMillis: number
  readonly operations: number
  readonly violations: ReadonlyArray<Violation>
  readonly traceHash: string
  /**
   * The recording of the run, for `replay`. If the run came from a seed, reading this property runs the seed again to
   * record its tape.
   */
  readonly recording: Recording
  readonly plan: FaultPlan
  readonly counters: Cluster<Vocabulary>["counters"]
  /**
   * The counters without the faults that came after the nodes had come to rest for good.
   *
   * @since 0.8.0
   */
  readonly countersAtWork: Cluster<Vocabulary>["counters"]
  /**
   * Whether the run was kept within all that its model declares, and had no liar. A failure of another run may need further
   * faults, which `Shrink.shrink` finds out.
   *
   * @since 0.8.0
   */
  readonly isWithinModel: boolean
  /**
   * The claims of a model that turned out to read what a simulation does not see. Under `random` they are violated.
   *
   * @since 0.8.0
   */
  readonly unjudged: ReadonlyArray<string>
  /**
   * The claims about progress that the run has not checked, because `faults.timers` of the model has stopped a timer.
   *
   * @since 0.9.0
   */
  readonly skipped: ReadonlyArray<string>
  /**
   * The Byzantine nodes, each with its first 20 lies.
   *
   * @since 0.8.0
   */
  readonly liars: ReadonlyArray<{ readonly node: NodeId; readonly lies: ReadonlyArray<Lie> }>
}

/**
 * Runs a scenario with one seed and returns a report.
 *
 * @example
 * ```ts
 * import { RaftScenario } from "synod/catalogue"
 * import { Simulation } from "synod/lab"
 *
 * const report = Simulation.run(RaftScenario.make({ nodes: 3, clients: 3 }), {
 *   seed: 7,
 *   faults: "all",
 *   duration: 10_000, // virtual milliseconds with faults
 *   calm: 10_000 // and without
 * })
 * report.violations // []
 * ```
 *
 * @since 0.1.0
 * @category running
 */
export const run = <P extends Vocabulary>(scenario: Scenario<P>, options: Options): Report => {
  if (options.faults === "declared" && scenario.declared === undefined) {
    throw new RangeError(`${scenario.name} declares no faults, because it is not the scenario of a model`)
  }
  const course = courseOf(options, scenario.liars !== undefined, scenario.declared)
  const weights = Faults.weights(course.plan)
  let recording: Recording | undefined
  return drive(
    scenario,
    course,
    Choices.random(options.seed, weights),
    () => recording ??= choose(scenario, course, Choices.random(options.seed, weights)).recording
  )
}

/**
 * Runs a recording again, with an optional observer. Throws `TapeMismatch` if the run needs a choice that the tape does
 * not contain, or does not use all of them.
 *
 * @example
 * ```ts
 * import { readFileSync } from "node:fs"
 * import { RaftScenario } from "synod/catalogue"
 * import { Recording, Simulation } from "synod/lab"
 *
 * // a tape that `synod simulate raft` has written for a failed run
 * const recording = Recording.decode(readFileSync("raft-7.json", "utf8"))
 * if (!(recording instanceof Error)) {
 *   const scenario = RaftScenario.fromParameters(recording.parameters)
 *   if (typeof scenario !== "string") console.log(Simulation.replay(scenario, recording).violations)
 * }
 * ```
 *
 * @since 0.1.0
 * @category running
 */
export const replay = <P extends Vocabulary>(
  scenario: Scenario<P>,
  recording: Recording,
  watcher?: Watcher
): Report => {
  const choice = Tapes.replay(recording.tape)
  const report = drive(scenario, recording, choice, () => recording, watcher)
  choice.end()
  return report
}

/**
 * Runs a recording with a program that may have changed. Choices that do not fit the tape are benign. Returns the
 * report, whose recording is the actual run, and the first position that did not fit.
 *
 * @example
 * ```ts
 * import type { Protocol } from "synod"
 * import type { Recording, Scenario } from "synod/lab"
 * import { Simulation } from "synod/lab"
 *
 * // whether an old failure still occurs after a change of the protocol
 * const stillFails = <P extends Protocol.Vocabulary>(scenario: Scenario.Scenario<P>, old: Recording.Recording) =>
 *   Simulation.bend(scenario, old).report.violations.length > 0
 * ```
 *
 * @since 0.1.0
 * @category running
 */
export const bend = <P extends Vocabulary>(
  scenario: Scenario<P>,
  recording: Recording
): { readonly report: Report; readonly mismatch: TapeMismatch | undefined } => {
  const bent = Tapes.bend(recording.tape)
  const choice = Tapes.record(bent)
  const report: Report = drive(
    scenario,
    recording,
    choice,
    (): Recording => recordingOf(scenario, recording, report, choice.tape())
  )
  return { report, mismatch: bent.mismatch }
}

/**
 * Runs a scenario with choices from any source, under exactly the given plan.
 *
 * @since 0.1.0
 * @category running
 */
export const choose = <P extends Vocabulary>(scenario: Scenario<P>, course: Course, choice: Choice): Report => {
  const recorded = Tapes.record(choice)
  const report: Report = drive(
    scenario,
    course,
    recorded,
    (): Recording => recordingOf(scenario, course, report, recorded.tape())
  )
  return report
}

/**
 * The conditions of a run: everything except its choices.
 *
 * @since 0.1.0
 * @category models
 */
export type Course = Pick<
  Recording,
  "seed" | "faults" | "plan" | "duration" | "calm" | "eventBudget" | "liars" | "strategy" | "keeps"
>

/**
 * Returns the conditions for a seed. The fault plan is a random variation of `faults`, unless the options contain a
 * `plan`.
 *
 * @since 0.1.0
 * @category constructors
 */
export const courseOf = (options: Options, hasLiars = false, declared?: Declared): Course => {
  const { calm, duration, faults, liars, seed, strategy = "wide" } = options
  const named = Faults.ofKind(faults, hasLiars || liars !== undefined)
  const choice = Choices.random(seed)
  const drawn = options.plan === undefined
    ? Faults.redraw(named, choice.fork("swarm"))
    : { ...Faults.none, ...options.plan }
  const { keeps, plan } = strategy !== "random" && options.plan === undefined
    ? mix({ faults, named, declared, isWide: strategy === "wide" }, drawn, choice.fork("mixed"))
    : { plan: drawn, keeps: [] }
  return {
    seed,
    faults,
    duration,
    calm,
    eventBudget: options.eventBudget ?? 100_000 + 100 * (duration + calm),
    ...(liars === undefined ? {} : { liars }),
    strategy,
    // no protocol makes progress under any faults, so a workload gets only those that it declares
    keeps: faults === "declared" || (faults === "all" && declared?.ending !== undefined) ? assumptions : keeps,
    plan
  }
}

const recordingOf = <P extends Vocabulary>(
  scenario: Scenario<P>,
  course: Course,
  { events, traceHash, violations }: Report,
  tape: Tapes.Tape
): Recording => ({
  scenario: scenario.name,
  parameters: scenario.parameters ?? {},
  seed: course.seed,
  faults: course.faults,
  plan: course.plan,
  duration: course.duration,
  calm: course.calm,
  eventBudget: course.eventBudget,
  ...(course.liars === undefined ? {} : { liars: course.liars }),
  strategy: course.strategy ?? "random",
  ...(scenario.declared === undefined ? {} : { keeps: course.keeps ?? [] }),
  outcome: { events, traceHash, violations },
  tape
})

const drive = <P extends Vocabulary>(
  scenario: Scenario<P>,
  course: Course,
  choice: Choice,
  recording: () => Recording,
  watcher?: Watcher
): Report => {
  const { calm, duration, eventBudget, faults, plan, seed } = course
  const cluster = new Cluster(scenario, choice, plan, eventBudget, watcher, course)
  cluster.runUntil(duration * 1000)
  if (cluster.violation === undefined) {
    cluster.heal()
    cluster.converge((duration + Math.floor(calm / 2)) * 1000)
    cluster.closing = true
    cluster.runUntil((duration + calm) * 1000)
  }
  const violations = cluster.finish()
  return {
    seed,
    faults,
    events: cluster.events,
    virtualMillis: Math.floor(cluster.now / 1000),
    operations: cluster.operations,
    violations,
    traceHash: cluster.digest.toString(),
    get recording() {
      return recording()
    },
    plan,
    counters: cluster.counters,
    countersAtWork: { ...cluster.nemesis.countersAtRest ?? cluster.counters, lies: cluster.counters.lies },
    isWithinModel: scenario.declared !== undefined && cluster.liars.size === 0 &&
      assumptions.every((one) => course.keeps?.includes(one)),
    unjudged: cluster.unjudged,
    skipped: cluster.skipped,
    liars: [...cluster.liars].map(([node, { lies }]) => ({ node, lies }))
  }
}

export {
  /**
   * Returns the counters of an empty run: all zeros.
   *
   * @since 0.1.0
   * @category constants
   */
  noCounters
}

/**
 * The combined result of several seeds.
 *
 * @since 0.1.0
 * @category models
 */
export interface Summary {
  readonly seeds: number
  readonly events: number
  readonly virtualMillis: number
  readonly operations: number
  /** The reports of failed seeds, at most `maxFailures`. */
  readonly failures: ReadonlyArray<Report>
  readonly traceHash: string
  readonly counters: Report["counters"]
}

/**
 * Runs the seeds `from` to `to`, both included, one after the other. Calls `onReport` after each.
 *
 * @example
 * ```ts
 * import { RaftScenario } from "synod/catalogue"
 * import { Simulation } from "synod/lab"
 *
 * const scenario = RaftScenario.make({ nodes: 3, clients: 3 })
 * const { failures } = Simulation.runSeeds(scenario, 1, 100, { faults: "all", duration: 10_000, calm: 10_000 })
 * for (const { seed, violations } of failures) console.log(seed, violations)
 * ```
 *
 * @since 0.1.0
 * @category running
 */
export const runSeeds = <P extends Vocabulary>(
  scenario: Scenario<P>,
  from: number,
  to: number,
  options: Omit<Options, "seed">,
  onReport: (report: Report) => void = () => {},
  maxFailures = 20
): Summary => {
  const digest = new Digest()
  const failures: Array<Report> = []
  const counters = noCounters()
  let events = 0
  let virtualMillis = 0
  let operations = 0
  for (let seed = from; seed <= to; seed++) {
    const report = run(scenario, { ...options, seed })
    events += report.events
    virtualMillis += report.virtualMillis
    operations += report.operations
    digest.string(report.traceHash)
    for (const key of Object.keys(counters) as Array<keyof typeof counters>) counters[key] += report.counters[key]
    if (report.violations.length > 0 && failures.length < maxFailures) failures.push(report)
    onReport(report)
  }
  return { seeds: to - from + 1, events, virtualMillis, operations, failures, traceHash: digest.toString(), counters }
}
