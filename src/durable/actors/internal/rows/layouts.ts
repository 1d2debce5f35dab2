/** How a value gets the number of its layout, and the fields that many layouts share. `records.ts` has the layouts themselves. */
import * as Schema from "effect/Schema"
import { Buffer } from "node:buffer"
import { encode } from "../../../../actor/internal/remote/messageCodec.js"
import * as Codec from "../../../../network/Codec.js"

const { Boolean: Flag, Number: Num, optional, String: Text, Struct } = Schema
const Bytes = Schema.Uint8Array

export interface Layout<A> {
  readonly codec: Codec.Codec<A>
  readonly encode: (value: A) => Uint8Array
  /** Throws `CodecError`. */
  readonly decode: (bytes: Uint8Array) => A
}

export const lazy = <A, I>(schema: Schema.Codec<A, I>): () => Codec.Codec<A> => {
  let codec: Codec.Codec<A> | undefined
  return () => codec ??= Codec.fromSchema(schema)
}

/** `codecs` has the layouts by their numbers. `choose` returns the number for a value, which must fit that layout. */
export const layoutsOf = <A>(
  codecs: Readonly<Record<number, (() => Codec.Codec<A>) | undefined>>,
  choose: (value: A) => number
): Layout<A> => {
  const codec: Codec.Codec<A> = {
    encode: (value, writer) => {
      const number = choose(value)
      writer.u8(number)
      codecs[number]!().encode(value, writer)
    },
    decode: (reader) =>
      (codecs[reader.u8()] ?? reader.fail("a later version of Synod has written this"))().decode(reader)
  }
  return { codec, encode: (value) => encode(codec, value), decode: (bytes) => Codec.decodeSync(codec, bytes) }
}

export const layoutOf = <A, I>(schema: Schema.Codec<A, I>, number = 1): Layout<A> =>
  layoutsOf({ [number]: lazy(schema) }, () => number)

export type WithJson<A> = A & { readonly json?: string | undefined }

/** Layout 3 puts JSON for SQL before another layout: its length in four bytes, big-endian, and its UTF-8. */
export const withJson = <A extends object>(inner: Layout<A>): Omit<Layout<WithJson<A>>, "codec"> => ({
  encode: (value) => {
    if (value.json === undefined) return inner.encode(value)
    const bytes = Buffer.concat([Buffer.of(3, 0, 0, 0, 0), Buffer.from(value.json), inner.encode(value)])
    bytes.writeUInt32BE(Buffer.byteLength(value.json), 1)
    return new Uint8Array(bytes)
  },
  decode: (bytes) => {
    if (bytes[0] !== 3) return inner.decode(bytes)
    const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
    const end = 5 + buffer.readUInt32BE(1)
    return { ...inner.decode(bytes.subarray(end)), json: buffer.toString("utf8", 5, end) }
  }
})

/** A value of the user. `format` names the Schemas that wrote it, and `tag` the class of a message or a collection. */
export const Value = Struct({ format: Text, tag: Text, bytes: Bytes })
export type Value = typeof Value.Type

export const actor = { type: Text, id: Text }

/** A key that comes from the name of the calling work is `isDerived`. `layout` names the Schema of the message. */
export const key = { text: Text, isDerived: Flag, layout: Text }

/** Only a transaction that Synod 0.9.0 has stored has it. */
const CallProgress = Struct({ row: Text, attempt: Text, known: Num, failures: Num, isCounted: Flag, needsAnswer: Flag })

/** Stored transactions contain it. One byte says which optional fields follow, so it can have eight of those. */
export const Key = Struct({
  ...key,
  /** This field, `progress` and `obstacle` are no longer written. */
  stable: optional(Text),
  minLifetime: optional(Num),
  /** True if Synod has made the key up for a caller from outside. */
  isGenerated: optional(Flag),
  progress: optional(CallProgress),
  obstacle: optional(Text),
  /** The key that an attempt under Synod 0.9.0 or earlier may have used instead. Its `text` finds a `namedKeyRow`. */
  former: optional(Struct({ text: Text, stable: Text }))
})
export type Key = typeof Key.Type

export const Trace = Struct({ traceId: Text, spanId: Text })
export type Trace = typeof Trace.Type
