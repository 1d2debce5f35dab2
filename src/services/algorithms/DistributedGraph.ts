/**
 * Computations on a graph whose vertices are divided among several nodes: breadth-first search, shortest paths,
 * components, PageRank, communities, clustering, and custom vertex programs.
 *
 * Guarantee: any node can start a job. The result equals that of a single machine, even if messages are lost, repeated
 * or reordered, or a node crashes and restarts. If a node stays silent, the job fails with an error that names it.
 * There are no partial results.
 * Model: asynchronous, crash-recovery. Every node is needed. Each node reads the graph itself, and all must read the
 * same one.
 * Source: see `protocols/graph`.
 *
 * @example
 * ```ts
 * import { Effect, Layer } from "effect"
 * import { DistributedGraph, GraphProtocol, Network, Storage } from "synod"
 *
 * const program = Effect.gen(function*() {
 *   const { distances } = yield* DistributedGraph.breadthFirstSearch(0)
 *   return distances // of vertex 0, 1, 2 ...: Int32Array [0, 1, 2, 3]
 * })
 * program.pipe(
 *   Effect.provide(DistributedGraph.layer({ node: "a", nodes: ["a"], graph: GraphProtocol.Generators.path(4) })),
 *   Effect.provide(Layer.merge(Network.layerMemory(), Storage.layerMemory))
 * )
 * ```
 *
 * @since 0.1.0
 */
import type * as Config from "effect/Config"
import type { ConfigError } from "effect/Config"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { configured } from "../../network/internal/config.js"
import type { Network } from "../../network/Network.js"
import type { Storage } from "../../storage/Storage.js"
import type { StartError } from "../consensus/ReplicatedStateMachine.js"
import { type NodeLayer, rebuiltOnNode } from "../internal/onNode.js"
import { make } from "./internal/graph/node.js"
import type { DistributedGraphService, Options } from "./internal/graph/types.js"

export type { DistributedGraphService, JobError, JobOptions, Options, Progress } from "./internal/graph/types.js"

/** @since 0.1.0 */
export { NodesSilent, UnknownProgram, UnknownVertex } from "./internal/graph/types.js"

/**
 * @since 0.1.0
 * @category tags
 */
export class DistributedGraph
  extends Context.Service<DistributedGraph, DistributedGraphService>()("synod/DistributedGraph")
{}

/**
 * Provides this node's part of the graph. Throws a `RangeError` immediately if `nodes` does not contain `node`, or
 * contains a node twice. On a `ClusterNode`, leave out both: the graph is then divided among the present members.
 *
 * @example
 * ```ts
 * import { DistributedGraph, GraphProtocol } from "synod"
 *
 * // each of three nodes holds a third of the vertices, and writes a checkpoint after ten rounds
 * const graph = GraphProtocol.Generators.rMat({ scale: 20, seed: 1 })
 * DistributedGraph.layer({ node: "a", nodes: ["a", "b", "c"], graph, checkpointEvery: 10 })
 * ```
 *
 * @since 0.1.0
 * @category layers
 */
export const layer: NodeLayer<Options, DistributedGraph, StartError, Network | Storage> = rebuiltOnNode({
  tag: DistributedGraph,
  nameOf: ({ name = "graph" }) => `graph ${JSON.stringify(name)}`,
  explicit: (options: Options) => Layer.effect(DistributedGraph, make(options)),
  defaultsOf: ({ patience }, lostAfter) => ({ patience: patience ?? Math.max(60_000, 2 * lostAfter) }),
  facade: (use, { graph: { names } }): DistributedGraphService => ({
    names,
    breadthFirstSearch: (...all) => use((graph) => graph.breadthFirstSearch(...all)),
    shortestPaths: (...all) => use((graph) => graph.shortestPaths(...all)),
    components: (options) => use((graph) => graph.components(options)),
    pageRank: (options) => use((graph) => graph.pageRank(options)),
    communities: (options) => use((graph) => graph.communities(options)),
    clustering: (options) => use((graph) => graph.clustering(options)),
    run: (...all) => use((graph) => graph.run(...all)),
    crash: (defect) => use((graph) => graph.crash(defect))
  })
})

