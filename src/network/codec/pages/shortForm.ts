/**
 * The short form of a value: large parts are replaced by their SHA-256. Equal values have equal short forms, whatever
 * their history, and different values have different ones.
 *
 * @internal
 */
import { Buffer } from "node:buffer"
import { createHash } from "node:crypto"
import { Writer } from "../bytes.js"
import type { Codec } from "../types.js"

/** The hash of what was written from `start` on. */
export const hashFrom = ({ bytes, length }: Writer, start = 0): Buffer =>
  createHash("sha256").update(bytes.subarray(start, length)).digest()

/** Writes the hash of the encoding of a value, which is never held as a whole. */
function* hashed<A>({ encode, steps }: Codec<A>, value: A, writer: Writer): Generator<void> {
  const part = new Writer()
  const hash = createHash("sha256")
  if (steps === undefined) encode(value, part)
  else {
    for (const _ of steps(value, part)) {
      hash.update(part.bytes.subarray(0, part.length))
      part.reset()
      yield
    }
  }
  writer.raw(hash.update(part.bytes.subarray(0, part.length)).digest())
}

/**
 * Returns how a codec condenses its values. If it does not say so itself, the short form is the hash of the encoding.
 */
export const condensedBy = <A>(codec: Codec<A>): Required<Codec<A>>["condense"] =>
  codec.condense ?? ((value, writer) => hashed(codec, value, writer))

/**
 * Returns the SHA-256 of the short form, as base64. It costs only what has changed, if the codec remembers the hashes
 * of the other parts.
 */
export function* digestOf<A>(codec: Codec<A>, value: A): Generator<void, string> {
  const writer = new Writer()
  yield* condensedBy(codec)(value, writer)
  return hashFrom(writer).toString("base64")
}

/** Returns the SHA-256 of the encoding, as base64. */
export function* wholeDigestOf<A>(codec: Codec<A>, value: A): Generator<void, string> {
  const writer = new Writer()
  yield* hashed(codec, value, writer)
  return Buffer.from(writer.finish()).toString("base64")
}
