/**
 * The echo algorithm: a wave over any connected graph builds a spanning tree, and returns the sum of all nodes' values
 * along it.
 *
 * Guarantee: each node except the initiator has one parent, the parents form a spanning tree, and the initiator gets
 * the sum of all nodes' values.
 * Model: asynchronous, a connected undirected graph, no crashes, links that deliver each message once, in any order.
 * One wave at a time.
 * Message flow: Wave to all neighbours except the parent -> when a wave has arrived from all of them, Wave with the
 * partial sum to the parent. Two messages for each edge.
 * Non-goals: shortest paths. The tree consists of the fastest edges.
 * Source: Chang, "Echo algorithms: depth parallel operations on general graphs", IEEE TSE 8(4), 1982.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import type { Outbox, Protocol, RequestId, Types } from "../../core/Protocol.js"

/**
 * `waiting` has the neighbours whose wave has not arrived, or is `undefined` before the node has started. `parent` is
 * the neighbour whose wave arrived first; the initiator has none.
 *
 * @since 0.1.0
 * @category models
 */
export interface State {
  readonly self: NodeId
  readonly waiting: ReadonlySet<NodeId> | undefined
  readonly parent: NodeId | undefined
  readonly client: RequestId | undefined
  readonly sum: number
}

/**
 * A message is the sum of a subtree, or 0 on the way out. A request starts the wave, and its reply is the sum of all
 * nodes. An event is the parent of a node.
 *
 * @since 0.1.0
 * @category models
 */
export type Words = Types<{ state: State; message: number; request: "begin"; reply: number; event: NodeId }>

/**
 * What a node knows about the graph, and what is summed.
 *
 * @since 0.1.0
 * @category models
 */
export interface Options {
  readonly neighbours: (node: NodeId) => ReadonlyArray<NodeId>
  /** The value of a node. Defaults to 1, so that the sum is the number of nodes. */
  readonly weight?: ((node: NodeId) => number) | undefined
}

/**
 * Creates the protocol.
 *
 * @since 0.1.0
 * @category constructors
 */
export const protocol = ({ neighbours, weight = () => 1 }: Options): Protocol<Words> => ({
  name: "echo",
  start: ({ id }) => ({ self: id, waiting: undefined, parent: undefined, client: undefined, sum: weight(id) }),
  onRequest: (state, client, _, out) => {
    if (state.waiting !== undefined) return state
    const all = neighbours(state.self)
    for (const node of all) out.send(node, 0)
    return finish({ ...state, client, waiting: new Set(all) }, out)
  },
  onMessage: (state, from, sum, out) => {
    const { self, waiting } = state
    if (waiting === undefined) {
      const others = neighbours(self).filter((node) => node !== from)
      for (const node of others) out.send(node, 0)
      out.emit(from)
      return finish({ ...state, parent: from, waiting: new Set(others) }, out)
    }
    if (!waiting.has(from)) return state
    const rest = new Set(waiting)
    rest.delete(from)
    return finish({ ...state, waiting: rest, sum: state.sum + sum }, out)
  }
})

/** Answers the parent, or the client, when no neighbour is waited for. */
const finish = (state: State, out: Outbox<Words>): State => {
  const { client, parent, sum, waiting } = state
  if (waiting === undefined || waiting.size > 0) return state
  if (parent !== undefined) out.send(parent, sum)
  else if (client !== undefined) out.reply(client, sum)
  return state
}
