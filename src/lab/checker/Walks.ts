/**
 * Random walks: seeded runs of a model that look for violations when the state space is too large to visit.
 *
 * Guarantee: a violation is a run of the model. It is shrunk, and its tape reproduces it in any process. Equal seeds
 * and options give equal reports. A property without a violation is `unknown`. This includes `sometimes`, although its
 * witness is reported, because `holds` is reserved for complete searches (`Checker`). Properties of whole runs are not
 * checked.
 *
 * Source: uniform walks that prefer unvisited states; swarm testing (Groce and others, ISSTA 2012); PCT (Burckhardt and
 * others, ASPLOS 2010).
 *
 * @since 0.1.0
 */
import * as Choice from "../../core/Choice.js"
import type { Exploration, Limits } from "./Checker.js"
import { Refusal } from "./internal/Refusal.js"
import { checkOf, complete, insideOf } from "./internal/search/exploration.js"
import type { Failure, Report, Step, Verdict } from "./internal/search/Report.js"
import type { Pick as Named } from "./internal/walks/EnabledSteps.js"
import { bound, Priorities, Swarm, Uniform } from "./internal/walks/Strategy.js"
import type { Violation } from "./internal/walks/Walker.js"
import { Walker } from "./internal/walks/Walker.js"

/**
 * The steps of a walk by name. Each step has the event without the outcome of its choices, and its index among the
 * steps with the same name. The first step is the initial state.
 *
 * @since 0.1.0
 * @category models
 */
export type Tape = ReadonlyArray<Named>

/**
 * Options of random walks.
 *
 * @since 0.1.0
 * @category models
 */
export interface Options extends Pick<Limits, "maxStates" | "maxBytes" | "isInterrupted"> {
  /** Number of walks. */
  readonly walks: number
  /** Seed of the random choices, a safe integer. */
  readonly seed: number
  /** How to choose the next step. Defaults to `uniform`. */
  readonly strategy?: "uniform" | "pct" | "swarm" | undefined
  /** Maximum number of steps in a walk. Defaults to 1,000. */
  readonly maxSteps?: number | undefined
  /** For `pct`: the number of ordering constraints in the bugs that its probability bound covers. Defaults to 3. */
  readonly pctDepth?: number | undefined
  /** Continues after the first violation. Defaults to false. */
  readonly exhaustive?: boolean | undefined
}

/**
 * What the walks covered.
 *
 * @since 0.1.0
 * @category models
 */
export interface Coverage {
  readonly walks: number
  readonly seed: number
  readonly strategy: "uniform" | "pct" | "swarm"
  /** Number of steps in all walks together. */
  readonly steps: number
  /** Shortest, median and longest walk, in steps. */
  readonly lengths: { readonly min: number; readonly median: number; readonly max: number }
  /**
   * Number of steps of each kind. The kind is the first word of the event, such as `deliver` or `crash`, or the name of
   * an action without its parameters.
   */
  readonly kinds: { readonly [kind: string]: number }
  /**
   * For `pct`: `bound` is the minimum probability that one walk finds a bug with `depth` ordering constraints, if no
   * walk is longer than the longest one so far.
   */
  readonly pct:
    | { readonly depth: number; readonly actors: number; readonly steps: number; readonly bound: number }
    | undefined
  readonly violations: ReadonlyArray<{
    /** The name of the violated property. Undefined if a function of the model threw. */
    readonly property: string | undefined
    /** Index of the walk, from 0. */
    readonly walk: number
    /** Number of steps in the walk before it was shrunk. */
    readonly found: number
    readonly tape: Tape
  }>
}

/**
 * The report of random walks. `distinctStates` counts the visited states, `depth` is the number of states in the
 * longest walk, and `complete` is always false.
 *
 * @since 0.1.0
 * @category models
 */
export interface WalkReport<S> extends Report<S> {
  readonly walks: Coverage
}

const maxWalks = 1_000_000_000
const maxStepsOfWalk = 1_000_000

