/**
 * Measures how a command has changed the keys of the filtered records within classes. The constructor of a `Schema.Class` runs the
 * filter itself, and silently drops a key that it refuses. No check of the result can see that, so replicas compare this measure.
 *
 * Replicas share different objects between the parts of their states, and must still get the same number. So the measure is a sum
 * over the new state minus that over the old one. Whatever both share would cancel out, and need not be visited.
 *
 * @internal
 */
import * as Option from "effect/Option"
import * as AST from "effect/SchemaAST"
import type { Codec } from "../types.js"
import { allPartsOf, answersOf, hasKeyFilterIn, schemasOf, weightOf } from "./keyLosses.js"
import { type Conform, nothing } from "./Walk.js"

const hasClassFilterIn = (...roots: ReadonlyArray<AST.AST>): boolean =>
  [...allPartsOf(...roots)].some((ast) =>
    ast._tag === "Declaration" && Option.isSome(AST.getSurrogateAnnotation(ast)) && hasKeyFilterIn(ast)
  )

const known = new WeakMap<object, boolean>()

/** True if a class in the values of a codec has a record with a filter of the application on its keys. */
export const hasClassFilter = <A>(codec: Codec<A>): boolean => {
  if (!known.has(codec)) known.set(codec, hasClassFilterIn(...schemasOf(codec)))
  return known.get(codec) === true
}

/** Counts the keys of a value whose parts only the parser of Effect knows. */
export const countingKeys = (ast: AST.AST): Conform => {
  const [isFiltered, hasClass] = [hasKeyFilterIn(ast), hasClassFilterIn(ast)]
  const answersIn = isFiltered ? answersOf(ast) : undefined
  return (value, before, { census }) => {
    if (answersIn === undefined || census === undefined || (census.classes === 0 && !hasClass)) return value
    const earlier = before === nothing ? undefined : answersIn(before)
    for (const [question, { refusing }] of answersIn(value)) {
      if (earlier?.has(question) !== true) census.add(weightOf(question), refusing.size === 0)
    }
    return value
  }
}
