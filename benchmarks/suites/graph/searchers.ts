/** Implementations of breadth-first search, each in a process of its own. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Scope from "effect/Scope"
import { GraphProtocol } from "synod"
import * as Network from "synod/network/Network"
import * as DistributedGraph from "synod/services/DistributedGraph"
import * as Storage from "synod/storage/Storage"
import type { Started } from "../../harness/Suite.js"
import { checksumOf, graphOf, plainSearch, sourcesOf, summary } from "./workload.js"

const { BreadthFirstSearch, Computation, Partition } = GraphProtocol

/** `n` edges are a whole number of searches. */
const started = (graph: GraphProtocol.Graph.Graph, search: (source: number) => Int32Array): Started => {
  const sources = sourcesOf(graph)
  return {
    run: (n) => ({
      operations: n,
      checksum: checksumOf(n / graph.edges, (turn) => summary(search(sources[turn % sources.length]!)))
    })
  }
}

export const plain = (scale: number): Started => {
  const graph = graphOf(scale)
  return started(graph, (source) => plainSearch(graph, source))
}

export const kernel = (scale: number): Started => {
  const graph = graphOf(scale)
  const [whole] = Partition.cut(graph, 1)
  return started(
    graph,
    (source) => Computation.run([BreadthFirstSearch.breadthFirstSearch(whole!, source)])[0]!["distances"] as Int32Array
  ) // as the search has them
}

export const graphology = async (scale: number): Promise<Started> => {
  const { UndirectedGraph } = await import("graphology")
  const { bfsFromNode } = await import("graphology-traversal")
  const graph = graphOf(scale)
  const peer = new UndirectedGraph()
  const { leaving: { begins, ends, targets }, vertices } = graph
  for (let v = 0; v < vertices; v++) peer.addNode(v)
  for (let v = 0; v < vertices; v++) {
    for (let k = begins[v]!; k < ends[v]!; k++) if (targets[k]! > v) peer.addEdge(v, targets[k])
  }
  return started(graph, (source) => {
    const distances = new Int32Array(vertices).fill(-1)
    bfsFromNode(peer, source, (node, _, depth) => {
      distances[Number(node)] = depth
    })
    return distances
  })
}

/**
 * The service, with its nodes in this process; what they send each other is encoded. The value is what the levels of a
 * search send, by edge: without the distances and parents that one node gets in the end, which a search from a vertex
 * without edges sends as well.
 */
export const service = async (scale: number, count: number): Promise<Started> => {
  const graph = graphOf(scale)
  const sources = sourcesOf(graph)
  const scope = Effect.runSync(Scope.make())
  const nodes = Array.from({ length: count }, (_, i) => `n${i + 1}`)
  const ground = await Effect.runPromise(
    Scope.provide(Layer.build(Layer.merge(Network.layerMemory({ serialise: true }), Storage.layerMemory)), scope)
  )
  const [first] = await Effect.runPromise(
    Effect.forEach(nodes, (node) => DistributedGraph.make({ node, nodes, graph })).pipe(
      Effect.provide(ground),
      Scope.provide(scope)
    )
  )
  const bytes = Effect.map(Context.get(ground, Network.Network).stats, ({ bytesSent }) => bytesSent)
  const { begins, ends } = graph.leaving
  const alone = begins.findIndex((begin, v) => begin === ends[v])
  const before = Effect.runSync(bytes)
  await Effect.runPromise(first!.breadthFirstSearch(alone))
  const answer = Effect.runSync(bytes) - before
  return {
    run: async (n) => {
      const before = Effect.runSync(bytes)
      const found: Array<readonly [number, number]> = []
      for (let turn = 0; turn < n / graph.edges; turn++) {
        const { distances } = await Effect.runPromise(first!.breadthFirstSearch(sources[turn % sources.length]!))
        found.push(summary(distances))
      }
      const perEdge = (Effect.runSync(bytes) - before - found.length * answer) / n
      return {
        operations: n,
        checksum: checksumOf(found.length, (turn) => found[turn]!),
        value: perEdge
      }
    },
    stop: () => Effect.runPromise(Scope.close(scope, Exit.void))
  }
}
