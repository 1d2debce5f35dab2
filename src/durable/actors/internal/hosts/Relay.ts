/**
 * Sends the messages of a node directly, or through one other host if their receiver is cut off. The hosts that serve are
 * connected in each pair, so a caller needs only one of them. Its answers return the way that its calls came.
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import type { NodeId } from "../../../../core/NodeId.js"
import type { Endpoint, JoinOptions, NetworkJoinError, NetworkService } from "../../../../network/Network.js"
import { nodeOf } from "../../../../protocols/durable-actors/Types.js"
import { type Frame, frameCodec, type Message } from "./messages.js"
import type { Peers } from "./Peers.js"

const maxWaysBack = 1_024

/** Joins the channel of the nodes, and gives `peers` its direct connections. */
export const joinWithRelays = (
  network: NetworkService,
  peers: Peers,
  options: Omit<JoinOptions<Message>, "codec" | "onDrop">
): Effect.Effect<Endpoint<Message>, NetworkJoinError, Scope.Scope> => {
  /** The host through which the last envelope of each caller has come. The next one restores a lost entry. */
  const waysBack = new Map<NodeId, NodeId>()
  const firstHop = (to: NodeId): NodeId => peers.isConnected(to) ? to : peers.relayTo(to) ?? waysBack.get(to) ?? to
  let joined: Endpoint<Frame> | undefined

  const receive = (from: NodeId, one: Frame): void => {
    if (one._tag !== "Envelope") return options.receive(from, one)
    if (!one.isPassedOn) return joined?.send(one.node, { ...one, isPassedOn: true, node: from })
    if (waysBack.size >= maxWaysBack) waysBack.clear()
    if (!peers.others.some(({ id }) => nodeOf(id) === one.node)) waysBack.set(one.node, from)
    options.receive(one.node, one.message)
  }

  return Effect.map(network.join({ ...options, codec: frameCodec(), receive }), (direct) => {
    peers.endpoint = joined = direct
    return {
      ...direct,
      reachable: (to) => direct.reachable(firstHop(to)),
      send: (to, message) => {
        const hop = firstHop(to)
        direct.send(hop, hop === to ? message : { _tag: "Envelope", isPassedOn: false, node: to, message })
      }
    }
  })
}
