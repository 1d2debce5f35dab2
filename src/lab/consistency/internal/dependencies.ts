/**
 * Finds the worst cycle of dependencies between transactions. The classes are those of Adya (MIT 1999), and the one of
 * snapshot isolation (Cerone and Gotsman, PODC 2016).
 */
import type { Spending } from "./dataflow.js"

/**
 * `ww`: `to` overwrote the version of `from`. `wr`: `to` read it. `rw`: `to` overwrote the version that `from` read.
 * `order`: `from` came first in its session or in real time.
 */
export type Kind = "ww" | "wr" | "rw" | "order"

export interface Dependency {
  readonly kind: Kind
  readonly from: number
  readonly to: number
  /** Undefined for `order`. */
  readonly key: string | undefined
}

/** From worst to mildest. */
export const cycleClasses = ["G0", "G1c", "G-single-item", "G-nonadjacent-item", "G2-item"] as const

export type CycleClass = typeof cycleClasses[number]

/** The kind of edge that a cycle of this class must have, and all kinds that it may have. */
const kindsOf: { readonly [name in CycleClass]: readonly [must: Kind, may: ReadonlyArray<Kind>] } = {
  "G0": ["ww", ["ww", "order"]],
  "G1c": ["wr", ["ww", "wr", "order"]],
  "G-single-item": ["rw", ["ww", "wr", "order"]],
  "G-nonadjacent-item": ["rw", ["ww", "wr", "rw", "order"]],
  "G2-item": ["rw", ["ww", "wr", "rw", "order"]]
}

/** Returns the edges of the worst cycle in a graph with `size` nodes, or undefined. */
export const worstCycle = (
  size: number,
  dependencies: ReadonlyArray<Dependency>,
  spending: Spending
): { readonly name: CycleClass; readonly cycle: ReadonlyArray<Dependency> } | undefined => {
  const edges = peeled(size, dependencies, spending)
  if (edges.length === 0) return undefined
  const out = Array.from({ length: size }, (): Array<Dependency> => [])
  for (const edge of edges) out[edge.from]!.push(edge)
  for (const name of cycleClasses) {
    const [must, may] = kindsOf[name]
    for (const edge of edges) {
      if (edge.kind !== must) continue
      const way = wayBack(out, edge, may, name === "G-nonadjacent-item", spending)
      if (way !== undefined) return { name, cycle: [edge, ...way] }
    }
  }
  return undefined
}

/**
 * Repeatedly removes nodes without incoming or without outgoing edges. Returns the remaining edges, which is an empty
 * list if there is no cycle.
 */
const peeled = (
  size: number,
  dependencies: ReadonlyArray<Dependency>,
  spending: Spending
): ReadonlyArray<Dependency> => {
  const gone = new Uint8Array(size)
  for (const end of ["to", "from"] as const) {
    const other = end === "to" ? "from" : "to"
    const count = new Int32Array(size)
    const at = Array.from({ length: size }, (): Array<number> => [])
    for (const edge of dependencies) {
      if (gone[edge.from] === 1 || gone[edge.to] === 1) continue
      count[edge[end]]!++
      at[edge[other]]!.push(edge[end])
    }
    const free: Array<number> = []
    for (let node = 0; node < size; node++) if (gone[node] === 0 && count[node] === 0) free.push(node)
    for (const node of free) {
      gone[node] = 1
      for (const next of at[node]!) if (--count[next]! === 0) free.push(next)
      spending.step(1 + at[node]!.length)
    }
  }
  return dependencies.filter(({ from, to }) => gone[from] === 0 && gone[to] === 0)
}

/**
 * The shortest path from the end of an edge back to its start, along edges of the given kinds. With `isApart`, no two
 * rw edges may be adjacent in the whole cycle.
 */
const wayBack = (
  out: ReadonlyArray<ReadonlyArray<Dependency>>,
  first: Dependency,
  may: ReadonlyArray<Kind>,
  isApart: boolean,
  spending: Spending
): ReadonlyArray<Dependency> | undefined => {
  // a place is a node, and whether an rw edge led to it
  const position = (edge: Dependency): number => 2 * edge.to + (isApart && edge.kind === "rw" ? 1 : 0)
  const via = new Map<number, { readonly before: number; readonly edge: Dependency }>()
  const begin = position(first)
  const queue = [begin]
  for (const at of queue) {
    const edges = out[at >> 1]!
    spending.step(1 + edges.length)
    for (const edge of edges) {
      if (!may.includes(edge.kind) || (edge.kind === "rw" && (at & 1) === 1)) continue
      const next = position(edge)
      if (next === begin || via.has(next)) continue
      via.set(next, { before: at, edge })
      if (edge.to === first.from && (next & 1) === 0) {
        const way: Array<Dependency> = []
        for (let back = next; back !== begin;) {
          const step = via.get(back)!
          way.push(step.edge)
          back = step.before
        }
        return way.toReversed()
      }
      queue.push(next)
    }
  }
  return undefined
}
