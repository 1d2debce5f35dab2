/**
 * Counters. Each node has two numbers: how far it has counted up, and how far down. A node changes only its own
 * numbers, so the greater number is the newer one.
 *
 * Guarantee: no count is lost or added twice, however often and in which order states arrive. For a grow-only counter,
 * do not add negative numbers. Size: two numbers for each node that has ever counted.
 * Cost: a change and the join of its delta take constant time (see `Lattice`). `value` visits each node.
 * Non-goals: a limit on the value, which needs consensus.
 * Source: Shapiro and others, "A comprehensive study of convergent and commutative replicated data types", INRIA 7506,
 * 2011: G-counter and PN-counter.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import type { Lattice } from "./Lattice.js"
import { greatest, map, pair } from "./Lattice.js"

/**
 * @since 0.1.0
 * @category models
 */
export type Counter = readonly [up: ReadonlyMap<NodeId, number>, down: ReadonlyMap<NodeId, number>]

/**
 * The lattice of counters. `lattice.empty` is a counter at 0.
 *
 * @since 0.1.0
 * @category lattices
 */
export const lattice: Lattice<Counter> = pair(map(greatest), map(greatest))

/**
 * Returns the delta that adds `by` at a node. `by` may be negative.
 *
 * @example
 * ```ts
 * import { Crdt, NodeId } from "synod"
 * const { add, lattice, value } = Crdt.Counter
 * const likes = add(lattice.empty, NodeId.make("a"), 3)
 * const dislikes = add(lattice.empty, NodeId.make("b"), -1)
 * value(lattice.join(likes, dislikes)) // 2
 * value(lattice.join(lattice.join(likes, dislikes), likes)) // 2: it may come twice
 * ```
 *
 * @since 0.1.0
 * @category changes
 */
export const add = ([up, down]: Counter, node: NodeId, by: number): Counter =>
  by < 0
    ? [new Map(), new Map([[node, (down.get(node) ?? 0) - by]])]
    : [new Map([[node, (up.get(node) ?? 0) + by]]), new Map()]

/**
 * Returns the value of a counter.
 *
 * @example
 * ```ts
 * import { Crdt, NodeId } from "synod"
 * const { add, lattice, value } = Crdt.Counter
 * value(add(lattice.empty, NodeId.make("a"), 3)) // 3
 * ```
 *
 * @since 0.1.0
 * @category reading
 */
export const value = ([up, down]: Counter): number => sum(up) - sum(down)

const sum = (counts: ReadonlyMap<NodeId, number>): number => {
  let total = 0
  for (const count of counts.values()) total += count
  return total
}
