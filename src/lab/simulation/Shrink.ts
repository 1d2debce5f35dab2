/**
 * Minimizes a failing run. It changes the recording step by step towards a run without faults, as long as the same
 * property fails.
 *
 * Method: first it removes the time after the violation. Then it tries other runs of the same course in which few
 * choices are not benign. Then it removes whole kinds of faults, single choices in blocks of halving size (delta
 * debugging: A. Zeller and R. Hildebrandt, "Simplifying and isolating failure-inducing input", 2002), and pairs of
 * choices, and lowers values. If only a few choices remain, it enumerates the runs with fewer.
 *
 * For the run of a model it also tries to keep each assumption of the model. The failure needs to break those that remain.
 *
 * It runs every candidate and keeps only runs that really failed, as they happened. So the result replays exactly.
 * Non-goal: the global minimum. The result is a local minimum unless the budget ends first, and says which of the two
 * it is.
 *
 * @since 0.1.0
 */
import type { Choice } from "../../core/Choice.js"
import * as Choices from "../../core/Choice.js"
import { Exhaustive } from "../../core/Exhaustive.js"
import type { Vocabulary } from "../../core/Protocol.js"
import type { Decision, Tape } from "../../core/Tape.js"
import * as Tapes from "../../core/Tape.js"
import * as Faults from "./Faults.js"
import type { Recording } from "./Recording.js"
import type { Assumption, Scenario } from "./Scenario.js"
import { assumptions } from "./Scenario.js"
import * as Simulation from "./Simulation.js"

/**
 * @since 0.1.0
 * @category models
 */
export interface Options {
  /** The maximum number of runs. Defaults to 2,000. */
  readonly maxRuns?: number
  /** Called before each run. Returns whether to stop with the current result. */
  readonly isInterrupted?: () => boolean
  /** Called after each improvement. */
  readonly onProgress?: (size: Size, runs: number) => void
}

/**
 * The size of a run.
 *
 * @since 0.1.0
 * @category models
 */
export interface Size {
  readonly events: number
  /** The number of choices that are not benign, for faults and for everything else. */
  readonly decisions: number
  /** The number of kinds of faults in the plan. */
  readonly kinds: number
  readonly virtualMillis: number
}

/**
 * @since 0.1.0
 * @category models
 */
export interface Shrunk {
  readonly recording: Recording
  /** The property that is violated in the original and in the result. */
  readonly property: string
  readonly before: Size
  readonly after: Size
  readonly runs: number
  /** Whether the result is a local minimum. Otherwise the budget ended first. */
  readonly isLocalMinimum: boolean
  /**
   * The assumptions of its model that the result breaks, and without whose breach it does not fail, and `liars` if it has
   * a Byzantine node. It is empty for a failure within the model, and for a scenario that has no model.
   *
   * @since 0.8.0
   */
  readonly beyond: ReadonlyArray<Assumption | "liars">
}

/**
 * Minimizes a recording of a failing run. Throws `TapeMismatch` if the recording does not fit the program, and
 * `RangeError` if the run does not fail.
 *
 * @example
 * ```ts
 * import type { Protocol } from "synod"
 * import { writeFileSync } from "node:fs"
 * import type { Scenario, Simulation } from "synod/lab"
 * import { Recording, Shrink } from "synod/lab"
 *
 * // writes a small form of a failure, for `synod replay`
 * const keep = <P extends Protocol.Vocabulary>(scenario: Scenario.Scenario<P>, { recording }: Simulation.Report) =>
 *   writeFileSync("failure.tape", Recording.encode(Shrink.shrink(scenario, recording, { maxRuns: 500 }).recording))
 * ```
 *
 * @since 0.1.0
 * @category running
 */
export const shrink = <P extends Vocabulary>(
  scenario: Scenario<P>,
  recording: Recording,
  options: Options = {}
): Shrunk => {
  const [violation] = Simulation.replay(scenario, recording).violations
  if (violation === undefined) throw new RangeError("the recording cannot be shrunk, because it violates no property")
  const shrinker = new Shrinker(scenario, recording, violation.property, options)
  const before = sizeOf(recording)
  const isLocalMinimum = shrinker.shrink()
  return {
    recording: shrinker.best,
    property: violation.property,
    before,
    after: sizeOf(shrinker.best),
    runs: shrinker.runs,
    isLocalMinimum,
    beyond: scenario.declared === undefined ? [] : [...liarsOf(scenario, shrinker.best), ...brokenBy(shrinker.best)]
  }
}

