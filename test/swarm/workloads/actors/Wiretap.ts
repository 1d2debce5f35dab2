/** Notes what the actor systems ask of the network. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type { NodeId } from "../../../../src/core/NodeId.js"
import { encodeSync } from "../../../../src/network/Codec.js"
import { type JoinOptions, Network } from "../../../../src/network/Network.js"

export class Wiretap {
  /** The size of all frames so far. */
  bytes = 0
  private readonly contacts = new Map<string, number>()
  private readonly links = new Map<string, (to: NodeId) => boolean>()

  /** How often any node has sent a frame to this one, or has looked for its link. */
  contactsOf(node: string): number {
    return this.contacts.get(node) ?? 0
  }

  isCut(from: string, to: NodeId): boolean {
    return this.links.get(from)?.(to) === false
  }

  layer(): Layer.Layer<Network, never, Network> {
    const contact = (to: NodeId) => this.contacts.set(to, this.contactsOf(to) + 1)
    return Layer.effect(
      Network,
      Effect.map(Network, (network) => ({
        ...network,
        join: <M>(options: JoinOptions<M>) =>
          Effect.map(network.join(options), (endpoint) => {
            if (options.channel !== "actors") return endpoint // the other services of a `ClusterNode`
            this.links.set(options.node, endpoint.reachable)
            return {
              ...endpoint,
              reachable: (to: NodeId) => (contact(to), endpoint.reachable(to)),
              send: (to: NodeId, frame: M) => {
                const { length } = encodeSync(options.codec, frame)
                contact(to)
                this.bytes += length
                endpoint.send(to, frame)
              }
            }
          })
      }))
    )
  }
}
