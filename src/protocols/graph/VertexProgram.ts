/**
 * An interface for algorithms in which every vertex has a number, and changes it by what its neighbours send. The user
 * defines what one vertex does.
 *
 * ```
 * each round, at every vertex at once:   value <- apply(value, combine(along(sent by each neighbour, weight of the edge)))
 * ```
 * Guarantee: the result depends only on the graph. What neighbours send is combined in their order, whatever the number
 * of partitions, so sums of floating-point numbers are equal to the bit. Only a `total` is summed by partitions.
 * Message flow: a partition sends the values of its changed vertices to all others, each once, however many edges lead
 * there. A vertex is computed again if it or a neighbour has changed.
 * Source: Malewicz et al., "Pregel", 2010; gather and apply as in Gonzalez et al., "PowerGraph", 2012.
 *
 * @since 0.1.0
 */
import type { Computation, Said } from "./Computation.js"
import { sumOf } from "./Computation.js"
import type { Partition } from "./Partition.js"
import type { Rows } from "./Rows.js"

/**
 * A vertex as its program sees it, only during the call. `index` is its position among the ascending names. `degree` is
 * the number of edges that leave it.
 *
 * @since 0.1.0
 * @category models
 */
export interface Vertex {
  readonly index: number
  readonly degree: number
  /** The number of vertices in the graph. */
  readonly vertices: number
}

/**
 * How the numbers from the neighbours become one: by an associative function with its neutral element, or, if this is
 * not enough, by a function of all numbers. `all` receives a view that it may sort, and must not keep.
 *
 * @since 0.1.0
 * @category models
 */
export type Combiner =
  | { readonly empty: number; readonly combine: (a: number, b: number) => number }
  | { readonly all: (told: Float64Array) => number }

/**
 * Combines numbers by their sum.
 *
 * @since 0.1.0
 * @category combiners
 */
export const sum: Combiner = { empty: 0, combine: (a, b) => a + b }

/**
 * Combines numbers by their minimum.
 *
 * @since 0.1.0
 * @category combiners
 */
export const min: Combiner = { empty: Infinity, combine: (a, b) => a < b ? a : b }

/**
 * Combines numbers by their maximum.
 *
 * @since 0.1.0
 * @category combiners
 */
export const max: Combiner = { empty: -Infinity, combine: (a, b) => a > b ? a : b }

/**
 * What one vertex does. Every function must be pure.
 *
 * @since 0.1.0
 * @category models
 */
export interface VertexProgram {
  readonly initial: (vertex: Vertex) => number
  /**
   * From which neighbours a vertex receives: those with an edge to it (default), or those on edges in both directions.
   * A neighbour with edges in both directions then counts twice.
   */
  readonly hears?: "arriving" | "both" | undefined
  /** Returns what a vertex with this value sends. Defaults to the value. */
  readonly tells?: ((value: number, vertex: Vertex) => number) | undefined
  /** Returns what arrives over an edge with this weight. Defaults to what was sent. */
  readonly along?: ((told: number, weight: number) => number) | undefined
  readonly combine: Combiner
  readonly apply: (value: number, heard: number, vertex: Vertex, total: number) => number
  /** Returns what a vertex adds to the `total` that all vertices receive in the next round. Defaults to 0. */
  readonly total?: ((value: number, vertex: Vertex) => number) | undefined
  /** The number of rounds. By default the program ends when no value changes. */
  readonly rounds?: number | undefined
}

/**
 * `values` are those of the own vertices. `told` is what every vertex of the graph sent last.
 *
 * @since 0.1.0
 * @category models
 */
export type Values = {
  readonly values: Float64Array
  readonly told: Float64Array
  readonly round: number
}

/**
 * Creates the computation of a program at one partition.
 *
 * @since 0.1.0
 * @category computations
 */
