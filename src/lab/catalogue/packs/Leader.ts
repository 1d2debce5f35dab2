/**
 * The requirements of an election without terms, as a property pack: all nodes learn the same permanent leader, which
 * is the node with the greatest id.
 *
 * Source: the specification that Chang and Roberts' and all later algorithms for rings share; Lynch, "Distributed
 * algorithms", section 3.1.
 *
 * @since 0.1.0
 */
import type { Claims, Pack } from "../../model/Pack.js"

/**
 * What the pack observes of a protocol.
 *
 * @since 0.1.0
 * @category models
 */
export interface Observation<S> {
  readonly nodes: ReadonlyArray<string>
  /** The leaders that the node has reported, in order. */
  readonly named: (state: S, node: string) => ReadonlyArray<string>
}

/**
 * The name of the pack, and its statements by name.
 *
 * @since 0.1.0
 * @category packs
 */
export const pack = {
  name: "leader",
  statements: {
    "one leader": { kind: "safety", says: "no two nodes ever name different leaders" },
    "the greatest leads": { kind: "safety", says: "the announced node has the greatest id" },
    "all learn it": { kind: "liveness", says: "at some point, all nodes have named a leader" },
    "leader possible": { kind: "witness", says: "there is a run in which a node names a leader" }
  },
  theorems: []
} satisfies Pack

/**
 * Returns the claims of the pack for an observation.
 *
 * @since 0.1.0
 * @category claims
 */
export const claims = <S>({ named, nodes }: Observation<S>): Claims<S> => {
  const greatest = nodes.reduce((one, other) => one < other ? other : one)
  const all = (state: S): ReadonlyArray<string> => nodes.flatMap((node) => named(state, node))
  return [
    { name: "one leader", kind: "always", holds: (state) => new Set(all(state)).size <= 1 },
    { name: "the greatest leads", kind: "always", holds: (state) => all(state).every((leader) => leader === greatest) },
    {
      name: "all learn it",
      kind: "eventually",
      holds: (state) => nodes.every((node) => named(state, node).length > 0)
    },
    { name: "leader possible", kind: "sometimes", holds: (state) => all(state).length > 0 }
  ]
}
