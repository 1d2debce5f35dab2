/** Searches a grid of 2,500 vertices breadth-first. Each of three nodes has a part of the graph. */
import { Effect, Layer } from "effect"
import { ClusterNode, DistributedGraph, GraphProtocol } from "synod"
import { Benchmark } from "synod/lab"

const side = 50
const sourceOf = (n: number) => n * 7_919 % side ** 2
const distance = (a: number, b: number) =>
  Math.abs(a % side - b % side) + Math.abs(Math.floor(a / side) - Math.floor(b / side))

export default Benchmark.make({
  name: "breadth-first search",
  layer: Layer.provide(
    DistributedGraph.layer({ graph: GraphProtocol.Generators.grid(side, side) }),
    ClusterNode.layer()
  ),
  operation: (n) => Effect.map(DistributedGraph.breadthFirstSearch(sourceOf(n)), ({ distances }) => distances),
  check: (distances, n) =>
    distances.length === side ** 2 && distances.every((found, vertex) => found === distance(sourceOf(n), vertex)),
  load: { inFlight: 1 }
})
