/**
 * Builds an infinite run from a path and a cycle: the shortest path into a fair component, and then a cycle in it that
 * is fair to all classes.
 */
import type { FairComponent, Fairness } from "./fairness.js"
import type { View } from "./View.js"

/** A walk: its first node and its edges. */
export interface Walk {
  readonly start: number
  readonly edges: ReadonlyArray<number>
}

export interface Lasso {
  readonly prefix: Walk
  /** From the end of the prefix back to it. Empty if the run stays there. */
  readonly cycle: ReadonlyArray<number>
}

/** Where the search for the shortest path may go. */
export interface Way {
  readonly initial: ReadonlyArray<number>
  /**
   * The part of the path that must stay inside begins at a node for which this returns true. If undefined, it begins at
   * an initial node.
   */
  readonly begins: ((node: number) => boolean) | undefined
  readonly inside: (node: number) => boolean
}

/** Returns the shortest walk to a goal. */
const shortest = (view: View, way: Way, isGoal: (node: number) => boolean): Walk | undefined => {
  const { begins, initial, inside } = way
  const { size } = view
  // a place is a node, or size + node in the part of the path that must stay inside
  const via = new Int32Array(2 * size).fill(-2)
  const from = new Int32Array(2 * size)
  const queue: Array<number> = []
  const offer = (position: number, before: number, edge: number): void => {
    if (via[position] !== -2) return
    via[position] = edge
    from[position] = before
    queue.push(position)
  }
  const enter = (node: number, before: number, edge: number): void => {
    if (begins === undefined) return
    if (begins(node) && inside(node)) offer(size + node, before, edge)
    offer(node, before, edge)
  }
  for (const node of initial) {
    if (begins === undefined && inside(node)) offer(size + node, -1, -1)
    enter(node, -1, -1)
  }
  for (let at = 0; at < queue.length; at++) {
    const position = queue[at]!
    const isInside = position >= size
    const node = isInside ? position - size : position
    if (isInside && isGoal(node)) {
      const edges: Array<number> = []
      let first = position
      for (; from[first]! >= 0; first = from[first]!) edges.push(via[first]!)
      return { start: first >= size ? first - size : first, edges: edges.toReversed() }
    }
    for (let edge = view.start(node), end = view.end(node); edge < end; edge++) {
      const target = view.target(edge)
      if (target < 0) continue
      if (!isInside) enter(target, position, edge)
      else if (inside(target)) offer(size + target, position, edge)
    }
  }
  return undefined
}

/** A condition that the cycle must still satisfy. */
interface Goal {
  readonly byNode: (node: number) => boolean
  readonly byEdge: (edge: number) => boolean
}

const around = (
  view: View,
  fairness: Fairness,
  { classes, nodes }: FairComponent,
  accepting: ReadonlyArray<(node: number) => boolean>,
  start: number
): ReadonlyArray<number> => {
  const members = new Set(nodes)
  const goals = new Set<Goal>([
    ...accepting.map((byNode): Goal => ({ byNode, byEdge: () => false })),
    ...classes.map((fairClass): Goal => ({
      // a strong class needs a step, because one is possible somewhere on the cycle
      byNode: (node) => !fairness.isStrong(fairClass) && !fairness.isPossible(node, fairClass),
      byEdge: (edge) => fairness.taken(edge).includes(fairClass)
    }))
  ])
  const meet = (node: number): void => {
    for (const goal of goals) if (goal.byNode(node)) goals.delete(goal)
  }
  /** Returns the edges of the shortest walk within the component to an end that `isEnd` accepts. */
  const walk = (from: number, isEnd: (edge: number, target: number) => boolean): Array<number> => {
    const via = new Map<number, { readonly before: number; readonly edge: number }>()
    const queue = [from]
    for (const node of queue) {
      for (let edge = view.start(node), end = view.end(node); edge < end; edge++) {
        const target = view.target(edge)
        if (!members.has(target)) continue
        if (isEnd(edge, target)) {
          const edges = [edge]
          for (let at = node; at !== from; at = via.get(at)!.before) edges.push(via.get(at)!.edge)
          return edges.toReversed()
        }
        if (target === from || via.has(target)) continue
        via.set(target, { before: node, edge })
        queue.push(target)
      }
    }
    throw new Error("a component of the search is not strongly connected")
  }
  const cycle: Array<number> = []
  let at = start
  const go = (edges: ReadonlyArray<number>): void => {
    for (const edge of edges) {
      for (const goal of goals) if (goal.byEdge(edge)) goals.delete(goal)
      at = view.target(edge)
      meet(at)
      cycle.push(edge)
    }
  }
  meet(start)
  while (goals.size > 0) {
    go(walk(at, (edge, target) => {
      for (const goal of goals) if (goal.byNode(target) || goal.byEdge(edge)) return true
      return false
    }))
  }
  if (at !== start || (cycle.length === 0 && !view.stutters)) go(walk(at, (_, target) => target === start))
  return cycle
}

/** Returns a lasso into the nearest of the components. */
export const lassoInto = (
  view: View,
  fairness: Fairness,
  components: ReadonlyArray<FairComponent>,
  accepting: ReadonlyArray<(node: number) => boolean>,
  way: Way
): Lasso | undefined => {
  const componentOf = new Map<number, FairComponent>()
  for (const component of components) for (const node of component.nodes) componentOf.set(node, component)
  const prefix = shortest(view, way, (node) => componentOf.has(node))
  if (prefix === undefined) return undefined
  const end = prefix.edges.length === 0 ? prefix.start : view.target(prefix.edges.at(-1)!)
  return { prefix, cycle: around(view, fairness, componentOf.get(end)!, accepting, end) }
}
