/**
 * Conforms a value to its codec: gives it the form that it has after encoding and decoding, or finds the part that has
 * no encoding. The cost follows what has changed since an earlier version of the value.
 *
 * | value | outcome |
 * |---|---|
 * | another type, or nested too deeply | `Misfit`, with the path |
 * | breaks a filter | remains, and is listed in `Walk.breaches` or gets a warning |
 * | excess fields | `Misfit` if the walk refuses them. Otherwise they are dropped |
 * | a subclass, another order of fields | becomes what decoding gives |
 *
 * @internal
 */
import * as Predicate from "effect/Predicate"
import type { Node } from "../../../core/internal/trie.js"
import { PageLost, type PageReader } from "../../../core/Pages.js"
import { PersistentMap } from "../../../core/PersistentMap.js"
import { CodecError } from "../bytes.js"
import { type Combination, combinations, derivations, originalOf } from "../derivations.js"
import type { Values } from "../pages/mapEntries.js"
import { constructorOf } from "../schema/effectTypes.js"
import { stored } from "../schema/schemaCodec.js"
import type * as Tree from "../tree/SchemaTree.js"
import type { Codec } from "../types.js"
import { filterRanksOf, hasClassFilter } from "./classKeys.js"
import { countingSimple, countingValues, ValueCensus } from "./classValues.js"
import { persistentMap } from "./collections.js"
import { freeze } from "./freezing.js"
import { isOpaqueClass } from "./instances.js"
import { allPartsOf, hasKeyFilterIn, schemasOf } from "./keyLosses.js"
import { hasReferee, refereed } from "./keyReferee.js"
import { roundTrip, shortRoundTrip } from "./roundTrip.js"
import { censusOfSchema, conformerOfSchema, type OfCodec } from "./schemas.js"
import type { Conform, Warn } from "./Walk.js"
import { KeyCensus, Misfit, nothing, Walk } from "./Walk.js"

const unchecked: Conform = (value) => value

const trustedCodecs = new WeakSet<object>()

/** Declares that the values of a codec need no check, because only this package creates them. */
export const trusted = <A extends object>(codec: A): A => {
  trustedCodecs.add(codec)
  return codec
}

export const isTrusted = (codec: object): boolean => trustedCodecs.has(codec)

export const isChecked = <A>(codec: Codec<A>): boolean => conformerOf(codec) !== unchecked

/** Throws `Misfit`. `before` is an earlier version that conforms, or `nothing`. */
export const conform = <A>(codec: Codec<A>, value: A, before: A | typeof nothing, walk: Walk): A =>
  Object.is(value, before) ? value : (hasReferee() ? refereedOf : conformerOf)(codec)(value, before, walk) as A // a value of the same codec

/** Whether Schemas describe all of a value. That of a codec that was written by hand may have caches. */
export const isData = <A>(codec: Codec<A>): boolean =>
  derivations.has(originalOf(codec)) || "values" in codec ||
  combinations.get(codec.encode)?.codecs.every(isData) === true

/** Whether a Schema of the codec has parts that cannot be frozen: byte arrays, or instances of the user's own classes. */
export const hasMutableParts = <A>(codec: Codec<A>): boolean =>
  [...allPartsOf(...schemasOf(codec))].some((ast) =>
    isOpaqueClass(ast) || (ast._tag === "Declaration" && constructorOf(ast) === "Uint8Array")
  )

/** Freezes all of a state that is in memory, as `Walk.freezes` does with its changed parts. */
export const freezeState = <A>(codec: Codec<A>, state: A): void => {
  freezeBy(conformerOf(codec), state, "state")
  if (isData(codec)) freeze(state)
}

const freezeBy = (conformer: Conform, value: unknown, root: string): void => {
  const walk = new Walk(root, undefined, true).keepingKeys()
  walk.freezes = "given"
  try {
    conformer(value, nothing, walk)
  } catch (error) {
    if (error instanceof PageLost) throw error // any other is for the check of a command to report
  }
}

/** Once a walk has frozen a map, the values that are read from its pages later are frozen too. */
const mapOf = (values: Values<unknown>, member: Conform): Conform => {
  const conformer = persistentMap(member)
  const freezeValue = (value: unknown): void => {
    if (typeof value !== "object") return
    freezeBy(conformerOf(values.codec), value, "value")
    freeze(value)
  }
  return (value, before, walk) => {
    if (walk.freezes !== undefined) values.onRead = freezeValue
    return conformer(value, before, walk)
  }
}