/**
 * Returns the size of a recording.
 *
 * @since 0.1.0
 * @category accessors
 */
export const sizeOf = ({ calm, duration, outcome, plan, tape }: Recording): Size => ({
  events: outcome.events,
  decisions: Tapes.decisions(tape).length,
  kinds: Faults.kinds.filter((kind) => plan[kind] > 0).length,
  virtualMillis: outcome.violations[0]?.atMillis ?? duration + calm
})

const liarsOf = <P extends Vocabulary>(scenario: Scenario<P>, recording: Recording): ReadonlyArray<"liars"> =>
  Simulation.replay(scenario, recording).liars.length === 0 ? [] : ["liars"]

const brokenBy = ({ keeps = [] }: Recording): ReadonlyArray<Assumption> =>
  assumptions.filter((assumption) => !keeps.includes(assumption))

/** Pairs are tried only up to this number of choices, because their number grows with the square. */
const maxForPairs = 24

/** The maximum number of runs that `enumerate` tries, if at most `maxForEnumeration` choices remain. */
const enumerated = 500
const maxForEnumeration = 4

/** The number of sparse runs for each probability. They are tried while a run has more choices than `fewEnough`. */
const samples = 25
const fewEnough = 40

/** The number of runs within the model that are tried in each round, while the failure is beyond it. */
const samplesWithinModel = 100

/** Returns a choice that draws all faults of the plan, but few other choices that are not benign. */
const sparse = ({ plan, seed }: Recording, probability: number, sample: number): Choice => {
  const weights = Faults.weights(plan)
  const make = (drawn: Choice, leaves: Choice): Choice => ({
    below: (n, label) => {
      const value = drawn.below(n, label)
      return Object.hasOwn(weights, label) || leaves.below(n, "leaves") !== 0 ? value : 0
    },
    fork: (label) => make(drawn.fork(label), leaves.fork(label))
  })
  return make(Choices.random(seed, weights).fork(`sample-${sample}`), Choices.random(sample, { leaves: probability }))
}

const byIndex = (a: Decision, b: Decision): number => a.index - b.index

/** Returns variations of a decision: other values, and other positions with the same label. */
const alternatives = (tape: Tape, decision: Decision): ReadonlyArray<Decision> => {
  const { index, label, n, path, value } = decision
  const found = [1, n >> 1, n - 1].map((other) => ({ ...decision, value: other }))
  let at = 0
  for (const [asked, range, times] of tape.streams[path]?.asked ?? []) {
    if (at >= index) break
    if (asked === label && range === n) {
      for (const earlier of new Set([at, Math.min(index, at + times) - 1])) found.push({ ...decision, index: earlier })
    }
    at += times
  }
  return found.filter((other) => other.value !== 0 && (other.value !== value || other.index !== index)).slice(0, 12)
}

class Shrinker<P extends Vocabulary> {
  runs = 0
  private decisions: ReadonlyArray<Decision>
  private isStopped = false

  /** The last course for which `enumerate` has tried all runs. */
  private enumerated: string | undefined

  constructor(
    private readonly scenario: Scenario<P>,
    public best: Recording,
    private readonly property: string,
    private readonly options: Options
  ) {
    this.decisions = Tapes.decisions(best.tape)
  }

  /** Returns whether it reached a local minimum. */
  shrink(): boolean {
    for (;;) {
      const { best } = this
      this.keepAssumptions()
      this.sampleWithinModel()
      this.cutTime()
      this.resample()
      this.dropKinds()
      this.dropStreams()
      this.dropBlocks()
      this.dropPairs()
      this.lowerValues()
      this.enumerate()
      if (this.isStopped) this.keepAssumptions()
      if (this.isStopped || this.best === best) return !this.isStopped
    }
  }

