/**
 * Reads values that another Schema wrote, whole or from pages.
 *
 * A map whose values need a translation or a check is read at once, into a new map. A refused value then stops the
 * start and not a later read, and the next image shares no page with the old layout.
 */
import * as Result from "effect/Result"
import { Buffer } from "node:buffer"
import { PersistentMap } from "../../../../../core/PersistentMap.js"
import { CodecError, type Reader } from "../../../../../network/Bytes.js"
import { type Codec, encodeSync, type Paged } from "../../../../../network/Codec.js"
import { combinations, compositions, originalOf } from "../../../../../network/codec/derivations.js"
import { withoutFilters } from "../../../../../network/codec/description/detail.js"
import { follow, isComposed } from "../../../../../network/codec/description/shape.js"
import { mapCodec } from "../../../../../network/codec/pages/mapCodec.js"
import { declaring, describeEdited, editsOf, readEdited } from "../../../../../network/codec/translation/declared.js"
import { pagedBy } from "../../../../../network/Paging.js"
import * as SchemaChange from "../../../../../network/SchemaChange.js"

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
  if (Result.isFailure(decoder)) {
    const refuse = (): never => {
      throw at(decoder.failure.message)
    }
    return readOnly(codec, refuse, refuse)
  }
  if (decoder.success === codec.decode) return codec
  const decode = (reader: Reader): A => {
    try {
      return decoder.success(reader)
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

/** A part of a combinator, and the description under which it was written. One that was written by hand has none. */
type Part = readonly [codec: Codec<unknown>, written: SchemaChange.Description | undefined]

/** Returns the parts of a codec that has pages. Each has the declarations of the whole. */
const partsUnder = <A>(
  written: SchemaChange.Description | string,
  codec: Codec<A>
): ReadonlyArray<Part> | undefined => {
  const composition = compositions.get(originalOf(codec))
  if (composition === undefined || codec.paged === undefined) return undefined
  const stored = Result.getOrThrow(readEdited(written)) // `decoder` has read it
  const { shape } = follow(stored.node)
  // under a format, only the details have the parts
  const inside = shape.kind === "codec" ? shape.of : undefined
  const plain = follow(inside === undefined ? stored.plain : withoutFilters(inside)).shape
  const node = follow(inside ?? stored.node).shape
  if (!isComposed(plain) || !isComposed(node)) return undefined
  return composition.parts.map((part, i) =>
    SchemaChange.isDescribed(part)
      ? [declaring(part, editsOf(codec)), describeEdited({ ...stored, plain: plain.of[i]!, node: node.of[i]! })]
      : [part, undefined]
  )
}

const pagesUnder = <A>(
  written: SchemaChange.Description | string,
  codec: Codec<A>,
  options: SchemaChange.ReadOptions,
  path: string
): Paged<unknown>["read"] | undefined => {
  const join = combinations.get(codec.encode)?.join
  const readers = partsUnder(written, codec)?.map(([part, own], i) =>
    own === undefined ? part : readerUnder(own, part, options, `${path}[${join === undefined ? "" : i}]`)
  )
  if (readers === undefined) return undefined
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

/**
 * Returns a codec that reads a value as the bytes of the Schema that wrote it, in one piece also if it is in pages.
 * `codec` must be able to read the value, if it skips what it lacks.
 */
export const bytesUnder = <A>(
  written: SchemaChange.Description | string | undefined,
  codec: Codec<A>
): Codec<Uint8Array> => {
  const skipping = written === undefined ? codec : readerUnder(written, codec, {})
  const copy: Codec<Uint8Array> = {
    encode: (bytes, writer) => writer.raw(bytes),
    decode: (reader) => {
      const start = reader.offset
      skipping.decode(reader)
      return new Uint8Array(reader.bytes.subarray(start, reader.offset))
    }
  }
  const { paged } = skipping
  if (paged === undefined) return copy
  const parts = skipping === codec || written === undefined
    ? undefined
    : partsUnder(written, codec)?.map(([part, own]) => bytesUnder(own, part))
  const read: Paged<Uint8Array>["read"] = (reader, pages) => {
    if (parts === undefined) return encodeSync(codec, paged.read(reader, pages))
    if (combinations.has(codec.encode)) return Buffer.concat(parts.map((part) => pagedBy(part).read(reader, pages)))
    const map = mapCodec(parts[0]!)
    return encodeSync(map, map.paged.read(reader, pages))
  }
  return { ...copy, paged: { write: pagedBy(copy).write, read } }
}
