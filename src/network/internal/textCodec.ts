/**
 * The codec of the strings in a large map.
 *
 * @internal
 */
import type { Digest } from "../../core/Canonical.js"
import type { Reader } from "../Bytes.js"
import type { Codec } from "../Codec.js"

const atOnce: Iterable<void> = []

/** Computing the digest from the string takes half as long as encoding it first. */
export const text: Codec<string> = {
  encode: (value, writer) => writer.string(value),
  decode: (reader) => reader.string(),
  pass: (reader) => reader.passString(),
  digest: (value, into) => {
    into.string(value)
    return atOnce
  }
}

/** Adds an encoded string to a digest, as `Digest.string` adds the decoded one. ASCII is not decoded. */
export const digestString = (reader: Reader, into: Digest): void => {
  const first = reader.offset
  const head = reader.varint()
  const start = reader.offset
  reader.offset += head >>> 1
  if ((head & 1) === 0 && into.ascii(reader.bytes, start, reader.offset)) return
  reader.offset = first
  into.string(reader.string())
}