export const vertexProgram = (partition: Partition, program: VertexProgram): Computation<Values> => {
  const { arriving, first, inwards, isDirected, leaving, outwards, size, starts, vertices } = partition
  const { apply, initial, rounds = Infinity, tells, total } = program
  const isBoth = program.hears === "both" && isDirected
  const heardOver = isBoth ? [arriving, leaving] : [arriving]
  const toldOver = isBoth ? [inwards, outwards] : [inwards]
  const gather = gatherer(program, heardOver)
  const vertex = { index: 0, degree: 0, vertices }
  const at = (v: number): Vertex => {
    vertex.index = first + v
    vertex.degree = leaving.ends[v]! - leaving.begins[v]!
    return vertex
  }

  /** Returns what the vertices of `changed` send, or all vertices. */
  const say = (values: Float64Array, changed: Uint32Array | undefined): Said => {
    let sum = 0
    if (total !== undefined) { for (let v = 0; v < size; v++) sum += total(values[v]!, at(v)) }
    const count = changed?.length ?? size
    const counts = [count, sum]
    // a list takes 12 bytes for each vertex in it, and all values take 8 bytes each
    if (changed === undefined || count * 12 > size * 8) {
      return { columns: [tells === undefined ? values.slice() : values.map((value, v) => tells(value, at(v)))], counts }
    }
    const told = Float64Array.from(changed, (v) => tells === undefined ? values[v]! : tells(values[v]!, at(v)))
    return { columns: [told, changed.map((v) => v + first)], counts }
  }

  /**
   * Memory that all rounds share, so that a round with few changed vertices costs little. `mark` marks the vertices of
   * this round.
   */
  const marks = new Uint32Array(size)
  const touched = new Uint32Array(size)
  const changed = new Uint32Array(size)
  let mark = 0

  /** Records the received values. Returns the own vertices that must be computed again, or `undefined` for all. */
  const hear = (told: Float64Array, said: ReadonlyArray<Said>): Uint32Array | undefined => {
    let isPartial = rounds === Infinity && total === undefined
    let count = 0
    if (mark === 0xffffffff) mark = marks.fill(0)[0]!
    mark++
    const touch = (v: number): void => {
      if (marks[v] === mark) return
      marks[v] = mark
      touched[count++] = v
    }
    for (let p = 0; p < said.length; p++) {
      // as `say` created them
      const [values, changed] = said[p]!.columns as readonly [Float64Array, Uint32Array | undefined]
      if (changed === undefined) {
        told.set(values, starts[p]!)
        if (values.length > 0) isPartial = false
        continue
      }
      for (let i = 0; i < changed.length; i++) {
        const u = changed[i]!
        told[u] = values[i]!
        if (!isPartial) continue
        if (u >= first && u < first + size) touch(u - first)
        for (const { begins, ends, targets } of toldOver) {
          for (let k = begins[u]!; k < ends[u]!; k++) touch(targets[k]! - first)
        }
      }
    }
    if (!isPartial) return undefined
    if (count * 16 < size) return touched.subarray(0, count)
    // many vertices are processed faster in the order of their rows
    count = 0
    for (let v = 0; v < size; v++) if (marks[v] === mark) touched[count++] = v
    return touched.subarray(0, count)
  }

  return {
    start: () => {
      const values = new Float64Array(size).map((_, v) => initial(at(v)))
      return { state: { values, told: new Float64Array(vertices), round: 0 }, said: say(values, undefined) }
    },
    step: ({ round, told, values }, said) => {
      const state: Values = { values, told, round: round + 1 }
      if (round >= rounds || sumOf(said, 0) === 0) return { state, said: undefined }
      const sum = sumOf(said, 1)
      const again = hear(told, said)
      let count = 0
      for (let i = 0, end = again?.length ?? size; i < end; i++) {
        const v = again === undefined ? i : again[i]!
        const value = apply(values[v]!, gather(told, v), at(v), sum)
        if (Object.is(value, values[v])) continue
        values[v] = value
        changed[count++] = v
      }
      if (round + 1 >= rounds) return { state, said: undefined }
      return { state, said: say(values, rounds < Infinity ? undefined : changed.subarray(0, count)) }
    },
    result: ({ values }) => ({ values })
  }
}

/** Returns a function that combines what a vertex receives into one number. */
const gatherer = (
  { along, combine: combiner }: VertexProgram,
  heardOver: ReadonlyArray<Rows>
): (told: Float64Array, v: number) => number => {
  if ("all" in combiner) {
    let buffer = new Float64Array(64)
    return (told, v) => {
      let count = 0
      for (const { begins, ends, targets, weights } of heardOver) {
        const end = ends[v]!
        if (count + end - begins[v]! > buffer.length) {
          const larger = new Float64Array(2 * (count + end - begins[v]!))
          larger.set(buffer.subarray(0, count))
          buffer = larger
        }
        for (let k = begins[v]!; k < end; k++) {
          const value = told[targets[k]!]!
          buffer[count++] = along === undefined ? value : along(value, weights === undefined ? 1 : weights[k]!)
        }
      }
      return combiner.all(buffer.subarray(0, count))
    }
  }
  const { combine, empty } = combiner
  return (told, v) => {
    let heard = empty
    for (const { begins, ends, targets, weights } of heardOver) {
      for (let k = begins[v]!, end = ends[v]!; k < end; k++) {
        const value = told[targets[k]!]!
        heard = combine(heard, along === undefined ? value : along(value, weights === undefined ? 1 : weights[k]!))
      }
    }
    return heard
  }
}
