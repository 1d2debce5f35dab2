/**
 * The common part of elections on a ring. The ring has the order of the initial nodes, a node that is asked for a
 * leader becomes a candidate, and the greatest id wins.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import type { NodeContext, Outbox, RequestId, Types } from "../../core/Protocol.js"

/**
 * The state that every algorithm keeps. `isStanding` says that an id is under way that is not smaller than the node's
 * own. `client` is the latest request that waits for an answer.
 *
 * @since 0.1.0
 * @category models
 */
export interface Seat {
  readonly self: NodeContext
  readonly isStanding: boolean
  readonly leader: NodeId | undefined
  readonly client: RequestId | undefined
}

/**
 * The request asks for the leader. The leader is the reply, and also an event.
 *
 * @since 0.1.0
 * @category models
 */
export type Words<S extends Seat, M> = Types<
  { state: S; message: M; request: "who leads?"; reply: NodeId; event: NodeId }
>

/**
 * Returns the state of a node before its first request.
 *
 * @internal
 */
export const seat = (self: NodeContext): Seat => ({
  self,
  isStanding: false,
  leader: undefined,
  client: undefined
})

/**
 * Returns the neighbour on one side. 1 is the direction of the ring. A single node is its own neighbour.
 *
 * @since 0.1.0
 * @category accessors
 */
export const neighbour = ({ id, nodes }: NodeContext, way: 1 | -1): NodeId =>
  nodes[(nodes.indexOf(id) + way + nodes.length) % nodes.length] ?? id

/**
 * Accepts a node as the leader, and answers the waiting client.
 *
 * @internal
 */
export const follow = <S extends Seat, M>(state: S, leader: NodeId, out: Outbox<Words<S, M>>): S => {
  if (state.leader === leader) return state
  out.emit(leader)
  if (state.client !== undefined) out.reply(state.client, leader)
  return { ...state, leader, client: undefined }
}