/**
 * Runs random walks. Throws a `Refusal` for invalid options and for a model with symmetry.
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
export const run = <S>(exploration: Exploration<S>, options: Options): WalkReport<S> =>
  checkOf(exploration).attempt(({ states: { audit } }) => {
    const report = audit.watching(() => walked(exploration, options))
    audit.verify()
    return report
  })

const walked = <S>(exploration: Exploration<S>, options: Options): WalkReport<S> => {
  const { exhaustive = false, maxSteps = 1_000, pctDepth = 3, seed, strategy: name = "uniform", walks } = options
  positive("walks", walks, maxWalks)
  positive("maxSteps", maxSteps, maxStepsOfWalk)
  positive("pctDepth", pctDepth, 100)
  const limits = complete(options, () => 0)
  const explored = insideOf(exploration)
  const walker = new Walker(explored)
  const lengths = new Int32Array(maxSteps + 1)
  const violations: Array<Violation & { readonly walk: number }> = []
  const witnesses = new Map<number, Violation>()
  let longest = 0
  const priorities = new Priorities(pctDepth, () => longest === 0 ? maxSteps : longest)
  const strategy = name === "pct" ? priorities : name === "swarm" ? new Swarm() : new Uniform()
  let done = 0
  let end: Report<S>["end"] = "walks"
  for (; done < walks; done++) {
    if (walker.visited.size >= limits.maxStates) end = "states"
    else if (walker.visited.bytes >= limits.maxBytes) end = "memory"
    else if (limits.isInterrupted()) end = "interrupted"
    else if (!exhaustive && violations.length > 0) end = "decided"
    if (end !== "walks") break
    const walk = done
    // each walk has its own random stream, which is discarded afterwards
    const choice = Choice.random(seed).fork(`walk ${walk}`)
    const { isFailed, length } = walker.walk(choice, strategy, maxSteps, (violation) => {
      const { property, thrown } = violation
      if (property < 0 || walker.isViolation(property, thrown)) violations.push({ ...violation, walk })
      else witnesses.set(property, violation)
    })
    lengths[length]!++
    longest = Math.max(longest, length)
    if (!isFailed) continue
    end = "failed"
    done++
    break
  }
  const short = violations.map((violation) => ({ ...violation, tape: walker.shrink(violation) }))
  const traceOf = (tape: Tape, property: number): ReadonlyArray<Step<S>> =>
    explored.traceOf(walker.follow(tape, property)!.visits)
  const verdicts = explored.properties.map((property, at): Verdict<S> => {
    const violation = short.find((other) => other.property === at)
    if (violation !== undefined) {
      return {
        ...explored.decided(property, traceOf(violation.tape, at), violation.thrown?.message),
        verdict: "violated"
      }
    }
    const witness = witnesses.get(at)
    const trace = witness === undefined ? undefined : traceOf(walker.shrink(witness), at)
    return { ...explored.undecided(property, end), trace }
  })
  const failing = short.find(({ property }) => property < 0)
  const counts = {
    distinct: walker.visited.size,
    generated: walker.generated,
    depth: longest + 1,
    finished: 0,
    waiting: 0,
    bytes: walker.visited.bytes,
    covered: undefined,
    isCut: undefined
  }
  return {
    ...explored.report(
      end,
      counts,
      verdicts,
      failing === undefined ? undefined : failureOf(failing, traceOf(failing.tape, -1))
    ),
    walks: {
      walks: done,
      seed,
      strategy: name,
      steps: walker.steps,
      lengths: spread(lengths, done),
      kinds: Object.fromEntries([...walker.coverage].toSorted(([a], [b]) => a < b ? -1 : 1)),
      pct: name === "pct"
        ? {
          depth: pctDepth,
          actors: priorities.actors.size,
          steps: longest,
          bound: bound(priorities.actors.size, longest, pctDepth)
        }
        : undefined,
      violations: short.map(({ picks, property, tape, walk }) => ({
        property: explored.properties[property]?.name,
        walk,
        found: picks.length - 1,
        tape
      }))
    }
  }
}

/**
 * Replays a tape and returns its run, up to the state where the property is violated or its witness is reached. Without
 * `property`, the run ends where a function of the model throws. Works in any process. Throws a `Refusal` if the tape
 * does not lead there.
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
 * const [found] = Walks.run(Checker.start(model), { walks: 50, seed: 1 }).walks.violations
 * if (found !== undefined) Walks.replay(Checker.start(model), found.tape, found.property).at(-1)?.state // { n: 100 }
 * ```
 *
 * @since 0.1.0
 * @category checking
 */
export const replay = <S>(
  exploration: Exploration<S>,
  tape: Tape,
  property?: string | undefined
): ReadonlyArray<Step<S>> => {
  const explored = insideOf(exploration)
  const at = property === undefined ? -1 : explored.properties.findIndex(({ name }) => name === property)
  if (property !== undefined && at < 0) {
    throw new Refusal("invalid", "property", `${explored.model} has no property ${property}`)
  }
  const again = new Walker(explored).follow(tape, at)
  if (again === undefined || again.picks.length < tape.length) {
    if (!explored.states.audit.encoder.keepsOrder) {
      checkOf(exploration).keepOrder("the tape") // the walk may have depended on the order
      return replay(exploration, tape, property)
    }
    throw new Refusal("invalid", "tape", `the tape does not reproduce its result in ${explored.model}`)
  }
  return explored.traceOf(again.visits)
}

const failureOf = <S>({ thrown }: Violation, trace: ReadonlyArray<Step<S>>): Failure<S> => {
  const { cause, place } = thrown! // a violation without a property is an exception
  return { place, reason: String(cause), cause, trace }
}

/** The distribution of lengths, from the number of walks of each length. */
const spread = (counts: Int32Array, walks: number): Coverage["lengths"] => {
  const min = counts.findIndex((count) => count > 0)
  const max = counts.findLastIndex((count) => count > 0)
  let median = min
  for (let before = 0, length = 0; length < counts.length; length++) {
    before += counts[length]!
    if (2 * before < walks) continue
    median = length
    break
  }
  return { min: Math.max(0, min), median: Math.max(0, median), max: Math.max(0, max) }
}

const positive = (name: string, value: number, most: number): void => {
  if (Number.isSafeInteger(value) && value >= 1 && value <= most) return
  throw new Refusal("limit", name, `${name} must be an integer from 1 to ${most}, but is ${value}`)
}
