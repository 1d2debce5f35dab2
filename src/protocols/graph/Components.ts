/**
 * The connected components of a graph: for each vertex the smallest vertex of its component. Directions are ignored.
 *
 * Guarantee: the result is the same for any number of partitions. The number of rounds is constant and the work is
 * linear in the graph, even if paths are long.
 * Message flow: each partition joins its own vertices over the edges between them. It sends the labels of the vertices
 * at which edges of other partitions end. Each partition then joins labels over the edges that leave it, and sends the
 * labels that it joined. All partitions join these labels in the same way.
 * Source: union-find with path halving, Tarjan and van Leeuwen, "Worst-case analysis of set union algorithms", 1984.
 *
 * @since 0.2.0
 */
import type { Computation, Said } from "./Computation.js"
import { Growing } from "./Growing.js"
import type { Partition } from "./Partition.js"

/**
 * `labels` has, for each own vertex, a vertex of its component.
 *
 * @since 0.2.0
 * @category models
 */
export type Labels = {
  readonly labels: Uint32Array
  readonly round: number
}

/**
 * Creates the computation of the components at one partition.
 *
 * @since 0.2.0
 * @category computations
 */
export const components = (partition: Partition): Computation<Labels> => {
  const { arriving, first, isDirected, leaving, size, starts, vertices } = partition
  const end = first + size

  /** Joins own vertices over the edges between them. */
  const joinOwn = (): Uint32Array => {
    const labels = identity(size)
    const { begins, ends, targets } = leaving
    for (let v = 0; v < size; v++) {
      for (let k = begins[v]!; k < ends[v]!; k++) {
        const u = targets[k]!
        if (u >= first && u < end) join(labels, v, u - first)
      }
    }
    // a label is at most its vertex, so the labels before it are final
    for (let v = 0; v < size; v++) labels[v] = labels[labels[v]!]!
    return labels.map((label) => label + first)
  }

  /**
   * Whether an edge of another partition ends at an own vertex. Rows are sorted. An undirected edge belongs to its
   * smaller end.
   */
  const isShared = (v: number): boolean => {
    const { begins, ends, targets } = arriving
    if (begins[v] === ends[v]) return false
    return targets[begins[v]!]! < first || (isDirected && targets[ends[v]! - 1]! >= end)
  }

  /** Returns the labels of shared vertices: a list of vertices and labels, or all own labels if that is shorter. */
  const shared = (labels: Uint32Array): Said => {
    const list = new Uint32Array(size)
    let count = 0
    for (let v = 0; v < size; v++) if (isShared(v)) list[count++] = v
    if (2 * count >= size) return { columns: [labels.slice()], counts: [] }
    const found = list.slice(0, count)
    return { columns: [found.map((v) => labels[v]!), found.map((v) => v + first)], counts: [] }
  }

  /** Joins labels over the edges that leave the partition. Returns the pairs of labels that joined two sets. */
  const joinOthers = (labels: Uint32Array, said: ReadonlyArray<Said>): Said => {
    const labelOf = new Uint32Array(vertices)
    said.forEach(({ columns: [told, at] }, p) => {
      if (at === undefined) labelOf.set(told!, starts[p])
      else for (let i = 0; i < at.length; i++) labelOf[at[i]!] = told![i]!
    })
    const sets = identity(vertices)
    const pairs = new Growing()
    const { begins, ends, targets } = leaving
    for (let v = 0; v < size; v++) {
      for (let k = begins[v]!; k < ends[v]!; k++) {
        const u = targets[k]!
        if (u >= end || (isDirected && u < first)) {
          if (join(sets, labels[v]!, labelOf[u]!)) {
            pairs.push(labels[v]!)
            pairs.push(labelOf[u]!)
          }
        }
      }
    }
    return { columns: [Uint32Array.from(pairs.finish())], counts: [] }
  }

  const joinAll = (labels: Uint32Array, said: ReadonlyArray<Said>): Uint32Array => {
    const sets = identity(vertices)
    for (const { columns: [pairs] } of said) {
      for (let i = 0; i < pairs!.length; i += 2) join(sets, pairs![i]!, pairs![i + 1]!)
    }
    return labels.map((label) => find(sets, label))
  }

  return {
    start: () => {
      const labels = joinOwn()
      return { state: { labels, round: 0 }, said: shared(labels) }
    },
    step: ({ labels, round }, said) =>
      round === 0
        ? { state: { labels, round: 1 }, said: joinOthers(labels, said) }
        : { state: { labels: joinAll(labels, said), round: 2 }, said: undefined },
    result: ({ labels }) => ({ values: Float64Array.from(labels) })
  }
}

const identity = (count: number): Uint32Array => {
  const sets = new Uint32Array(count)
  for (let v = 0; v < count; v++) sets[v] = v
  return sets
}

/** Returns the smallest member of the set of `v`, and halves the path to it. */
const find = (sets: Uint32Array, v: number): number => {
  let at = v
  while (sets[at] !== at) at = sets[at] = sets[sets[at]!]!
  return at
}

/** Joins two sets under the smaller of their smallest members. Returns whether they were different. */
const join = (sets: Uint32Array, a: number, b: number): boolean => {
  const first = find(sets, a)
  const second = find(sets, b)
  if (first < second) sets[second] = first
  else sets[first] = second
  return first !== second
}
