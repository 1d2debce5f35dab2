/**
 * The requests and replies of a replicated register, for every implementation.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"

/**
 * @since 0.1.0
 * @category models
 */
export type Request = { readonly _tag: "Write"; readonly value: string } | { readonly _tag: "Read" }

/**
 * Null if nothing was written yet.
 *
 * @since 0.1.0
 * @category models
 */
export type Reply = { readonly _tag: "Written" } | { readonly _tag: "Value"; readonly value: string | null }

/**
 * A version of the value. Versions are ordered by their clock, then by the node that accepted the write.
 *
 * @since 0.1.0
 * @category models
 */
export interface Version {
  readonly clock: number
  readonly node: NodeId
  readonly value: string | null
}

/**
 * Returns the version of a register before the first write, at a node.
 *
 * @since 0.1.0
 * @category constructors
 */
export const unwritten = (node: NodeId): Version => ({ clock: 0, node, value: null })

/**
 * Returns whether the first version replaces the second.
 *
 * @since 0.1.0
 * @category predicates
 */
export const isNewer = (one: Version, other: Version): boolean =>
  one.clock > other.clock || (one.clock === other.clock && one.clock > 0 && one.node > other.node)
