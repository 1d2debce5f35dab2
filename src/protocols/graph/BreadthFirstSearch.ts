/**
 * Breadth-first search, level by level, in the direction that visits fewer edges.
 *
 * Guarantee: the distance in hops from the source along the edges, and as parent the smallest vertex that is one hop
 * nearer. The result is the same for any number of partitions.
 * Message flow: each round is one level. Each partition sends its new vertices, their number, and the number of edges
 * that leave them. From the sums, all partitions know whether the search is over, and which direction is cheaper for
 * the next level. Downwards, the edges of new vertices are followed. Upwards, each vertex without a distance looks for
 * its first new neighbour. Only the owner marks a vertex, so no mark depends on a message that may be lost.
 * Source: Beamer, Asanovic, Patterson, "Direction-optimizing breadth-first search", 2012.
 *
 * @since 0.1.0
 */
import type { Computation, Said, Turn } from "./Computation.js"
import { sumOf } from "./Computation.js"
import { addTo, asFrontier, fromBits, fromQueue, listed, wordsFor } from "./Frontier.js"
import type { Partition } from "./Partition.js"

/**
 * The distance and the parent of a vertex that the source does not reach.
 *
 * @since 0.1.0
 * @category constants
 */
export const unreached = -1

/**
 * `distances` and `parents` are those of the partition's own vertices. The parent of the source is the source.
 * `unexplored` is the number of edges that leave vertices without a distance. `upwards` is 0 before the levels that are
 * searched upwards, 1 during them, and 2 after them.
 *
 * @since 0.1.0
 * @category models
 */
export type Search = {
  readonly distances: Int32Array
  readonly parents: Int32Array
  readonly level: number
  readonly unexplored: number
  readonly upwards: number
}

/**
 * The search goes upwards when the edges of new vertices are more than this part of the unexplored ones, until the new
 * vertices are fewer than the other part of all vertices. The paper uses 15 and 18.
 */
const alpha = 15
const beta = 18

/**
 * Memory for one level, shared by all searches of a partition. Allocating it for each search would take a third of the
 * search's time.
 */
interface Scratch {
  readonly queue: Uint32Array
  readonly room: Uint32Array
  /**
   * The open vertices that the last upward level has left. They are valid only if the next level continues the same
   * search from there.
   */
  readonly open: Uint32Array
  still: { readonly distances: Int32Array; readonly level: number; readonly count: number } | undefined
}

const scratches = new WeakMap<Partition, Scratch>()

const scratchOf = (partition: Partition): Scratch => {
  const { size, vertices } = partition
  let scratch = scratches.get(partition)
  if (scratch === undefined) {
    const [queue, open, room] = [new Uint32Array(size), new Uint32Array(size), new Uint32Array(vertices)]
    scratches.set(partition, scratch = { queue, room, open, still: undefined })
  }
  return scratch
}

/**
 * Creates the search from a vertex, at one partition. `source` is a position in the graph.
 *
 * @since 0.1.0
 * @category computations
 */
export const breadthFirstSearch = (partition: Partition, source: number): Computation<Search> => {
  const { entries, first, leaving, size, vertices } = partition
  const scratch = scratchOf(partition)
  return {
    start: (): Turn<Search> => {
      const distances = new Int32Array(size).fill(unreached)
      const parents = new Int32Array(size).fill(unreached)
      const isOwn = source >= first && source < first + size
      if (isOwn) {
        distances[source - first] = 0
        parents[source - first] = source
      }
      const counts = isOwn ? [1, leaving.ends[source - first]! - leaving.begins[source - first]!] : [0, 0]
      return {
        state: { distances, parents, level: 0, unexplored: entries, upwards: 0 },
        said: { columns: [Uint32Array.from(isOwn ? [source] : [])], counts }
      }
    },
    step: (state, said) => {
      const updates = sumOf(said, 0)
      if (updates === 0) return { state, said: undefined }
      const edges = sumOf(said, 1)
      const unexplored = state.unexplored - edges
      const level = state.level + 1
      const isUpwards = state.upwards === 0
        ? edges > unexplored / alpha
        : state.upwards === 1 && updates >= vertices / beta
      const next: Search = { ...state, level, unexplored, upwards: isUpwards ? 1 : state.upwards === 0 ? 0 : 2 }
      return {
        state: next,
        said: isUpwards ? upwards(partition, scratch, next, said) : downwards(partition, scratch, next, said)
      }
    },
    result: ({ distances, parents }) => ({ distances, parents })
  }
}

