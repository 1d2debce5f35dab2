/**
 * A graph in parts. Each part has a range of the vertices, and every edge that touches them.
 *
 * What a vertex sends is read by the parts to which its edges lead. Only the owner of a vertex writes to it.
 *
 * @since 0.1.0
 */
import type { Graph } from "./Graph.js"
import type { Rows } from "./Rows.js"

/**
 * @since 0.1.0
 * @category models
 */
export interface Partition {
  /** The number of this part. */
  readonly index: number
  /** The first vertex of each part, followed by the number of all vertices. */
  readonly starts: ReadonlyArray<number>
  /** The own vertices: `size` vertices from `first` on. */
  readonly first: number
  readonly size: number
  readonly vertices: number
  readonly isDirected: boolean
  /** The number of entries in all rows of the whole graph. */
  readonly entries: number
  /** The rows of the own vertices, counted from 0. */
  readonly leaving: Rows
  /** The rows of the own vertices, counted from 0, with the sources of their edges. */
  readonly arriving: Rows
  /**
   * For each own vertex, the first entry of its row in `arriving`, or 0 for an empty row. They are stored next to each
   * other.
   */
  readonly heads: Uint32Array
  /** For all vertices of the graph: the own vertices to which their edges lead, by their place in the graph. */
  readonly inwards: Rows
  /**
   * For all vertices of the graph: the own vertices from which edges come. The same as `inwards` for an undirected
   * graph.
   */
  readonly outwards: Rows
}

/**
 * Divides a graph into `count` parts with about the same number of vertices and edges. With fewer vertices than parts,
 * some parts are empty. Throws a `RangeError` if the count is not a positive integer.
 *
 * @since 0.1.0
 * @category constructors
 */
export const cut = (graph: Graph, count: number): ReadonlyArray<Partition> => {
  const starts = startsOf(graph, count)
  return Array.from({ length: count }, (_, index) => part(graph, starts, index))
}

/**
 * Returns only part `index` of the parts that begin at `starts`. Its rows are views into those of the graph.
 *
 * @since 0.1.0
 * @category constructors
 */
export const part = (graph: Graph, starts: ReadonlyArray<number>, index: number): Partition => {
  const first = starts[index]!
  const end = starts[index + 1]!
  const { arriving, isDirected, leaving, vertices } = graph
  const inwards = within(leaving, first, end, vertices)
  return {
    index,
    starts,
    first,
    size: end - first,
    vertices,
    isDirected,
    entries: leaving.targets.length,
    leaving: slice(leaving, first, end),
    arriving: slice(arriving, first, end),
    heads: headsOf(arriving, first, end),
    inwards,
    outwards: isDirected ? within(arriving, first, end, vertices) : inwards
  }
}

/**
 * Returns the first vertex of each part that `cut` creates, followed by the number of vertices. Throws a `RangeError`
 * if the count is not a positive integer.
 *
 * @since 0.1.0
 * @category constructors
 */
export const startsOf = ({ leaving, vertices }: Graph, count: number): ReadonlyArray<number> => {
  if (!Number.isInteger(count) || count < 1) throw new RangeError(`a graph has 1 part or more, got ${count}`)
  const { begins, targets } = leaving
  // a vertex and each of its edges weigh 1, so all vertices before v weigh v + begins[v]
  const total = vertices + targets.length
  const starts = [0]
  for (let p = 1, v = 0; p < count; p++) {
    const due = total * p / count
    while (v < vertices && v + begins[v]! < due) v++
    starts.push(v)
  }
  return [...starts, vertices]
}

const slice = ({ begins, ends, targets, weights }: Rows, first: number, end: number): Rows => ({
  begins: begins.subarray(first, end),
  ends: ends.subarray(first, end),
  targets,
  weights
})

const headsOf = ({ begins, ends, targets }: Rows, first: number, end: number): Uint32Array => {
  const heads = new Uint32Array(end - first)
  for (let v = first; v < end; v++) if (begins[v]! < ends[v]!) heads[v - first] = targets[begins[v]!]!
  return heads
}

/** Returns the part of each row in a range. It is contiguous, because rows are sorted. */
const within = (rows: Rows, first: number, end: number, vertices: number): Rows => {
  if (first === 0 && end === vertices) return rows
  const begins = new Uint32Array(vertices)
  const ends = new Uint32Array(vertices)
  for (let v = 0; v < vertices; v++) {
    begins[v] = lowerBound(rows.targets, rows.begins[v]!, rows.ends[v]!, first)
    ends[v] = lowerBound(rows.targets, begins[v]!, rows.ends[v]!, end)
  }
  return { begins, ends, targets: rows.targets, weights: rows.weights }
}

/** Returns the first position in [low, high) whose value is at least `value`. */
const lowerBound = (values: Uint32Array, low: number, high: number, value: number): number => {
  while (low < high) {
    const middle = (low + high) >>> 1
    if (values[middle]! < value) low = middle + 1
    else high = middle
  }
  return low
}
