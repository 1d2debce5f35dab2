/**
 * The requirements of leader election, as a property pack: at most one leader in each term, and eventually a permanent
 * one.
 *
 * Source: the Raft paper's Election Safety; Omega after Chandra, Hadzilacos and Toueg, JACM 43(4), 1996.
 *
 * @since 0.1.0
 */
import * as Formula from "../../model/Formula.js"
import type { Claims, Pack } from "../../model/Pack.js"

/**
 * What the pack observes of a protocol's leaders.
 *
 * @since 0.1.0
 * @category models
 */
export interface Observation<S> {
  readonly nodes: ReadonlyArray<string>
  /** The terms in which the node has reported that it leads, including those before a crash. */
  readonly led: (state: S, node: string) => ReadonlyArray<number>
  /** Whether enough nodes support the node in this term that no other node can be elected in it. */
  readonly hasQuorum: (state: S, node: string, term: number) => boolean
  /** The leader on which all nodes that are up agree, if it is up. */
  readonly leader: (state: S) => string | undefined
}

/**
 * The name of the pack, and its statements by name.
 *
 * @since 0.1.0
 * @category packs
 */
export const pack = {
  name: "election",
  statements: {
    "one leader a term": { kind: "safety", says: "no two nodes lead in one term" },
    "leaders have quorums": {
      kind: "safety",
      says: "a node that announces itself as the leader has the votes of a quorum in that term"
    },
    "terms grow": { kind: "safety", says: "each term that a node leads is higher than the ones before" },
    "a stable leader": { kind: "liveness", says: "from some point on, all nodes follow the same leader" },
    "leader possible": { kind: "witness", says: "there is a run in which a node leads" }
  },
  theorems: [{
    name: "Omega would solve consensus, which is impossible with asynchronous time and one crash",
    under: ({ crashes, time }) => time === "asynchronous" && crashes > 0,
    notAllOf: ["a stable leader"]
  }]
} satisfies Pack

/**
 * Returns the claims of the pack for an observation.
 *
 * @since 0.1.0
 * @category claims
 */
export const claims = <S>(of: Observation<S>): Claims<S> => {
  const { hasQuorum, leader, led, nodes } = of
  const stays = (node: string): Formula.Formula<S> =>
    Formula.eventually(Formula.always(Formula.state((state: S) => leader(state) === node)))
  return [
    {
      name: "one leader a term",
      kind: "always",
      holds: (state) => {
        const terms = nodes.flatMap((node) => [...new Set(led(state, node))])
        return new Set(terms).size === terms.length
      }
    },
    {
      name: "leaders have quorums",
      kind: "alwaysStep",
      holds: ({ after, before }) =>
        nodes.every((node) =>
          led(after, node).slice(led(before, node).length).every((term) => hasQuorum(after, node, term))
        )
    },
    {
      name: "terms grow",
      kind: "always",
      holds: (state) => nodes.every((node) => led(state, node).every((term, i, all) => i === 0 || all[i - 1]! < term))
    },
    { name: "a stable leader", kind: "ltl", formula: nodes.map(stays).reduce(Formula.or) },
    { name: "leader possible", kind: "sometimes", holds: (state) => nodes.some((node) => led(state, node).length > 0) }
  ]
}
