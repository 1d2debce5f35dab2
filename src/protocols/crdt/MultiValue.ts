/**
 * The multi-value register: a write replaces the values that its node has seen, and concurrent writes are all kept.
 *
 * Guarantee: no write is lost silently. If there are several values, the application chooses, and writes its choice.
 * Size: the concurrent values, and one number for each node.
 * Cost: a write and a join take time for the concurrent values and the nodes.
 * Source: Shapiro and others, INRIA 7506, 2011: MV-register; Dynamo's shopping cart, SOSP 2007.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import * as Dots from "./Dots.js"
import type { Lattice } from "./Lattice.js"

/**
 * Returns the lattice of these registers.
 *
 * @example
 * ```ts
 * import { Crdt, NodeId } from "synod"
 *
 * const { lattice, values, write } = Crdt.MultiValue
 * const { empty, join } = lattice<string>()
 * values(join(write(empty, NodeId.make("a"), "red"), write(empty, NodeId.make("b"), "blue"))) // ["red", "blue"]
 * ```
 *
 * @since 0.1.0
 * @category lattices
 */
export const lattice: <A>() => Lattice<Dots.Dots<A>> = Dots.lattice

/**
 * Returns the delta that writes a value at a node.
 *
 * @example
 * ```ts
 * import { Crdt, NodeId } from "synod"
 * const { lattice, values, write } = Crdt.MultiValue
 * const { empty, join } = lattice<string>()
 * const [a, b] = [NodeId.make("a"), NodeId.make("b")]
 * const both = join(write(empty, a, "red"), write(empty, b, "blue"))
 * values(both) // red and blue
 * values(join(both, write(both, a, "green"))) // green
 * ```
 *
 * @since 0.1.0
 * @category changes
 */
export const write = <A>(register: Dots.Dots<A>, node: NodeId, value: A): Dots.Dots<A> =>
  Dots.put(register, node, value, () => true)

/**
 * Returns the value, or all concurrent ones in no particular order. Empty before the first write.
 *
 * @example
 * ```ts
 * import { Crdt, NodeId } from "synod"
 *
 * const { lattice, values, write } = Crdt.MultiValue
 * const { empty } = lattice<string>()
 * values(empty) // []
 * values(write(empty, NodeId.make("a"), "red")) // ["red"]
 * ```
 *
 * @since 0.1.0
 * @category reading
 */
export const values: <A>(register: Dots.Dots<A>) => ReadonlyArray<A> = Dots.values
