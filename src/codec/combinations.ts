/**
 * The parts of the codecs that `Codec.combine` made.
 *
 * @internal
 */
import type { Codec } from "./types.js"

export interface Combination {
  readonly codecs: ReadonlyArray<Codec<unknown>>
  readonly split: (value: never) => ReadonlyArray<unknown>
  readonly join: (...parts: never) => unknown
}

/** By the `encode` of the codec, so that a copy of the codec with a `format` has the same parts. */
export const combinations = new WeakMap<object, Combination>()
