/** The interface of distributed graphs, with its options and errors. */
import * as Data from "effect/Data"
import type * as Duration from "effect/Duration"
import type * as Effect from "effect/Effect"
import * as NodeId from "../../../../core/NodeId.js"
import type { RequestRefused } from "../../../../node/NodeError.js"
import type { Graph } from "../../../../protocols/graph/Graph.js"
import type { Library, Parameters } from "../../../../protocols/graph/Tasks.js"
import type { Event } from "../../../../protocols/graph/Words.js"

/**
 * The graph has no vertex with this name.
 *
 * @since 0.1.0
 * @category errors
 */
export class UnknownVertex extends Data.TaggedError("UnknownVertex")<{ readonly vertex: number }> {
  override get message(): string {
    return `the graph has no vertex ${this.vertex}`
  }
}

/**
 * This node has no vertex program with this name.
 *
 * @since 0.1.0
 * @category errors
 */
export class UnknownProgram extends Data.TaggedError("UnknownProgram")<{ readonly program: string }> {
  override get message(): string {
    return `unknown vertex program: ${JSON.stringify(this.program)}`
  }
}

/**
 * No round ended for `millis` milliseconds, and these nodes had not answered. The job has ended at all nodes.
 *
 * @since 0.1.0
 * @category errors
 */
export class NodesSilent extends Data.TaggedError("NodesSilent")<{
  readonly nodes: ReadonlyArray<NodeId.NodeId>
  readonly millis: number
}> {
  override get message(): string {
    return `${this.nodes.join(", ")} did not answer for ${this.millis} ms`
  }
}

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
  readonly patience?: Duration.Input | undefined
  /** How long a node waits before it asks for missing messages. Defaults to 1 second. */
  readonly resendInterval?: Duration.Input | undefined
  /** @internal */
  readonly packRounds?: number | undefined
}