/** Returns why a value has no encoding, with the path, or `undefined` if it has one as far as it can be checked. */
export const misfitIn = <A>(
  codec: Codec<A>,
  value: A,
  before: A | typeof nothing,
  keepsKeys = true
): string | undefined => {
  try {
    conform(codec, value, before, new Walk("state", undefined, before === nothing).keepingKeys(keepsKeys))
    return undefined
  } catch (error) {
    if (error instanceof Misfit) return error.message
    throw error
  }
}

/** Throws `Misfit` if a part of a state that no command checks cannot be read again. It takes time for all of them. */
export const assertUnchecked = <A>(codec: Codec<A>, state: A): void => {
  const combination = combinations.get(codec.encode)
  if (isTrusted(codec)) return
  if (combination !== undefined) {
    combination.split(state as never).forEach((part, i) => assertUnchecked(combination.codecs[i]!, part)) // its value
  } else if (isChecked(codec) && !derivations.has(originalOf(codec)) && !("values" in codec)) {
    roundTrip(codec as Codec<unknown>)(state, nothing, new Walk("state")) // a value of this codec
  }
}

/** Reports the parts of a value that break a filter. */
export const survey = <A>(codec: Codec<A>, value: A, warn: Warn, root = "state"): void =>
  surveyBy(conformerOf(codec), value, warn, root)

/** Where the values of a store's pages are reported. They are read long after the state that they belong to. */
export const pageWarnings = new WeakMap<PageReader, Warn>()

/** Reports the values in a part of a map that break a filter. */
export const surveyPage = <V>(node: Node<V>, { codec }: Values<V>, pages: PageReader): void => {
  const warn = pageWarnings.get(pages)
  if (warn !== undefined) surveyBy(persistentMap(conformerOf(codec)), PersistentMap.withRoot(node, 1), warn, "state")
}

const surveyBy = (conformer: Conform, value: unknown, warn: Warn, root: string): void => {
  try {
    conformer(value, nothing, new Walk(root, warn, true).keepingKeys())
  } catch (error) {
    if (!(error instanceof Misfit)) throw error
    warn(error.message, () => root)
  }
}

type ConformerOf = <A>(codec: Codec<A>) => Conform

/** Returns the conformers of codecs, which `ofSchema` makes for each of their Schemas. */
const conformersBy = (
  ofSchema: (ast: Tree.Node, ofCodec: OfCodec) => Conform,
  byHand = shortRoundTrip
): ConformerOf => {
  const conformers = new WeakMap<object, Conform>()
  const derive = (codec: Codec<unknown> & { readonly values?: Values<unknown> }): Conform => {
    if (isTrusted(codec)) return unchecked
    const derivation = derivations.get(originalOf(codec))
    if (derivation?.ast !== undefined) {
      stored(derivation.node) // the codec must encode whatever conforms
      return ofSchema(derivation.ast, of)
    }
    if (codec.values?.codec !== undefined) return mapOf(codec.values, of(codec.values.codec))
    const combination = combinations.get(codec.encode)
    if (combination !== undefined) return combined(combination, combination.codecs.map(of))
    const isLarge = codec.steps !== undefined || codec.paged !== undefined || codec.digest !== undefined
    return isLarge ? unchecked : byHand(codec)
  }
  const of: ConformerOf = (codec) => {
    const known = conformers.get(codec)
    if (known !== undefined) return known
    const made = derive(codec as Codec<unknown>) // it receives only the values of this codec
    conformers.set(codec, made)
    return made
  }
  return of
}

const conformerOf = conformersBy(conformerOfSchema)
const refereedOf = conformersBy((ast, ofCodec) => conformerOfSchema(refereed(ast), ofCodec))
const censusOf = conformersBy(censusOfSchema((ast, makeWalk) => hasKeyFilterIn(ast) ? makeWalk() : unchecked))
const valueCensusOf = conformersBy(censusOfSchema(countingValues))
const wholeCensusOf = conformersBy(censusOfSchema(countingValues), () => countingSimple)

/** What a command has done to the keys of the filtered records (`classKeys.ts`). */
export interface KeyChange {
  /** The hashes of the keys that the records within classes have gained, minus the lost ones. Undefined if there is no such record. */
  readonly sum: number | undefined
  /** True if a key that its filter refuses is no longer in its place, with its value. */
  readonly hasLostStoredKey: boolean
}

