/**
 * The keys that an application's own filter removes from a value. In a plain record such a key is a `Misfit`. But the parser of
 * Effect skips it silently, and a union may choose a member without it. So the code of the filter shapes the value there.
 *
 * @internal
 */
import * as Either from "effect/Either"
import type * as AST from "effect/SchemaAST"
import { Writer } from "../bytes.js"
import { combinations, derivations, originalOf } from "../derivations.js"
import type { Values } from "../pages/mapEntries.js"
import { AnnotationId } from "../schema/declaredCodec.js"
import { partsOf } from "../schema/defaults.js"
import { filtersKeys } from "../schema/recordKeys.js"
import type { Codec } from "../types.js"
import type { Conform, Walk } from "./Walk.js"

/** A recursive Schema may make new parts without end. */
const maxParts = 10_000

const hasKeyFilterIn = (root: AST.AST): boolean => {
  const parts = new Set([root])
  for (const ast of parts) {
    const codec = ast.annotations[AnnotationId] as Codec<unknown> | undefined // the annotation exists for this
    if (filtersKeys(ast) || (codec !== undefined && hasKeyFilter(codec))) return true
    if (parts.size > maxParts) return false
    for (const part of ast._tag === "Transformation" ? [ast.from, ast.to] : partsOf(ast)) parts.add(part)
  }
  return false
}

/** True if a record in the values of a codec has a filter on its keys whose code cannot be compared. */
export const hasKeyFilter = <A>(codec: Codec<A> & { readonly values?: Values<unknown> }): boolean => {
  const ast = derivations.get(originalOf(codec))?.ast
  if (ast !== undefined) return hasKeyFilterIn(ast)
  const parts = codec.values?.codec === undefined ? combinations.get(codec.encode)?.codecs : [codec.values.codec]
  return parts?.some(hasKeyFilter) === true
}

/**
 * Adds to `Walk.lost` how much a filter on keys removes from a value. `lossOf` must give 0 for what is dropped for another
 * reason, such as an excess field, because replicas may differ in that.
 */
export const countingLosses = (
  ast: AST.AST,
  conform: Conform,
  lossOf: (value: unknown, conformed: unknown, walk: Walk) => number
): Conform => {
  let isFiltered: boolean | undefined
  return (value, before, walk) => {
    const conformed = conform(value, before, walk)
    const isChanged = !walk.keepsKeys && !Object.is(conformed, value)
    if (isChanged && (isFiltered ??= hasKeyFilterIn(ast))) walk.lost += lossOf(value, conformed, walk)
    return conformed
  }
}

/** The bytes that a codec which keeps all keys writes for the value, and not for what is left of it. */
export const lostBytes = (keeping: Pick<Codec<unknown>, "encode">, value: unknown, left: unknown): number => {
  const lengthOf = (one: unknown): number => {
    const writer = new Writer()
    keeping.encode(one, writer)
    return writer.length
  }
  // a key that was skipped may have a value without an encoding
  return Either.getOrElse(Either.try(() => Math.abs(lengthOf(value) - lengthOf(left))), () => 1)
}

/** The keys of a struct that none of its index signatures accepts. */
export const lostKeys = (value: unknown, left: unknown): number =>
  Object.keys(value as object).filter((key) => !Object.hasOwn(left as object, key)).length // a struct has accepted both
