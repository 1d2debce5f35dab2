/** The interfaces of codecs. `network/Codec` exports them. */
import type { Digest } from "../../core/Canonical.js"
import type { PageName, PageReader, PageWriter } from "../../core/Pages.js"
import type { Reader, Writer } from "./bytes.js"

/**
 * Writes and reads one kind of value. Both directions throw only `CodecError`. `decode` may leave bytes behind, which
 * `decodeSync` refuses. Without an optional member, the whole value is handled at once, by `encode` and `decode`.
 *
 * @example
 * ```ts
 * import { Codec } from "synod"
 *
 * // a layout that is written by hand
 * const point: Codec.Codec<{ readonly x: number; readonly y: number }> = {
 *   format: "point/1",
 *   encode: ({ x, y }, writer) => {
 *     writer.varint(x)
 *     writer.varint(y)
 *   },
 *   decode: (reader) => ({ x: reader.varint(), y: reader.varint() })
 * }
 * Codec.decodeSync(point, Codec.encodeSync(point, { x: 3, y: 4 })) // { x: 3, y: 4 }
 * ```
 *
 * @since 0.1.0
 * @category models
 */
export interface Codec<A> {
  encode(value: A, writer: Writer): void
  decode(reader: Reader): A
  /** Writes what `encode` writes, and yields after each part, so that the caller can pause. */
  readonly steps?: (value: A, writer: Writer) => Iterable<void>
  /**
   * The name and the version of a layout that was written by hand. Change it with the bytes: `SchemaChange` compares
   * it.
   */
  readonly format?: string
  /** What the bytes mean, as nodes tell each other. Defaults to the description of the Schema, or to `format`. */
  readonly declaration?: string
  /** Returns the decoder for another declaration. Throws `CodecError` if no value would keep its meaning. */
  readonly under?: (declaration: string) => (reader: Reader) => A
  /** Passes over what `encode` writes. Without it, the value is decoded and dropped. */
  readonly pass?: (reader: Reader) => void
  /** Reads what `encode` writes, and yields after each part. */
  readonly decodeSteps?: (reader: Reader) => Generator<void, A>
  /** Adds a value to a digest, and yields after each part. Replicas compare their states by it. */
  readonly digest?: (value: A, into: Digest) => Iterable<void>
  /**
   * Writes a short form of the value, in which remembered hashes replace large parts, and yields after each part. No
   * other value has the same short form. The replicas of PBFT sign its hash. Only this codec uses `writer` until the
   * end.
   */
  readonly condense?: (value: A, writer: Writer) => Iterable<void>
  /** Divides a large value into pages. Storing or sending its next version then costs what has changed. */
  readonly paged?: Paged<A>
  /** For values with one large array, which the threads of a process share instead of writing and reading it. */
  readonly bulk?: Carried<A>
}

/**
 * Writes a value into pages, and reads it back. What is small, or belongs to no page, goes into `writer`.
 *
 * @since 0.2.0
 * @category models
 */
export interface Paged<A> {
  /**
   * Writes the value, and yields where the caller can pause. Only this codec uses `writer` until the end. Returns the
   * names of the pages to which the bytes in `writer` refer, without the pages below them.
   */
  readonly write: (value: A, writer: Writer, pages: PageWriter) => Generator<void, ReadonlyArray<PageName>>
  /**
   * Reads what `write` has put into `writer`. The value may read its pages when it needs them, so `pages` must work as
   * long as the value is in use. Throws `CodecError` for invalid bytes, and `PageLost` for a missing or damaged page.
   */
  readonly read: (reader: Reader, pages: PageReader) => A
  /**
   * Removes parts of a value from memory until at most `keep` bytes of its pages remain, and yields where the caller
   * can pause. The parts that were written or read longest ago are removed first, from all versions of the value. They
   * are read from `pages` again when they are needed, so `pages` must hold everything that `write` wrote. In memory a
   * value takes about twice as much as in pages. Returns the number of bytes that remain.
   */
  readonly unload?: (value: A, pages: PageReader, keep: number) => Generator<void, number>
}

/**
 * How a large array leaves a value, and comes back into what was decoded without it.
 *
 * @since 0.1.0
 * @category models
 */
export interface Carried<A> {
  readonly of: (value: A) => Elements | undefined
  readonly with: (value: A, elements: Elements) => A
}

/**
 * Numbers in bulk.
 *
 * @since 0.1.0
 * @category models
 */
export type Elements = Uint8Array | Int32Array | Uint32Array | Float64Array | BigInt64Array | BigUint64Array
