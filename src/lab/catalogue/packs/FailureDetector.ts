/**
 * The requirements of failure detectors, as a property pack: crashed nodes are suspected, and live ones are not.
 *
 * Source: Chandra and Toueg, "Unreliable failure detectors for reliable distributed systems", JACM 43(2), 1996. P is
 * strong completeness and strong accuracy. S has weak accuracy. The eventual classes (eventual P and S) have eventual
 * accuracy.
 *
 * @since 0.1.0
 */
import * as Formula from "../../model/Formula.js"
import type { Claims, Pack } from "../../model/Pack.js"

/**
 * What the pack observes of a detector.
 *
 * @since 0.1.0
 * @category models
 */
export interface Observation<S> {
  readonly nodes: ReadonlyArray<string>
  readonly isUp: (state: S, node: string) => boolean
  /** Whether a live observer suspects another node. */
  readonly suspects: (state: S, observer: string, other: string) => boolean
}

/**
 * The name of the pack, and its statements by name.
 *
 * @since 0.1.0
 * @category packs
 */
export const pack = {
  name: "failure detector",
  statements: {
    "strong accuracy": { kind: "safety", says: "no node that is up is suspected" },
    "weak accuracy": { kind: "safety", says: "there is a node that stays up and is never suspected" },
    "strong completeness": {
      kind: "liveness",
      says: "a node that is down forever is eventually suspected forever by all nodes that are up"
    },
    "weak completeness": {
      kind: "liveness",
      says: "a node that is down forever is eventually suspected forever by some node"
    },
    "eventual strong accuracy": { kind: "liveness", says: "from some point on, no node that is up is suspected" },
    "eventual weak accuracy": {
      kind: "liveness",
      says: "from some point on, at least one node that stays up is not suspected"
    }
  },
  theorems: [{
    name:
      "a detector of the class eventual S would solve consensus, which is impossible with asynchronous time and one crash",
    under: ({ crashes, time }) => time === "asynchronous" && crashes > 0,
    notAllOf: ["strong completeness", "eventual weak accuracy"]
  }]
} satisfies Pack

/**
 * Returns the claims of the pack for an observation.
 *
 * @since 0.1.0
 * @category claims
 */
export const claims = <S>({ isUp, nodes, suspects }: Observation<S>): Claims<S> => {
  const isSuspected = (state: S, other: string): boolean =>
    nodes.some((node) => node !== other && isUp(state, node) && suspects(state, node, other))
  const isTrusted = (node: string): Formula.Formula<S> =>
    Formula.state((state: S) => isUp(state, node) && !isSuspected(state, node))
  const isAccurate = (state: S): boolean => nodes.every((node) => !isUp(state, node) || !isSuspected(state, node))
  const down = (state: S): ReadonlyArray<string> => nodes.filter((node) => !isUp(state, node))
  const up = (state: S): ReadonlyArray<string> => nodes.filter((node) => isUp(state, node))
  return [
    { name: "strong accuracy", kind: "always", holds: isAccurate },
    {
      name: "weak accuracy",
      kind: "ltl",
      formula: nodes.map((node) => Formula.always(isTrusted(node))).reduce(Formula.or)
    },
    {
      name: "strong completeness",
      kind: "eventuallyAlways",
      holds: (state) => down(state).every((other) => up(state).every((node) => suspects(state, node, other)))
    },
    {
      name: "weak completeness",
      kind: "eventuallyAlways",
      holds: (state) => up(state).length === 0 || down(state).every((other) => isSuspected(state, other))
    },
    { name: "eventual strong accuracy", kind: "eventuallyAlways", holds: isAccurate },
    {
      name: "eventual weak accuracy",
      kind: "ltl",
      formula: nodes.map((node) => Formula.eventually(Formula.always(isTrusted(node)))).reduce(Formula.or)
    }
  ]
}
