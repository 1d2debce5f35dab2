/**
 * Lets a caller see and overrule what an application's own filters say about the keys of records. A replica needs that to repeat
 * the decisions of a release whose filter has other code.
 *
 * @internal
 */
import * as Option from "effect/Option"
import { isOwnFilter } from "../description/ownFilters.js"
import { ruleOf } from "../description/shape.js"
import { isOverlapping } from "../schema/overlaps.js"
import { filtersKeys } from "../schema/recordKeys.js"
import { rewriting } from "../schema/variants.js"
import * as Tree from "../tree/SchemaTree.js"
import type { Codec } from "../types.js"
import { allPartsOf, keyIdOf, schemasOf, weightOf } from "./keyLosses.js"

export interface KeyQuestion {
  /** A hash of the key and of the name of the filter, which is the same in all releases. */
  readonly id: number
  /** Runs the filter of this release. */
  readonly isAccepted: () => boolean
  /** False among several index signatures, where a key has no type unless its filter accepts it. */
  readonly isAlwaysStorable: boolean
}

/** Returns true to accept the key. */
export type Referee = (question: KeyQuestion) => boolean

/** The parser calls the filters, and passes no argument of ours to them. */
let referee: Referee | undefined

export const hasReferee = (): boolean => referee !== undefined

/** While `run` lasts, `conform` asks this referee instead of the filters. */
export const withReferee = <A>(chosen: Referee, run: () => A): A => {
  const outer = referee
  referee = chosen
  try {
    return run()
  } finally {
    referee = outer
  }
}

const refereedKey = (record: Tree.TypeLiteral, ast: Tree.Node): Tree.Node => {
  if (ast._tag !== "Refinement") return ast
  const [rule, from] = [ruleOf(ast), refereedKey(record, ast.from)]
  if (!("name" in rule && isOwnFilter(rule))) return new Tree.Refinement(from, ast.filter, ast.annotations)
  const isAlwaysStorable = record.indexSignatures.length === 1
  return new Tree.Refinement(from, (key) => {
    const own = () => ast.filter(key)
    // the parser would take an accepted field for an entry too
    if (referee === undefined || record.propertySignatures.some(({ name }) => name === key)) return own()
    const question = { id: keyIdOf(rule.name, key), isAccepted: () => Option.isNone(own()), isAlwaysStorable }
    return referee(question) ? Option.none() : Option.some(key)
  }, ast.annotations)
}

const copies = new WeakMap<Tree.Annotations, Tree.Annotations>()

/**
 * A class has its fields in an annotation. The others are copied too, because `unfolded` would take a suspended part for the
 * original if both had the same object.
 */
const refereedAnnotations = (ast: Tree.Node): Tree.Annotations => {
  const known = copies.get(ast.annotations)
  if (known !== undefined) return known
  const copy = { ...ast.annotations }
  const fields = Option.getOrUndefined(Tree.getSurrogateAnnotation(ast))
  for (const key of Reflect.ownKeys(copy)) {
    if (fields !== undefined && copy[key] === fields) copy[key] = refereed(fields)
  }
  copies.set(ast.annotations, copy)
  return copy
}

/** The Schema whose filters on keys ask the referee. */
export const refereed: (ast: Tree.Node) => Tree.Node = rewriting((ast) => {
  if (ast._tag !== "TypeLiteral" || !filtersKeys(ast)) return ast
  const signatures = ast.indexSignatures.map(({ parameter, type }) =>
    new Tree.IndexSignature(refereedKey(ast, parameter), type)
  )
  return new Tree.TypeLiteral(ast.propertySignatures, signatures, ast.annotations)
}, refereedAnnotations)

/**
 * A hash of the unions whose member such a filter can choose. If two releases differ there, an accepted key may be an entry of a
 * record in one of them and an excess field in the other, so equal verdicts would not give equal values.
 */
export const choicesOf = <A>(codecs: ReadonlyArray<Codec<A>>): number => {
  const unions = [...allPartsOf(...codecs.flatMap(schemasOf))]
    .filter((ast) => ast._tag === "Union" && isOverlapping(ast))
    .map((union) => [...allPartsOf(union)].filter((ast) => ast._tag === "TypeLiteral"))
    .filter((structs) => structs.some(filtersKeys))
    .map((structs) => structs.map((one) => one.propertySignatures.map(({ name }) => String(name)).toSorted()))
  return weightOf([...new Set(unions.map((fields) => JSON.stringify(fields)))].toSorted())
}

/** What `choicesOf` returns if there is no such union. */
export const noChoices = weightOf([])
