/**
 * The shapes of all codecs: of those from a Schema, of combinators, which have the shapes of their parts, and of those
 * that were written by hand.
 */
import type * as AST from "effect/SchemaAST"
import { combinations, compositions, derivations, originalOf } from "../derivations.js"
import { AnnotationId } from "../schema/declaredCodec.js"
import { type Defaults, defaultsOf, noDefaults } from "../schema/defaults.js"
import type { Codec } from "../types.js"
import { detailed } from "./detail.js"
import { type Described, unnamed } from "./shape.js"

/** What the bytes of a codec or of a stored description mean. */
export interface Side {
  /** The layout, as every release describes it. */
  readonly plain: Described
  /** The layout with the details of `detail.ts`. */
  readonly node: Described
  readonly defaults: Defaults
}

/** Whether a codec or one of its parts was derived from a Schema, or has a `format`. */
export const isDescribed = <A>(codec: Codec<A>): boolean => codec.format !== undefined || hasParts(codec)

const hasParts = <A>(codec: Codec<A>): boolean =>
  derivations.has(originalOf(codec)) || (compositions.get(originalOf(codec))?.parts.some(isDescribed) ?? false)

const sides = new WeakMap<object, Side>()

export const sideOf = <A>(codec: Codec<A>): Side => {
  const side = sides.get(codec) ?? derive(codec)
  sides.set(codec, side)
  return side
}

const derive = <A>(codec: Codec<A>): Side => {
  const own: Omit<Described, "shape"> = {
    // a Described has lost its type: only values of this codec arrive
    encode: (value, writer) => codec.encode(value as A, writer),
    decode: (reader) => codec.decode(reader)
  }
  const inside = hasParts(codec) ? fromParts(originalOf(codec), own) : undefined
  if (inside !== undefined && codec.format === undefined) return inside
  const shape = { kind: "codec", format: codec.format ?? unnamed } as const
  const plain = { ...own, shape }
  return inside === undefined
    ? { plain, node: plain, defaults: noDefaults }
    : { plain, node: { ...own, shape: { ...shape, of: inside.node } }, defaults: inside.defaults }
}

const fromParts = (codec: object, own: Omit<Described, "shape">): Side => {
  const derivation = derivations.get(codec)
  if (derivation !== undefined) return ofSchema(derivation.node, derivation.ast)
  const composition = compositions.get(codec)! // the codec has parts
  const { kind } = composition
  const parts = composition.parts.map(sideOf)
  const split = combinations.get((codec as Codec<unknown>).encode)?.split // only codecs have compositions
  const composed = (of: ReadonlyArray<Described>): Described => ({ ...own, shape: { kind, of, split } })
  // without pages of its own, the part and its cache have the same bytes everywhere
  return kind === "cached" && composition.parts[0]!.paged === undefined ? parts[0]! : {
    plain: composed(parts.map(({ plain }) => plain)),
    node: composed(parts.map(({ node }) => node)),
    defaults: defaultsIn(parts)
  }
}

const ofSchema = (plain: Described, ast: AST.AST): Side => {
  const parts: Array<Pick<Side, "defaults">> = [{ defaults: defaultsOf(ast) }]
  const node = detailed(plain, ast, ({ annotations }) => {
    const codec = annotations[AnnotationId] as Codec<unknown> | undefined // the annotation exists for this
    if (codec === undefined || !hasParts(codec)) return undefined
    parts.push(sideOf(codec))
    return sideOf(codec).node
  })
  return { plain, node, defaults: defaultsIn(parts) }
}

const defaultsIn = (parts: ReadonlyArray<Pick<Side, "defaults">>): Defaults => (source) =>
  parts.map(({ defaults }) => defaults(source)).find((found) => found !== undefined)
