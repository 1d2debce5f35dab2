/**
 * The names of threads. The actor system of a thread is a node with one connection, to the system that started it. Its
 * name begins with the name of that system, so each node knows where to send a frame for it.
 */
import type { NodeId } from "../../../core/NodeId.js"
import { hashLabel } from "../../../core/Prng.js"

/** The longest name that leaves room for a thread and for a thread of that thread. Each adds up to 24 of 255 characters. */
const maxHostLength = 200
const maxParentLength = 231

/** Returns the name that stands for a node in the names of its threads. Only a long name is abbreviated. */
export const stemOf = (node: NodeId): string =>
  node.length <= maxParentLength && hostOf(node).length <= maxHostLength
    ? node
    : `${node.slice(0, 100)}~${(hashLabel(node) >>> 0).toString(16)}`

/** Returns the name of a system's threads, without their number. */
export const prefixOf = (node: NodeId): string => `${stemOf(node)}~thread-`

/** Returns the thread of `parent` that is `node` or has started it, if there is such a thread. */
export const threadToward = (parent: NodeId, node: NodeId): NodeId | undefined => {
  const prefix = prefixOf(parent)
  if (!node.startsWith(prefix)) return undefined
  const end = node.indexOf("~", prefix.length)
  return end < 0 ? node : node.slice(0, end) as NodeId // the beginning of a name is a name
}

/** Returns the stem of the node on the network to which a thread belongs. Any other node belongs to itself. */
export const hostOf = (node: NodeId): NodeId => node.replace(/(?<=.)(?:~thread-\d+)+$/, "") as NodeId // as above
