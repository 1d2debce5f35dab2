/** The graph in which infinite runs are searched: the states themselves, or their product with an automaton. */
import type { Graph } from "./Graph.js"

export interface View {
  /** Number of nodes. Nodes are numbered from 0. */
  readonly size: number
  /** The edges of a node are those from `start` up to, but not including, `end`. */
  readonly start: (node: number) => number
  readonly end: (node: number) => number
  /** Negative if the edge must not be followed. */
  readonly target: (edge: number) => number
  readonly system: Graph
  /** Returns the state of a node. */
  readonly stateOf: (node: number) => number
  /** Returns the edge of the system that an edge corresponds to, or -1 if the run stays in its last state. */
  readonly edgeOf: (edge: number) => number
  /** Whether a run may stay in a node forever without an edge. */
  readonly stutters: boolean
}

/** A view of the states themselves. */
export const ofStates = (system: Graph, size: number): View => {
  system.cover(size)
  return {
    size,
    start: (node) => system.start(node),
    end: (node) => system.end(node),
    target: (edge) => system.target(edge),
    system,
    stateOf: (node) => node,
    edgeOf: (edge) => edge,
    stutters: true
  }
}
