/**
 * Refuses two nodes in one graph of layers. Effect builds each layer of a graph only once, so the second node would get
 * the services of the first, and run none of its own.
 *
 * Effect does not tell which layers it shares. So every node uses the same small layer, and two nodes that receive the
 * same instance of it would also share the layers of their application.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { purpose } from "./purpose.js"
import { InvalidSettings } from "./settings/settings.js"

type Kind = "ClusterNode" | "ActorNode"

class Graph extends Context.Service<Graph, Array<Kind>>()("synod/internal/LayerGraph") {}

const graph = Layer.effect(Graph, Effect.sync(() => []))

const twoNodes =
  "another ClusterNode runs in the same graph of layers, so both would share one instance of each service. " +
  "Start several nodes with TestCluster.make, or wrap each in Layer.fresh: Layer.fresh(Layer.provide(app, node))"

const sideBySide = "ActorNode.layer is beside a ClusterNode, and would start a second node. Provide the node to it: " +
  "Layer.provideMerge(ActorNode.layer([...]), ClusterNode.layer())"

const realNodeIn = (use: string) =>
  `ClusterNode.layer would start a real node in this ${use}. Pass only ActorNode.layer and the layers of the workflows` +
  (use === "test" ? ", or start the whole application with TestCluster" : "")

/** Several `ActorNode`s may share a graph: they have no layers above them that belong to one node. */
export const soleNode = (kind: Kind): Layer.Layer<never, InvalidSettings> =>
  Layer.provide(
    Layer.effectDiscard(Effect.flatMap(Graph, (nodes) => {
      const enter = Effect.flatMap(purpose, (use) => {
        if (kind === "ClusterNode" && use !== undefined) return new InvalidSettings({ problems: [realNodeIn(use)] })
        const other = nodes.find((one) => one === "ClusterNode" || kind === "ClusterNode")
        if (other === undefined) return Effect.succeed(nodes.push(kind))
        return new InvalidSettings({ problems: [other === kind ? twoNodes : sideBySide] })
      })
      return Effect.acquireRelease(enter, () => Effect.sync(() => nodes.splice(nodes.indexOf(kind), 1)))
    })),
    graph
  )
