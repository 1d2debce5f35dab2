/**
 * The relation "earlier version than" between the writes to one key. Its versions can be ordered if and only if it has
 * no cycle.
 */
import type { Spending } from "./dataflow.js"

export interface VersionEdge {
  readonly from: number
  readonly to: number
  readonly because: "session" | "follows" | "versions" | "overwritten"
  /** The read that requires this order, for "overwritten". */
  readonly reader?: number
}

export class VersionGraph {
  private readonly next = new Map<number, Map<number, VersionEdge>>()

  constructor(edges: ReadonlyArray<VersionEdge>) {
    for (const edge of edges) this.add(edge)
  }

  add(edge: VersionEdge): void {
    const known = this.next.get(edge.from)
    if (known === undefined) this.next.set(edge.from, new Map([[edge.to, edge]]))
    else if (!known.has(edge.to)) known.set(edge.to, edge)
  }

  /**
   * Returns the edges of a cycle, or undefined. The depth-first search is not recursive, because sessions can be long.
   */
  cycle(spending: Spending): ReadonlyArray<VersionEdge> | undefined {
    const done = new Set<number>()
    for (const root of this.next.keys()) {
      if (done.has(root)) continue
      const onPath = new Map<number, number>([[root, 0]])
      const path: Array<VersionEdge> = []
      const iterators = [this.edgesOf(root)]
      while (iterators.length > 0) {
        spending.step()
        const step = iterators[iterators.length - 1]!.next()
        if (step.done === true) {
          iterators.pop()
          const left = path.pop()?.to ?? root
          onPath.delete(left)
          done.add(left)
          continue
        }
        const edge: VersionEdge = step.value
        const start = onPath.get(edge.to)
        if (start !== undefined) return [...path.slice(start), edge]
        if (done.has(edge.to)) continue
        path.push(edge)
        onPath.set(edge.to, path.length)
        iterators.push(this.edgesOf(edge.to))
      }
    }
    return undefined
  }

  private edgesOf(unit: number): Iterator<VersionEdge> {
    return (this.next.get(unit) ?? new Map<number, VersionEdge>()).values()
  }
}
