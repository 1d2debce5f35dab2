/**
 * Witnesses of the numbered statements of the theory: runs that can be repeated, with the verdict that the statement
 * predicts.
 *
 * A row is a definition, theorem or algorithm. It has witnesses of the statement, and others from which one premise is
 * removed, so that the opposite verdict is required. If a verdict differs from the prediction, this package is wrong,
 * not the theory.
 *
 * @since 0.1.0
 */
import type { Vocabulary } from "../../../core/Protocol.js"
import type { Options, Report, Step, Verdict as Judged } from "../../checker/Checker.js"
import { check, checkSystem } from "../../checker/Checker.js"
import type { ActionModel } from "../../model/ActionModel.js"
import type { System, SystemModel } from "../../model/SystemModel.js"

/**
 * - `Holds`: every reachable state within the bounds was visited, or every case was tried.
 * - `Violated`: a run or a history violates the claim. For an impossibility result this is the prediction.
 * - `Incomplete`: the search reached a limit before a decision.
 * - `Measured`: seeded runs were counted, and the counts are as claimed.
 *
 * @since 0.1.0
 * @category models
 */
export type Verdict = "Holds" | "Violated" | "Incomplete" | "Measured"

/**
 * What to do with the run that a witness found. There is one function for each of the two kinds of models.
 *
 * @since 0.1.0
 * @category models
 */
export interface Reader<A> {
  readonly actions: <V extends { readonly [name: string]: unknown }>(model: ActionModel<V>, found: Found<V>) => A
  readonly system: <P extends Vocabulary, H>(model: SystemModel<P, H>, found: Found<System<P, H>>) => A
}

/**
 * A run of a model. `loop` as in `Checker.Verdict`.
 *
 * @since 0.1.0
 * @category models
 */
export interface Found<S> {
  readonly steps: ReadonlyArray<Step<S>>
  readonly loop: number | undefined
  readonly finding: string
}

/**
 * One line of a measurement.
 *
 * @since 0.1.0
 * @category models
 */
export type Measurement = { readonly [column: string]: number | string }

/**
 * The result of a witness.
 *
 * @since 0.1.0
 * @category models
 */
export interface Outcome {
  readonly verdict: Verdict
  /** The result in one sentence. */
  readonly finding: string
  /** The number of distinct states that were visited. */
  readonly states?: number | undefined
  /** The number of steps in the run that was found, without the initial state. */
  readonly steps?: number | undefined
  readonly measured?: ReadonlyArray<Measurement> | undefined
  /** Passes the run that was found to a reader. */
  readonly show?: (<A>(reader: Reader<A>) => A) | undefined
}

/**
 * A claim about a system, within bounds.
 *
 * @since 0.1.0
 * @category models
 */
export interface Witness {
  readonly claim: string
  readonly bounds: string
  readonly predicted: Verdict
  /** The premise that was removed. */
  readonly without?: string | undefined
  readonly run: () => Outcome
}

/**
 * A numbered statement. Several rows may have one number, such as a theorem and its proof.
 *
 * @since 0.1.0
 * @category models
 */
export interface Row {
  readonly kind: "Def" | "Ax" | "Thm" | "Pf" | "Alg" | "Def/Thm" | "Def/Alg" | "Result"
  readonly number: string
  readonly statement: string
  readonly witnesses: ReadonlyArray<Witness>
}

/**
 * Returns the label of a row: its kind and number, or only its name.
 *
 * @since 0.1.0
 * @category accessors
 */
export const labelOf = ({ kind, number }: Pick<Row, "kind" | "number">): string =>
  kind === "Result" ? number : `${kind} ${number}`

const verdicts = { holds: "Holds", violated: "Violated", unknown: "Incomplete" } as const

/**
 * Checks properties of a system of nodes. Several properties are checked in one search, and hold if each of them does.
 *
 * @since 0.1.0
 * @category running
 */
export const system = <P extends Vocabulary, H>(
  model: SystemModel<P, H>,
  names: string | ReadonlyArray<string>,
  options: Options = {}
): Outcome => {
  const asked = { ...model, properties: chosen(model.properties, names) }
  return outcome(checkSystem(asked, options), (found) => (reader) => reader.system(asked, found))
}

