/**
 * Generated graphs for tests, benchmarks and examples.
 *
 * @since 0.1.0
 */
import * as Prng from "../../core/Prng.js"
import type { Graph } from "./Graph.js"
import { make } from "./Graph.js"

/** The generated graphs have no loops and no parallel edges. */
const simple = { keepsLoops: false, keepsParallel: false }

/** An undirected graph with these edges. */
const joining = (vertices: number, pairs: ReadonlyArray<readonly [number, number]>): Graph =>
  make({
    vertices,
    isDirected: false,
    ...simple,
    edges: {
      sources: Uint32Array.from(pairs, ([from]) => from),
      targets: Uint32Array.from(pairs, ([, to]) => to),
      weights: undefined
    }
  })

const upTo = <A>(count: number, at: (i: number) => A): ReadonlyArray<A> =>
  Array.from({ length: Math.max(0, count) }, (_, i) => at(i))

/**
 * Creates a graph without edges.
 *
 * @since 0.1.0
 * @category generators
 */
export const isolated = (vertices: number): Graph => joining(vertices, [])

/**
 * Creates a path: each vertex is connected to the next one.
 *
 * @since 0.1.0
 * @category generators
 */
export const path = (vertices: number): Graph => joining(vertices, upTo(vertices - 1, (v) => [v, v + 1]))

/**
 * Creates a cycle: a path whose ends are connected.
 *
 * @since 0.1.0
 * @category generators
 */
export const cycle = (vertices: number): Graph => joining(vertices, upTo(vertices, (v) => [v, (v + 1) % vertices]))

/**
 * Creates a star: vertex 0 is connected to all others, and there are no other edges.
 *
 * @since 0.1.0
 * @category generators
 */
export const star = (vertices: number): Graph => joining(vertices, upTo(vertices - 1, (v) => [0, v + 1]))

/**
 * Creates a complete graph: every vertex is connected to all others.
 *
 * @since 0.1.0
 * @category generators
 */
export const complete = (vertices: number): Graph =>
  joining(vertices, upTo(vertices, (v) => upTo(v, (u) => [u, v] as const)).flat())

/**
 * Creates a grid of `rows` times `columns` vertices. Each vertex is connected to its neighbours in its row and in its
 * column.
 *
 * @since 0.1.0
 * @category generators
 */
export const grid = (rows: number, columns: number): Graph =>
  joining(
    rows * columns,
    upTo(rows * columns, (v): ReadonlyArray<readonly [number, number]> => [
      ...(v % columns < columns - 1 ? [[v, v + 1] as const] : []),
      ...(v + columns < rows * columns ? [[v, v + columns] as const] : [])
    ]).flat()
  )

/**
 * `scale`: the graph has 2^scale vertices, at most 2^28. `edgeFactor`: the number of edges for each vertex, before
 * loops and parallel edges are removed. Defaults to 16. `seed`: for the edges, their weights and the names.
 *
 * @since 0.1.0
 * @category models
 */
export interface RMatOptions {
  readonly scale: number
  readonly edgeFactor?: number | undefined
  readonly seed: number
  readonly isDirected?: boolean | undefined
  /** Weights from 1 to 255, as in the GAP benchmark suite. Defaults to false. */
  readonly isWeighted?: boolean | undefined
}

/**
 * Creates a graph with a few large and many small vertices, as in the Graph500 benchmark. Each edge is placed by
 * repeatedly choosing a quarter of the adjacency matrix, with the probabilities 0.57, 0.19, 0.19 and 0.05. Then the
 * names are shuffled. Throws a `RangeError` for an invalid scale.
 *
 * Source: Chakrabarti, Zhan, Faloutsos, "R-MAT: A Recursive Model for Graph Mining", 2004.
 *
 * @example
 * ```ts
 * import { DistributedGraph, GraphProtocol } from "synod"
 *
 * // a million vertices; every node generates the same graph from the seed
 * const graph = GraphProtocol.Generators.rMat({ scale: 20, seed: 1 })
 * const part = DistributedGraph.layer({ node: "a", nodes: ["a", "b"], graph })
 * ```
 *
 * @since 0.1.0
 * @category generators
 */
export const rMat = (
  { edgeFactor = 16, isDirected = false, isWeighted = false, scale, seed }: RMatOptions
): Graph => {
  if (!Number.isInteger(scale) || scale < 0 || scale > 28) {
    throw new RangeError(`a scale is an integer from 0 to 28, got ${scale}`)
  }
  const vertices = 2 ** scale
  const count = Math.round(vertices * edgeFactor)
  const prng = Prng.make(seed, "edges")
  const names = shuffled(vertices, Prng.make(seed, "names"))
  const sources = new Uint32Array(count)
  const targets = new Uint32Array(count)
  const top = Math.floor(0.57 * 2 ** 32)
  const right = Math.floor(0.76 * 2 ** 32)
  const left = Math.floor(0.95 * 2 ** 32)
  for (let i = 0; i < count; i++) {
    let from = 0
    let to = 0
    for (let bit = 0; bit < scale; bit++) {
      const draw = prng.next()
      from = 2 * from + (draw >= right ? 1 : 0)
      to = 2 * to + (draw >= left || (draw >= top && draw < right) ? 1 : 0)
    }
    sources[i] = names[from]!
    targets[i] = names[to]!
  }
  const weigh = Prng.make(seed, "weights")
  const weights = isWeighted ? new Float64Array(count).map(() => 1 + weigh.below(255)) : undefined
  return make({ vertices, isDirected, ...simple, edges: { sources, targets, weights } })
}

const shuffled = (count: number, prng: Prng.Prng): Uint32Array => {
  const names = new Uint32Array(count).map((_, i) => i)
  for (let i = count - 1; i > 0; i--) {
    const j = prng.below(i + 1)
    const name = names[i]!
    names[i] = names[j]!
    names[j] = name
  }
  return names
}
