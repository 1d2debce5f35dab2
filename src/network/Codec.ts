/**
 * Binary codecs. `fromSchema` derives one from a Schema: `decode(encode(x))` equals `x`, and other bytes throw
 * `CodecError` or give a value that the Schema accepts. The bytes hold no field names, so only the same Schema reads
 * them. `SchemaChange` and `Network` read what another Schema wrote.
 *
 * @since 0.1.0
 */
import type * as Schema from "effect/Schema"
import type { PageName, PageReader } from "../core/Pages.js"
import type { PersistentMap } from "../core/PersistentMap.js"
import { CodecError, Reader, Writer } from "./Bytes.js"
import { combinations, composed, derivations, original } from "./codec/derivations.js"
import { mapCodec } from "./codec/pages/mapCodec.js"
import { condensedBy } from "./codec/pages/shortForm.js"
import { compile } from "./codec/schema/schemaCodec.js"
import { astOf } from "./codec/tree/Schemas.js"
import type { Codec } from "./codec/types.js"
import { pagedBy } from "./Paging.js"

/** @since 0.1.0 */
export { AnnotationId } from "./codec/schema/declaredCodec.js"

/** @since 0.1.0 */
export { CodecError, Reader, Writer } from "./Bytes.js"

/** @since 0.1.0 */
export type { Carried, Codec, Elements, Paged } from "./codec/types.js"

/**
 * Derives the codec for the values of a Schema (its Type side). Decoding checks refinements, and encoding trusts the
 * types. A `Schema.declare` without `AnnotationId` goes through the encoding of the Schema.
 *
 * @example
 * ```ts
 * import { Schema } from "effect"
 * import { Codec } from "synod"
 *
 * const codec = Codec.fromSchema(Schema.Struct({ name: Schema.String, age: Schema.Int }))
 * const bytes = Codec.encodeSync(codec, { name: "Ada", age: 36 })
 * Codec.decodeSync(codec, bytes) // { name: "Ada", age: 36 }
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const fromSchema = <A, I>(schema: Schema.Codec<A, I>): Codec<A> => {
  // compile() builds a codec of exactly the values of this tree; the tree has lost the type parameter
  const ast = astOf(schema)
  const node = compile(ast)
  const compiled = node as unknown as Codec<A>
  const codec: Codec<A> = { encode: compiled.encode, decode: (reader) => guarded(reader, compiled) }
  derivations.set(codec, { node, ast })
  return original(codec)
}

/**
 * Raw bytes: the whole rest of the frame, copied.
 *
 * @since 0.1.0
 * @category constructors
 */
export const bytes: Codec<Uint8Array> = {
  encode: (value, writer) => writer.raw(value),
  decode: (reader) => reader.raw(reader.remaining)
}

/**
 * The codec of a `PersistentMap`, from the codec of its values. Use it for the state of a large replicated machine: the
 * map is encoded in steps, and the cost of its digest and its pages follows what has changed. The Schema of the values
 * can be edited like any other (`SchemaChange`).
 *
 * @example
 * ```ts
 * import { Schema } from "effect"
 * import { Codec, ReplicatedStateMachine } from "synod"
 * import { PersistentMap } from "synod"
 *
 * class Stock extends ReplicatedStateMachine.Tag<Stock>()("Stock", {
 *   command: Schema.Struct({ item: Schema.String, count: Schema.Int }),
 *   result: Schema.Void,
 *   state: Codec.persistentMap(Codec.fromSchema(Schema.Int)),
 *   initial: PersistentMap.empty<number>(),
 *   apply: (stock, { count, item }) => [stock.set(item, count), undefined]
 * }) {}
 * ```
 *
 * @since 0.2.0
 * @category combinators
 */
export const persistentMap = <V>(
  value: Codec<V>
):
  & Codec<PersistentMap<V>>
  & Required<Pick<Codec<PersistentMap<V>>, "condense" | "decodeSteps" | "digest" | "paged" | "steps">> =>
  composed({ kind: "persistentMap", parts: [value] }, mapCodec(value))

/**
 * The codec of a value that consists of parts, each with its own codec. Parts are written one after the other. They can
 * still be encoded and digested in steps, and divided into pages. `SchemaChange` matches the parts by their position,
 * and refuses parts that have changed places. It tells equal Schemas apart by the fields that `split` returns.
 *
 * @example
 * ```ts
 * import { Schema } from "effect"
 * import { Codec } from "synod"
 * import type { PersistentMap } from "synod"
 *
 * interface Shop {
 *   readonly name: string
 *   readonly stock: PersistentMap<number>
 * }
 *
 * const shop = Codec.combine(
 *   [Codec.fromSchema(Schema.String), Codec.persistentMap(Codec.fromSchema(Schema.Int))],
 *   ({ name, stock }: Shop) => [name, stock],
 *   (name, stock) => ({ name, stock })
 * )
 * ```
 *
 * @since 0.2.0
 * @category combinators
 */
