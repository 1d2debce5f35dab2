/** What a codec was made from: a Schema, or other codecs. */
import type { Combinator, Described } from "./description/shape.js"
import type * as Tree from "./tree/SchemaTree.js"
import type { Codec } from "./types.js"

export interface Derivation {
  readonly node: Described
  readonly ast: Tree.Node
}

export const derivations = new WeakMap<object, Derivation>()

export interface Composition {
  readonly kind: Combinator
  readonly parts: ReadonlyArray<Codec<unknown>>
}

export const compositions = new WeakMap<object, Composition>()

/** Records the parts of a codec, and returns the codec. */
export const composed = <C extends Functions, Part>(
  composition: Omit<Composition, "parts"> & { readonly parts: ReadonlyArray<Codec<Part>> },
  codec: C
): C => {
  compositions.set(codec, composition as Composition) // each part gets only the values that it has read
  return original(codec)
}

type Functions = Pick<Codec<never>, "encode"> & { readonly decode: object; readonly paged?: object }

const originals = new WeakMap<object, Functions>()

/** Records a codec whose copies are to be recognised, and returns it. */
export const original = <C extends Functions>(codec: C): C => {
  originals.set(codec.decode, codec)
  return codec
}

/**
 * The codec of which this one is a copy with the same bytes, as in `{ ...codec, format }`, or else this one. A bare
 * `{ encode, decode }` counts as written by hand.
 */
export const originalOf = (codec: Functions): object => {
  const found = Object.keys(codec).length > 2 ? originals.get(codec.decode) : undefined
  return found?.encode === codec.encode && found.paged === codec.paged ? found : codec
}

export interface Combination {
  readonly codecs: ReadonlyArray<Codec<unknown>>
  readonly split: (value: never) => ReadonlyArray<unknown>
  readonly join: (...parts: never) => unknown
}

/** By the `encode` of the codec, so that a copy of the codec with a `format` has the same parts. */
export const combinations = new WeakMap<object, Combination>()
