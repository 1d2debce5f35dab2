/**
 * Checks whether a fair run violates a property of whole runs. It looks for a fair component in the part of the graph
 * that violates the property. For `ltl` this is the product with the automaton of the negated formula.
 */
import type { Liveness } from "../../../model/Property.js"
import type { Search } from "../search/Search.js"
import type { AtomMarks } from "../space/Claims.js"
import type { FairClasses } from "../space/Space.js"
import { byFalsePremises, vacuous } from "../vacuity.js"
import { Fairness } from "./fairness.js"
import type { Lasso, Way } from "./lasso.js"
import { lassoInto } from "./lasso.js"
import { productOf } from "./product.js"
import { atomsOf, automatonAgainst } from "./tableau.js"
import type { View } from "./View.js"
import { ofStates } from "./View.js"

/**
 * An infinite run. It follows `edges` from an initial state, and then repeats from the state at index `loop`. If this
 * is the last state, the run stays there.
 */
export interface Run {
  readonly start: number
  readonly edges: ReadonlyArray<number>
  readonly loop: number
}

/** Fairness of a space without classes: a run may end anywhere. */
const owesNothing: FairClasses = { classesOf: () => [], isStrong: () => false }

export class Runs {
  private readonly classes: FairClasses
  private readonly view: View
  private readonly fairness: Fairness
  private readonly endings: Int8Array

  constructor(private readonly search: Search, classes: Partial<FairClasses>) {
    const { classesOf, isStrong } = classes
    this.classes = classesOf === undefined || isStrong === undefined ? owesNothing : {
      classesOf: (label) => classesOf.call(classes, label),
      waivedBy: classes.waivedBy?.bind(classes),
      isStrong: (fairClass) => isStrong.call(classes, fairClass)
    }
    this.view = ofStates(search.graph!, search.states.size)
    this.fairness = new Fairness(this.view, this.classes)
    this.endings = new Int8Array(search.states.size)
  }

  /** Returns a fair run that violates the property, among the expanded states. */
  against<S, R>(property: Liveness<S, R>, { isStep, marks }: AtomMarks): Run | undefined {
    const [first, second] = marks
    const isOpen = (state: number): boolean => this.isOpen(state)
    const lacks = (state: number): boolean => isOpen(state) && !first!.has(state)
    switch (property.kind) {
      case "eventually":
        return this.within({ initial: this.search.initial, begins: undefined, inside: lacks }, [])
      case "infinitelyOften":
        return this.within({ initial: this.search.initial, begins: () => true, inside: lacks }, [])
      case "eventuallyAlways":
        return this.within({ initial: this.search.initial, begins: undefined, inside: isOpen }, [lacks])
      case "leadsTo":
        return this.within({
          initial: this.search.initial,
          begins: (state) => first!.has(state),
          inside: (state) => isOpen(state) && !second!.has(state)
        }, [])
      case "ltl": {
        const automaton = automatonAgainst(property.formula, `property ${property.name}`)
        const product = productOf(this.search.graph!, automaton, {
          initial: this.search.initial,
          isOpen,
          mayEnd: (state) => this.mayEnd(state),
          ofState: (atom, state) => marks[atom]!.has(state),
          ofStep: (atom, edge) => marks[atom]!.has(edge),
          isStep: (atom) => isStep[atom]!
        })
        const fairness = new Fairness(product, this.classes)
        return search(
          product,
          fairness,
          { initial: product.initial, begins: undefined, inside: () => true },
          automaton.accepting.map((automatonStates) => (node) => automatonStates.has(product.automatonStateOf(node)))
        )
      }
    }
  }

  /** Whether some run fulfils a property that no run violates. A run that leaves the boundary before shows nothing. */
  isTested<S, R>({ kind }: Liveness<S, R>, { marks: [first, second] }: AtomMarks): boolean {
    const way: Way = { initial: this.search.initial, begins: undefined, inside: (state) => this.isOpen(state) }
    if (kind !== "eventually" && kind !== "leadsTo") return this.within(way, []) !== undefined
    const begins = kind === "leadsTo" ? (state: number) => first!.has(state) : undefined
    const goal = second ?? first!
    return reachable(this.view, { ...way, begins }, new Int32Array(this.view.size)).some((state) => goal.has(state))
  }

  /** Returns why a property that no run violates says nothing of the model. */
  vacuityOf<S, R>(property: Liveness<S, R>, { isStep, marks }: AtomMarks): string | undefined {
    if (property.kind === "leadsTo") return marks[0]!.isAny ? undefined : vacuous.from
    if (property.kind !== "ltl") return undefined
    const formula = byFalsePremises(property.formula)
    if (formula === undefined) return undefined
    const all = atomsOf(property.formula)
    const kept = atomsOf(formula).map((atom) => all.indexOf(atom))
    const atoms = { marks: kept.map((at) => marks[at]!), isStep: kept.map((at) => isStep[at]!) }
    return this.against({ ...property, formula }, atoms) === undefined ? vacuous.premise : undefined
  }

  private within(way: Way, accepting: ReadonlyArray<(node: number) => boolean>): Run | undefined {
    return search(this.view, this.fairness, way, accepting)
  }

  private isOpen(state: number): boolean {
    return state >= 0 && this.search.graph!.isExpanded(state) && !this.search.isOutside(state)
  }

  /** Whether the state has no possible step of a fair class. */
  private mayEnd(state: number): boolean {
    const known = this.endings[state]!
    if (known !== 0) return known === 1
    const owes = this.fairness.possibleIn(state).length > 0
    this.endings[state] = owes ? -1 : 1
    return !owes
  }
}

const search = (
  view: View,
  fairness: Fairness,
  way: Way,
  accepting: ReadonlyArray<(node: number) => boolean>
): Run | undefined => {
  const region = new Int32Array(view.size)
  const nodes = reachable(view, way, region)
  const components = fairness.components(nodes, region, accepting)
  if (components.length === 0) return undefined
  const lasso = lassoInto(view, fairness, components, accepting, way)
  return lasso === undefined ? undefined : runOf(view, lasso)
}

/** Returns the nodes that runs can reach without leaving the region again, and marks them with 1 in `region`. */
const reachable = (view: View, { begins, initial, inside }: Way, region: Int32Array): Int32Array => {
  const nodes = new Int32Array(view.size)
  let count = 0
  const offer = (node: number): void => {
    if (region[node] !== 0 || !inside(node)) return
    region[node] = 1
    nodes[count++] = node
  }
  if (begins === undefined) { for (const node of initial) offer(node) }
  else for (let node = 0; node < view.size; node++) if (begins(node)) offer(node)
  for (let at = 0; at < count; at++) {
    const node = nodes[at]!
    for (let edge = view.start(node), end = view.end(node); edge < end; edge++) {
      const target = view.target(edge)
      if (target >= 0) offer(target)
    }
  }
  return nodes.slice(0, count)
}

const runOf = ({ edgeOf, stateOf }: View, { cycle, prefix }: Lasso): Run => {
  const edges = [...prefix.edges, ...cycle].map(edgeOf)
  const last = edges.indexOf(-1)
  const start = stateOf(prefix.start)
  return last >= 0
    ? { start, edges: edges.slice(0, last), loop: last }
    : { start, edges, loop: prefix.edges.length }
}