  /**
   * Keeps as many assumptions of the model as the failure allows. These few runs are outside the budget, because the
   * verdict depends on them.
   */
  private keepAssumptions(): void {
    if (this.scenario.declared === undefined) return
    for (const added of [assumptions, ...assumptions.map((assumption) => [assumption])]) {
      const broken = brokenBy(this.best)
      if (!added.some((assumption) => broken.includes(assumption))) continue
      const keeps = assumptions.filter((assumption) => added.includes(assumption) || !broken.includes(assumption))
      this.adopt(Simulation.bend(this.scenario, { ...this.best, keeps }).report)
    }
  }

  /**
   * Tries other runs of the same plan within the model. Keeping an assumption also shifts the times of a run, which can
   * hide a failure that does not need to break it.
   */
  private sampleWithinModel(): void {
    if (this.scenario.declared === undefined) return
    const count = Math.min(samplesWithinModel, (this.options.maxRuns ?? Infinity) / 5)
    for (let i = 0; i < count && !this.isStopped && brokenBy(this.best).length > 0; i++) {
      const course = this.bounded({ ...this.best, keeps: assumptions })
      const choice = Choices.random(course.seed, Faults.weights(course.plan)).fork(`within-${this.runs}`)
      this.attempt(() => Simulation.choose(this.scenario, course, choice))
    }
  }

  private dropKinds(): void {
    for (const kind of Faults.kinds) {
      if (this.best.plan[kind] > 0) this.bend({ ...this.best, plan: { ...this.best.plan, [kind]: 0 } })
    }
  }

  /**
   * Looks for smaller failing runs by drawing sparse ones. For a large run this is often much faster than removing its
   * choices: each choice changes all later ones, so most of them matter only because they are there.
   */
  private resample(): void {
    for (const probability of [0.1, 0.03, 0.3, 0.01]) {
      for (let i = 0; i < samples && this.decisions.length > fewEnough; i++) {
        const { best } = this
        const choice = sparse(best, probability, this.runs)
        this.attempt(() => Simulation.choose(this.scenario, this.bounded(best), choice))
        if (this.isStopped) return
      }
    }
  }

  /**
   * Removes the time after the violation. A violation that was found at the end of the run can often be found earlier.
   * But most claims that are checked there are about progress, and would fail for lack of time, so the calm phase stays.
   */
  private cutTime(): void {
    const { atMillis = 0 } = this.best.outcome.violations[0] ?? {}
    if (atMillis < this.best.duration) this.bend({ ...this.best, duration: atMillis + 1, calm: 0 })
    const needsCalm = atMillis >= this.best.duration + this.best.calm && this.property !== "Linearizability"
    for (const phase of needsCalm ? ["duration"] as const : ["duration", "calm"] as const) {
      let fails = this.best[phase]
      let holds = -1
      while (fails - holds > Math.max(1, fails >> 3)) {
        const middle = holds < 0 ? fails >> 2 : (fails + holds) >> 1
        if (this.bend({ ...this.best, [phase]: middle })) fails = middle
        else holds = middle
        if (this.isStopped) return
      }
    }
  }

  private dropStreams(): void {
    for (const path of new Set(this.decisions.map((decision) => decision.path))) {
      this.keep(this.decisions.filter((decision) => decision.path !== path))
    }
  }

  /** Removes blocks of choices from the end to the beginning, because late choices often follow from early ones. */
  private dropBlocks(): void {
    for (let size = this.decisions.length; size >= 1; size = size === 1 ? 0 : Math.ceil(size / 2)) {
      for (let end = this.decisions.length; end > 0; end -= size) {
        if (end > this.decisions.length) continue // the last improvement may have fewer choices
        const start = Math.max(0, end - size)
        this.keep([...this.decisions.slice(0, start), ...this.decisions.slice(end)])
        if (this.isStopped) return
      }
    }
  }