/**
 * `layer` with options from Effect's `Config`, such as environment variables. An invalid option is a `ConfigError`.
 *
 * @example
 * ```ts
 * import { Config, Schema } from "effect"
 * import { DistributedGraph, GraphProtocol } from "synod"
 *
 * DistributedGraph.layerConfig({
 *   node: Config.String("NODE"),
 *   nodes: Config.Array(Schema.String, "NODES"),
 *   graph: Config.map(Config.Int("SCALE"), (scale) => GraphProtocol.Generators.rMat({ scale, seed: 1 }))
 * })
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layerConfig = (
  options: Config.Wrap<Options>
): Layer.Layer<DistributedGraph, ConfigError | StartError, Network | Storage> => configured(options, layer)

export {
  /**
   * Like `layer`, but returns the service, so that a process can have several parts of a graph. The node leaves when the
   * Scope closes.
   *
   * @example
   * ```ts
   * import { Effect } from "effect"
   * import { DistributedGraph, GraphProtocol } from "synod"
   *
   * const nodes = ["a", "b"]
   * const graph = GraphProtocol.Generators.path(1_000)
   * const program = Effect.gen(function*() {
   *   const [first] = yield* Effect.all(nodes.map((node) => DistributedGraph.make({ node, nodes, graph })))
   *   return yield* first!.pageRank({ rounds: 20, onRound: ({ round }) => console.log(`round ${round}`) })
   * })
   * ```
   *
   * @since 0.1.0
   * @category constructors
   */
  make
}

/**
 * Returns the number of hops from a vertex to each other one, and the previous vertex on the way.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { DistributedGraph } from "synod"
 *
 * const program = Effect.gen(function*() {
 *   const { distances } = yield* DistributedGraph.breadthFirstSearch(0)
 *   return distances[3] // the hops from vertex 0 to the fourth vertex, or -1
 * })
 * ```
 *
 * @since 0.2.0
 * @category operations
 */
export const breadthFirstSearch = (...args: Parameters<DistributedGraphService["breadthFirstSearch"]>) =>
  Effect.flatMap(DistributedGraph, (graph) => graph.breadthFirstSearch(...args))

/**
 * Returns the smallest sum of weights on a path from a vertex to each other one.
 *
 * @example
 * ```ts
 * import { DistributedGraph } from "synod"
 *
 * const lengths = DistributedGraph.shortestPaths(0) // `Infinity` for a vertex that cannot be reached
 * ```
 *
 * @since 0.2.0
 * @category operations
 */
export const shortestPaths = (...args: Parameters<DistributedGraphService["shortestPaths"]>) =>
  Effect.flatMap(DistributedGraph, (graph) => graph.shortestPaths(...args))

/**
 * Returns the connected component of each vertex, named after its smallest vertex.
 *
 * @example
 * ```ts
 * import { DistributedGraph } from "synod"
 *
 * const components = DistributedGraph.components()
 * ```
 *
 * @since 0.2.0
 * @category operations
 */
export const components = (...args: Parameters<DistributedGraphService["components"]>) =>
  Effect.flatMap(DistributedGraph, (graph) => graph.components(...args))

/**
 * Returns the PageRank of each vertex.
 *
 * @example
 * ```ts
 * import { DistributedGraph } from "synod"
 *
 * const ranks = DistributedGraph.pageRank({ rounds: 20, damping: 0.9 }) // by default 10 rounds and 0.85
 * ```
 *
 * @since 0.2.0
 * @category operations
 */
export const pageRank = (...args: Parameters<DistributedGraphService["pageRank"]>) =>
  Effect.flatMap(DistributedGraph, (graph) => graph.pageRank(...args))

/**
 * Returns the community of each vertex, by label propagation.
 *
 * @example
 * ```ts
 * import { DistributedGraph } from "synod"
 *
 * const communities = DistributedGraph.communities({ rounds: 20 }) // by default 10 rounds
 * ```
 *
 * @since 0.2.0
 * @category operations
 */
export const communities = (...args: Parameters<DistributedGraphService["communities"]>) =>
  Effect.flatMap(DistributedGraph, (graph) => graph.communities(...args))

/**
 * Returns the local clustering coefficient of each vertex.
 *
 * @example
 * ```ts
 * import { DistributedGraph } from "synod"
 *
 * const coefficients = DistributedGraph.clustering({ onRound: ({ round }) => console.log(`round ${round}`) })
 * ```
 *
 * @since 0.2.0
 * @category operations
 */
export const clustering = (...args: Parameters<DistributedGraphService["clustering"]>) =>
  Effect.flatMap(DistributedGraph, (graph) => graph.clustering(...args))

/**
 * Runs a vertex program of the option `programs`, and returns its value for each vertex.
 *
 * @example
 * ```ts
 * import { DistributedGraph } from "synod"
 *
 * const values = DistributedGraph.run("degrees", { least: 2 }) // a program of your own, with its parameters
 * ```
 *
 * @since 0.2.0
 * @category operations
 */
export const run = (...args: Parameters<DistributedGraphService["run"]>) =>
  Effect.flatMap(DistributedGraph, (graph) => graph.run(...args))
