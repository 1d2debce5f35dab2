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
import { Buffer } from "node:buffer"
import { bytesOf } from "../bytes.js"
import { type ClassNotes, isOwnFilter } from "../description/ownFilters.js"
import { nameOf, ruleOf } from "../description/shape.js"
import { anything } from "../schema/leafCodec.js"
import * as Tree from "../tree/SchemaTree.js"
import type { Codec } from "../types.js"
import { classesIn, isClass } from "./classKeys.js"
import { allPartsOf, schemasOf, weightOf } from "./keyLosses.js"
import { type Conform, KeyCensus, nothing, type Walk } from "./Walk.js"

/** The sums of the elements that have moved within the lists of one place. */
interface Moved {
  readonly objects: WeakMap<object, number>
  /** Those of the last move only, so that the table stays as small as the list. */
  simple: ReadonlyMap<unknown, number>
}

/** By the walk of an element, and by the place. */
const movedSums = new WeakMap<Conform, Map<number, Moved>>()

/** The indexes at which a list has another element than the other one. */
const changedIn = (list: ReadonlyArray<unknown>, other: ReadonlyArray<unknown>): ReadonlyArray<number> => {
  const changed: Array<number> = []
  for (let i = 0; i < list.length; i++) if (i >= other.length || !Object.is(list[i], other[i])) changed.push(i)
  return changed
}

const scrambled = (hash: number): number => {
  const product = Math.imul(hash ^ hash >>> 16, 0x85ebca6b)
  return Math.imul(product ^ product >>> 13, 0xc2b2ae35) >>> 1
}

export class ValueCensus extends KeyCensus {
  /** The sum, modulo 2 ** 32. */
  values = 0
  /** True within a class that contains a filter of the application. */
  isInside = false
  private depth = 0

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

  /** Returns what stands for the key of a map or the element of a set in a path. A key counts outside of classes too. */
  labelOf(conform: Conform, key: unknown, isKey: boolean, walk: Walk): unknown {
    if (!Predicate.isObjectKeyword(key)) return key
    const { isInside } = this
    this.isInside ||= isKey
    const label = this.sumOf(conform, key, nothing, walk)
    this.isInside = isInside
    return label
  }

  /** An element that replaces another one is compared with that. One that has only moved is not visited again. */
  list(item: Conform, list: ReadonlyArray<unknown>, earlier: ReadonlyArray<unknown>, walk: Walk): void {
    const changed = changedIn(list, earlier)
    const [come, gone] = [
      new Set(changed.map((i) => list[i])),
      new Set(changedIn(earlier, list).map((i) => earlier[i]))
    ]
    const [moved, simple] = [this.movedBy(item), new Map<unknown, number>()]
    for (const i of changed) {
      const [one, before] = [list[i], i < earlier.length ? earlier[i] : nothing]
      if (!gone.has(one) && !come.has(before)) {
        this.part(i, item, one, before, walk)
        continue
      }
      const known = Predicate.isObjectKeyword(one) ? moved.objects.get(one) : moved.simple.get(one)
      const sum = known ?? this.sumOf(item, one, nothing, walk)
      if (Predicate.isObjectKeyword(one)) moved.objects.set(one, sum)
      else simple.set(one, sum)
      this.addAt(i, one, sum)
    }
    if (simple.size > 0) moved.simple = simple
  }

  private movedBy(item: Conform): Moved {
    const [places, place] = [movedSums.get(item) ?? new Map<number, Moved>(), 2 * this.depth + Number(this.isInside)]
    const moved = places.get(place) ?? { objects: new WeakMap(), simple: new Map() }
    movedSums.set(item, places.set(place, moved))
    return moved
  }

  private sumOf(conform: Conform, value: unknown, before: unknown, walk: Walk): number {
    const outer = this.values
    this.values = 0
    this.depth++
    conform(value, before, walk)
    this.depth--
    const sum = this.values
    this.values = outer
    return sum
  }

