/**
 * Models of variables and guarded actions, as in TLA+ specifications. They suit systems that do not consist of nodes
 * and messages.
 *
 * A state is a value for each variable. An action names the variables that it reads. From their values it returns the
 * allowed assignments, one for each instance of the action. Two instances with the same successor count as two. The
 * checker runs an action once for each combination of the values that it reads, so `step` must be a function of these
 * values alone.
 *
 * @since 0.1.0
 */

import type { FairActions } from "./Fairness.js"
import type { Property as Claim } from "./Property.js"

/**
 * Values for some variables. The others keep theirs.
 *
 * @since 0.1.0
 * @category models
 */
export type Assignment<V> = { readonly [K in keyof V]?: V[K] }

/**
 * A guarded action. It is disabled if `step` returns nothing.
 *
 * @since 0.1.0
 * @category models
 */
export interface Action<V> {
  readonly name: string
  readonly reads: ReadonlyArray<keyof V & string>
  readonly step: (variables: V) => ReadonlyArray<Assignment<V>>
}

/**
 * A claim about the model. `reads` names the variables on which it depends.
 *
 * @since 0.1.0
 * @category models
 */
export type Property<V> = Claim<V, ReadonlyArray<keyof V & string>>

/**
 * A system of variables and guarded actions. The values must be plain data, which are compared by their canonical
 * encodings.
 *
 * @since 0.1.0
 * @category models
 */
export interface ActionModel<V extends { readonly [name: string]: unknown }> {
  readonly name: string
  readonly initial: ReadonlyArray<V>
  readonly actions: ReadonlyArray<Action<V>>
  readonly properties: ReadonlyArray<Property<V>>
  /**
   * States outside the boundary are generated and checked, but neither counted nor expanded, like a state constraint of
   * TLC.
   */
  readonly boundary?: ((state: V) => boolean) | undefined
  /**
   * Sets of interchangeable atoms (see `Symmetry`). Any permutation within a set must map behaviours to behaviours, and
   * must not change the truth of the properties.
   */
  readonly symmetry?: ReadonlyArray<ReadonlyArray<string>> | undefined
  /**
   * The fairness of actions. With an empty list, a run may end anywhere. Without a list, a run continues as long as some
   * action changes the state. That would also force a fault, so a claim about whole runs is then at best `unknown`.
   */
  readonly fairness?: ReadonlyArray<FairActions> | undefined
  /**
   * With false, a claim `holds` although the search has relied on something doubtful, or has never taken some action.
   * By default it is `unknown` then.
   *
   * @since 0.9.0
   */
  readonly strict?: boolean | undefined
}

/**
 * Checks the type of a model against its variables.
 *
 * @example
 * ```ts
 * import { ActionModel, Checker } from "synod/lab"
 *
 * // two clients, and a lock that nobody tests and takes in one step
 * type Place = "outside" | "saw it free" | "inside"
 * const client = (me: "a" | "b", other: "a" | "b"): ActionModel.Action<Record<"a" | "b", Place>> => ({
 *   name: `enter(${me})`,
 *   reads: ["a", "b"],
 *   step: (places) =>
 *     places[me] === "saw it free"
 *       ? [{ [me]: "inside" }]
 *       : places[me] === "outside" && places[other] !== "inside"
 *       ? [{ [me]: "saw it free" }]
 *       : []
 * })
 * const model = ActionModel.make<Record<"a" | "b", Place>>({
 *   name: "broken lock",
 *   initial: [{ a: "outside", b: "outside" }],
 *   actions: [client("a", "b"), client("b", "a")],
 *   properties: [{ name: "one is inside", kind: "always", holds: ({ a, b }) => a !== "inside" || b !== "inside" }]
 * })
 * Checker.check(model).properties[0]?.trace // the shortest way to two clients inside
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const make = <V extends { readonly [name: string]: unknown }>(model: ActionModel<V>): ActionModel<V> => model

/**
 * Returns the assignment of a value to a variable with a computed name, such as `rm.${r}`.
 *
 * @since 0.1.0
 * @category constructors
 */
export const assign = <K extends string, const A>(name: K, value: A): { readonly [Name in K]: A } =>
  ({ [name]: value }) as { readonly [Name in K]: A } // TypeScript types a computed key as any string
