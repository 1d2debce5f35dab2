/**
 * Network partitions as data: which nodes do not hear which others.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import { exactly } from "./internal/arity.js"

/**
 * For each receiver, the senders that it does not hear. A cut may affect only one direction.
 *
 * @since 0.1.0
 * @category models
 */
export type Cut = ReadonlyMap<NodeId, ReadonlySet<NodeId>>

/**
 * The possible partitions, one at a time, and their effect on messages across them. `drop`, the default, loses the
 * messages in flight at its start, and those sent during it. `delay` keeps them in flight until the partition heals.
 *
 * @since 0.1.0
 * @category models
 */
export interface Partitions {
  readonly cuts: ReadonlyArray<Cut>
  readonly blocked?: "delay" | "drop" | undefined
}

/**
 * Returns the cut between two sides: no message passes from one to the other. Nodes on neither side remain connected to
 * all others.
 *
 * @example
 * ```ts
 * import { NodeId } from "synod"
 * import { Partition } from "synod/lab"
 *
 * const [a, b, c] = [NodeId.make("a"), NodeId.make("b"), NodeId.make("c")]
 * // for the `partitions` of a system model: only a can be isolated
 * const partitions: Partition.Partitions = { cuts: [Partition.between([a], [b, c])] }
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const between = exactly(
  "Partition.between",
  (left: ReadonlyArray<NodeId>, right: ReadonlyArray<NodeId>): Cut =>
    new Map([
      ...left.map((node) => [node, new Set(right)] as const),
      ...right.map((node) => [node, new Set(left)] as const)
    ])
)

/**
 * Returns every way to divide the nodes into two sides: 2^(n - 1) - 1 cuts. Throws a `RangeError` for more than 12
 * nodes.
 *
 * @example
 * ```ts
 * import { NodeId } from "synod"
 * import { Partition } from "synod/lab"
 *
 * Partition.halves(["a", "b", "c"].map(NodeId.make)) // three cuts: each isolates one node
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const halves = (nodes: ReadonlyArray<NodeId>): ReadonlyArray<Cut> => {
  if (nodes.length > 12) {
    throw new RangeError(`${nodes.length} nodes can be divided in too many ways: give the list of cuts`)
  }
  const cuts: Array<Cut> = []
  for (let side = 1; side < 2 ** (nodes.length - 1); side++) {
    // the last node is always on the left, so that each division occurs once
    const isRight = nodes.map((_, i) => (side >> i & 1) === 1)
    cuts.push(between(nodes.filter((_, i) => !isRight[i]), nodes.filter((_, i) => isRight[i])))
  }
  return cuts
}

/**
 * Whether the cut stops a message.
 *
 * @since 0.1.0
 * @category predicates
 */
export const blocks = (cut: Cut, from: NodeId, to: NodeId): boolean => from !== to && cut.get(to)?.has(from) === true