  /**
   * Removes two choices at once, or replaces one by another value or an earlier position of the other. This finds
   * improvements that no single step finds.
   */
  private dropPairs(): void {
    for (let i = 0; i < this.decisions.length; i++) {
      for (let j = 0; j < this.decisions.length && this.decisions.length <= maxForPairs; j++) {
        const other = this.decisions[j]!
        if (i === j || this.isStopped) continue
        const rest = this.decisions.filter((_, k) => k !== i)
        if (j > i && this.keep(rest.filter((decision) => decision !== other))) continue
        for (const instead of alternatives(this.best.tape, other)) {
          const replaced = rest.filter(({ index, path }) => path !== instead.path || index !== instead.index)
          if (this.keep([...replaced.filter((decision) => decision !== other), instead].toSorted(byIndex))) break
        }
      }
    }
  }

  /** Lowers values by bisection towards 1, the smallest value that is not benign. */
  private lowerValues(): void {
    for (let i = 0; i < this.decisions.length; i++) {
      let holds = 0
      for (;;) {
        const decision = this.decisions[i]
        if (this.isStopped || decision === undefined || decision.value - holds <= 1) break
        const value = holds === 0 ? 1 : (decision.value + holds) >> 1
        if (!this.keep(this.decisions.with(i, { ...decision, value }))) holds = value
      }
    }
  }

  /**
   * Tries all runs with fewer choices if there are few enough. It does so once for each course, because the same runs
   * would not fail either.
   */
  private enumerate(): void {
    const { best, decisions } = this
    if (decisions.length === 0 || decisions.length > maxForEnumeration) return
    const course = JSON.stringify([best.plan, best.duration, best.calm, decisions.length])
    if (course === this.enumerated) return
    this.enumerated = course
    const all = new Exhaustive({ decisions: decisions.length - 1, depth: 1_000 })
    while (all.runs < enumerated && !this.isStopped) {
      const choice = all.next()
      if (choice === undefined) return
      if (this.attempt(() => Simulation.choose(this.scenario, this.bounded(best), choice))) return
    }
  }

  private keep(decisions: ReadonlyArray<Decision>): boolean {
    return this.bend({ ...this.best, tape: Tapes.withDecisions(this.best.tape, decisions) })
  }

  private bend(candidate: Recording): boolean {
    return this.attempt(() => Simulation.bend(this.scenario, this.bounded(candidate)).report)
  }

  /**
   * Limits the events of a candidate. A candidate that does much more than the best run ends early and counts as not
   * failed.
   */
  private bounded(candidate: Recording): Recording {
    return { ...candidate, eventBudget: Math.min(candidate.eventBudget, 1_000 + 3 * this.best.outcome.events) }
  }

  /** Runs a candidate. It becomes the best run if the same property fails and it is smaller. */
  private attempt(run: () => Simulation.Report): boolean {
    const { isInterrupted, maxRuns = 2_000 } = this.options
    if (this.isStopped || this.runs >= maxRuns || isInterrupted?.() === true) {
      this.isStopped = true
      return false
    }
    this.runs++
    return this.adopt(run())
  }

  private adopt(report: Simulation.Report): boolean {
    const { best, options: { onProgress }, property } = this
    if (!report.violations.some((violation) => violation.property === property)) return false
    const recording = { ...report.recording, eventBudget: best.eventBudget }
    if (!isSmaller(recording, best)) return false
    this.best = recording
    this.decisions = Tapes.decisions(recording.tape)
    onProgress?.(sizeOf(recording), this.runs)
    return true
  }
}

/**
 * Compares two recordings by the assumptions that they break, then their kinds of faults, then choices, then time, then values. This order is strict and has
 * no infinite descent, so shrinking terminates.
 */
const isSmaller = (a: Recording, b: Recording): boolean => {
  const [left, right] = [weightsOf(a), weightsOf(b)]
  const i = left.findIndex((weight, at) => weight !== right[at])
  return i !== -1 && left[i]! < right[i]!
}

const weightsOf = (recording: Recording): ReadonlyArray<number> => {
  const { decisions, kinds } = sizeOf(recording)
  return [brokenBy(recording).length, kinds, decisions, recording.duration + recording.calm, total(recording.tape)]
}

const total = (tape: Tape): number => Tapes.decisions(tape).reduce((sum, { value }) => sum + value, 0)
