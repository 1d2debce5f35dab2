/**
 * The codec of the store's state. A store without revisions of single keys is encoded as a plain map.
 * Otherwise the encoding begins with a mark that no plain map begins with.
 *
 * Data on disk have the layouts of this file and of `commandCodecs.ts`, so these must never change.
 *
 * @internal
 */
import * as Schema from "effect/Schema"
import type { PersistentMap } from "../../../core/PersistentMap.js"
import type { Codec, Paged, Reader } from "../../../network/Codec.js"
import { combine, fromSchema, persistentMap } from "../../../network/Codec.js"
import { mapCodec } from "../../../network/codec/pages/mapCodec.js"
import { MapPacker } from "../../../network/codec/pages/mapPacker.js"
import { text } from "../../../network/codec/pages/textCodec.js"
import type { Details, Lease, Ledger, Packers } from "../../../protocols/key-value/Entries.js"
import { CountingStore, ledgerOf } from "../../../protocols/key-value/Entries.js"
import type { Store } from "../../../protocols/key-value/KeyValue.js"

const { Number, String, Struct, optional } = Schema

/** An integer never has eight continuing bytes. */
const mark = new Uint8Array(8).fill(255)

const detailsSchema: Schema.Codec<Details> = Struct({
  createRevision: Number,
  modRevision: Number,
  version: Number,
  lease: optional(Number),
  contentType: optional(String),
  encoding: optional(Schema.Literal("base64"))
})

const anyDetails = fromSchema(detailsSchema)

/** The byte after the three numbers says which optional fields follow. Most keys have none. */
const hasNoMore = (reader: Reader, start: number): boolean => {
  if (reader.u8() === 0) return true
  reader.offset = start
  return false
}

/** The same bytes as those of the Schema. Each put reads and writes them, so the usual case is written by hand. */
const details: Codec<Details> = {
  encode: (one, writer) => {
    if ("lease" in one || "contentType" in one || "encoding" in one) return anyDetails.encode(one, writer)
    writer.number(one.createRevision)
    writer.number(one.modRevision)
    writer.number(one.version)
    writer.u8(0)
  },
  decode: (reader) => {
    const start = reader.offset
    const one = { createRevision: reader.number(), modRevision: reader.number(), version: reader.number() }
    return hasNoMore(reader, start) ? one : anyDetails.decode(reader)
  },
  pass: (reader) => {
    const start = reader.offset
    for (let i = 0; i < 3; i++) reader.number()
    if (!hasNoMore(reader, start)) anyDetails.decode(reader)
  }
}

const present: Codec<true> = {
  encode: (_, writer) => writer.u8(1),
  decode: (reader) => {
    reader.u8()
    return true
  }
}

const plain = mapCodec(text)
const detailed = mapCodec(details)
const keys = persistentMap(present)
const numbers = fromSchema(Struct({ ttl: Number, renewals: Number }))

/** Begins a lease with an owner. Other leases begin with a number, and no number begins with this byte. */
const ownerMark = 255

const term: Codec<Omit<Lease, "keys">> = {
  encode: (one, writer) => {
    if (one.owner !== undefined) {
      writer.u8(ownerMark)
      writer.string(one.owner)
    }
    numbers.encode(one, writer)
  },
  decode: (reader) => {
    if (reader.bytes[reader.offset] !== ownerMark) return numbers.decode(reader)
    reader.u8()
    const owner = reader.string()
    return { ...numbers.decode(reader), owner }
  }
}

const lease = combine<Lease, readonly [Omit<Lease, "keys">, PersistentMap<true>]>(
  [term, keys],
  (one) => [one, one.keys],
  (one, keys) => ({ ...one, keys })
)

const counting = combine<Store, readonly [number, PersistentMap<string>, Ledger["details"], Ledger["leases"]]>(
  [fromSchema(Number), plain, detailed, persistentMap(lease)],
  (store) => {
    const { begun, details, leases } = ledgerOf(store)! // chosen by `codecOf`
    return [begun, store, details, leases]
  },
  (begun, values, details, leases) => new CountingStore(values, { begun, details, leases })
)

/** The objects of fewer keys stay in the caches of the processor, and are faster than bytes. */
const packedKeys = 32_768

/** Returns packers for stores with at least this number of keys. */
export const packersFrom = (keys: number): Packers => ({
  values: new MapPacker(plain.values, keys),
  details: new MapPacker(detailed.values, keys)
})

/** @internal */
export const packers: Packers = packersFrom(packedKeys)

const codecOf = (store: Store) => ledgerOf(store) === undefined ? plain : counting

/** Reads the mark, if there is one, and returns the codec for the rest. */
const codecAt = (reader: Reader) => {
  if (!mark.every((byte, i) => reader.bytes[reader.offset + i] === byte)) return plain
  reader.raw(mark.length)
  return counting
}

const paged: Paged<Store> = {
  write: (store, writer, pages) => {
    if (codecOf(store) === counting) writer.raw(mark)
    return codecOf(store).paged.write(store, writer, pages)
  },
  read: (reader, pages) => codecAt(reader).paged.read(reader, pages),
  unload: (store, pages, keep) => codecOf(store).paged.unload!(store, pages, keep) // maps can unload
}

/** @internal */
export const state: Codec<Store> = {
  encode: (store, writer) => {
    if (codecOf(store) === counting) writer.raw(mark)
    codecOf(store).encode(store, writer)
  },
  *steps(store, writer) {
    if (codecOf(store) === counting) writer.raw(mark)
    yield* codecOf(store).steps(store, writer)
  },
  decode: (reader) => codecAt(reader).decode(reader),
  decodeSteps: (reader) => codecAt(reader).decodeSteps(reader),
  digest: (store, into) => codecOf(store).digest(store, into),
  *condense(store, writer) {
    writer.boolean(codecOf(store) === counting)
    yield* codecOf(store).condense(store, writer)
  },
  paged
}
