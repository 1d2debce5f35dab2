/**
 * The product of the states with an automaton, limited to what is reachable from the initial states. It contains the
 * runs that the automaton accepts. A run may end in a state without a possible step of a fair class. It then stays
 * there and takes no further steps.
 */
import { Narrow, Wide } from "../tables/Columns.js"
import { PairTable } from "../tables/PairTable.js"
import type { Graph } from "./Graph.js"
import type { Automaton } from "./tableau.js"
import type { View } from "./View.js"

/** The truth of atoms on states and edges. */
export interface Truth {
  readonly initial: ReadonlyArray<number>
  /** Whether the state can be followed: it is inside the boundary, and all its edges are known. */
  readonly isOpen: (state: number) => boolean
  readonly mayEnd: (state: number) => boolean
  /** The value of a state atom. */
  readonly ofState: (atom: number, state: number) => boolean
  /** The value of a step atom. False if the run stays. */
  readonly ofStep: (atom: number, edge: number) => boolean
  readonly isStep: (atom: number) => boolean
}

export interface Product extends View {
  readonly initial: ReadonlyArray<number>
  readonly automatonStateOf: (node: number) => number
}

export const productOf = (system: Graph, automaton: Automaton, truth: Truth): Product => {
  const { automatonStates } = automaton
  const numbers = new PairTable()
  const states = new Wide()
  /** Twice the place of the automaton, plus 1 if the run has ended. */
  const ways = new Narrow()
  /** For each node, the index of its first edge. */
  const starts = new Wide()
  const targets = new Wide()
  const edges = new Wide()
  let size = 0
  let edgeCount = 0
  const stateLiterals = automatonStates.map(({ forbidden, required }) => ({
    required: required.filter((atom) => !truth.isStep(atom)),
    forbidden: forbidden.filter((atom) => !truth.isStep(atom))
  }))
  const stepLiterals = automatonStates.map(({ forbidden, required }) => ({
    required: required.filter(truth.isStep),
    forbidden: forbidden.filter(truth.isStep)
  }))
  /** Returns the node for a state and a place of the automaton, or -1 if the state does not satisfy the place. */
  const nodeOf = (state: number, automatonState: number, hasEnded: 0 | 1): number => {
    const way = 2 * automatonState + hasEnded
    const known = numbers.get(state, way)
    if (known >= 0) return known - 1
    const { forbidden, required } = stateLiterals[automatonState]!
    const isTrue = required.every((atom) => truth.ofState(atom, state)) &&
      !forbidden.some((atom) => truth.ofState(atom, state)) &&
      (hasEnded === 0 || stepLiterals[automatonState]!.required.length === 0) // no further step is taken
    if (!isTrue) {
      numbers.set(state, way, 0)
      return -1
    }
    states.set(size, state)
    ways.set(size, way)
    numbers.set(state, way, ++size)
    return size - 1
  }
  const push = (target: number, edge: number): void => {
    if (target < 0) return
    targets.set(edgeCount, target)
    edges.set(edgeCount++, edge)
  }
  const begin = (state: number, hasEnded: 0 | 1): ReadonlyArray<number> =>
    automaton.initial.map((automatonState) => nodeOf(state, automatonState, hasEnded)).filter((node) => node >= 0)
  const initial = truth.initial.filter(truth.isOpen).flatMap((state) => [
    ...begin(state, 0),
    ...(truth.mayEnd(state) ? begin(state, 1) : [])
  ])
  for (let node = 0; node < size; node++) {
    const state = states.get(node)
    const automatonState = ways.get(node) >> 1
    const { next } = automatonStates[automatonState]!
    starts.set(node, edgeCount)
    if ((ways.get(node) & 1) === 1) { for (const after of next) push(nodeOf(state, after, 1), -1) }
    else {
      const { forbidden, required } = stepLiterals[automatonState]!
      for (let edge = system.start(state), end = system.end(state); edge < end; edge++) {
        const target = system.target(edge)
        if (!truth.isOpen(target)) continue
        if (!required.every((atom) => truth.ofStep(atom, edge))) continue
        if (forbidden.some((atom) => truth.ofStep(atom, edge))) continue
        for (const after of next) {
          push(nodeOf(target, after, 0), edge)
          if (truth.mayEnd(target)) push(nodeOf(target, after, 1), edge)
        }
      }
    }
  }
  starts.set(size, edgeCount)
  return {
    size,
    start: (node) => starts.get(node),
    end: (node) => starts.get(node + 1),
    target: (edge) => targets.get(edge),
    system,
    initial,
    stateOf: (node) => states.get(node),
    automatonStateOf: (node) => ways.get(node) >> 1,
    edgeOf: (edge) => edges.get(edge),
    stutters: false
  }
}
