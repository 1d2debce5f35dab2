/**
 * The filters on the keys of a record. A description has all of a pattern or a length, but only the name of any other filter. The
 * code of such an opaque filter may differ between releases, so a stored record keeps the keys that it refuses.
 *
 * @internal
 */
import * as Option from "effect/Option"
import { isOwnFilter } from "../description/ownFilters.js"
import { type Rule, ruleOf } from "../description/shape.js"
import * as Tree from "../tree/SchemaTree.js"
import { rewriting } from "./variants.js"

/** The test of a filter, as far as its description gives it. That of a pattern lacks its flags. */
export const keyTestOf = (rule: Rule): ((key: string) => boolean) | undefined => {
  if ("limits" in rule) {
    const { maxLength = Infinity, minLength = 0 } = rule.limits
    return ({ length }) => minLength <= length && length <= maxLength
  }
  const source = "name" in rule ? patternIn(rule.name) : undefined
  const patterns = ["", "ims", "imsu"].flatMap((flags) =>
    source === undefined ? [] : Option.toArray(Option.liftThrowable(() => new RegExp(source, flags))())
  )
  return patterns.length === 0 ? undefined : (key) => patterns.some((pattern) => pattern.test(key))
}

/** The pattern in the name of a filter, or that of a template of texts and strings, such as `user-${string}`. */
const patternIn = (name: string): string | undefined => {
  const template = /^`([^`]*)`$/.exec(name)?.[1]
  if (template === undefined) return / \/(.*)\/$/s.exec(name)?.[1]
  const texts = template.split(/\$\{[^}]*\}/).map((text) => text.replace(/[^\w]/g, "\\$&"))
  return `^${texts.join("[^]*")}$`
}

/** Returns the Schema of the keys that a stored record keeps. The record must have one index signature. */
export const storedKeysOf = ({ indexSignatures, propertySignatures }: Tree.TypeLiteral): Tree.Node => {
  // the parser would otherwise take a named field for an entry too
  const isField = (key: unknown) => propertySignatures.some(({ name }) => name === key)
  const relaxed = (ast: Tree.Node): Tree.Node => {
    if (ast._tag !== "Refinement") return ast
    const isOpaque = keyTestOf(ruleOf(ast)) === undefined
    return new Tree.Refinement(
      relaxed(ast.from),
      (key) => isOpaque && !isField(key) ? Option.none() : ast.filter(key),
      ast.annotations
    )
  }
  return relaxed(indexSignatures[0]!.parameter)
}

/** The Schema whose records keep those keys. Among several index signatures, the filters choose the type of a value, and stay. */
export const keepingKeys = rewriting((ast) => {
  if (ast._tag !== "TypeLiteral" || ast.indexSignatures.length !== 1) return ast
  const { type } = ast.indexSignatures[0]!
  const signature = new Tree.IndexSignature(storedKeysOf(ast), type)
  return new Tree.TypeLiteral(ast.propertySignatures, [signature], ast.annotations)
})

export interface OwnFilter {
  readonly name: string
  readonly ast: Tree.Refinement
}

/** The application's filters on a key. */
export const ownFiltersOf = (key: Tree.Node): ReadonlyArray<OwnFilter> => {
  if (key._tag !== "Refinement") return []
  const rule = ruleOf(key)
  return [..."name" in rule && isOwnFilter(rule) ? [{ name: rule.name, ast: key }] : [], ...ownFiltersOf(key.from)]
}

/** A filter that throws refuses the key. */
export const refuses = ({ ast }: OwnFilter, key: unknown): boolean =>
  !Option.exists(Option.liftThrowable(() => ast.filter(key))(), Option.isNone)

export const isFiltered = (key: Tree.Node): boolean => ownFiltersOf(key).length > 0

/** True for a struct or a record that has a filter of the application on its keys. */
export const filtersKeys = (ast: Tree.Node): boolean =>
  ast._tag === "TypeLiteral" && ast.indexSignatures.some(({ parameter }) => isFiltered(parameter))

/** True for a struct with several index signatures, among which a filter of the application chooses. */
export const choosesByFilter = (ast: Tree.Node): ast is Tree.TypeLiteral =>
  ast._tag === "TypeLiteral" && ast.indexSignatures.length > 1 && filtersKeys(ast)
