/**
 * Measures how a command has changed the values that a filter of the application checks within a class. If that filter refuses a value
 * and `apply` catches the constructor's error, the command succeeds without storing it. So replicas compare this measure.
 *
 * Like the one in `classKeys.ts`, it is a sum over the new state minus that over the old one. The sum has a hash of each string, number
 * or other simple value. Names and positions do not count, so most edits of the Schema leave it the same.
 *
 * @internal
 */
import * as Option from "effect/Option"
import * as AST from "effect/SchemaAST"
import { Buffer } from "node:buffer"
import { bytesOf } from "../bytes.js"
import { isOwnFilter } from "../description/ownFilters.js"
import { ruleOf } from "../description/shape.js"
import { anything } from "../schema/leafCodec.js"
import type { Codec } from "../types.js"
import { classesIn } from "./classKeys.js"
import { allPartsOf, schemasOf, weightOf } from "./keyLosses.js"
import { type Conform, KeyCensus } from "./Walk.js"

export class ValueCensus extends KeyCensus {
  /** The sum of the hashes. */
  values = 0
  /** The number of the application's filters around the part that is visited, as far as they are within a class. */
  filters = 0

  /** Counts a value whose parts are unknown. */
  addEncoded(codec: Pick<Codec<unknown>, "encode">, value: unknown): void {
    this.values += hashOf(bytesOf((writer) => codec.encode(value, writer)))!
  }
}

const isFilter = (ast: AST.AST): boolean => ast._tag === "Refinement" && isOwnFilter(ruleOf(ast))

const hasFilterIn = (...roots: ReadonlyArray<AST.AST>): boolean => [...allPartsOf(...roots)].some(isFilter)

/** True if a class in the values of a codec has a filter of the application. */
export const hasFilteredClass = <A>(codec: Codec<A>): boolean => hasFilterIn(...classesIn(...schemasOf(codec)))

/** The names of the classes in the values of these codecs that have a filter as a whole. */
export const filteredClassesOf = <A, B>(state: Codec<A>, result: Codec<B>): ReadonlyArray<string> => {
  const rules = classesIn(...schemasOf(state), ...schemasOf(result))
    .flatMap((ast) => Option.toArray(AST.getSurrogateAnnotation(ast)))
    .flatMap((fields) => fields._tag === "Refinement" ? ruleOf(fields) : [])
  return [...new Set(rules.flatMap((rule) => "name" in rule ? rule.name : []))].sort()
}

/** Returns `undefined` for a value that has parts. An optional field may be absent at one replica and `undefined` at another. */
const hashOf = (value: unknown): number | undefined => {
  if (value === undefined) return 0
  if (value instanceof Date) return weightOf(value.getTime())
  if (value instanceof Uint8Array) return weightOf(Buffer.from(value).toString("latin1"))
  return typeof value === "object" && value !== null ? undefined : weightOf(value)
}

const untyped: ReadonlyArray<AST.AST["_tag"]> = ["UnknownKeyword", "AnyKeyword", "ObjectKeyword"]

/** Returns the walk of a `ValueCensus` through a part of a Schema. `makeWalk` returns the one through its own parts. */
export const countingValues = (ast: AST.AST, makeWalk: () => Conform): Conform => {
  const [isOwn, hasFilter, hasClass] = [isFilter(ast), hasFilterIn(ast), hasFilterIn(...classesIn(ast))]
  let parts: Conform | undefined
  return (value, before, walk) => {
    const census = walk.census as ValueCensus // see `valueChangeOf`
    const entered = Number(isOwn && census.classes > 0)
    if (census.filters === 0 && !(census.classes > 0 ? hasFilter : hasClass)) return value
    census.filters += entered
    const hash = census.filters > 0 ? hashOf(value) : undefined
    if (hash !== undefined) census.values += hash
    else if (untyped.includes(ast._tag)) census.addEncoded(anything, value)
    else (parts ??= makeWalk())(value, before, walk)
    census.filters -= entered
    return value
  }
}
