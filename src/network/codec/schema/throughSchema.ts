/** Values that are written as their Schema encodes them. */
import * as Result from "effect/Result"
import { CodecError } from "../bytes.js"
import * as Schemas from "../tree/Schemas.js"
import type * as Tree from "../tree/SchemaTree.js"
import * as declared from "./declaredCodec.js"
import { schemaOf } from "./effectTypes.js"
import { notA, withoutHint } from "./hints.js"
import { anything } from "./leafCodec.js"
import { type Compile, type Node, placeOf } from "./node.js"
import { keepingKeys } from "./recordKeys.js"
import { encodedSide, encodingOf } from "./sides.js"
import { refusingLostKeys, skipsIn, SkipWatcher } from "./skippedKeys.js"
import { byLoss, unfiltered } from "./variants.js"

const [preserving, lossless] = [byLoss(true), byLoss(false)]

/** A stored record keeps the keys that a changed filter refuses, so it must not lose against a member that drops them. */
const losslessWithKeys = byLoss(false, keepingKeys)

/** A data type of Effect has no transformation around it if it is in a class or a container. */
export const compileEffectType = (ast: Tree.Declaration, go: Compile): Node | undefined => {
  const schema = schemaOf(ast)
  return schema && go(schema)
}

/** The slow and general way: the Schema's own encoding, written as plain data. */
export const throughSchema = (ast: Tree.Node, go: Compile): Node => {
  const exact = parsersOf(ast, go, false)
  let keeping: typeof exact | undefined
  const parsers = (isStored: boolean) => isStored && go.keepsKeys ? keeping ??= parsersOf(ast, go, true) : exact
  const side = ast._tag === "Transformation" ? encodedSide(ast.from) : ast
  const isStructural = side !== ast && (side._tag !== "Declaration" || isDescribed(side))
  const inner = isStructural ? go(side) : anything
  const by = isStructural && ast._tag === "Transformation" ? encodingOf(ast) : String(ast)
  const shape: Node["shape"] = { kind: "encoded", by, of: inner }
  let skips: ((value: unknown) => boolean) | undefined
  return {
    encode: (value, writer) => {
      if (writer instanceof SkipWatcher) writer.hasSkipped ||= (skips ??= skipsIn(losslessWithKeys(ast)))(value)
      const { encode, encodeAny } = parsers(go.isStored)
      const encoded = Result.orElse(encode(value), (issue) => go.isStored ? encodeAny(value) : Result.fail(issue))
      if (Result.isFailure(encoded)) {
        const issue = encoded.failure
        throw new CodecError({ reason: typeof issue === "string" ? issue : notA(ast), offset: -1 })
      }
      try {
        inner.encode(encoded.success, writer)
      } catch (error) {
        throw withoutHint(error)
      }
    },
    decode: (reader) => {
      let encoded: unknown
      try {
        encoded = inner.decode(reader)
      } catch (error) {
        throw withoutHint(error)
      }
      const { decode, decodeAny } = parsers(reader.breaches !== undefined)
      const decoded = decode(encoded)
      if (Result.isSuccess(decoded)) return decoded.success
      const issue = decoded.failure
      if (typeof issue === "string") return reader.fail(placeOf(shape, go) + issue)
      reader.breach(notA(ast))
      return Result.getOrElse(decodeAny(encoded), () => reader.fail(notA(ast)))
    },
    isEmpty: inner.isEmpty,
    shape
  }
}

const parsersOf = (ast: Tree.Node, go: Compile, keepsKeys: boolean) => {
  const encoder = (of: Tree.Node): Tree.Parse => Schemas.encoderOf(keepsKeys ? keepingKeys(of) : of)
  const decoder = (of: Tree.Node): Tree.Parse => Schemas.decoderOf(keepsKeys ? refusingLostKeys(keepingKeys(of)) : of)
  return {
    encode: withFilters(ast, encoder, go, keepsKeys),
    decode: withFilters(ast, decoder, go, keepsKeys),
    encodeAny: withoutFilters(ast, encoder),
    decodeAny: withoutFilters(ast, decoder)
  }
}

/** A stored value does not lose a field in order to satisfy a filter. */
const withFilters = (
  ast: Tree.Node,
  parserOf: (ast: Tree.Node) => Tree.Parse,
  go: Compile,
  keepsKeys: boolean
): Tree.Parse => {
  const stored = keepsKeys ? losslessWithKeys : lossless
  const parse = parserOf(preserving(ast))
  let parseStored: Tree.Parse | undefined
  return (value) => go.isStored ? (parseStored ??= parserOf(stored(ast)))(value) : parse(value)
}

/** The parser for a value that breaks a filter. A transformation may throw for such a value. */
const withoutFilters = (ast: Tree.Node, parserOf: (ast: Tree.Node) => Tree.Parse): Tree.Parse => {
  let parse: Tree.Parse | undefined
  return (value) =>
    Result.flatMap(Result.try(() => (parse ??= parserOf(preserving(unfiltered(ast))))(value)), (parsed) => parsed)
}

/** A declaration with a codec. The result of its encoding need not be plain data. */
const isDescribed = (ast: Tree.Declaration): boolean => declared.isKnown(ast) || schemaOf(ast) !== undefined