export const combine = <A, const Parts extends ReadonlyArray<unknown>>(
  codecs: { readonly [K in keyof Parts]: Codec<Parts[K]> },
  split: (value: A) => Parts,
  join: (...parts: Parts) => A
): Codec<A> & Required<Pick<Codec<A>, "condense" | "decodeSteps" | "digest" | "paged" | "steps">> => {
  const all: ReadonlyArray<Codec<unknown>> = codecs // in the order of the parts
  const joined = (read: (codec: Codec<unknown>) => unknown): A => join(...all.map(read) as unknown as Parts)
  function* unload(value: A, pages: PageReader, keep: number): Generator<void, number> {
    let bytes = 0
    for (const [i, part] of split(value).entries()) {
      const { paged } = all[i]!
      if (paged?.unload !== undefined) bytes += yield* paged.unload(part, pages, Math.max(0, keep - bytes))
    }
    return bytes
  }
  const encode = (value: A, writer: Writer): void => split(value).forEach((part, i) => all[i]!.encode(part, writer))
  combinations.set(encode, { codecs: all, split, join })
  return composed(
    { kind: "combine", parts: all },
    {
      encode,
      decode: (reader) => joined((codec) => codec.decode(reader)),
      *steps(value, writer) {
        for (const [i, part] of split(value).entries()) {
          const { steps } = all[i]!
          if (steps === undefined) all[i]!.encode(part, writer)
          else yield* steps(part, writer)
        }
      },
      *decodeSteps(reader) {
        const parts: Array<unknown> = []
        for (const { decode, decodeSteps } of all) {
          parts.push(decodeSteps === undefined ? decode(reader) : yield* decodeSteps(reader))
        }
        return join(...parts as unknown as Parts) // one for each codec, in their order
      },
      *digest(value, into) {
        for (const [i, part] of split(value).entries()) {
          const { digest } = all[i]!
          if (digest === undefined) into.bytes(encodeSync(all[i]!, part))
          else yield* digest(part, into)
        }
      },
      *condense(value, writer) {
        for (const [i, part] of split(value).entries()) yield* condensedBy(all[i]!)(part, writer)
      },
      paged: {
        *write(value, writer, pages) {
          const names: Array<PageName> = []
          for (const [i, part] of split(value).entries()) {
            for (const name of yield* pagedBy(all[i]!).write(part, writer, pages)) names.push(name)
          }
          return names
        },
        read: (reader, pages) => joined((codec) => pagedBy(codec).read(reader, pages)),
        ...(all.some(({ paged }) => paged?.unload !== undefined) && { unload })
      }
    }
  )
}

/**
 * Encodes each value once, and keeps the bytes as long as the value. Use it for values that are both stored and sent to
 * several peers, and that never change.
 *
 * @example
 * ```ts
 * import { Schema } from "effect"
 * import { Codec } from "synod"
 *
 * const codec = Codec.cached(Codec.fromSchema(Schema.Struct({ id: Schema.Int })))
 * const order = { id: 1 }
 * codec.encodeCached(order) === codec.encodeCached(order) // true
 * ```
 *
 * @since 0.1.0
 * @category combinators
 */
export const cached = <A extends object>(
  codec: Codec<A>
): Codec<A> & { readonly encodeCached: (value: A) => Uint8Array } => {
  const known = new WeakMap<object, Uint8Array>()
  const encodeCached = (value: A): Uint8Array => {
    let encoded = known.get(value)
    if (encoded === undefined) {
      encoded = encodeSync(codec, value)
      known.set(value, encoded)
    }
    return encoded
  }
  return composed(
    { kind: "cached", parts: [codec] },
    {
      encodeCached,
      encode: (value, writer) => writer.raw(encodeCached(value)),
      decode: (reader) => codec.decode(reader)
    }
  )
}

/**
 * Encodes a value. Throws `CodecError` for a value that the codec cannot write.
 *
 * @example
 * ```ts
 * import { writeFileSync } from "node:fs"
 * import { Schema } from "effect"
 * import { Codec } from "synod"
 *
 * const positions = Codec.fromSchema(Schema.Array(Schema.Struct({ x: Schema.Number, y: Schema.Number })))
 * export const save = (file: string, drawn: ReadonlyArray<{ readonly x: number; readonly y: number }>) =>
 *   writeFileSync(file, Codec.encodeSync(positions, drawn))
 * ```
 *
 * @since 0.1.0
 * @category encoding
 */
export const encodeSync = <A>(codec: Codec<A>, value: A): Uint8Array => {
  const writer = new Writer()
  codec.encode(value, writer)
  return writer.finish()
}

/**
 * Decodes the value in the bytes from `offset` to `end`, by default in all of them. Throws `CodecError` if the bytes are
 * invalid, or if some are left.
 *
 * @example
 * ```ts
 * import { readFileSync } from "node:fs"
 * import { Schema } from "effect"
 * import { Codec } from "synod"
 *
 * const positions = Codec.fromSchema(Schema.Array(Schema.Struct({ x: Schema.Number, y: Schema.Number })))
 * export const load = (file: string) => {
 *   try {
 *     return Codec.decodeSync(positions, readFileSync(file))
 *   } catch (error) {
 *     if (!(error instanceof Codec.CodecError)) throw error
 *     throw new Error(`${file} is not a drawing: ${error.message}`)
 *   }
 * }
 * ```
 *
 * @since 0.1.0
 * @category decoding
 */
export const decodeSync = <A>(codec: Codec<A>, encoded: Uint8Array, offset = 0, end = encoded.length): A => {
  const reader = new Reader(encoded, offset, end)
  const value = codec.decode(reader)
  if (reader.remaining > 0) reader.fail(`${reader.remaining} bytes too many`)
  return value
}

/** A filter or a transformation of a Schema may throw anything. */
const guarded = <A>(reader: Reader, codec: Codec<A>): A => {
  try {
    return codec.decode(reader)
  } catch (error) {
    if (error instanceof CodecError) throw error
    throw new CodecError({ reason: String(error), offset: reader.offset })
  }
}
