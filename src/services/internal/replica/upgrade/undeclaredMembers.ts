/**
 * Members of Synod 0.1.0 do not declare their Schemas. They are assumed to have the first Schemas of this node's
 * data. A node whose Schemas have changed exchanges no messages with them, because each would misread the values of the
 * other.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type { NodeId } from "../../../../core/NodeId.js"
import type { Endpoint, NetworkService } from "../../../../network/Network.js"
import type { Layout } from "./layout.js"

/** The first version of the network protocol in which nodes declare their Schemas. */
export const firstDeclaring = 4

/** The network as a replica uses it. `alarm` is called once for each such member. */
export const declaredOnly = (
  network: NetworkService,
  layout: Pick<Layout, "isFirst">,
  alarm: (text: string) => void
): NetworkService => ({
  stats: network.stats,
  join: (options) =>
    Effect.suspend(() => {
      if (layout.isFirst) return network.join(options) // the node has read its data by now
      const told = new Set<NodeId>()
      const link: { endpoint: Pick<Endpoint<never>, "peer"> | undefined } = { endpoint: undefined }
      const isSilent = (node: NodeId): boolean => {
        const protocol = link.endpoint?.peer?.(node)?.protocol ?? firstDeclaring
        if (protocol >= firstDeclaring) return false
        if (!told.has(node)) {
          told.add(node)
          alarm(
            `${node} runs a release that does not declare its Schemas, and those of this node have changed: upgrade the ` +
              `release of ${node}; until then the two nodes exchange no messages`
          )
        }
        return true
      }
      return Effect.map(
        network.join({
          ...options,
          receive: (from, message) => {
            if (!isSilent(from)) options.receive(from, message)
          }
        }),
        (endpoint) => {
          link.endpoint = endpoint
          return {
            ...endpoint,
            send: (to, message) => {
              if (!isSilent(to)) endpoint.send(to, message)
            },
            reachable: (to) => endpoint.reachable(to) && !isSilent(to)
          }
        }
      )
    })
})
