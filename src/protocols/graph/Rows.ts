/**
 * Compressed rows: the neighbours of all vertices in one array.
 *
 * @since 0.1.0
 */

/**
 * The neighbours of vertex `v` are `targets` from `begins[v]` to before `ends[v]`, in ascending order. `weights` has
 * the same positions, and is absent if every edge weighs 1. The rows of a part are views into those of the graph.
 *
 * @since 0.1.0
 * @category models
 */
export interface Rows {
  readonly begins: Uint32Array
  readonly ends: Uint32Array
  readonly targets: Uint32Array
  readonly weights: Float64Array | undefined
}

/**
 * Edges in any order. Edge `i` leads from `sources[i]` to `targets[i]`.
 *
 * @since 0.1.0
 * @category models
 */
export interface Edges {
  readonly sources: Uint32Array
  readonly targets: Uint32Array
  readonly weights: Float64Array | undefined
}

/**
 * Maximum number of edges that the offsets can count.
 *
 * @since 0.1.0
 * @category constants
 */
export const maxEdges = 0xffffffff

/**
 * Returns the rows of edges between `vertices` vertices. If `keepsLoops` is false, edges from a vertex to itself are
 * removed. If `keepsParallel` is false, only the lightest of parallel edges stays. Both default to true.
 * Throws a `RangeError` for more than `maxEdges` edges.
 *
 * @since 0.1.0
 * @category constructors
 */
export const fromEdges = (
  vertices: number,
  edges: Edges,
  { keepsLoops = true, keepsParallel = true }: {
    readonly keepsLoops?: boolean | undefined
    readonly keepsParallel?: boolean | undefined
  } = {}
): Rows => {
  if (edges.sources.length > maxEdges) throw new RangeError(`${edges.sources.length} edges, the limit is ${maxEdges}`)
  // sorted by target first; the second pass keeps this order within each row
  const rows = bySource(vertices, bySource(vertices, edges, "targets"), "sources")
  return keepsLoops && keepsParallel ? rowsOf(vertices, rows) : cleaned(vertices, rows, keepsLoops, keepsParallel)
}

/**
 * Returns the same edges in the opposite direction. `vertices` is the number of vertices at which the edges may end.
 *
 * @since 0.1.0
 * @category combinators
 */
export const transposed = (rows: Rows, vertices: number): Rows =>
  rowsOf(vertices, bySource(vertices, edgesOf(rows), "targets"), "targets")

/**
 * Returns the edges of rows, ordered by source and then by target.
 *
 * @since 0.1.0
 * @category accessors
 */
export const edgesOf = ({ begins, ends, targets, weights }: Rows): Edges => {
  let count = 0
  for (let v = 0; v < begins.length; v++) count += ends[v]! - begins[v]!
  const from = new Uint32Array(count)
  const to = new Uint32Array(count)
  const weight = weights && new Float64Array(count)
  let at = 0
  for (let v = 0; v < begins.length; v++) {
    for (let k = begins[v]!; k < ends[v]!; k++, at++) {
      from[at] = v
      to[at] = targets[k]!
      if (weight !== undefined) weight[at] = weights![k]!
    }
  }
  return { sources: from, targets: to, weights: weight }
}

/**
 * Returns the number of edges that leave a vertex.
 *
 * @since 0.1.0
 * @category accessors
 */
export const degree = ({ begins, ends }: Rows, vertex: number): number => ends[vertex]! - begins[vertex]!

/** A stable counting sort of edges by one of their ends. */
const bySource = (vertices: number, edges: Edges, end: "sources" | "targets"): Edges => {
  const keys = edges[end]
  const count = keys.length
  const next = new Uint32Array(vertices + 1)
  for (let i = 0; i < count; i++) next[keys[i]! + 1]!++
  for (let v = 0; v < vertices; v++) next[v + 1]! += next[v]!
  const sources = new Uint32Array(count)
  const targets = new Uint32Array(count)
  const weights = edges.weights && new Float64Array(count)
  for (let i = 0; i < count; i++) {
    const at = next[keys[i]!]!++
    sources[at] = edges.sources[i]!
    targets[at] = edges.targets[i]!
    if (weights !== undefined) weights[at] = edges.weights![i]!
  }
  return { sources, targets, weights }
}

/** Returns the rows of edges that are sorted by the end `by`. */
const rowsOf = (vertices: number, edges: Edges, by: "sources" | "targets" = "sources"): Rows => {
  const keys = edges[by]
  const offsets = new Uint32Array(vertices + 1)
  for (let i = 0; i < keys.length; i++) offsets[keys[i]! + 1]!++
  for (let v = 0; v < vertices; v++) offsets[v + 1]! += offsets[v]!
  return {
    begins: offsets.subarray(0, vertices),
    ends: offsets.subarray(1),
    targets: by === "sources" ? edges.targets : edges.sources,
    weights: edges.weights
  }
}

/** Returns the rows of sorted edges without loops and parallel edges. */
const cleaned = (vertices: number, edges: Edges, keepsLoops: boolean, keepsParallel: boolean): Rows => {
  const { sources, targets, weights } = edges
  let kept = 0
  for (let i = 0; i < sources.length; i++) {
    const from = sources[i]!
    const to = targets[i]!
    if (from === to && !keepsLoops) continue
    if (!keepsParallel && kept > 0 && sources[kept - 1] === from && targets[kept - 1] === to) {
      if (weights !== undefined && weights[i]! < weights[kept - 1]!) weights[kept - 1] = weights[i]!
      continue
    }
    sources[kept] = from
    targets[kept] = to
    if (weights !== undefined) weights[kept] = weights[i]!
    kept++
  }
  return rowsOf(vertices, {
    sources: sources.subarray(0, kept),
    targets: targets.slice(0, kept),
    weights: weights?.slice(0, kept)
  })
}
