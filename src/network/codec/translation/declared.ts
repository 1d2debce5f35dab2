/**
 * Codecs and descriptions that have the `removed` and `renamed` of their release. A description has them in `declares`,
 * so a release that goes back finds a renamed field. They are no part of its fingerprint.
 */
import * as Result from "effect/Result"
import { sideOf } from "../description/composition.js"
import { describeSide, type Description, readSide } from "../description/description.js"
import type { Codec } from "../types.js"
import type { Edits } from "./edits.js"
import type { EditedSide } from "./sides.js"

/** It is a string, because `originalOf` recognises the copy of a codec by the number of its keys. */
const key = "synod/edits"

type Declaring<A> = Codec<A> & { readonly [key]?: { readonly edits: Edits; readonly plain: Codec<A> } }

export const editsOf = <A>(codec: Declaring<A>): Edits | undefined => codec[key]?.edits

/** The codec from which `declaring` has made this one, or else this one. */
export const undeclaring = <A>(codec: Declaring<A>): Codec<A> => codec[key]?.plain ?? codec

/** Returns a codec with the same bytes. */
export const declaring = <A>(codec: Codec<A>, edits: Edits | undefined): Declaring<A> =>
  edits === undefined ? codec : { ...codec, [key]: { edits, plain: undeclaring(codec) } }

const sides = new WeakMap<object, EditedSide>()

export const editedSideOf = <A>(codec: Codec<A>): EditedSide => {
  const edits = editsOf(codec)
  if (edits === undefined) return sideOf(codec)
  return sides.get(codec) ?? sides.set(codec, { ...sideOf(codec), edits }).get(codec)!
}

export const describeEdited = (side: EditedSide): Description & { readonly declares?: Edits } =>
  side.edits === undefined ? describeSide(side) : { ...describeSide(side), declares: side.edits }

/** Returns the side of a stored description, or what is wrong with it. */
export const readEdited = (stored: Description | string): Result.Result<EditedSide, string> =>
  Result.map(readSide(stored), (side) => {
    if (typeof stored === "string" && !stored.includes(`"declares"`)) return side
    // `readSide` has parsed it
    const json = (typeof stored === "string" ? JSON.parse(stored.replace(/^\uFEFF/, "")) : stored) as {
      readonly declares?: Edits
    }
    return json.declares === undefined ? side : { ...side, edits: json.declares }
  })
