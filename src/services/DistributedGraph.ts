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
import type { ConfigError } from "effect/ConfigError"
import * as Context from "effect/Context"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { configured } from "../network/internal/config.js"
import type { Network } from "../network/Network.js"
import type { RequestRefused } from "../node/NodeError.js"
import type { Graph } from "../protocols/graph/Graph.js"
import type { Library, Parameters } from "../protocols/graph/Tasks.js"
import type { Event } from "../protocols/graph/Words.js"
import type { Storage } from "../storage/Storage.js"
import type { NodesSilent, UnknownProgram, UnknownVertex } from "./internal/graph/node.js"
import { make } from "./internal/graph/node.js"
import type { StartError } from "./ReplicatedStateMachine.js"
/** @since 0.1.0 */
export { NodesSilent, UnknownProgram, UnknownVertex } from "./internal/graph/node.js"

/**
 * The errors of a job.
 *
 * @since 0.1.0
 * @category errors
 */
export type JobError = NodesSilent | RequestRefused

/**
 * A round that has ended at this node. `counts` are sums over all nodes. If the algorithm counts the changed vertices,
 * their number is the first one.
 *
 * @since 0.1.0
 * @category models
 */
export type Progress = Pick<Event, "round" | "counts">

/**
 * @since 0.1.0
 * @category models
 */
export interface JobOptions {
  /** Called synchronously after each round. It must not throw. */
  readonly onRound?: ((progress: Progress) => void) | undefined
}

/**
 * The graph at this node. Each result is an array with one value for each vertex, in the order of `names`.
 *
 * @since 0.1.0
 * @category models
 */
export interface DistributedGraphService {
  readonly names: Float64Array
  /**
   * Returns the number of hops from a vertex to each other one, and the position of the previous vertex on the way.
   * Both are -1 for a vertex that cannot be reached. The previous vertex of the source is the source itself.
   */
  readonly breadthFirstSearch: (
    source: number,
    options?: JobOptions
  ) => Effect.Effect<{ readonly distances: Int32Array; readonly parents: Int32Array }, JobError | UnknownVertex>
  /**
   * Returns the smallest sum of weights on a path from a vertex to each other one. It is `Infinity` for a vertex that
   * cannot be reached.
   */
  readonly shortestPaths: (
    source: number,
    options?: JobOptions
  ) => Effect.Effect<Float64Array, JobError | UnknownVertex>
  /** Returns the connected component of each vertex, named after its smallest vertex. */
  readonly components: (options?: JobOptions) => Effect.Effect<Float64Array, JobError>
  /** Returns the PageRank of each vertex. `damping` defaults to 0.85, and `rounds` to 10. */
  readonly pageRank: (
    options?: JobOptions & { readonly damping?: number | undefined; readonly rounds?: number | undefined }
  ) => Effect.Effect<Float64Array, JobError>
  /**
   * Returns the community of each vertex, by label propagation. A community has the name of one of its vertices.
   * `rounds` defaults to 10.
   */
  readonly communities: (
    options?: JobOptions & { readonly rounds?: number | undefined }
  ) => Effect.Effect<Float64Array, JobError>
  /** Returns the local clustering coefficient of each vertex. */
  readonly clustering: (options?: JobOptions) => Effect.Effect<Float64Array, JobError>
  /** Runs a vertex program of `programs`, and returns its value for each vertex. */
  readonly run: (
    program: string,
    parameters?: Parameters,
    options?: JobOptions
  ) => Effect.Effect<Float64Array, JobError | UnknownProgram>
  /** Crashes the node with a defect. Its supervision restarts it, and its jobs continue. For tests and demos. */
  readonly crash: (defect: unknown) => Effect.Effect<void>
}

/**
 * The options of a node. All nodes must have the same ones, except for `node`.
 *
 * @since 0.1.0
 * @category models
 */
export interface Options {
  readonly node: string
  /** All nodes, including this one. Each has a part of the vertices. */
  readonly nodes: ReadonlyArray<string>
  readonly graph: Graph
  /** Custom vertex programs by name. */
  readonly programs?: Library | undefined
  /** The name of the graph, for nodes with several graphs. Defaults to "graph". */
  readonly name?: string | undefined
  /**
   * The number of rounds between two checkpoints on the disk. By default there are no checkpoints, and a node that
   * crashed starts again.
   */
  readonly checkpointEvery?: number | undefined
  /** How long a job may go without the end of a round before it fails. Defaults to 1 minute. */
  readonly patience?: Duration.DurationInput | undefined
  /** How long a node waits before it asks for missing messages. Defaults to 1 second. */
  readonly resendInterval?: Duration.DurationInput | undefined
}

/**
 * @since 0.1.0
 * @category tags
 */
export class DistributedGraph
  extends Context.Tag("synod/DistributedGraph")<DistributedGraph, DistributedGraphService>()
{}

/**
 * Provides this node's part of the graph. Throws a `RangeError` immediately if `nodes` does not contain `node`, or
 * contains a node twice.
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
export const layer = (options: Options): Layer.Layer<DistributedGraph, StartError, Network | Storage> =>
  Layer.scoped(DistributedGraph, make(options))

/**
 * `layer` with options from Effect's `Config`, such as environment variables. An invalid option is a `ConfigError`.
 *
 * @example
 * ```ts
 * import { Config } from "effect"
 * import { DistributedGraph, GraphProtocol } from "synod"
 *
 * DistributedGraph.layerConfig({
 *   node: Config.string("NODE"),
 *   nodes: Config.array(Config.string(), "NODES"),
 *   graph: Config.map(Config.integer("SCALE"), (scale) => GraphProtocol.Generators.rMat({ scale, seed: 1 }))
 * })
 * ```
 *
 * @since 0.1.0
 * @category layers
 */
export const layerConfig = (
  options: Config.Config.Wrap<Options>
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
 * @since 0.1.0
 * @category operations
 */
export const breadthFirstSearch = Effect.serviceFunctionEffect(DistributedGraph, (graph) => graph.breadthFirstSearch)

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
 * @since 0.1.0
 * @category operations
 */
export const shortestPaths = Effect.serviceFunctionEffect(DistributedGraph, (graph) => graph.shortestPaths)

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
 * @since 0.1.0
 * @category operations
 */
export const components = Effect.serviceFunctionEffect(DistributedGraph, (graph) => graph.components)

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
 * @since 0.1.0
 * @category operations
 */
export const pageRank = Effect.serviceFunctionEffect(DistributedGraph, (graph) => graph.pageRank)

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
 * @since 0.1.0
 * @category operations
 */
export const communities = Effect.serviceFunctionEffect(DistributedGraph, (graph) => graph.communities)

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
 * @since 0.1.0
 * @category operations
 */
export const clustering = Effect.serviceFunctionEffect(DistributedGraph, (graph) => graph.clustering)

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
 * @since 0.1.0
 * @category operations
 */
export const run = Effect.serviceFunctionEffect(DistributedGraph, (graph) => graph.run)
