/**
 * Conforms a value whose parts are unknown: it is encoded and decoded. The result must survive a further round trip,
 * because it would otherwise change at each restart of a node.
 *
 * @internal
 */
import * as Equal from "effect/Equal"
import { Buffer } from "node:buffer"
import { isDeepStrictEqual } from "node:util"
import { PageLost } from "../../../core/Pages.js"
import { CodecError, Reader, Writer } from "../bytes.js"
import type { Codec } from "../types.js"
import { freezeDeep } from "./freezing.js"
import type { Conform } from "./Walk.js"

export const roundTrip = (codec: Pick<Codec<unknown>, "decode" | "encode">, writer = new Writer()): Conform => {
  const encode = (value: unknown, depth: number): void =>
    depth === 0 ? codec.encode(value, writer) : writer.nested(() => encode(value, depth - 1))
  const bytesOf = (value: unknown, depth: number): Uint8Array => {
    writer.reset()
    encode(value, depth)
    return writer.finish()
  }
  const isSettled = (copy: unknown, bytes: Uint8Array, depth: number): boolean => {
    const again = bytesOf(copy, depth)
    if (Buffer.compare(again, bytes) === 0) return true
    const next = codec.decode(new Reader(again).stored())
    return Equal.equals(next, copy) || isDeepStrictEqual(next, copy)
  }
  return (value, _, walk) => {
    try {
      const bytes = bytesOf(value, walk.depth)
      const reader = new Reader(bytes).stored()
      const copy = codec.decode(reader)
      if (reader.remaining > 0) reader.fail("its codec reads less than it writes")
      if (!isSettled(copy, bytes, walk.depth)) reader.fail("it changes each time that it is encoded and decoded")
      if (reader.breaches !== 0) walk.breach("the value breaks a filter of its Schema")
      return copy
    } catch (error) {
      if (error === tooLong) return value
      if (error instanceof PageLost) throw error
      return walk.fail(error instanceof CodecError ? error.reason : String(error))
    }
  }
}

/** Maximum length of a value that is checked with a codec written by hand. */
const checkedBytes = 4_096

const tooLong = new RangeError("the value is too long to be checked")

class ShortWriter extends Writer {
  override ensure(n: number): void {
    if (this.length + n > checkedBytes) throw tooLong
    super.ensure(n)
  }
}

/**
 * For a codec that was written by hand. Its values remain as they are, and long ones are not checked. Neither is an
 * object that is a whole state: a codec such as one for JSON takes time for all of it before it writes a byte.
 */
export const shortRoundTrip = (codec: Codec<unknown>): Conform => {
  const check = roundTrip(codec, new ShortWriter())
  return (value, before, walk) => {
    if (typeof value !== "object" || !walk.isAtState || walk.isThorough) check(value, before, walk)
    return walk.isAtState ? value : walk.frozen(value, value, freezeDeep)
  }
}
