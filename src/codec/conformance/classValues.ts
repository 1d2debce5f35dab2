/**
 * Measures how commands have changed the instances of classes that contain a filter of the application. If that filter refuses a value
 * and `apply` catches the constructor's error, the command succeeds without its instance. So replicas compare this measure.
 *
 * Like the one in `classKeys.ts`, it is a sum over the new state minus that over the old one, so shared parts need no visit. Each
 * string, number or other simple value adds its hash, multiplied by the hashes of the keys on its path. Bytes do not count, so the sum
 * stays the same if fields are reordered, a type is widened, or an optional field is added.
 *
 * @internal
 */
import * as Option from "effect/Option"
import * as Predicate from "effect/Predicate"
import * as AST from "effect/SchemaAST"
import { Buffer } from "node:buffer"
import { bytesOf } from "../bytes.js"
import { type ClassNotes, isOwnFilter } from "../description/ownFilters.js"
import { ruleOf } from "../description/shape.js"
import { anything } from "../schema/leafCodec.js"
import type { Codec } from "../types.js"
import { classesIn, isClass } from "./classKeys.js"
import { allPartsOf, schemasOf, weightOf } from "./keyLosses.js"
import { type Conform, KeyCensus, nothing, type Walk } from "./Walk.js"

/** With more changes than this, the elements of a list have probably moved, and their known sums are cheaper than a comparison. */
const fewChanges = 8

/** For each walk of an element, the sums of whole elements outside and inside of the measured classes. */
const knownSums = new WeakMap<Conform, readonly [WeakMap<object, number>, WeakMap<object, number>]>()

export class ValueCensus extends KeyCensus {
  /** The sum, modulo 2 ** 32. */
  values = 0
  /** True within a class that contains a filter of the application. */
  isInside = false

  addHash(hash: number): void {
    this.values = (this.values + hash) | 0
  }

  /** Counts a value whose parts are unknown. */
  addEncoded(codec: Pick<Codec<unknown>, "encode">, value: unknown): void {
    this.addHash(hashOf(bytesOf((writer) => codec.encode(value, writer)))!)
  }

  override part(key: unknown, conform: Conform, value: unknown, before: unknown, walk: Walk): void {
    this.addAt(key, value, this.sumOf(conform, value, before, walk))
  }

  list(item: Conform, list: ReadonlyArray<unknown>, earlier: ReadonlyArray<unknown>, walk: Walk): void {
    const changes = list.reduce<number>((count, one, i) => count + Number(i < earlier.length && one !== earlier[i]), 0)
    const known = knownSums.get(item) ?? knownSums.set(item, [new WeakMap(), new WeakMap()]).get(item)!
    const sums = known[this.isInside ? 1 : 0]
    for (const [i, one] of list.entries()) {
      const before = i < earlier.length ? earlier[i] : nothing
      if (Object.is(one, before)) continue
      if (changes <= fewChanges) this.part(i, item, one, before, walk)
      else if (!Predicate.isObject(one)) this.part(i, item, one, nothing, walk)
      else this.addAt(i, one, sums.get(one) ?? sums.set(one, this.sumOf(item, one, nothing, walk)).get(one)!)
    }
  }

  private sumOf(conform: Conform, value: unknown, before: unknown, walk: Walk): number {
    const outer = this.values
    this.values = 0
    conform(value, before, walk)
    const sum = this.values
    this.values = outer
    return sum
  }

  /** The key counts even if its value is empty. An optional field may be absent at one replica and `undefined` at another. */
  private addAt(key: unknown, value: unknown, sum: number): void {
    const factor = Predicate.isObject(key) ? 1 : 2 * weightOf(key) + 1
    this.addHash(Math.imul(factor, sum + Number(this.isInside && value !== undefined)))
  }
}

const isFilter = (ast: AST.AST): ast is AST.Refinement => ast._tag === "Refinement" && isOwnFilter(ruleOf(ast))

