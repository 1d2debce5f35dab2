/**
 * Formulas of linear temporal logic over the states and steps of a run.
 *
 * Runs are infinite. A run that ends stays in its last state forever, without further steps. A step always changes
 * something. A formula is true of a run if it is true from the first state on.
 *
 * @example
 * ```ts
 * import { Formula } from "synod/lab"
 *
 * type Printer = { readonly waiting: number; readonly isPrinting: boolean }
 * // whenever a job waits, the printer prints eventually
 * const served = Formula.always(Formula.implies(
 *   Formula.state<Printer>(({ waiting }) => waiting > 0),
 *   Formula.eventually(Formula.state(({ isPrinting }) => isPrinting))
 * ))
 * ```
 *
 * @since 0.1.0
 */
import { exactly, surplusOf } from "./internal/arity.js"

/**
 * A step as claims see it. It changes the state. `event` is the name of the action, delivery or fault.
 *
 * @since 0.1.0
 * @category models
 */
export interface Step<S> {
  readonly before: S
  readonly event: string
  readonly after: S
}

/**
 * @since 0.1.0
 * @category models
 */
export type Formula<S> =
  | { readonly _tag: "Constant"; readonly value: boolean }
  | { readonly _tag: "State"; readonly holds: (state: S) => boolean }
  | { readonly _tag: "Step"; readonly holds: (step: Step<S>) => boolean }
  | { readonly _tag: "Not"; readonly of: Formula<S> }
  | { readonly _tag: "And" | "Or" | "Until" | "Release"; readonly left: Formula<S>; readonly right: Formula<S> }
  | { readonly _tag: "Next"; readonly of: Formula<S> }

/** Joins two or more formulas. The second signature is for `formulas.reduce(Formula.and)`. */
interface Connective {
  /** Joins three or more formulas. */
  <S>(first: Formula<S>, second: Formula<S>, third: Formula<S>, ...more: ReadonlyArray<Formula<S>>): Formula<S>
  /** Joins two formulas. */
  <S>(left: Formula<S>, right: Formula<S>): Formula<S>
}

const connective = (_tag: "And" | "Or"): Connective => <S>(...all: ReadonlyArray<Formula<S>>): Formula<S> =>
  [all[1]!, ...surplusOf(all, 2)].reduce((left, right) => ({ _tag, left, right }), all[0]!)

/**
 * True if the state satisfies the predicate.
 *
 * @example
 * ```ts
 * import { Formula } from "synod/lab"
 *
 * type Queue = { readonly waiting: number }
 * const isEmpty = Formula.state<Queue>(({ waiting }) => waiting === 0)
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const state = exactly(
  "Formula.state",
  <S>(holds: (state: S) => boolean): Formula<S> => ({ _tag: "State", holds })
)

/**
 * True if the next step satisfies the predicate. False if the run has ended.
 *
 * @example
 * ```ts
 * import { Formula } from "synod/lab"
 *
 * type Queue = { readonly waiting: number }
 * const serves = Formula.step<Queue>(({ after, before }) => after.waiting < before.waiting)
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const step = exactly(
  "Formula.step",
  <S>(holds: (step: Step<S>) => boolean): Formula<S> => ({ _tag: "Step", holds })
)

/**
 * True if `of` is false.
 *
 * @since 0.1.0
 * @category connectives
 */
export const not = exactly("Formula.not", <S>(of: Formula<S>): Formula<S> => ({ _tag: "Not", of }))

/**
 * True if all formulas are true.
 *
 * @since 0.1.0
 * @category connectives
 */
export const and: Connective = connective("And")

/**
 * True if at least one of the formulas is true.
 *
 * @since 0.1.0
 * @category connectives
 */
export const or: Connective = connective("Or")

/**
 * True if `left` is false or `right` is true.
 *
 * @example
 * ```ts
 * import { Formula } from "synod/lab"
 *
 * type Server = { readonly isLeader: boolean; readonly votes: number }
 * const isElected = Formula.implies(
 *   Formula.state<Server>(({ isLeader }) => isLeader),
 *   Formula.state<Server>(({ votes }) => votes >= 2)
 * )
 * ```
 *
 * @since 0.1.0
 * @category connectives
 */
export const implies = exactly(
  "Formula.implies",
  <S>(left: Formula<S>, right: Formula<S>): Formula<S> => or(not(left), right)
)

/**
 * True if `of` is true from the next state on.
 *
 * @example
 * ```ts
 * import { Formula } from "synod/lab"
 *
 * type Light = { readonly colour: "red" | "amber" | "green" }
 * const is = (colour: Light["colour"]) => Formula.state<Light>((light) => light.colour === colour)
 * // red follows directly after amber
 * const stops = Formula.always(Formula.implies(is("amber"), Formula.next(is("red"))))
 * ```
 *
 * @since 0.1.0
 * @category temporal
 */
export const next = exactly("Formula.next", <S>(of: Formula<S>): Formula<S> => ({ _tag: "Next", of }))

/**
 * `left` is true until `right` becomes true, which must happen. If `right` is already true, `left` need not be.
 *
 * @example
 * ```ts
 * import { Formula } from "synod/lab"
 *
 * type Order = { readonly isPaid: boolean; readonly isShipped: boolean }
 * // the order is paid eventually, and is not shipped before
 * const paidFirst = Formula.until(
 *   Formula.state<Order>(({ isShipped }) => !isShipped),
 *   Formula.state<Order>(({ isPaid }) => isPaid)
 * )
 * ```
 *
 * @since 0.1.0
 * @category temporal
 */
export const until = exactly(
  "Formula.until",
  <S>(left: Formula<S>, right: Formula<S>): Formula<S> => ({ _tag: "Until", left, right })
)

/**
 * `right` is true up to and including the first state in which `left` is true, or forever if `left` never is.
 *
 * @example
 * ```ts
 * import { Formula } from "synod/lab"
 *
 * type Alarm = { readonly isConfirmed: boolean; readonly isRinging: boolean }
 * // the alarm rings until it is confirmed, and forever if it never is
 * const rings = Formula.release(
 *   Formula.state<Alarm>(({ isConfirmed }) => isConfirmed),
 *   Formula.state<Alarm>(({ isRinging }) => isRinging)
 * )
 * ```
 *
 * @since 0.1.0
 * @category temporal
 */
export const release = exactly(
  "Formula.release",
  <S>(left: Formula<S>, right: Formula<S>): Formula<S> => ({ _tag: "Release", left, right })
)

/**
 * True now and from every later state on.
 *
 * @example
 * ```ts
 * import { Formula } from "synod/lab"
 *
 * type Lock = { readonly holders: number }
 * const isExclusive = Formula.always(Formula.state<Lock>(({ holders }) => holders <= 1))
 * ```
 *
 * @since 0.1.0
 * @category temporal
 */
export const always = exactly(
  "Formula.always",
  <S>(of: Formula<S>): Formula<S> => release({ _tag: "Constant", value: false }, of)
)

/**
 * True now or from some later state on.
 *
 * @example
 * ```ts
 * import type { Property } from "synod/lab"
 * import { Formula } from "synod/lab"
 *
 * type Job = { readonly isDone: boolean }
 * // for the `properties` of a model
 * const ends: Property.Property<Job> = {
 *   name: "ends",
 *   kind: "ltl",
 *   formula: Formula.eventually(Formula.state(({ isDone }) => isDone))
 * }
 * ```
 *
 * @since 0.1.0
 * @category temporal
 */
export const eventually = exactly(
  "Formula.eventually",
  <S>(of: Formula<S>): Formula<S> => until({ _tag: "Constant", value: true }, of)
)