/**
 * Checks properties of a model of guarded actions.
 *
 * @since 0.1.0
 * @category running
 */
export const actions = <V extends { readonly [name: string]: unknown }>(
  model: ActionModel<V>,
  names: string | ReadonlyArray<string>,
  options: Options = {}
): Outcome => {
  const asked = { ...model, properties: chosen(model.properties, names) }
  return outcome(check(asked, options), (found) => (reader) => reader.actions(asked, found))
}

const chosen = <A extends { readonly name: string }>(
  properties: ReadonlyArray<A>,
  names: string | ReadonlyArray<string>
): ReadonlyArray<A> => {
  const wanted = typeof names === "string" ? [names] : names
  return wanted.map((wish) => {
    const property = properties.find(({ name }) => name === wish)
    if (property === undefined) throw new RangeError(`there is no property ${JSON.stringify(wish)}`)
    return property
  })
}

/** Returns the result for the first property that does not hold, or for the last one. */
const outcome = <S>(
  { depth, distinctStates: states, end, failure, properties }: Report<S>,
  show: (found: Found<S>) => NonNullable<Outcome["show"]>
): Outcome => {
  if (failure !== undefined) {
    const finding = `${failure.place} threw: ${failure.reason}`
    const { trace: steps } = failure
    return {
      verdict: "Violated",
      finding,
      states,
      steps: steps.length - 1,
      show: show({ steps, loop: undefined, finding })
    }
  }
  const judged = properties.find(({ verdict }) => verdict !== "holds") ?? properties.at(-1)!
  const { loop, trace: steps, verdict } = judged
  const held = verdict === "holds" ? properties : [judged]
  const finding = held.length > 4
    ? `${held.length} properties, from ${held[0]!.name} to ${held.at(-1)!.name}: all hold`
    : held.map((one) => `${one.name}: ${said(one, depth, end)}`).join("; ")
  return {
    verdict: verdicts[verdict],
    finding,
    states,
    ...(steps === undefined ? {} : { steps: steps.length - 1, show: show({ steps, loop, finding }) })
  }
}

const said = <S>({ kind, loop, trace, verdict }: Judged<S>, depth: number, end: string): string => {
  if (verdict === "unknown") return `undecided, ended by ${end} after ${depth} levels`
  if (trace === undefined) {
    if (kind === "sometimes") return "in no reachable state"
    return kind === "always" || kind === "alwaysStep" ? "in every reachable state" : "in every fair run"
  }
  const steps = `${trace.length - 1} steps`
  if (verdict === "holds") return `a run of ${steps} shows it`
  if (loop === undefined) return `a shortest run of ${steps} breaks it`
  return loop === trace.length - 1
    ? `a fair run of ${steps} ends without it`
    : `a fair run goes round forever: ${loop} steps to the cycle, ${trace.length - 1 - loop} round it`
}

/**
 * Returns the result of a claim that was evaluated directly.
 *
 * @since 0.1.0
 * @category constructors
 */
export const decided = (holds: boolean, finding: string): Outcome => ({
  verdict: holds ? "Holds" : "Violated",
  finding
})

/**
 * Returns the result of counted runs: measured if the counts are as claimed, and violated otherwise.
 *
 * @since 0.1.0
 * @category constructors
 */
export const measured = (
  isAsClaimed: boolean,
  finding: string,
  table: ReadonlyArray<Measurement>
): Outcome => ({ verdict: isAsClaimed ? "Measured" : "Violated", finding, measured: table })

/**
 * Combines several results: the first one that does not hold, or the sum of all.
 *
 * @since 0.1.0
 * @category running
 */
export const each = (runs: ReadonlyArray<() => Outcome>): Outcome => {
  let states = 0
  let last: Outcome | undefined
  for (const run of runs) {
    last = run()
    states += last.states ?? 0
    if (last.verdict !== "Holds") return { ...last, states }
  }
  return { ...decided(true, `${runs.length} systems: ${last?.finding ?? "none"}`), states }
}
