/** What a codec was made from: a Schema, or other codecs. */
import type * as AST from "effect/SchemaAST"
import type { Codec } from "../Codec.js"
import type { Combinator, Described } from "./shape.js"

export interface Derivation {
  readonly node: Described
  readonly ast: AST.AST
}

export const derivations = new WeakMap<object, Derivation>()

export interface Composition {
  readonly kind: Combinator
  readonly parts: ReadonlyArray<Codec<unknown>>
}

export const compositions = new WeakMap<object, Composition>()

/** Records the parts of a codec, and returns the codec. */
export const composed = <C extends object, Part>(
  composition: Omit<Composition, "parts"> & { readonly parts: ReadonlyArray<Codec<Part>> },
  codec: C
): C => {
  compositions.set(codec, composition as Composition) // each part gets only the values that it has read
  return codec
}
