/**
 * The algorithms by the names that tasks use, including those that a user adds.
 *
 * @since 0.1.0
 */
import { breadthFirstSearch } from "./BreadthFirstSearch.js"
import { clustering } from "./Clustering.js"
import { components } from "./Components.js"
import type { AnyComputation } from "./Computation.js"
import { erased } from "./Computation.js"
import type { Partition } from "./Partition.js"
import * as Programs from "./Programs.js"
import type { VertexProgram } from "./VertexProgram.js"
import { vertexProgram } from "./VertexProgram.js"
import type { Task } from "./Words.js"

/**
 * Numbers by name that a program receives at its start. Vertices are given by their place in the graph.
 *
 * @since 0.1.0
 * @category models
 */
export type Parameters = Task["parameters"]

/**
 * Vertex programs by name.
 *
 * @since 0.1.0
 * @category models
 */
export type Library = { readonly [name: string]: (parameters: Parameters) => VertexProgram }

const number = (parameters: Parameters, name: string, byDefault: number): number => parameters[name] ?? byDefault

/**
 * The programs that every node has: `sssp` (source), `wcc`, `pagerank` (damping, rounds), `cdlp` (rounds). A task `wcc`
 * runs `Components`, which gives the same result in fewer rounds.
 *
 * @since 0.1.0
 * @category programs
 */
export const library: Library = {
  sssp: (parameters) => Programs.shortestPaths(number(parameters, "source", -1)),
  wcc: () => Programs.components,
  pagerank: (parameters) =>
    Programs.pageRank({ damping: number(parameters, "damping", 0.85), rounds: number(parameters, "rounds", 10) }),
  cdlp: (parameters) => Programs.communities({ rounds: number(parameters, "rounds", 10) })
}

/**
 * Returns what a task computes at a partition: `bfs` (source), `lcc`, a program of `programs`, `wcc`, or a program of
 * the `library`. Returns `undefined` for an unknown name.
 *
 * @since 0.1.0
 * @category constructors
 */
export const computationOf = (
  partition: Partition,
  { name, parameters }: Task,
  programs: Library = {}
): AnyComputation | undefined => {
  if (name === "bfs") return erased(breadthFirstSearch(partition, number(parameters, "source", -1)))
  if (name === "lcc") return erased(clustering(partition))
  const isOwn = Object.hasOwn(programs, name)
  if (name === "wcc" && !isOwn) return erased(components(partition))
  const program = isOwn ? programs[name] : Object.hasOwn(library, name) ? library[name] : undefined
  return program && erased(vertexProgram(partition, program(parameters)))
}
