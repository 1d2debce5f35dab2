/**
 * The filters on the keys of a record. A description has all of a pattern or a length, but only the name of any other filter. The
 * code of such an opaque filter may differ between releases, so a stored record keeps the keys that it refuses.
 *
 * @internal
 */
import * as Either from "effect/Either"
import * as Option from "effect/Option"
import * as Predicate from "effect/Predicate"
import * as AST from "effect/SchemaAST"
import * as Schemas from "../../edition/Schemas.js"
import { Writer } from "../bytes.js"
import { isOwnFilter } from "../description/ownFilters.js"
import { type Rule, ruleOf } from "../description/shape.js"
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
export const storedKeysOf = ({ indexSignatures, propertySignatures }: AST.TypeLiteral): AST.AST => {
  // the parser of Effect would otherwise take a named field for an entry too
  const isField = (key: unknown) => propertySignatures.some(({ name }) => name === key)
  const relaxed = (ast: AST.AST): AST.AST => {
    if (ast._tag !== "Refinement") return ast
    const isOpaque = keyTestOf(ruleOf(ast)) === undefined
    return new AST.Refinement(
      relaxed(ast.from),
      (key, options, self) => isOpaque && !isField(key) ? Option.none() : ast.filter(key, options, self),
      ast.annotations
    )
  }
  return relaxed(indexSignatures[0]!.parameter)
}

/** The Schema whose records keep those keys. Among several index signatures, the filters choose the type of a value, and stay. */
export const keepingKeys = rewriting((ast) => {
  if (ast._tag !== "TypeLiteral" || ast.indexSignatures.length !== 1) return ast
  const { isReadonly, type } = ast.indexSignatures[0]!
  const signature = new AST.IndexSignature(storedKeysOf(ast), type, isReadonly)
  return new AST.TypeLiteral(ast.propertySignatures, [signature], ast.annotations)
})

const isFiltered = (key: AST.AST): boolean =>
  key._tag === "Refinement" && (isOwnFilter(ruleOf(key)) || isFiltered(key.from))

/** True for a struct or a record that has a filter of the application on its keys. */
export const filtersKeys = (ast: AST.AST): boolean =>
  ast._tag === "TypeLiteral" && ast.indexSignatures.some(({ parameter }) => isFiltered(parameter))

/** True for a struct with several index signatures, among which a filter of the application chooses. */
export const choosesByFilter = (ast: AST.AST): ast is AST.TypeLiteral =>
  ast._tag === "TypeLiteral" && ast.indexSignatures.length > 1 && filtersKeys(ast)

const isPlain = (value: unknown): value is Readonly<Record<string, unknown>> =>
  Array.isArray(value) || (Predicate.isRecord(value) && Object.getPrototypeOf(value) === Object.prototype)

/** True if `whole` has all keys of `part`, at any depth. */
const hasKeysOf = (whole: unknown, part: unknown): boolean =>
  !isPlain(part) || !isPlain(whole) ||
  Object.keys(part).every((key) => Object.hasOwn(whole, key) && hasKeysOf(whole[key], part[key]))

/**
 * The Schema that refuses to decode a key which none of several index signatures accepts, or only one that drops a part of its
 * value. A filter has accepted that key when it was stored, and the parser would skip it. It cannot be kept, because its value
 * has no type.
 */
export const refusingLostKeys = rewriting((ast) => {
  if (!choosesByFilter(ast)) return ast
  const decoder = (struct: AST.AST): Schemas.Parse => {
    const [decode, encode] = [Schemas.decoderOf(struct), Schemas.encoderOf(struct)]
    const refuse = Schemas.decoderOf(new AST.Literal(null))
    const isWhole = (decoded: unknown, stored: unknown) =>
      hasKeysOf(Either.getOrElse(encode(decoded), () => decoded), stored)
    return (stored, options) =>
      Either.flatMap(
        decode(stored, options),
        (decoded) => isWhole(decoded, stored) ? Either.right(decoded) : refuse(stored)
      )
  }
  return new AST.Declaration([ast], decoder, Schemas.encoderOf)
})

/** No codec can keep a key that a filter refuses among several index signatures. It notes in this writer that it skips one. */
export class SkipWatcher extends Writer {
  hasSkipped = false
}

const roundTripOf = (ast: AST.AST): (value: unknown) => unknown => {
  const [encode, decode] = [Schemas.encoderOf(ast), Schemas.decoderOf(ast)]
  return (value) => Either.getOrUndefined(Either.flatMap(encode(value), (encoded) => decode(encoded)))
}

/** Returns a function that tells whether such a refusal costs a struct a key, or a field that the refusing signature would keep. */
const skipsOf = (struct: AST.TypeLiteral): (value: Readonly<Record<string, unknown>>) => boolean => {
  const leftOf = roundTripOf(struct)
  const signatures = struct.indexSignatures.filter(({ parameter }) => isFiltered(parameter))
    .map(({ parameter, type }) => ({ isKey: Schemas.guardOf(parameter), keptOf: roundTripOf(type) }))
  return (value) => {
    const left = leftOf(value)
    return isPlain(left) &&
      Object.keys(value).some((key) =>
        !Object.hasOwn(left, key) || (!hasKeysOf(left[key], value[key]) &&
          signatures.some(({ isKey, keptOf }) => !isKey(key) && !hasKeysOf(left[key], keptOf(value[key]))))
      )
  }
}

/** Returns a function that tells whether that happens anywhere in a value. */
export const skipsIn = (root: AST.AST): (value: unknown) => boolean => {
  let [hasSkipped, maySkip] = [false, false]
  const watching = rewriting((ast) => {
    maySkip ||= ast._tag === "Suspend" || choosesByFilter(ast) // the parts of a suspended Schema are not known yet
    if (!choosesByFilter(ast)) return ast
    const skips = skipsOf(ast)
    return new AST.Declaration([ast], Schemas.decoderOf, (struct) => {
      const encode = Schemas.encoderOf(struct)
      return (value, options) => {
        hasSkipped ||= Predicate.isRecord(value) && skips(value)
        return encode(value, options)
      }
    })
  })(keepingKeys(root))
  if (!maySkip) return () => false
  const encode = Schemas.encoderOf(watching)
  return (value) => {
    hasSkipped = false
    Either.try(() => encode(value))
    return hasSkipped
  }
}
