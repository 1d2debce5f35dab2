/**
 * Measures how a command has changed the keys of the filtered records within classes. The constructor of a `Schema.Class` runs the
 * filter itself, and silently drops a key that it refuses. No check of the result can see that, so replicas compare this measure.
 *
 * Replicas share different objects between the parts of their states, and must still get the same number. So the measure is a sum
 * over the new state minus that over the old one. Whatever both share would cancel out, and need not be visited.
 *
 * A stored key that a narrower filter refuses must stay in its place, with its value. A weaker rule, such as that the number of those
 * keys must not fall, would let a copy of one instance hide what the constructor of another has dropped.
 *
 * @internal
 */
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import { Buffer } from "node:buffer"
import { bytesOf } from "../bytes.js"
import { ownFiltersOf } from "../schema/recordKeys.js"
import * as Tree from "../tree/SchemaTree.js"
import type { Codec } from "../types.js"
import { allPartsOf, answersOf, hasKeyFilterIn, schemasOf, weightOf } from "./keyLosses.js"
import { type Conform, nothing } from "./Walk.js"

export const isClass = (ast: Tree.Node): boolean =>
  ast._tag === "Declaration" && Option.isSome(Tree.getSurrogateAnnotation(ast))

export const classesIn = (...roots: ReadonlyArray<Tree.Node>): ReadonlyArray<Tree.Node> =>
  [...allPartsOf(...roots)].filter(isClass)

const hasClassFilterIn = (...roots: ReadonlyArray<Tree.Node>): boolean => hasKeyFilterIn(...classesIn(...roots))

const known = new WeakMap<object, boolean>()

/** True if a class in the values of a codec has a record with a filter of the application on its keys. */
export const hasClassFilter = <A>(codec: Codec<A>): boolean => {
  if (!known.has(codec)) known.set(codec, hasClassFilterIn(...schemasOf(codec)))
  return known.get(codec) === true
}

const ranks = new WeakMap<object, ReadonlyMap<unknown, number>>()

/**
 * Numbers the different functions of the filters within classes that have one name, in the order of the Schema. Two releases could otherwise keep a
 * key in different records and get the same sum.
 */
export const filterRanksOf = <A>(codec: Codec<A>): ReadonlyMap<unknown, number> => {
  const known = ranks.get(codec)
  if (known !== undefined) return known
  const [found, counts] = [new Map<unknown, number>(), new Map<string, number>()]
  const keys = [...allPartsOf(...classesIn(...schemasOf(codec)))].flatMap((ast) =>
    ast._tag === "TypeLiteral" ? ast.indexSignatures : []
  )
  for (const { ast: { filter }, name } of keys.flatMap(({ parameter }) => ownFiltersOf(parameter))) {
    if (found.has(filter)) continue
    const rank = counts.get(name) ?? 0
    found.set(filter, rank)
    counts.set(name, rank + 1)
  }
  ranks.set(codec, found)
  return found
}

type Equality = (one: unknown, other: unknown) => boolean

/** Compares values by their encodings, because replicas share different objects, and an object may have private fields. */
export const equalityOf = (makeCodec: () => Pick<Codec<unknown>, "encode">): Equality => {
  let codec: ReturnType<typeof makeCodec> | undefined
  const encoded = (value: unknown) => bytesOf((writer) => (codec ??= makeCodec()).encode(value, writer))
  return (one, other) =>
    Result.getOrElse(Result.try(() => Buffer.compare(encoded(one), encoded(other)) === 0), () => false)
}

/**
 * Counts the keys of a value whose parts only the parser knows. The parser also asks filters about valid keys, while it
 * tries the members of a union. So a refusal counts only if `hasRefusedKey` says that the filters would remove something.
 */
export const countingKeys = (
  ast: Tree.Node,
  hasRefusedKey: (value: unknown) => boolean,
  isEqual: Equality
): Conform => {
  const [isFiltered, hasClass] = [hasKeyFilterIn(ast), hasClassFilterIn(ast)]
  const answersIn = isFiltered ? answersOf(ast) : undefined
  return (value, before, { census }) => {
    if (answersIn === undefined || census === undefined || (census.classes === 0 && !hasClass)) return value
    const [answers, earlier] = [
      answersIn(value),
      before === nothing || census.isPositional ? undefined : answersIn(before)
    ]
    const refused: Array<number> = []
    for (const [question, { accepting, isKept, refusing }] of answers) {
      const known = earlier?.get(question)
      for (const filter of new Set([...accepting, ...refusing])) {
        if (!(known?.accepting.has(filter) || known?.refusing.has(filter))) census.add(weightOf(question), filter)
      }
      if (isKept) refused.push(weightOf(question))
    }
    if (refused.length === 0 || (census.isPositional && before !== nothing && isEqual(value, before))) return value
    if (hasRefusedKey(value)) { for (const id of refused) census.refused.push(id) }
    return value
  }
}
