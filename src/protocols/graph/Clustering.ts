/**
 * The local clustering coefficient: the part of the pairs of neighbours of a vertex that are connected.
 *
 * Neighbours count in either direction, and edges between them in each direction: `edges among them / (k (k - 1))`, or
 * 0 if `k < 2`. An undirected edge counts in both directions.
 * Message flow: all partitions send the numbers of neighbours of their vertices. Then the partitions send their rows,
 * one after the other. In these rows each edge belongs to the end with fewer neighbours. All partitions look in them
 * for the third edge of the triangles that start at their own vertices. Finally they send what they have counted for
 * the vertices of others.
 * Guarantee: each triangle is found once. Counts are integers, so the result is equal to the bit for any number of
 * partitions. Memory: the rows of one other partition.
 * Source: the orientation by degree of Chiba and Nishizeki, 1985, as in the GAP benchmark suite's `tc`.
 *
 * @since 0.1.0
 */
import type { Computation, Said } from "./Computation.js"
import type { Partition } from "./Partition.js"
import type { Rows } from "./Rows.js"

/**
 * `neighbours` has the number of neighbours of each vertex of the graph. `edges` has the number of edges that were
 * found among them.
 *
 * @since 0.1.0
 * @category models
 */
export type Triangles = {
  readonly neighbours: Uint32Array
  readonly edges: Float64Array
  readonly round: number
}

/**
 * The rows of the partition's own vertices. An entry is twice the neighbour, plus one if edges go in both directions.
 */
interface Sides {
  readonly offsets: Uint32Array
  readonly entries: Uint32Array
}

/**
 * Creates the computation of the coefficients at one partition. Throws a `RangeError` for more than 2^31 vertices.
 *
 * @since 0.1.0
 * @category computations
 */
export const clustering = (partition: Partition): Computation<Triangles> => {
  const { first, size, starts, vertices } = partition
  if (vertices > 0x80000000) throw new RangeError(`${vertices} vertices, the limit is ${0x80000000}`)
  const parts = starts.length - 1
  const all = joinedSides(partition)
  /** 1 or 2 for each neighbour of the present vertex. */
  const marks = new Uint8Array(vertices)
  let own: Sides | undefined // a function of what was sent in the first round, and therefore not part of the state
  const sidesOf = (neighbours: Uint32Array): Sides => own ??= oriented(all, neighbours, first)

  const count = (edges: Float64Array, mine: Sides, theirs: Sides, from: number, to: number): void => {
    for (let v = 0; v < size; v++) {
      const begin = mine.offsets[v]!
      const end = mine.offsets[v + 1]!
      for (let k = begin; k < end; k++) marks[mine.entries[k]! >>> 1] = 1 + (mine.entries[k]! & 1)
      for (let k = begin; k < end; k++) {
        const u = mine.entries[k]! >>> 1
        if (u < from || u >= to) continue
        const toSecond = 1 + (mine.entries[k]! & 1)
        for (let j = theirs.offsets[u - from]!; j < theirs.offsets[u - from + 1]!; j++) {
          const w = theirs.entries[j]! >>> 1
          const toThird = marks[w]!
          if (toThird === 0) continue
          edges[v + first]! += 1 + (theirs.entries[j]! & 1)
          edges[u]! += toThird
          edges[w]! += toSecond
        }
      }
      for (let k = begin; k < end; k++) marks[mine.entries[k]! >>> 1] = 0
    }
  }

  /** In round `r`, partition `r - 1` sends its rows. In the last round, all partitions send their counts. */
  const say = (round: number, { edges, neighbours }: Triangles): Said | undefined => {
    if (round > parts + 1) return undefined
    if (round === parts + 1) return { columns: [edges.slice()], counts: [] }
    if (round !== partition.index + 1) return { columns: [], counts: [] }
    const { entries, offsets } = sidesOf(neighbours)
    return { columns: [offsets, entries], counts: [] }
  }

  return {
    start: () => {
      const degrees = new Uint32Array(size).map((_, v) => all.offsets[v + 1]! - all.offsets[v]!)
      return {
        state: { neighbours: new Uint32Array(vertices), edges: new Float64Array(vertices), round: 0 },
        said: { columns: [degrees], counts: [] }
      }
    },
    step: (state, said) => {
      const { edges, neighbours, round } = state
      if (round === 0) said.forEach(({ columns: [degrees] }, p) => neighbours.set(degrees!, starts[p]!))
      else if (round <= parts) {
        // as `say` created them
        const [offsets, entries] = said[round - 1]!.columns as readonly [Uint32Array, Uint32Array]
        count(edges, sidesOf(neighbours), { offsets, entries }, starts[round - 1]!, starts[round]!)
      } else {
        edges.fill(0)
        for (const { columns: [counted] } of said) for (let v = 0; v < vertices; v++) edges[v]! += counted![v]!
      }
      const next = { ...state, round: round + 1 }
      return { state: next, said: say(round + 1, next) }
    },
    result: ({ edges, neighbours }) => ({
      values: new Float64Array(size).map((_, v) => {
        const k = neighbours[first + v]!
        return k < 2 ? 0 : edges[first + v]! / (k * (k - 1))
      })
    })
  }
}

/** Returns the neighbours in both directions, each once, without the vertex itself. */
const joinedSides = ({ arriving, first, isDirected, leaving, size }: Partition): Sides => {
  const offsets = new Uint32Array(size + 1)
  const entries = new Uint32Array(lengthOf(leaving) + (isDirected ? lengthOf(arriving) : 0))
  let at = 0
  for (let v = 0; v < size; v++) {
    let i = leaving.begins[v]!
    let j = isDirected ? arriving.begins[v]! : 0
    const end = isDirected ? arriving.ends[v]! : 0
    while (i < leaving.ends[v]! || j < end) {
      const a = i < leaving.ends[v]! ? leaving.targets[i]! : Infinity
      const b = j < end ? arriving.targets[j]! : Infinity
      const u = a < b ? a : b
      if (u !== first + v) entries[at++] = 2 * u + (a === b || !isDirected ? 1 : 0)
      while (i < leaving.ends[v]! && leaving.targets[i] === u) i++
      while (j < end && arriving.targets[j] === u) j++
    }
    offsets[v + 1] = at
  }
  return { offsets, entries: entries.slice(0, at) }
}

const lengthOf = ({ begins, ends }: Rows): number => {
  let length = 0
  for (let v = 0; v < begins.length; v++) length += ends[v]! - begins[v]!
  return length
}

/** Puts each edge at the end with fewer neighbours, or at the smaller vertex if both have the same number. */
const oriented = ({ entries, offsets }: Sides, neighbours: Uint32Array, first: number): Sides => {
  const kept = new Uint32Array(entries.length)
  const ends = new Uint32Array(offsets.length)
  let at = 0
  for (let v = 0; v + 1 < offsets.length; v++) {
    const own = neighbours[v + first]!
    for (let k = offsets[v]!; k < offsets[v + 1]!; k++) {
      const u = entries[k]! >>> 1
      if (neighbours[u]! > own || (neighbours[u] === own && u > v + first)) kept[at++] = entries[k]!
    }
    ends[v + 1] = at
  }
  return { offsets: ends, entries: kept.slice(0, at) }
}
