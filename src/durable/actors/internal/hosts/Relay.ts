/**
 * Sends the messages of a node directly, or through one other host if their receiver is cut off. The hosts that serve are
 * connected in each pair, so a caller needs only one of them. Its answers return the way that its calls came.
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import { isNodeId, type NodeId } from "../../../../core/NodeId.js"
import type { Codec } from "../../../../network/Codec.js"
import type { Endpoint, JoinOptions, NetworkJoinError, NetworkService } from "../../../../network/Network.js"
import { nodeOf } from "../../../../protocols/durable-actors/Types.js"
import type { Peers } from "./Peers.js"

/** On its way to the relay it names its receiver. From there on it names its sender. */
interface Envelope<M> {
  readonly _tag: "Envelope"
  readonly isPassedOn: boolean
  readonly node: NodeId
  readonly message: M
}

interface Tagged {
  readonly _tag: string
}

/** The first byte of an envelope. No message begins with it. */
const mark = 254

const maxWaysBack = 1_024

/** Joins the channel of the nodes, and gives `peers` its direct connections. */
export const joinWithRelays = <M extends Tagged>(
  network: NetworkService,
  peers: Peers,
  options: Omit<JoinOptions<M>, "onDrop">
): Effect.Effect<Endpoint<M>, NetworkJoinError, Scope.Scope> => {
  /** The host through which the last envelope of each caller has come. The next one restores a lost entry. */
  const waysBack = new Map<NodeId, NodeId>()
  const firstHop = (to: NodeId): NodeId => peers.isConnected(to) ? to : peers.relayTo(to) ?? waysBack.get(to) ?? to
  let joined: Endpoint<M | Envelope<M>> | undefined

  const receive = (from: NodeId, one: M | Envelope<M>): void => {
    if (!isEnvelope(one)) return options.receive(from, one)
    if (!one.isPassedOn) return joined?.send(one.node, { ...one, isPassedOn: true, node: from })
    if (waysBack.size >= maxWaysBack) waysBack.clear()
    if (!peers.others.some(({ id }) => nodeOf(id) === one.node)) waysBack.set(one.node, from)
    options.receive(one.node, one.message)
  }

  return Effect.map(network.join({ ...options, codec: enveloped(options.codec), receive }), (direct) => {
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

const isEnvelope = <M extends Tagged>(one: M | Envelope<M>): one is Envelope<M> => one._tag === "Envelope"

const enveloped = <M extends Tagged>(codec: Codec<M>): Codec<M | Envelope<M>> => ({
  encode: (one, writer) => {
    if (!isEnvelope(one)) return codec.encode(one, writer)
    writer.u8(mark)
    writer.u8(Number(one.isPassedOn))
    writer.string(one.node)
    codec.encode(one.message, writer)
  },
  decode: (reader) => {
    if (reader.bytes[reader.offset] !== mark) return codec.decode(reader)
    reader.u8()
    const [isPassedOn, node] = [reader.u8() === 1, reader.string()]
    if (!isNodeId(node)) return reader.fail("an envelope names no node")
    return { _tag: "Envelope", isPassedOn, node, message: codec.decode(reader) }
  }
})
