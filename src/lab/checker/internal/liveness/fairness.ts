/**
 * Finds where a fair run can stay forever: strongly connected components that contain a node of each accepting set and
 * satisfy the fairness of all classes.
 *
 * Weak fairness holds if a step of the class is inside the component, or if some state there has no possible step of
 * the class. Strong fairness holds if a step of the class is inside, or if no state has a possible one. Otherwise the
 * states with a possible step are removed, and the rest is searched again (Streett). A step that changes nothing is not
 * a step, and does not count as possible.
 */
import type { FairClasses } from "../space/Space.js"
import { idle } from "./Graph.js"
import type { View } from "./View.js"

/** Counts per fair class. Cleared after each component. */
class Tally {
  /** Number of states in the component with a possible step of the class. */
  readonly possible: Array<number> = []
  readonly taken: Array<boolean> = []
  private readonly lastState: Array<number> = []
  readonly touched: Array<number> = []

  meet(fairClass: number, node: number, isTaken: boolean): void {
    if (this.possible[fairClass] === undefined || this.possible[fairClass] === 0) {
      this.possible[fairClass] = 0
      this.taken[fairClass] = false
      this.lastState[fairClass] = -1
      this.touched.push(fairClass)
    }
    if (this.lastState[fairClass] !== node) {
      this.lastState[fairClass] = node
      this.possible[fairClass]!++
    }
    if (isTaken) this.taken[fairClass] = true
  }

  clear(): void {
    for (const fairClass of this.touched) this.possible[fairClass] = 0
    this.touched.length = 0
  }
}

/**
 * A component in which a fair run can stay forever. To do so, the run must repeatedly visit a node of each accepting
 * set. For each class, it must repeatedly take one of its steps or visit a state without a possible one.
 */
export interface FairComponent {
  readonly nodes: Int32Array
  /** Classes with a possible step somewhere in the component. */
  readonly classes: ReadonlyArray<number>
}

const none: ReadonlyArray<number> = []

export class Fairness {
  constructor(private readonly view: View, private readonly classes: FairClasses) {}

  isStrong(fairClass: number): boolean {
    return this.classes.isStrong(fairClass)
  }

  /** Whether a step of the class is possible in the state of a node. */
  isPossible(node: number, fairClass: number): boolean {
    return this.possibleIn(this.view.stateOf(node)).includes(fairClass)
  }

  /** Returns the classes with a possible step in a state, apart from those that a step without effect satisfies. */
  possibleIn(state: number): ReadonlyArray<number> {
    const { classes, view: { system } } = this
    const possible: Array<number> = []
    const satisfied: Array<number> = []
    for (let edge = system.start(state), end = system.end(state); edge < end; edge++) {
      const label = system.label(edge)
      if (system.target(edge) === idle) {
        for (const fairClass of classes.waivedBy?.(label) ?? none) satisfied.push(fairClass)
      } else {
        for (const fairClass of classes.classesOf(label)) possible.push(fairClass)
      }
    }
    return satisfied.length === 0 ? possible : possible.filter((fairClass) => !satisfied.includes(fairClass))
  }

  /** Returns the classes of the step that an edge takes. */
  taken(edge: number): ReadonlyArray<number> {
    const { edgeOf, system } = this.view
    const own = edgeOf(edge)
    if (own < 0) return none
    const classes = this.classes.classesOf(system.label(own))
    return this.classes.waivedBy === undefined ? classes : [...classes, ...this.classes.waivedBy(system.label(own))]
  }

