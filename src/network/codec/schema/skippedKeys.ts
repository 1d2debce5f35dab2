/**
 * The keys that a struct with several index signatures skips, because the filter that would give them a type refuses them.
 *
 * @internal
 */
import * as Predicate from "effect/Predicate"
import * as Result from "effect/Result"
import { Writer } from "../bytes.js"
import * as Schemas from "../tree/Schemas.js"
import * as Tree from "../tree/SchemaTree.js"
import { choosesByFilter, isFiltered, keepingKeys } from "./recordKeys.js"
import { rewriting } from "./variants.js"

const isContainer = (value: unknown): value is Readonly<Record<string, unknown>> =>
  Array.isArray(value) || (Predicate.isObject(value) && Object.getPrototypeOf(value) === Object.prototype)

/** True if `whole` has all keys of `part`, at any depth. */
const hasKeysOf = (whole: unknown, part: unknown): boolean =>
  !isContainer(part) || !isContainer(whole) ||
  Object.keys(part).every((key) => Object.hasOwn(whole, key) && hasKeysOf(whole[key], part[key]))

/**
 * The Schema that refuses to decode a key which none of several index signatures accepts, or only one that drops a part of its
 * value. A filter has accepted that key when it was stored, and the parser would skip it. It cannot be kept, because its value
 * has no type.
 */
export const refusingLostKeys = rewriting((ast) => {
  if (!choosesByFilter(ast)) return ast
  const decoder = (struct: Tree.Node): Schemas.Parse => {
    const [decode, encode] = [Schemas.decoderOf(struct), Schemas.encoderOf(struct)]
    const refuse = Schemas.decoderOf(new Tree.Literal(null))
    const isWhole = (decoded: unknown, stored: unknown) =>
      hasKeysOf(Result.getOrElse(encode(decoded), () => decoded), stored)
    return (stored) =>
      Result.flatMap(
        decode(stored),
        (decoded) => isWhole(decoded, stored) ? Result.succeed(decoded) : refuse(stored)
      )
  }
  return new Tree.Declaration([ast], decoder, Schemas.encoderOf)
})

/** No codec can keep a key that a filter refuses among several index signatures. It notes in this writer that it skips one. */
export class SkipWatcher extends Writer {
  hasSkipped = false
}

const roundTripOf = (ast: Tree.Node): (value: unknown) => unknown => {
  const [encode, decode] = [Schemas.encoderOf(ast), Schemas.decoderOf(ast)]
  return (value) => Result.getOrUndefined(Result.flatMap(encode(value), (encoded) => decode(encoded)))
}

/** Returns a function that tells whether such a refusal costs a struct a key, or a field that the refusing signature would keep. */
const skipsOf = (struct: Tree.TypeLiteral): (value: Readonly<Record<string, unknown>>) => boolean => {
  const leftOf = roundTripOf(struct)
  const signatures = struct.indexSignatures.filter(({ parameter }) => isFiltered(parameter))
    .map(({ parameter, type }) => ({ isKey: Schemas.guardOf(parameter), keptOf: roundTripOf(type) }))
  return (value) => {
    const left = leftOf(value)
    return isContainer(left) &&
      Object.keys(value).some((key) =>
        !Object.hasOwn(left, key) || (!hasKeysOf(left[key], value[key]) &&
          signatures.some(({ isKey, keptOf }) => !isKey(key) && !hasKeysOf(left[key], keptOf(value[key]))))
      )
  }
}

/** Returns a function that tells whether that happens anywhere in a value. */
export const skipsIn = (root: Tree.Node): (value: unknown) => boolean => {
  let [hasSkipped, maySkip] = [false, false]
  const watching = rewriting((ast) => {
    maySkip ||= ast._tag === "Suspend" || choosesByFilter(ast) // the parts of a suspended Schema are not known yet
    if (!choosesByFilter(ast)) return ast
    const skips = skipsOf(ast)
    return new Tree.Declaration([ast], Schemas.decoderOf, (struct) => {
      const encode = Schemas.encoderOf(struct)
      return (value) => {
        hasSkipped ||= Predicate.isObject(value) && skips(value)
        return encode(value)
      }
    })
  })(keepingKeys(root))
  if (!maySkip) return () => false
  const encode = Schemas.encoderOf(watching)
  return (value) => {
    hasSkipped = false
    Result.try(() => encode(value))
    return hasSkipped
  }
}
