/**
 * Checks by samples whether a model treats the names in its symmetry alike. The successors of a renamed state must be
 * the renamed successors, and the properties must have equal answers on both. This detects, for example, a node that is
 * chosen by its position in an order. It finds most models that declare too much symmetry, but proves nothing.
 */
import { encode } from "../../../../core/Canonical.js"
import type { Step } from "../../../model/Formula.js"
import type { Property } from "../../../model/Property.js"
import { predicates } from "../../../model/Property.js"
import type { Permutation } from "../../../model/Symmetry.js"
import { permuteWords } from "../../../model/Symmetry.js"
import { Refusal } from "../Refusal.js"

/** What is needed of a model. `S` is the type of its states. */
export interface Renamable<S> {
  readonly name: string
  readonly initial: ReadonlyArray<S>
  readonly successors: (state: S) => ReadonlyArray<{ readonly event: string; readonly after: S }>
  readonly rename: (state: S, permutation: Permutation) => S
  /** Equal texts mean equal states. */
  readonly textOf: (state: S) => string
  readonly claims: ReadonlyArray<{ readonly name: string; readonly holds: (state: S) => boolean }>
  readonly stepClaims: ReadonlyArray<{ readonly name: string; readonly holds: (step: Step<S>) => boolean }>
}

/** The predicates of properties on states and steps. */
export const claimsOf = <S, R>(
  properties: ReadonlyArray<Property<S, R>>
): Pick<Renamable<S>, "claims" | "stepClaims"> => ({
  claims: properties.flatMap((property) =>
    predicates(property).map((holds) => ({ name: `property ${property.name}`, holds }))
  ),
  stepClaims: properties.flatMap((property) =>
    property.kind === "alwaysStep" ? [{ name: `property ${property.name}`, holds: property.holds }] : []
  )
})

/**
 * All of the first states are checked. After that, one is checked each time the number of states has grown by a
 * quarter: 31 of 1,000 states, 62 of a million.
 */
const first = 12

/**
 * Returns a function that must be called with each new state. It throws a `Refusal` that names the state and the two
 * names that the model treats differently.
 */
export const sampled = <S>(
  model: Renamable<S>,
  classes: ReadonlyArray<ReadonlyArray<string>>
): (state: () => S) => void => {
  // exchanges of neighbours generate all permutations of a class
  const exchanges = classes.flatMap((atoms) => atoms.slice(1).map((atom, i) => [atoms[i]!, atom] as const))
  begins(model, exchanges)
  let seen = 0
  let next = 1
  let checked = 0
  return (state) => {
    seen++
    if (seen < next || exchanges.length === 0) return
    next = seen < first ? seen + 1 : Math.ceil(seen * 5 / 4)
    const [a, b] = exchanges[checked++ % exchanges.length]!
    compare(model, state(), a, b)
  }
}

/**
 * Checks that a renamed initial state is an initial state. Otherwise a renamed state may be unreachable, and the sizes
 * of orbits would be wrong.
 */
const begins = <S>(
  { initial, name, rename, textOf }: Renamable<S>,
  exchanges: ReadonlyArray<readonly [a: string, b: string]>
): void => {
  const known = new Set(initial.map(textOf))
  for (const state of initial) {
    for (const [a, b] of exchanges) {
      if (!known.has(textOf(rename(state, exchangeOf(a, b))))) {
        refuse(name, a, b, "no initial state corresponds to", state)
      }
    }
  }
}

const exchangeOf = (a: string, b: string): Permutation => new Map([[a, b], [b, a]])

const refuse = (name: string, a: string, b: string, what: string, state: unknown): never => {
  throw new Refusal(
    "invalid",
    "symmetry",
    `${name} treats ${a} and ${b} differently, although its symmetry declares them interchangeable: ${what} ${
      encode(state)
    }`
  )
}

const compare = <S>(model: Renamable<S>, state: S, a: string, b: string): void => {
  const { claims, name, rename, stepClaims, successors, textOf } = model
  const exchange = exchangeOf(a, b)
  const differ = (what: string) => refuse(name, a, b, what, state)
  const renamed = rename(state, exchange)
  const steps = successors(state)
  const images = steps.map(({ after }) => rename(after, exchange))
  const expected = images.map(textOf)
  const found = successors(renamed).map(({ after }) => textOf(after))
  if (expected.toSorted().join() !== found.toSorted().join()) {
    const missing = steps[expected.findIndex((text) => !found.includes(text))]
    differ(`its successors differ${missing === undefined ? "" : ` by ${missing.event}`} in`)
  }
  for (const claim of claims) {
    if (claim.holds(state) !== claim.holds(renamed)) differ(`${claim.name} differs in`)
  }
  for (const claim of stepClaims) {
    for (const [i, { after, event }] of steps.entries()) {
      if (textOf(after) === textOf(state)) continue // a step that changes nothing does not count
      const holds = claim.holds({ before: state, event, after })
      const image = { before: renamed, event: permuteWords(event, exchange), after: images[i]! }
      if (claim.holds(image) !== holds) differ(`${claim.name} differs, of ${event}, in`)
    }
  }
}
