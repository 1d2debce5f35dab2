/**
 * Checks values of the user before they are stored.
 *
 * @internal
 */
import type { Codec, Writer } from "../../../../../network/Codec.js"
import { CodecError, Reader } from "../../../../../network/Codec.js"

/**
 * Throws if the codec refuses what it has written from `start` on. Only decoding checks the filters of a Schema. So 0.5
 * for `Schema.Int` would enter a journal, which could not be opened again.
 */
export const assertReadable = <A>(codec: Codec<A>, writer: Writer, start: number): void => {
  try {
    codec.decode(new Reader(writer.bytes, start, writer.length))
  } catch (cause) {
    if (!(cause instanceof CodecError)) throw cause
    throw new TypeError(`the value does not satisfy its Schema: ${cause.reason}; nothing was executed`, { cause })
  }
}
