/**
 * A graph: its compressed rows, and the names of its vertices.
 *
 * Internally, a vertex is its position among the ascending names. So "the smallest name" and "the smallest vertex" are
 * the same, and a part of the graph is a range of vertices.
 *
 * @since 0.1.0
 */
import type { Edges, Rows } from "./Rows.js"
import { fromEdges, transposed } from "./Rows.js"

/**
 * `leaving` and `arriving` are the same value for an undirected graph.
 *
 * @since 0.1.0
 * @category models
 */
export interface Graph {
  readonly vertices: number
  /** The number of edges. An undirected edge counts once. */
  readonly edges: number
  readonly isDirected: boolean
  /** The name of each vertex: ascending safe integers. */
  readonly names: Float64Array
  /**
   * The exact ids of the vertices, ascending, if one of them is above 2^53 - 1. Then `names` are the positions 0, 1, 2
   * ...
   */
  readonly ids?: BigUint64Array | undefined
  readonly leaving: Rows
  /** The edges by target, which is the transpose of `leaving`. */
  readonly arriving: Rows
}

/**
 * The parts of a new graph.
 *
 * @since 0.1.0
 * @category models
 */
export interface Options {
  readonly vertices: number
  readonly edges: Edges
  readonly isDirected: boolean
  /** The names, ascending. Defaults to 0, 1, 2 ... */
  readonly names?: Float64Array | undefined
  /** Ids that are not safe integers, ascending, instead of names. */
  readonly ids?: BigUint64Array | undefined
  /** Keeps edges from a vertex to itself. Defaults to true. */
  readonly keepsLoops?: boolean | undefined
  /** Keeps parallel edges. Otherwise only the lightest one stays. Defaults to true. */
  readonly keepsParallel?: boolean | undefined
  /**
   * Receives the numbers of edges that were removed, which may be 0.
   *
   * @since 0.7.0
   */
  readonly onRemoved?: ((counts: { readonly loops: number; readonly parallel: number }) => void) | undefined
}

/**
 * Creates a graph. Throws a `RangeError` if an edge ends at a missing vertex, if a weight is negative or not a number,
 * or if there are more edges than `Rows.maxEdges`.
 *
 * @example
 * ```ts
 * import { GraphProtocol } from "synod"
 *
 * // roads with their lengths, in both directions: 0 -- 1 -- 2
 * const roads = GraphProtocol.Graph.make({
 *   vertices: 3,
 *   isDirected: false,
 *   edges: { sources: Uint32Array.of(0, 1), targets: Uint32Array.of(1, 2), weights: Float64Array.of(4.5, 2) }
 * })
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const make = (options: Options): Graph => {
  const { edges, isDirected, vertices } = options
  check(vertices, edges)
  const leaving = fromEdges(vertices, isDirected ? edges : bothWays(edges), options)
  const entries = leaving.targets.length
  const kept = isDirected ? entries : (entries + loopsOf(leaving)) / 2
  if (options.onRemoved !== undefined) {
    const loops = options.keepsLoops === false ? loopsAmong(edges) : 0
    options.onRemoved({ loops, parallel: edges.sources.length - loops - kept })
  }
  return {
    vertices,
    edges: kept,
    isDirected,
    names: options.names ?? Float64Array.from({ length: vertices }, (_, v) => v),
    leaving,
    arriving: isDirected ? transposed(leaving, vertices) : leaving,
    ...(options.ids === undefined ? {} : { ids: options.ids })
  }
}

/**
 * Returns the id of a vertex by its name, as text. It is the name itself, unless the graph has `ids`.
 *
 * @since 0.2.0
 * @category accessors
 */
export const idOf = ({ ids }: Pick<Graph, "ids">, name: number): string => String(ids === undefined ? name : ids[name])

/**
 * Returns the name of the vertex with an id, or `undefined` if there is no such vertex.
 *
 * @since 0.2.0
 * @category accessors
 */
export const nameOf = ({ ids, names }: Pick<Graph, "ids" | "names">, id: bigint): number | undefined => {
  const position = ids === undefined ? indexOf({ names }, Number(id)) : ids.indexOf(id)
  return position < 0 || (ids === undefined && BigInt(names[position]!) !== id) ? undefined : names[position]
}

/**
 * Returns the vertex with a name, or -1 if there is no such vertex.
 *
 * @since 0.1.0
 * @category accessors
 */
export const indexOf = ({ names }: Pick<Graph, "names">, name: number): number => {
  const first = names[0]
  if (first === undefined || !(name >= first)) return -1
  if (names[name - first] === name) return name - first // names without gaps, as in most graphs
  let low = 0
  let high = names.length - 1
  while (low <= high) {
    const middle = (low + high) >>> 1
    const found = names[middle]!
    if (found === name) return middle
    if (found < name) low = middle + 1
    else high = middle - 1
  }
  return -1
}

const check = (vertices: number, { sources, targets, weights }: Edges): void => {
  for (let i = 0; i < sources.length; i++) {
    if (sources[i]! >= vertices || targets[i]! >= vertices) {
      throw new RangeError(`edge ${i} joins ${sources[i]} and ${targets[i]}, and there are ${vertices} vertices`)
    }
    if (weights !== undefined && !(weights[i]! >= 0)) throw new RangeError(`edge ${i} weighs ${weights[i]}`)
  }
}

/** A loop is a single entry in both cases. */
const bothWays = ({ sources, targets, weights }: Edges): Edges => {
  const count = sources.length
  const isLoop = (i: number): boolean => sources[i] === targets[i]
  const loops = loopsAmong({ sources, targets, weights })
  const from = new Uint32Array(2 * count - loops)
  const to = new Uint32Array(2 * count - loops)
  const weight = weights && new Float64Array(2 * count - loops)
  from.set(sources)
  to.set(targets)
  weight?.set(weights!)
  for (let i = 0, at = count; i < count; i++) {
    if (isLoop(i)) continue
    from[at] = targets[i]!
    to[at] = sources[i]!
    if (weight !== undefined) weight[at] = weights![i]!
    at++
  }
  return { sources: from, targets: to, weights: weight }
}

const loopsAmong = ({ sources, targets }: Edges): number => {
  let loops = 0
  for (let i = 0; i < sources.length; i++) if (sources[i] === targets[i]) loops++
  return loops
}

const loopsOf = ({ begins, ends, targets }: Rows): number => {
  let loops = 0
  for (let v = 0; v < begins.length; v++) for (let k = begins[v]!; k < ends[v]!; k++) if (targets[k] === v) loops++
  return loops
}