const hasFilterIn = (...roots: ReadonlyArray<AST.AST>): boolean => [...allPartsOf(...roots)].some(isFilter)

/** True if a class in the values of a codec contains a filter of the application. */
export const hasFilteredClass = <A>(codec: Codec<A>): boolean => hasFilterIn(...classesIn(...schemasOf(codec)))

const isStruct = (ast: AST.AST): boolean =>
  ast._tag === "Refinement" ? isStruct(ast.from) : (ast._tag === "Transformation" ? ast.to : ast)._tag === "TypeLiteral"

/** The fields that may be missing in the encoding of a struct, and never in its value. */
const defaultsOf = (ast: AST.AST): ReadonlyArray<string> => {
  if (ast._tag !== "Transformation" || ast.transformation._tag !== "TypeLiteralTransformation") return []
  const isOptional = (side: AST.AST, key: PropertyKey) =>
    side._tag === "TypeLiteral" && side.propertySignatures.some(({ isOptional, name }) => isOptional && name === key)
  return ast.transformation.propertySignatureTransformations
    .flatMap(({ from, to }) => isOptional(ast.from, from) && !isOptional(ast.to, to) ? String(from) : [])
}

/** Returns what a machine adds to the description of a codec. It is no part of the fingerprint, and Synod 0.4.0 ignores it. */
export const classNotesOf = <A>(codec: Codec<A>): { readonly classNotes?: ClassNotes } => {
  const parts = [...allPartsOf(...schemasOf(codec))]
  const measured = parts.filter((ast) => isClass(ast) && hasFilterIn(ast))
  if (measured.length === 0 && !parts.some((ast) => isFilter(ast) && isStruct(ast))) return {}
  const fields = measured.flatMap((ast) => Option.toArray(AST.getSurrogateAnnotation(ast)))
  const filtered = fields.filter(isFilter).map(ruleOf).flatMap((rule) => "name" in rule ? rule.name : [])
  const defaults = [...allPartsOf(...measured)].flatMap(defaultsOf)
  return { classNotes: { filtered: [...new Set(filtered)].sort(), defaults: [...new Set(defaults)].sort() } }
}

/** Returns `undefined` for a value that has parts. */
const hashOf = (value: unknown): number | undefined => {
  if (value === undefined) return 0
  if (value instanceof Date) return weightOf(value.getTime())
  if (value instanceof Uint8Array) return weightOf(Buffer.from(value).toString("latin1"))
  return typeof value === "object" && value !== null ? undefined : weightOf(value)
}

const untyped: ReadonlyArray<AST.AST["_tag"]> = ["UnknownKeyword", "AnyKeyword", "ObjectKeyword"]

/** Returns the walk of a `ValueCensus` through a part of a Schema. `makeWalk` returns the one through its own parts. */
export const countingValues = (ast: AST.AST, makeWalk: () => Conform): Conform => {
  const isMeasured = isClass(ast._tag === "Transformation" ? ast.to : ast) && hasFilterIn(ast)
  const hasClass = hasFilterIn(...classesIn(ast))
  let parts: Conform | undefined
  return (value, before, walk) => {
    const census = walk.census as ValueCensus // see `valueChangeOf`
    const { isInside } = census
    if (!isInside && !hasClass) return value
    const hash = isInside ? hashOf(value) : undefined
    census.isInside ||= isMeasured
    if (hash !== undefined) census.addHash(hash)
    else if (untyped.includes(ast._tag)) census.addEncoded(anything, value)
    else (parts ??= makeWalk())(value, before, walk)
    census.isInside = isInside
    return value
  }
}

/** True if no compatible edit of a Schema changes its bytes, so that a census may count those. */
export const hasFixedLayout = (ast: AST.AST): boolean =>
  [...allPartsOf(ast)].every(({ _tag }) => _tag !== "TypeLiteral" && _tag !== "Union")
