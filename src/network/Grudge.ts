/**
 * Partitions as data: which nodes do not hear which others. The name is Jepsen's. A grudge has a direction, and the
 * union of two gives both. The empty grudge is a healed network.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../core/NodeId.js"

/**
 * For each receiver, the senders that it does not hear.
 *
 * @since 0.1.0
 * @category models
 */
export type Grudge = ReadonlyMap<NodeId, ReadonlySet<NodeId>>

/**
 * The grudge of a healed network: every node receives the messages of all others.
 *
 * @since 0.1.0
 * @category constructors
 */
export const empty: Grudge = new Map()

/**
 * Whether the receiver does not hear the sender.
 *
 * @since 0.1.0
 * @category predicates
 */
export const cuts = (grudge: Grudge, receiver: NodeId, sender: NodeId): boolean =>
  grudge.get(receiver)?.has(sender) === true

/**
 * Returns the union of several grudges.
 *
 * @since 0.1.0
 * @category combinators
 */
export const union = (...grudges: ReadonlyArray<Grudge>): Grudge => {
  const out = new Map<NodeId, Set<NodeId>>()
  for (const grudge of grudges) {
    for (const [receiver, senders] of grudge) out.set(receiver, new Set([...out.get(receiver) ?? [], ...senders]))
  }
  return out
}

/**
 * Blocks all messages from the senders to the receivers. Messages in the other direction arrive.
 *
 * @example
 * ```ts
 * import { Grudge, NodeId } from "synod"
 *
 * const [a, b, c] = [NodeId.make("a"), NodeId.make("b"), NodeId.make("c")]
 * const deaf = Grudge.oneWay([a], [b, c]) // a receives nothing, and the others receive from a
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const oneWay = (receivers: Iterable<NodeId>, senders: Iterable<NodeId>): Grudge => {
  const from = [...senders]
  return new Map([...receivers].map((receiver) => [receiver, new Set(from.filter((sender) => sender !== receiver))]))
}

/**
 * Separates groups of nodes: no message passes from one group to another.
 *
 * @example
 * ```ts
 * import { Grudge, NodeId } from "synod"
 *
 * const [a, b, c] = [NodeId.make("a"), NodeId.make("b"), NodeId.make("c")]
 * const split = Grudge.components([a], [b, c])
 * Grudge.cuts(split, b, a) // true: b does not hear a
 * Grudge.cuts(split, b, c) // false
 * const deaf = Grudge.oneWay([a], [b, c]) // a receives nothing, and the others receive from a
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const components = (...groups: ReadonlyArray<ReadonlyArray<NodeId>>): Grudge =>
  union(...groups.map((group) => oneWay(group, groups.filter((other) => other !== group).flat())))

/**
 * Separates two halves that stay connected through one node. That node exchanges messages with all others.
 *
 * @example
 * ```ts
 * import { Grudge, NodeId } from "synod"
 *
 * const [a, b, c] = [NodeId.make("a"), NodeId.make("b"), NodeId.make("c")]
 * const halves = Grudge.bridge(b, [a], [c]) // a and c hear b, and not each other
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const bridge = (node: NodeId, left: ReadonlyArray<NodeId>, right: ReadonlyArray<NodeId>): Grudge => {
  const without = (group: ReadonlyArray<NodeId>) => group.filter((member) => member !== node)
  return components(without(left), without(right))
}

/**
 * Arranges the nodes in a ring. Each node receives only its own messages and those of the nodes that follow it, up to a
 * majority. No two nodes hear the same majority.
 *
 * @example
 * ```ts
 * import { Grudge, NodeId } from "synod"
 *
 * const grudge = Grudge.majoritiesRing(["a", "b", "c", "d", "e"].map(NodeId.make)) // for `FaultInjection`
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const majoritiesRing = (nodes: ReadonlyArray<NodeId>): Grudge => {
  const heard = Math.floor(nodes.length / 2) + 1
  return new Map(nodes.map((receiver, i) => [
    receiver,
    new Set(nodes.filter((_sender, j) => (j - i + nodes.length) % nodes.length >= heard))
  ]))
}
