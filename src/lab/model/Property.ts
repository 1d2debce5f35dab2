/**
 * Claims about a model, for systems of nodes and for models of guarded actions. `S` is a state as users see it. `R` is
 * how a claim names what it reads.
 *
 * Safety claims are about states and steps. Liveness claims (`eventually`, `leadsTo`, `infinitelyOften`,
 * `eventuallyAlways`, `ltl`) are about every fair run. A run ends only where the fairness of the model permits it, and
 * then stays in its last state forever.
 *
 * @since 0.1.0
 */
import type { Formula, Step } from "./Formula.js"

/**
 * The common part of all claims. `reads` names the part of the state on which the claim depends, so that it is
 * evaluated once for each value of this part. Defaults to the whole state.
 *
 * @since 0.1.0
 * @category models
 */
export interface Claim<R> {
  readonly name: string
  readonly reads?: R | undefined
}

/**
 * True in every reachable state.
 *
 * @since 0.1.0
 * @category models
 */
export interface Always<S, R> extends Claim<R> {
  readonly kind: "always"
  readonly holds: (state: S) => boolean
  /**
   * Returns why the claim is false in this state, in one or more lines. Reports and pages of a failure show it.
   *
   * @since 0.9.0
   */
  readonly explain?: ((state: S) => string | undefined) | undefined
  /**
   * Once the claim is false, it stays false in that run, so random runs judge it only at their end.
   *
   * @since 0.9.0
   */
  readonly isLasting?: boolean | undefined
}

/**
 * Returns why a claim is false in this state, if it can tell. An `explain` that throws does not hide the violation.
 *
 * @internal
 */
export const explanationOf = <S, R>(property: Property<S, R>, state: S): string | undefined => {
  try {
    return property.kind === "always" ? property.explain?.(state) : undefined
  } catch (error) {
    return `\`explain\` threw ${String(error)}`
  }
}

/**
 * True for every step between reachable states, for example that terms only grow, or that decisions stay. A step always
 * changes something. With `reads`, the claim depends on this part of both states, and on the event.
 *
 * @since 0.1.0
 * @category models
 */
export interface AlwaysStep<S, R> extends Claim<R> {
  readonly kind: "alwaysStep"
  readonly holds: (step: Step<S>) => boolean
}

/**
 * True in some reachable state. It protects a model against being vacuous.
 *
 * @since 0.1.0
 * @category models
 */
export interface Sometimes<S, R> extends Claim<R> {
  readonly kind: "sometimes"
  readonly holds: (state: S) => boolean
}

/**
 * For every fair run: true in some state (`eventually`), in infinitely many states (`infinitelyOften`), or in all
 * states from some point on (`eventuallyAlways`).
 *
 * @since 0.1.0
 * @category models
 */
export interface Recurrence<S, R> extends Claim<R> {
  readonly kind: "eventually" | "infinitelyOften" | "eventuallyAlways"
  readonly holds: (state: S) => boolean
}

/**
 * In every fair run, each state in which `from` is true is one in which `to` is true, or is followed by one.
 *
 * @since 0.1.0
 * @category models
 */
export interface LeadsTo<S, R> extends Claim<R> {
  readonly kind: "leadsTo"
  readonly from: (state: S) => boolean
  readonly to: (state: S) => boolean
}

/**
 * A formula that is true of every fair run.
 *
 * @since 0.1.0
 * @category models
 */
export interface Ltl<S, R> extends Claim<R> {
  readonly kind: "ltl"
  readonly formula: Formula<S>
}

/**
 * `done` is true in every state that no step leaves. A step that changes nothing does not leave the state. Nor
 * does a crash, a drop, a duplicate or a partition count, because no run has to contain one.
 *
 * @since 0.1.0
 * @category models
 */
export interface NoDeadlock<S, R> extends Claim<R> {
  readonly kind: "noDeadlock"
  readonly done: (state: S) => boolean
}

/**
 * @since 0.1.0
 * @category models
 */
export type Property<S, R = never> =
  | Always<S, R>
  | AlwaysStep<S, R>
  | Sometimes<S, R>
  | Recurrence<S, R>
  | LeadsTo<S, R>
  | Ltl<S, R>
  | NoDeadlock<S, R>

/**
 * The kinds of claims about whole runs.
 *
 * @since 0.1.0
 * @category models
 */
export type Liveness<S, R = never> = Recurrence<S, R> | LeadsTo<S, R> | Ltl<S, R>

/**
 * Whether a claim is about whole runs.
 *
 * @since 0.1.0
 * @category guards
 */
export const isLiveness = <S, R>(property: Property<S, R>): property is Liveness<S, R> => {
  switch (property.kind) {
    case "eventually":
    case "infinitelyOften":
    case "eventuallyAlways":
    case "leadsTo":
    case "ltl":
      return true
    case "always":
    case "alwaysStep":
    case "sometimes":
    case "noDeadlock":
      return false
  }
}

/**
 * Returns the predicates on single states in a claim.
 *
 * @since 0.1.0
 * @category inspecting
 */
export const predicates = <S, R>(property: Property<S, R>): ReadonlyArray<(state: S) => boolean> => {
  switch (property.kind) {
    case "alwaysStep":
      return []
    case "leadsTo":
      return [property.from, property.to]
    case "ltl":
      return inFormula(property.formula)
    case "noDeadlock":
      return [property.done]
    default:
      return [property.holds]
  }
}

const inFormula = <S>(formula: Formula<S>): ReadonlyArray<(state: S) => boolean> => {
  switch (formula._tag) {
    case "State":
      return [formula.holds]
    case "Step":
    case "Constant":
      return []
    case "Not":
    case "Next":
      return inFormula(formula.of)
    default:
      return [...inFormula(formula.left), ...inFormula(formula.right)]
  }
}