  /** The key counts even if its value is empty. An optional field may be absent at one replica and `undefined` at another. */
  private addAt(key: unknown, value: unknown, sum: number): void {
    const hash = typeof key === "number" && key === (key | 0) ? key : weightOf(key)
    const factor = 2 * scrambled(scrambled(hash + 1) + this.depth) + 1 // the depth tells `a.b` from `b.a`
    this.addHash(Math.imul(factor, sum + Number(this.isInside && value !== undefined)))
  }
}

const isFilter = (ast: Tree.Node): ast is Tree.Refinement => ast._tag === "Refinement" && isOwnFilter(ruleOf(ast))

const hasFilterIn = (...roots: ReadonlyArray<Tree.Node>): boolean => [...allPartsOf(...roots)].some(isFilter)

/** True if a class in the values of a codec contains a filter of the application. */
export const hasFilteredClass = <A>(codec: Codec<A>): boolean => hasFilterIn(...classesIn(...schemasOf(codec)))

const isStruct = (ast: Tree.Node): boolean =>
  ast._tag === "Refinement" ? isStruct(ast.from) : (ast._tag === "Transformation" ? ast.to : ast)._tag === "TypeLiteral"

/** The fields that may be missing in the encoding of a struct, and never in its value. */
const defaultsOf = (ast: Tree.Node): ReadonlyArray<string> => {
  if (ast._tag !== "Transformation" || ast.transformation._tag !== "TypeLiteralTransformation") return []
  const isOptional = (side: Tree.Node, key: PropertyKey) =>
    side._tag === "TypeLiteral" && side.propertySignatures.some(({ isOptional, name }) => isOptional && name === key)
  return ast.transformation.propertySignatureTransformations
    .flatMap(({ from, to }) => isOptional(ast.from, from) && !isOptional(ast.to, to) ? String(from) : [])
}

/** Returns what a machine adds to the description of a codec. It is no part of the fingerprint. */
export const classNotesOf = <A>(codec: Codec<A>): { readonly classNotes?: ClassNotes } => {
  const parts = [...allPartsOf(...schemasOf(codec))]
  const measured = parts.filter((ast) => isClass(ast) && hasFilterIn(ast))
  if (measured.length === 0 && !parts.some((ast) => isFilter(ast) && isStruct(ast))) return {}
  const fields = measured.flatMap((ast) => Option.toArray(Tree.getSurrogateAnnotation(ast)))
  const filtered = fields.filter(isFilter).map(ruleOf).flatMap((rule) => "name" in rule ? rule.name : [])
  const defaults = [...allPartsOf(...measured)].flatMap(defaultsOf)
  const sorted = (names: ReadonlyArray<string>) => [...new Set(names)].sort()
  return {
    classNotes: { measured: sorted(measured.map(nameOf)), filtered: sorted(filtered), defaults: sorted(defaults) }
  }
}

/** Returns `undefined` for a value that has parts. */
const hashOf = (value: unknown): number | undefined => {
  if (value === undefined) return 0
  if (value instanceof Date) return weightOf(value.getTime())
  if (value instanceof Uint8Array) return weightOf(Buffer.from(value).toString("latin1"))
  return typeof value === "object" && value !== null ? undefined : weightOf(value)
}

/** The walk of a `ValueCensus` for a codec that was written by hand. Its objects may have caches, so only simple values count. */
export const countingSimple: Conform = (value, _, walk) => {
  if (walk.census instanceof ValueCensus) walk.census.addHash(hashOf(value) ?? 0)
  return value
}

const untyped: ReadonlyArray<Tree.Node["_tag"]> = ["UnknownKeyword", "AnyKeyword", "ObjectKeyword"]

/** Returns the walk of a `ValueCensus` through a part of a Schema. `makeWalk` returns the one through its own parts. */
export const countingValues = (ast: Tree.Node, makeWalk: () => Conform): Conform => {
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
export const hasFixedLayout = (ast: Tree.Node): boolean =>
  [...allPartsOf(ast)].every(({ _tag }) => _tag !== "TypeLiteral" && _tag !== "Union")