/** Returns `undefined` if one of the states has no encoding. */
export const keyChangeOf = <A>(codec: Codec<A>, after: A, before: A | typeof nothing): KeyChange | undefined => {
  const count = (value: unknown, other: unknown, isPositional = false): KeyCensus => {
    const walk = new Walk("state").keepingKeys()
    const census = walk.census = new KeyCensus(filterRanksOf(codec), isPositional)
    census.classes = Number(isPositional) // `make` of any Schema drops keys too, so all records count
    if (value !== nothing && !Object.is(value, other)) censusOf(codec)(value, other, walk)
    return census
  }
  try {
    const sum = hasClassFilter(codec) ? count(after, before).sum - count(before, after).sum : undefined
    return { sum, hasLostStoredKey: count(before, after, true).refused.length > 0 }
  } catch (error) {
    if (error instanceof Misfit) return undefined
    throw error
  }
}

/** What commands have done to the instances of classes with filters (`classValues.ts`). All states without an encoding give one number. */
export const valueChangeOf = <A>(
  codec: Codec<A>,
  after: A,
  before: A | typeof nothing,
  isWhole = false
): number => {
  const sum = (value: unknown, other: unknown): number => {
    if (value === nothing || Object.is(value, other)) return 0
    const walk = new Walk("state").keepingKeys()
    const census = walk.census = new ValueCensus()
    census.isInside = isWhole
    const count = (isWhole ? wholeCensusOf : valueCensusOf)(codec)
    count(value, other, walk)
    return census.values
  }
  try {
    return (sum(after, before) - sum(before, after)) | 0
  } catch (error) {
    if (error instanceof Misfit || error instanceof CodecError) return -1
    throw error
  }
}

/** The same for all parts of a value. */
export const wholeChangeOf = <A>(codec: Codec<A>, after: A, before: A | typeof nothing): number =>
  valueChangeOf(codec, after, before, true)

/** Whether a plain object has some fields of a value, and has changed none of them. */
const isSelection = (part: unknown, value: unknown): boolean =>
  Predicate.isObject(part) && Predicate.isObject(value) && Object.getPrototypeOf(part) === Object.prototype &&
  Object.keys(part).every((key) => Object.is(part[key], value[key]))

const combined = ({ codecs, join, split }: Combination, parts: ReadonlyArray<Conform>): Conform => {
  const areData = codecs.map(isData)
  const partsOf = (value: unknown): ReadonlyArray<unknown> | undefined => {
    try {
      return split(value as never) // a value of another type throws, or has parts that do not conform
    } catch {
      return undefined
    }
  }
  return (value, before, walk) => {
    const given = partsOf(value) ?? walk.expect("a value that `split` accepts", value)
    const earlier = before === nothing ? undefined : partsOf(before)
    let isSame = true
    const all = parts.map((part, i) => {
      const one = given[i]
      const known = earlier === undefined ? nothing : earlier[i]
      // `split` may give the whole value to a codec that writes some of its fields
      const { shared } = walk
      if (one === value) walk.shared = value
      const conformed = Object.is(one, known) ? one : part(one, known, walk)
      walk.shared = shared
      if (areData[i] && one !== value) walk.frozen(one, conformed)
      isSame &&= Object.is(conformed, one) || (one === value && isSelection(conformed, value))
      return conformed
    })
    // `join` may take time for the whole value, so it runs only if the value has changed its form
    if (isSame && !hasNewForm(value, before)) return value
    const joined = join(...all as never) // one for each codec, in their order
    for (const key of keysOf(value)) {
      if (!keysOf(joined).includes(key)) walk.excess(key, Reflect.get(Object(value), key))
    }
    return joined
  }
}

const keysOf = (value: unknown): ReadonlyArray<string> => Predicate.isObject(value) ? Object.keys(value) : []

/** Whether an object has another class than its earlier version, or a new field. */
const hasNewForm = (value: unknown, before: unknown): boolean => {
  if (!Predicate.isObject(value)) return false
  if (!Predicate.isObject(before) || Object.getPrototypeOf(value) !== Object.getPrototypeOf(before)) return true
  return Object.keys(value).some((key) => !Object.hasOwn(before, key))
}
