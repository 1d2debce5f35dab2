/**
 * The keys that an application's own filter removes from a value. In a plain record such a key is a `Misfit`. But the parser of
 * Effect skips it silently, and a union may choose a member without it. So the code of the filter shapes the value there.
 *
 * @internal
 */
import * as Either from "effect/Either"
import * as AST from "effect/SchemaAST"
import * as Schemas from "../../edition/Schemas.js"
import { combinations, derivations, originalOf } from "../derivations.js"
import type { Values } from "../pages/mapEntries.js"
import { AnnotationId } from "../schema/declaredCodec.js"
import { partsOf } from "../schema/defaults.js"
import { filtersKeys, keepingKeys } from "../schema/recordKeys.js"
import { rewriting } from "../schema/variants.js"
import type { Codec } from "../types.js"
import type { Conform } from "./Walk.js"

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

const passingStructs = rewriting((ast) =>
  ast._tag === "TypeLiteral" && ast.indexSignatures.length > 1 ? AST.unknownKeyword : ast
)

/** Adds `by` to the count of each key and each string in a value. A string may be JSON, and have keys itself. */
const count = (value: unknown, by: number, counts: Map<string, number>, within = new Set<unknown>()): void => {
  if (typeof value === "string") return void counts.set(value, (counts.get(value) ?? 0) + by)
  if (typeof value !== "object" || value === null || ArrayBuffer.isView(value) || within.has(value)) return
  const parts = Symbol.iterator in value ? value as Iterable<unknown> : Object.entries(value).flat() // it has an iterator
  within.add(value)
  for (const part of parts) count(part, by, counts, within)
  within.delete(value)
}

/** Tells `Walk.onLoss` what a conformer of this Schema removes from a value, if a filter on keys may be the cause. */
export const reportingLosses = (ast: AST.AST, conform: Conform): Conform => {
  let isFiltered: boolean | undefined
  let encode: Schemas.Parse | undefined
  const encodedOf = (value: unknown): unknown => {
    const encoded = Either.try(() => (encode ??= Schemas.encoderOf(passingStructs(keepingKeys(ast))))(value))
    return Either.getOrElse(Either.flatMap(encoded, (parsed) => parsed), () => value)
  }
  return (value, before, walk) => {
    const conformed = conform(value, before, walk)
    if (walk.onLoss === undefined || Object.is(conformed, value) || !(isFiltered ??= hasKeyFilterIn(ast))) {
      return conformed
    }
    // the type side may hide its record in a private field, and the encoded side lacks what a union drops
    for (const [given, kept] of [[value, conformed], [encodedOf(value), encodedOf(conformed)]]) {
      const counts = new Map<string, number>()
      count(given, 1, counts)
      count(kept, -1, counts)
      for (const [text, surplus] of counts) if (surplus > 0) walk.onLoss(text)
    }
    return conformed
  }
}
