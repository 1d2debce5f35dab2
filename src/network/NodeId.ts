/**
 * Node ids, and their Schema.
 *
 * @since 0.1.0
 */
import * as Schemas from "effect/Schema"
import { isNodeId, type NodeId } from "../core/NodeId.js"

export { compare, isNodeId, make, type NodeId } from "../core/NodeId.js"

/**
 * The Schema of a node id, for the messages and records of a protocol.
 *
 * @since 0.9.0
 * @category schemas
 */
export const Schema: Schemas.Codec<NodeId, string> = Schemas.String.pipe(Schemas.refine(isNodeId))
