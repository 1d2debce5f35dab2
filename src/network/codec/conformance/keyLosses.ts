/**
 * The keys that an application's own filter removes from a value. In a plain record such a key is a `Misfit`. But the parser
 * skips it silently, and a union may choose a member without it. So the code of the filter shapes the value there.
 *
 * @internal
 */
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import { Writer } from "../bytes.js"
import { combinations, derivations, originalOf } from "../derivations.js"
import { isOwnFilter } from "../description/ownFilters.js"
import { nameOf, ruleOf } from "../description/shape.js"
import type { Values } from "../pages/mapEntries.js"
import { AnnotationId } from "../schema/declaredCodec.js"
import { partsOf } from "../schema/defaults.js"
import { choosesByFilter, filtersKeys } from "../schema/recordKeys.js"
import { SkipWatcher } from "../schema/skippedKeys.js"
import { byLoss, rewriting } from "../schema/variants.js"
import * as Schemas from "../tree/Schemas.js"
import * as Tree from "../tree/SchemaTree.js"
import type { Codec } from "../types.js"
import type { Conform } from "./Walk.js"

/** A recursive Schema may make new parts without end. */
const maxParts = 10_000

/** The Schemas of which a codec is made. */
export const schemasOf = <A>(codec: Codec<A> & { readonly values?: Values<unknown> }): ReadonlyArray<Tree.Node> => {
  const ast = derivations.get(originalOf(codec))?.ast
  if (ast !== undefined) return [ast]
  const parts = codec.values?.codec === undefined ? combinations.get(codec.encode)?.codecs : [codec.values.codec]
  return parts?.flatMap(schemasOf) ?? []
}

/** These Schemas and all their parts, also those that a transformation hides. */
export const allPartsOf = (...roots: ReadonlyArray<Tree.Node>): ReadonlySet<Tree.Node> => {
  const parts = new Set(roots)
  for (const ast of parts) {
    if (parts.size > maxParts) break
    const codec = ast.annotations[AnnotationId] as Codec<unknown> | undefined // the annotation exists for this
    for (const part of codec === undefined ? [] : schemasOf(codec)) parts.add(part)
    for (const part of ast._tag === "Transformation" ? [ast.from, ast.to] : partsOf(ast)) parts.add(part)
  }
  return parts
}

export const hasKeyFilterIn = (...roots: ReadonlyArray<Tree.Node>): boolean =>
  [...allPartsOf(...roots)].some(filtersKeys)

/** True if a record in the values of a codec has a filter on its keys whose code cannot be compared. */
export const hasKeyFilter = <A>(codec: Codec<A>): boolean => hasKeyFilterIn(...schemasOf(codec))

/** True if such a filter may remove a key although the walk keeps keys, because it chooses among index signatures. */
export const maySkipKeys = <A>(codec: Codec<A>): boolean => [...allPartsOf(...schemasOf(codec))].some(choosesByFilter)

/** A positive hash. It is not linear, so that the sums of different keys differ. */
export const weightOf = (key: unknown): number => {
  const text = String(key)
  let hash = 1
  for (let i = 0; i < text.length; i++) {
    const letter = text.codePointAt(i)!
    if (letter > 0xffff) i++
    const product = Math.imul(hash ^ letter, 0x9e3779b1)
    hash = Math.imul(product ^ product >>> 15, 0x85ebca6b) ^ product >>> 13
  }
  return (hash >>> 4) + 1
}

/** The same in all releases. */
export const keyIdOf = (filter: string, key: unknown): number => weightOf(`${filter} ${key}`)

/** What the filters of one name have said about one key. */
interface Answers {
  readonly refusing: Set<unknown>
  readonly accepting: Set<unknown>
  /** True if one of the application has refused it in a record that can keep it, because that has one index signature. */
  isKept: boolean
}

/** Returns a function that tells what the filters of this Schema say about the keys of a value, by the name of filter and key. */
export const answersOf = (root: Tree.Node): (value: unknown) => ReadonlyMap<string, Answers> => {
  let answers = new Map<string, Answers>()
  const watched = (key: Tree.Node, keepsKeys: boolean): Tree.Node => {
    if (key._tag !== "Refinement") return key
    const rule = ruleOf(key)
    const name = "name" in rule ? rule.name : nameOf(key)
    return new Tree.Refinement(watched(key.from, keepsKeys), (one) => {
      const [issue, question] = [key.filter(one), `${name} ${one}`]
      const given = answers.get(question) ?? { refusing: new Set(), accepting: new Set(), isKept: false }
      answers.set(question, given)
      ;(Option.isSome(issue) ? given.refusing : given.accepting).add(key.filter)
      given.isKept ||= Option.isSome(issue) && keepsKeys && isOwnFilter(rule)
      return issue
    }, key.annotations)
  }
  const encode = Schemas.encoderOf(
    byLoss(true)(
      rewriting((ast) => {
        if (ast._tag !== "TypeLiteral" || !filtersKeys(ast)) return ast
        const signatures = ast.indexSignatures.map(({ parameter, type }) =>
          new Tree.IndexSignature(watched(parameter, ast.indexSignatures.length === 1), type)
        )
        return new Tree.TypeLiteral(ast.propertySignatures, signatures, ast.annotations)
      })(root)
    )
  )
  return (value) => {
    const found = answers
    Result.try(() => encode(value))
    answers = new Map()
    return found
  }
}

/** Adds up the weights of the refused keys. If filters of one name disagree, the number of those that refuse counts too. */
const weightOfRefusals = (answers: ReadonlyMap<string, Answers>): number => {
  let sum = 0
  for (const [question, { accepting, refusing: { size } }] of answers) {
    if (size > 0) sum += weightOf(question) * (accepting.size > 0 ? 1 + size : 1)
  }
  return sum
}

/**
 * Adds to `Walk.lost` the weights of the keys that a filter removes from a value. Replicas with compatible Schemas must agree, so
 * neither excess fields nor bytes count. `filteredBy` returns the Schema whose filters have removed something, if any has.
 */
export const countingLosses = (
  ast: Tree.Node,
  conform: Conform,
  filteredBy: (value: unknown, conformed: unknown) => Tree.Node | undefined
): Conform => {
  let isFiltered: boolean | undefined
  const counters = new Map<Tree.Node, ReturnType<typeof answersOf>>()
  return (value, before, walk) => {
    const conformed = conform(value, before, walk)
    const mayLose = !walk.keepsKeys && !Object.is(conformed, value) && (isFiltered ??= hasKeyFilterIn(ast))
    const culprit = mayLose ? filteredBy(value, conformed) : undefined
    if (culprit === undefined) return conformed
    if (!counters.has(culprit)) counters.set(culprit, answersOf(culprit))
    walk.lost += Math.max(1, weightOfRefusals(counters.get(culprit)!(value)))
    return conformed
  }
}

/** True if a codec that keeps all keys writes more for a value than for what is left of it, or must skip a key too. */
export const hasLostBytes = (keeping: Pick<Codec<unknown>, "encode">, value: unknown, left: unknown): boolean => {
  const [whole, rest] = [new SkipWatcher(), new Writer()]
  const encoded = Result.try(() => [keeping.encode(value, whole), keeping.encode(left, rest)])
  // a key that was skipped may have a value without an encoding
  return Result.isFailure(encoded) || whole.hasSkipped || whole.length > rest.length
}