/** The top-down step: follows the edges of the vertices that the last level has found. */
const downwards = (
  { first, inwards, leaving, size, starts }: Partition,
  { queue, room }: Scratch,
  { distances, level, parents }: Search,
  said: ReadonlyArray<Said>
): Said => {
  const { begins, ends, targets } = inwards
  let found = 0
  let edges = 0
  for (let p = 0; p < said.length; p++) {
    const updates = listed(asFrontier(said[p]!.columns[0]), starts[p]!, room)
    for (let i = 0; i < updates.length; i++) {
      const u = updates[i]!
      for (let k = begins[u]!, end = ends[u]!; k < end; k++) {
        const v = targets[k]! - first
        if (distances[v]! >= 0) continue
        distances[v] = level
        parents[v] = u
        queue[found++] = v + first
        edges += leaving.ends[v]! - leaving.begins[v]!
      }
    }
  }
  return { columns: [fromQueue(queue, found, first, size)], counts: [found, edges] }
}

/** The bottom-up step: looks for a neighbour of each open vertex among the vertices that the last level has found. */
const upwards = (
  partition: Partition,
  scratch: Scratch,
  { distances, level, parents }: Search,
  said: ReadonlyArray<Said>
): Said => {
  const { arriving, first, heads, leaving, size } = partition
  const { begins, ends, targets } = arriving
  const updates = allOf(partition, said)
  const bits = new Int32Array(wordsFor(size))
  const open = openOf(partition, scratch, distances, level)
  let rest = 0
  let found = 0
  let edges = 0
  for (let i = 0; i < open.length; i++) {
    const v = open[i]!
    let u = heads[v]! // most searches end at the first neighbour, so its row need not be read
    if ((updates[u >>> 5]! & (1 << (u & 31))) === 0) {
      let k = begins[v]! + 1
      const end = ends[v]!
      while (k < end && (updates[(u = targets[k]!) >>> 5]! & (1 << (u & 31))) === 0) k++
      if (k >= end) {
        open[rest++] = v
        continue
      }
    }
    distances[v] = level
    parents[v] = u
    bits[v >>> 5]! |= 1 << (v & 31)
    found++
    edges += leaving.ends[v]! - leaving.begins[v]!
  }
  scratch.still = { distances, level: level + 1, count: rest }
  return { columns: [fromBits(bits, found, first, size)], counts: [found, edges] }
}

/** Returns the partition's vertices that have edges and no distance. */
const openOf = (
  { arriving, size }: Partition,
  { open, still }: Scratch,
  distances: Int32Array,
  level: number
): Uint32Array => {
  if (still?.distances === distances && still.level === level) return open.subarray(0, still.count)
  const { begins, ends } = arriving
  let count = 0
  for (let v = 0; v < size; v++) if (distances[v]! < 0 && begins[v]! < ends[v]!) open[count++] = v
  return open.subarray(0, count)
}

/** Returns the vertices of all partitions that the last level has found, one bit each. */
const allOf = ({ starts, vertices }: Partition, said: ReadonlyArray<Said>): Int32Array => {
  const only = said.length === 1 ? said[0]!.columns[0] : undefined
  if (only instanceof Int32Array) return only
  const all = new Int32Array(wordsFor(vertices) + 1)
  for (let p = 0; p < said.length; p++) addTo(all, asFrontier(said[p]!.columns[0]), starts[p]!)
  return all
}
