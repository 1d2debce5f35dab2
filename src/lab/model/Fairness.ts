/**
 * Fairness: which runs count for claims about whole runs. A fair run does not let a part of the system wait forever.
 *
 * Weak fairness: an action that stays possible is taken infinitely often. Strong fairness: an action that is possible
 * infinitely often is taken infinitely often. A step that changes nothing does not count as taken, and an action that
 * could only change nothing does not count as possible. A run may end in a state in which no action with a fairness
 * condition is possible.
 *
 * @since 0.1.0
 */
import { exactly } from "./internal/arity.js"

/**
 * @since 0.1.0
 * @category models
 */
export type Strength = "weak" | "strong"

/**
 * A class of actions, by name. The class is possible if one of its actions is, and taken if one of them is.
 *
 * @since 0.1.0
 * @category models
 */
export interface FairActions {
  readonly kind: Strength
  readonly actions: ReadonlyArray<string>
}

/**
 * Returns a fairness class for each action, so that each of them must happen. Fairness of every node needs a class for
 * each node.
 *
 * @example
 * ```ts
 * import { Fairness } from "synod/lab"
 *
 * Fairness.each("weak", ["enter(a)", "enter(b)"]) // neither client waits forever while it could enter
 * Fairness.together("weak", ["enter(a)", "enter(b)"]) // some client enters, perhaps always the same
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const each = exactly(
  "Fairness.each",
  (kind: Strength, actions: ReadonlyArray<string>): ReadonlyArray<FairActions> =>
    actions.map((action) => ({ kind, actions: [action] }))
)

/**
 * Returns one fairness class for all these actions, so that any of them satisfies it.
 *
 * @example
 * ```ts
 * import { Fairness } from "synod/lab"
 *
 * // for the `fairness` of a model: one of the two answers comes, but no particular one
 * Fairness.together("weak", ["accept", "reject"])
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const together = exactly(
  "Fairness.together",
  (kind: Strength, actions: ReadonlyArray<string>): ReadonlyArray<FairActions> => [
    { kind, actions }
  ]
)

/**
 * The fairness of a system of nodes. There is a class for each message (or each channel of an ordered network), each
 * client request, each timer that is set, each node that is down or has an unfinished write, and the partition. Other
 * faults have no fairness. Time (`Tick`, GST, rounds) always advances.
 *
 * A timer that can fire without any effect need not have one. Under weak fairness, a timer that is set again and again
 * need not fire.
 *
 * @since 0.1.0
 * @category models
 */
export interface SystemFairness {
  readonly deliveries: Strength | "none"
  readonly requests: Strength | "none"
  readonly timers: Strength | "none"
  readonly writes: Strength | "none"
  readonly restarts: Strength | "none"
  readonly heals: Strength | "none"
}

/**
 * Messages to a reachable node that stays up arrive, idle clients make requests, timers that stay set fire, and writes
 * end. Nodes need not restart, and partitions need not heal.
 *
 * @since 0.1.0
 * @category constants
 */
export const ofSystems: SystemFairness = {
  deliveries: "weak",
  requests: "weak",
  timers: "weak",
  writes: "weak",
  restarts: "none",
  heals: "none"
}