  /**
   * Returns all fair components of the given nodes that contain a node of each accepting set. `region` must be 1 for
   * these nodes, and is changed.
   */
  components(
    nodes: Int32Array,
    region: Int32Array,
    accepting: ReadonlyArray<(node: number) => boolean>
  ): ReadonlyArray<FairComponent> {
    const found: Array<FairComponent> = []
    const components = new Components(this.view)
    const tally = new Tally()
    const work: Array<{ readonly nodes: Int32Array; readonly number: number }> = [{ nodes, number: 1 }]
    let numbers = 1
    for (let part = work.pop(); part !== undefined; part = work.pop()) {
      components.each(part.nodes, region, part.number, (component) => {
        if (!this.goesOn(component)) return
        if (!accepting.every((accepts) => component.some(accepts))) return
        // a separate number marks the nodes inside
        const inside = ++numbers
        for (const node of component) region[node] = inside
        this.count(component, region, inside, tally)
        const { possible, taken, touched } = tally
        const owed = touched.filter((fairClass) => !taken[fairClass]!)
        const isStarved = owed.some((fairClass) =>
          !this.classes.isStrong(fairClass) && possible[fairClass] === component.length
        )
        const strong = owed.filter((fairClass) => this.classes.isStrong(fairClass))
        const classes = [...touched]
        tally.clear()
        if (isStarved) return
        if (strong.length === 0) {
          found.push({ nodes: component, classes })
          return
        }
        const rest = component.filter((node) => !strong.some((fairClass) => this.isPossible(node, fairClass)))
        if (rest.length === 0) return
        const number = ++numbers
        for (const node of rest) region[node] = number
        work.push({ nodes: rest, number })
      })
    }
    return found
  }

  /**
   * Whether a run can stay in the component. A single node needs an edge to itself, unless the view allows runs to
   * stay.
   */
  private goesOn(component: Int32Array): boolean {
    if (component.length > 1 || this.view.stutters) return true
    const { view } = this
    const node = component[0]!
    for (let edge = view.start(node), end = view.end(node); edge < end; edge++) {
      if (view.target(edge) === node) return true
    }
    return false
  }

  private count(component: Int32Array, region: Int32Array, inside: number, tally: Tally): void {
    const { view } = this
    for (const node of component) {
      for (const fairClass of this.possibleIn(view.stateOf(node))) tally.meet(fairClass, node, false)
      for (let edge = view.start(node), end = view.end(node); edge < end; edge++) {
        if (region[view.target(edge)] !== inside) continue
        for (const fairClass of this.taken(edge)) tally.meet(fairClass, node, true)
      }
    }
  }
}

// Strongly connected components by the algorithm of Tarjan (1972), without recursion.

/**
 * Memory for many searches over one graph. `order` is 0 for nodes that were not visited, and keeps its value for
 * finished nodes.
 */
export class Components {
  private readonly order: Int32Array
  private readonly low: Int32Array
  private readonly cursor: Int32Array
  private readonly path: Int32Array
  private readonly stack: Int32Array
  private readonly isOpen: Uint8Array
  private counter = 0

  constructor(private readonly view: View) {
    this.order = new Int32Array(view.size)
    this.low = new Int32Array(view.size)
    this.cursor = new Int32Array(view.size)
    this.path = new Int32Array(view.size)
    this.stack = new Int32Array(view.size)
    this.isOpen = new Uint8Array(view.size)
  }

  /**
   * Calls `visit` for each component of the region `region[node] === number` that is reachable from the given nodes.
   */
  each(
    nodes: Iterable<number>,
    region: Int32Array,
    number: number,
    visit: (component: Int32Array) => void
  ): void {
    const { cursor, isOpen, low, order, path, stack } = this
    const { view } = this
    const floor = this.counter
    let open = 0
    for (const root of nodes) {
      if (region[root] !== number || order[root]! > floor) continue
      let depth = 0
      path[0] = root
      order[root] = low[root] = ++this.counter
      cursor[root] = view.start(root)
      stack[open++] = root
      isOpen[root] = 1
      while (depth >= 0) {
        const node = path[depth]!
        if (cursor[node]! < view.end(node)) {
          const target = view.target(cursor[node]!++)
          if (region[target] !== number) continue
          if (order[target]! <= floor) {
            path[++depth] = target
            order[target] = low[target] = ++this.counter
            cursor[target] = view.start(target)
            stack[open++] = target
            isOpen[target] = 1
          } else if (isOpen[target] === 1 && order[target]! < low[node]!) low[node] = order[target]!
          continue
        }
        depth--
        if (depth >= 0 && low[node]! < low[path[depth]!]!) low[path[depth]!] = low[node]!
        if (low[node] !== order[node]) continue
        let first = open
        do isOpen[stack[--first]!] = 0
        while (stack[first] !== node)
        const component = stack.slice(first, open)
        open = first
        visit(component)
      }
    }
  }
}
