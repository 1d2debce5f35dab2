/**
 * Reads values that another Schema wrote, whole or from pages.
 *
 * A map whose values need a translation or a check is read at once, into a new map. A refused value then stops the
 * start and not a later read, and the next image shares no page with the old layout.
 */
import * as Either from "effect/Either"
import { combinations, compositions, originalOf } from "../../../../codec/derivations.js"
import * as description from "../../../../codec/description/description.js"
import { withoutFilters } from "../../../../codec/description/detail.js"
import { follow, isComposed } from "../../../../codec/description/shape.js"
import { mapCodec } from "../../../../codec/pages/mapCodec.js"
import { PersistentMap } from "../../../../core/PersistentMap.js"
import * as Sides from "../../../../edition/Sides.js"
import { CodecError, type Reader } from "../../../../network/Bytes.js"
import type { Codec, Paged } from "../../../../network/Codec.js"
import { pagedBy } from "../../../../network/Paging.js"
import * as SchemaChange from "../../../../network/SchemaChange.js"

/**
 * Returns a codec that reads what was written under a description, and `codec` itself if it needs no conversion. The
 * result throws `CodecError` for a value that would lose its meaning. It is meant for reading only.
 */
export const readerUnder = <A>(
  written: SchemaChange.Description | string,
  codec: Codec<A>,
  options: SchemaChange.ReadOptions,
  path = ""
): Codec<A> => {
  const at = (reason: string) => new CodecError({ reason: path === "" ? reason : `${path}: ${reason}`, offset: -1 })
  const decoder = SchemaChange.decoder(written, codec, options)
  if (Either.isLeft(decoder)) {
    const refuse = (): never => {
      throw at(Sides.left(decoder).message)
    }
    return readOnly(codec, refuse, refuse)
  }
  if (Sides.right(decoder) === codec.decode) return codec
  const decode = (reader: Reader): A => {
    try {
      return Sides.right(decoder)(reader)
    } catch (error) {
      throw error instanceof CodecError ? at(error.reason) : error // it concerns the Schemas, not a byte
    }
  }
  // a composition has lost its types: its parts read the values of this codec
  return readOnly(codec, decode, pagesUnder(written, codec, options, path) as Paged<A>["read"] | undefined)
}

const readOnly = <A>(codec: Codec<A>, decode: Codec<A>["decode"], read: Paged<A>["read"] | undefined): Codec<A> => ({
  encode: (value, writer) => codec.encode(value, writer),
  decode,
  // `paged` also decides how the values of a map are laid out in its pages
  ...(read !== undefined && codec.paged !== undefined && { paged: { write: codec.paged.write, read } })
})

const pagesUnder = <A>(
  written: SchemaChange.Description | string,
  codec: Codec<A>,
  options: SchemaChange.ReadOptions,
  path: string
): Paged<unknown>["read"] | undefined => {
  const composition = compositions.get(originalOf(codec))
  if (composition === undefined || codec.paged === undefined) return undefined
  const stored = Either.getOrThrow(description.readSide(written)) // `decoder` has read it
  const { shape } = follow(stored.node)
  // under a format, only the details have the parts
  const inside = shape.kind === "codec" ? shape.of : undefined
  const plain = follow(inside === undefined ? stored.plain : withoutFilters(inside)).shape
  const node = follow(inside ?? stored.node).shape
  if (!isComposed(plain) || !isComposed(node)) return undefined
  const { parts } = composition
  const join = combinations.get(codec.encode)?.join
  const readers = parts.map((part, i) => {
    if (!SchemaChange.isDescribed(part)) return part
    const own = description.describeSide({ ...stored, plain: plain.of[i]!, node: node.of[i]! })
    return readerUnder(own, part, options, `${path}[${join === undefined ? "" : i}]`)
  })
  if (join !== undefined) {
    return (reader, pages) => join(...readers.map((part) => pagedBy(part).read(reader, pages)) as never)
  }
  const { read } = mapCodec(readers[0]!).paged
  return (reader, pages) => {
    const map = PersistentMap.draft(PersistentMap.empty<unknown>())
    for (const [key, value] of read(reader, pages)) map.set(key, value)
    return map.finish()
  }
}
