/**
 * The requirements of consensus, as a property pack: nodes propose values, and the correct ones decide one of them.
 *
 * Source: Fischer, Lynch and Paterson, JACM 32(2), 1985.
 *
 * @since 0.1.0
 */
import { encode } from "../../../core/Canonical.js"
import type { Claims, Pack } from "../../model/Pack.js"

/**
 * What the pack observes of the decisions.
 *
 * @since 0.1.0
 * @category models
 */
export interface Observation<S, V> {
  /** The nodes that follow the protocol: all except Byzantine ones. */
  readonly nodes: ReadonlyArray<string>
  /** Whether the node is up. A node that is down forever need not decide. */
  readonly isUp: (state: S, node: string) => boolean
  /** The proposals of `nodes`, and also those of others if Byzantine nodes may propose. */
  readonly proposed: (state: S) => ReadonlyArray<V>
  /** Every decision that the node has reported, including those before a crash. */
  readonly decided: (state: S, node: string) => ReadonlyArray<V>
  /**
   * `proposed` (default): every decision was proposed. `unanimity`, for protocols that tolerate Byzantine nodes: if all
   * of `nodes` propose the same value, no other one is decided. Then `proposed` has only the proposals of `nodes`.
   */
  readonly validity?: "proposed" | "unanimity" | undefined
}

/**
 * The name of the pack, and its statements by name.
 *
 * @since 0.1.0
 * @category packs
 */
export const pack = {
  name: "consensus",
  statements: {
    agreement: { kind: "safety", says: "all decisions are equal, including those of nodes that crashed later" },
    validity: {
      kind: "safety",
      says:
        "every decision was proposed; with Byzantine nodes, it is the proposal of all correct nodes if these are equal"
    },
    integrity: { kind: "safety", says: "a node decides at most once, also after restarts" },
    termination: { kind: "liveness", says: "every node that stays up decides" },
    nontriviality: { kind: "witness", says: "there is a run in which a node decides" }
  },
  theorems: [{
    name: "FLP: with asynchronous time and one crash, no protocol has all three properties",
    under: ({ crashes, time }) => time === "asynchronous" && crashes > 0,
    notAllOf: ["agreement", "validity", "termination"]
  }]
} satisfies Pack

/**
 * Returns the claims of the pack for an observation.
 *
 * @example
 * ```ts
 * import { FloodSet, NodeId } from "synod"
 * import { Packs } from "synod/catalogue"
 * import { Checker, NetworkModel, SystemModel, TimeModel } from "synod/lab"
 *
 * // two rounds of FloodSet tolerate one crash, and not two
 * const nodes = ["a", "b", "c", "d"].map(NodeId.make)
 * const flooding = (crashes: number) =>
 *   SystemModel.make<FloodSet.Words, Packs.Observer.Told<number>>({
 *     name: "FloodSet",
 *     nodes,
 *     protocol: (node) => FloodSet.floodSet(nodes.indexOf(node), 2),
 *     network: NetworkModel.unordered(),
 *     time: TimeModel.synchronous,
 *     faults: { crashes },
 *     history: Packs.Observer.told((decision: number) => decision),
 *     properties: Packs.Consensus.claims({
 *       nodes,
 *       isUp: Packs.Observer.isUp(nodes),
 *       proposed: () => [0, 1, 2, 3],
 *       decided: ({ history }, node) => Packs.Observer.by(history, node)
 *     })
 *   })
 * Checker.checkSystem(flooding(1)).properties.every(({ verdict }) => verdict === "holds") // true
 * Checker.checkSystem(flooding(2)).properties.find(({ verdict }) => verdict === "violated")?.name // "agreement"
 * ```
 *
 * @since 0.1.0
 * @category claims
 */
export const claims = <S, V>(of: Observation<S, V>): Claims<S> => {
  const decisions = (state: S): ReadonlySet<string> =>
    new Set(of.nodes.flatMap((node) => of.decided(state, node).map(encode)))
  const isValid = (state: S): boolean => {
    const proposals = new Set(of.proposed(state).map(encode))
    if (of.validity === "unanimity" && proposals.size > 1) return true
    return [...decisions(state)].every((value) => proposals.has(value))
  }
  return [
    { name: "agreement", kind: "always", holds: (state) => decisions(state).size <= 1 },
    { name: "validity", kind: "always", holds: isValid },
    {
      name: "integrity",
      kind: "always",
      holds: (state) => of.nodes.every((node) => of.decided(state, node).length <= 1)
    },
    {
      name: "termination",
      kind: "eventuallyAlways",
      holds: (state) => of.nodes.every((node) => !of.isUp(state, node) || of.decided(state, node).length > 0)
    },
    { name: "nontriviality", kind: "sometimes", holds: (state) => decisions(state).size > 0 }
  ]
}
