/** Evaluates the properties of a model in each step of a run. */
import type { Property } from "../../model/Property.js"
import { explanationOf, predicates } from "../../model/Property.js"
import type { Claim, Step } from "../Trace.js"

interface Visit<S> {
  readonly event: string
  readonly state: S
}

/**
 * Returns the value of each property. A predicate that throws counts as false, with the error message. A property with
 * several predicates, such as a formula, has an entry for each.
 */
export const claimsOf = <S, R>(
  properties: ReadonlyArray<Property<S, R>>,
  before: S | undefined,
  { event, state }: Visit<S>
): ReadonlyArray<Claim> =>
  properties.flatMap((property): ReadonlyArray<Claim> => {
    if (property.kind === "alwaysStep") {
      return before === undefined
        ? []
        : [{
          name: property.name,
          isInvariant: true,
          ...answer(() => property.holds({ before, event, after: state }))
        }]
    }
    const asked = predicates(property)
    return asked.map((holds, i) => {
      const answered = answer(() => holds(state))
      const explanation = answered.holds || answered.thrown !== undefined ? undefined : explanationOf(property, state)
      return {
        name: asked.length === 1 ? property.name : `${property.name} (${part(property.kind, i)})`,
        isInvariant: property.kind === "always",
        ...answered,
        ...(explanation === undefined ? {} : { explanation })
      }
    })
  })

export const isViolated = ({ holds, isInvariant }: Claim): boolean => isInvariant && !holds

/** Returns the first step that violates each invariant, by its name. */
export const firstViolations = (steps: ReadonlyArray<Step>): ReadonlyMap<string, number> => {
  const first = new Map<string, number>()
  for (const [i, { claims }] of steps.entries()) {
    for (const { name } of claims.filter(isViolated)) if (!first.has(name)) first.set(name, i)
  }
  return first
}

/**
 * Returns the step at which a run with this finding fails: the first that violates an invariant that the finding names,
 * or else the last. Returns undefined if the finding is not a failure.
 */
export const failureIn = (steps: ReadonlyArray<Step>, finding: string | undefined): number | undefined => {
  if (finding === undefined || !/\b(violated|threw)\b/.test(finding)) return undefined
  const named = [...firstViolations(steps)].filter(([name]) => finding.includes(name))
  return named.toSorted(([a], [b]) => b.length - a.length)[0]?.[1] ?? steps.length - 1
}

const part = (kind: string, i: number): string => kind === "leadsTo" ? (i === 0 ? "from" : "to") : `predicate ${i + 1}`

const answer = (claim: () => boolean): Pick<Claim, "holds" | "thrown"> => {
  try {
    return { holds: claim() }
  } catch (error) {
    return { holds: false, thrown: error instanceof Error ? error.message : String(error) }
  }
}
