/**
 * The shapes of all codecs: of those from a Schema, of combinators, which have the shapes of their parts, and of those
 * that were written by hand.
 */
import { type Combination, combinations, compositions, derivations, originalOf } from "../derivations.js"
import { AnnotationId } from "../schema/declaredCodec.js"
import { type Defaults, defaultsOf, noDefaults } from "../schema/defaults.js"
import type * as Tree from "../tree/SchemaTree.js"
import type { Codec } from "../types.js"
import { describe, type Side } from "./description.js"
import { detailed } from "./detail.js"
import { type Described, unnamed } from "./shape.js"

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
  const names = split !== undefined && hasEqualLayouts(parts) ? fieldsOf(split, parts.length) : undefined
  const composed = (of: ReadonlyArray<Described>, names?: ReadonlyArray<string>): Described => ({
    ...own,
    shape: { kind, of, split, ...(names && { names }) }
  })
  // without pages of its own, the part and its cache have the same bytes everywhere
  return kind === "cached" && composition.parts[0]!.paged === undefined ? parts[0]! : {
    plain: composed(parts.map(({ plain }) => plain)),
    node: composed(parts.map(({ node }) => node), names),
    defaults: defaultsIn(parts)
  }
}

/** Whether two parts could change places without a change of the layout. */
const hasEqualLayouts = (parts: ReadonlyArray<Side>): boolean =>
  new Set(parts.map(({ defaults, plain }) => describe(plain, defaults).fingerprint)).size < parts.length

/**
 * The field that `split` returns for each part, or `unnamed` for a part that it computes. It finds them with a stand-in
 * whose fields are empty objects. Returns `undefined` if it finds none.
 */
const fieldsOf = (split: Combination["split"], count: number): ReadonlyArray<string> | undefined => {
  const fields = new Map<unknown, string>()
  const get = (_: object, key: PropertyKey): object => {
    const field = {}
    fields.set(field, String(key))
    return field
  }
  try {
    const parts = split(new Proxy({}, { get }) as never) // a function that needs a real value throws
    const names = Array.from({ length: count }, (_, i) => fields.get(parts[i]) ?? unnamed)
    return names.some((name) => name !== unnamed) ? names : undefined
  } catch {
    return undefined
  }
}

const ofSchema = (plain: Described, ast: Tree.Node): Side => {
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
