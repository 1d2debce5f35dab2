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
 * The first states are checked with their whole orbits, until this many states are renamed. Then only their claims
 * are, for as many more.
 */
const budget = 1_000

/**
 * Besides, all of the first states are sampled, and then one each time the number of states has grown by a quarter: 31
 * of 1,000 states, 62 of a million.
 */
const first = 12

/** Number of renamings on which the claims of a sampled state are checked. */
const perSample = 48

type Exchange = readonly [a: string, b: string]

/**
 * Returns a function that must be called with each new state. It throws a `Refusal` that names the state and the two
 * names that the model treats differently.
 */
export const sampled = <S>(
  model: Renamable<S>,
  classes: ReadonlyArray<ReadonlyArray<string>>
): (state: () => S) => void => {
  // exchanges of neighbours generate all permutations of a class
  begins(model, classes.flatMap((atoms) => atoms.slice(1).map((atom, i) => [atoms[i]!, atom] as const)))
  const exchanges = classes.flatMap((atoms) => atoms.flatMap((a, i) => atoms.slice(i + 1).map((b) => [a, b] as const)))
  const claimsOnly = { ...model, successors: () => [] }
  let seen = 0
  let next = 1
  let checked = 0
  let spent = 0
  return (decode) => {
    seen++
    if ((seen < next && spent >= 2 * budget) || exchanges.length === 0) return
    const state = decode()
    if (spent < budget) spent += compareOrbit(model, state, exchanges, budget - spent)
    else spent += compareOrbit(claimsOnly, state, exchanges, perSample)
    if (seen < next) return
    next = seen < first ? seen + 1 : Math.ceil(seen * 5 / 4)
    const [a, b] = exchanges[checked++ % exchanges.length]!
    compare(model, state, a, b)
  }
}

/** Compares a state with the others of its orbit, the nearest first. Returns the number of renamings, about `most`. */
const compareOrbit = <S>(model: Renamable<S>, state: S, exchanges: ReadonlyArray<Exchange>, most: number): number => {
  const orbit = new Map([[model.textOf(state), state]])
  let spent = 0
  for (const member of orbit.values()) {
    for (const [a, b] of exchanges) {
      if (spent++ >= most) return spent
      const renamed = model.rename(member, exchangeOf(a, b))
      const text = model.textOf(renamed)
      if (orbit.has(text) && member !== state) continue
      if (!orbit.has(text)) orbit.set(text, renamed)
      spent += compare(model, member, a, b, renamed)
    }
  }
  return spent
}

/** Returns undefined if a function of the model throws. The search reports that with its place. */
const attempt = <A>(run: () => A): A | undefined => {
  try {
    return run()
  } catch (error) {
    if (error instanceof Refusal) throw error
    return undefined
  }
}

/**
 * Checks that a renamed initial state is an initial state. Otherwise a renamed state may be unreachable, and the sizes
 * of orbits would be wrong.
 */
const begins = <S>(
  { initial, name, rename, textOf }: Renamable<S>,
  exchanges: ReadonlyArray<Exchange>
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

/** Returns the number of successors that it has renamed. */
const compare = <S>(
  model: Renamable<S>,
  state: S,
  a: string,
  b: string,
  renamed = model.rename(state, exchangeOf(a, b))
): number => {
  const { claims, name, rename, stepClaims, successors, textOf } = model
  const exchange = exchangeOf(a, b)
  const differ = (what: string) => refuse(name, a, b, what, state)
  const steps = attempt(() => successors(state))
  if (steps === undefined) return 0
  const images = steps.map(({ after }) => rename(after, exchange))
  const expected = images.map(textOf)
  const found = successors(renamed).map(({ after }) => textOf(after))
  if (expected.toSorted().join() !== found.toSorted().join()) {
    const missing = steps[expected.findIndex((text) => !found.includes(text))]
    differ(`its successors differ${missing === undefined ? "" : ` by ${missing.event}`} in`)
  }
  // a successor outside of the boundary is never expanded, so it is compared here
  for (
    const [one, image] of [
      [state, renamed],
      ...steps.map(({ after }, i) => [after, images[i]!] as const)
    ] as const
  ) {
    for (const { holds, name: claim } of claims) {
      if (attempt(() => holds(one)) !== attempt(() => holds(image))) refuse(name, a, b, `${claim} differs in`, one)
    }
  }
  for (const claim of stepClaims) {
    for (const [i, { after, event }] of steps.entries()) {
      if (textOf(after) === textOf(state)) continue // a step that changes nothing does not count
      const holds = attempt(() => claim.holds({ before: state, event, after }))
      const image = { before: renamed, event: permuteWords(event, exchange), after: images[i]! }
      if (attempt(() => claim.holds(image)) !== holds) differ(`${claim.name} differs, of ${event}, in`)
    }
  }
  return steps.length
}
