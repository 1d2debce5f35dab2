/** The binary writer and reader. `network/Bytes` exports them, and states their formats. */
import * as Data from "effect/Data"
import { Buffer } from "node:buffer"
import { bufferOf, copyOf, heapBytes, keptOf, loopBytes, shortTextOf } from "./slab.js"

/**
 * A value that cannot be encoded, or bytes that are not an encoding. `offset` is the position in the frame, or -1 when
 * encoding.
 *
 * @since 0.1.0
 * @category errors
 */
export class CodecError extends Data.TaggedError("CodecError")<{
  readonly reason: string
  readonly offset: number
  /** The algorithm that wrote the bytes, if it is another one. */
  readonly writtenBy?: string | undefined
}> {
  override get message(): string {
    return this.offset < 0 ? this.reason : `${this.reason} at byte ${this.offset}`
  }
}

/**
 * Maximum nesting when encoding and decoding, so that a recursive value cannot exhaust the stack.
 *
 * @since 0.1.0
 * @category constants
 */
export const maxDepth = 512

/** Integers 0..239 are a single byte. Larger bytes are the kinds. */
const smallLimit = 240
const positiveBase = 240 - 1
const negativeBase = 247 - 1
const float64Kind = 254
const shortString = 48
/** A call into Node takes 80 ns, and decodes a longer string faster than a loop does. */
const shortDecoded = 24
const replacement = "\uFFFD"
const utf8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true })

/**
 * Appends to a growing buffer. `reset` and `truncate` reuse the buffer, and `finish` returns a copy of the bytes.
 *
 * @example
 * ```ts
 * import { Reader, Writer } from "synod/network/Codec"
 *
 * const writer = new Writer()
 * writer.string("Ada")
 * writer.varint(36)
 * const reader = new Reader(writer.finish())
 * reader.string() // "Ada"
 * reader.varint() // 36
 * ```
 *
 * @since 0.1.0
 * @category models
 */
export class Writer {
  /** The buffer, of which only the first `length` bytes were written. It is replaced when it grows. */
  bytes: Uint8Array
  length = 0
  private depth = 0
  private view: DataView
  /** The same buffer, into which Node writes long strings. */
  private text: Buffer | undefined

  constructor(capacity = 256) {
    this.bytes = new Uint8Array(capacity)
    this.view = new DataView(this.bytes.buffer)
  }

  /** Makes room for `n` more bytes. */
  ensure(n: number): void {
    const needed = this.length + n
    if (needed <= this.bytes.length) return
    // some room remains after a long value, or the next byte would copy all of it again
    const grown = new Uint8Array(Math.max(needed + (needed >>> 4), this.bytes.length * 2))
    grown.set(this.bytes.subarray(0, this.length))
    this.bytes = grown
    this.view = new DataView(grown.buffer)
    this.text = undefined
  }

  u8(value: number): void {
    this.ensure(1)
    this.bytes[this.length++] = value
  }

  u16(value: number): void {
    this.ensure(2)
    this.view.setUint16(this.length, value)
    this.length += 2
  }

  u32(value: number): void {
    this.ensure(4)
    this.view.setUint32(this.length, value)
    this.length += 4
  }

  /** Overwrites four bytes, for example with a length that is known only later. */
  patchU32(offset: number, value: number): void {
    this.view.setUint32(offset, value)
  }

  /** Leaves `n` bytes to be written later, and returns their offset. */
  skip(n: number): number {
    this.ensure(n)
    const at = this.length
    this.length += n
    return at
  }

  f64(value: number): void {
    this.ensure(8)
    this.view.setFloat64(this.length, value)
    this.length += 8
  }

  /** Writes a non-negative safe integer. */
  varint(value: number): void {
    this.ensure(8)
    while (value > 127) {
      this.bytes[this.length++] = (value % 128) | 128
      value = Math.floor(value / 128)
    }
    this.bytes[this.length++] = value
  }

  /** Writes any number, including NaN and -0. */
  number(value: number): void {
    this.ensure(9)
    if (!Number.isSafeInteger(value) || Object.is(value, -0)) {
      this.bytes[this.length++] = float64Kind
      this.f64(value)
    } else if (value >= 0 && value < smallLimit) {
      this.bytes[this.length++] = value
    } else {
      const at = this.length++
      let rest = Math.abs(value)
      let size = 0
      do {
        const higher = Math.floor(rest / 256)
        this.bytes[this.length++] = rest - higher * 256 // `%` on a number above 2^31 calls the C library
        rest = higher
        size++
      } while (rest > 0)
      this.bytes[at] = (value < 0 ? negativeBase : positiveBase) + size
    }
  }

  bigint(value: bigint): void {
    const hex = (value < 0n ? -value : value).toString(16)
    this.boolean(value < 0n)
    this.blob(Buffer.from(hex.length % 2 === 0 ? hex : `0${hex}`, "hex"))
  }

  boolean(value: boolean): void {
    this.u8(value ? 1 : 0)
  }

  /** Writes bytes without their length. */
  raw(bytes: Uint8Array): void {
    this.ensure(bytes.length)
    if (bytes.length > loopBytes) this.bytes.set(bytes, this.length)
    else for (let i = 0; i < bytes.length; i++) this.bytes[this.length + i] = bytes[i]!
    this.length += bytes.length
  }

  /** Writes bytes with their length. */
  blob(bytes: Uint8Array): void {
    this.varint(bytes.length)
    this.raw(bytes)
  }

  string(value: string): void {
    const size = value.length
    if (size <= shortString) {
      this.ensure(size + 1)
      const start = this.length
      const bytes = this.bytes
      let at = start + 1
      let i = 0
      for (; i < size; i++) {
        const code = value.charCodeAt(i)
        if (code > 127) break
        bytes[at++] = code
      }
      if (i === size) {
        bytes[start] = size << 1
        this.length = at
        return
      }
    }
    const utf8Bytes = Buffer.byteLength(value)
    const isAscii = utf8Bytes === size // Latin-1 has the same bytes then, and Node only copies them
    const isUtf8 = isAscii || value.isWellFormed()
    const length = isUtf8 ? utf8Bytes : size * 2
    this.varint(length * 2 + (isUtf8 ? 0 : 1))
    this.ensure(length)
    this.text ??= Buffer.from(this.bytes.buffer)
    this.text.write(value, this.length, length, isAscii ? "latin1" : isUtf8 ? "utf8" : "utf16le")
    this.length += length
  }

  /** Runs `body` one level deeper. Throws `CodecError` beyond `maxDepth`. */
  nested(body: () => void): void {
    if (this.depth >= maxDepth) {
      throw new CodecError({ reason: `nesting beyond ${maxDepth} levels`, offset: -1 })
    }
    this.depth++
    try {
      body()
    } finally {
      this.depth--
    }
  }

  truncate(length: number): void {
    this.length = length
  }

  reset(): void {
    this.length = 0
  }

  /** Returns a copy of what was written. */
  finish(): Uint8Array {
    return this.length <= heapBytes ? copyOf(this.bytes, 0, this.length) : this.bytes.slice(0, this.length)
  }
}

/**
 * Reads a range of bytes. Every method throws `CodecError` instead of reading past the end.
 *
 * @since 0.1.0
 * @category models
 */
export class Reader {
  /**
   * The number of values that have broken a filter of their Schema. `undefined` if such a value is refused.
   *
   * @internal
   */
  breaches: number | undefined = undefined
  private depth = 0
  private view: DataView | undefined
  private text: Buffer | undefined

  constructor(
    readonly bytes: Uint8Array,
    public offset = 0,
    readonly end = bytes.length
  ) {}

  get remaining(): number {
    return this.end - this.offset
  }

  fail(reason: string): never {
    throw new CodecError({ reason, offset: this.offset })
  }

  /**
   * Accepts values that break a filter from now on. Use it for what a replica has stored, because to refuse that would
   * lose it.
   *
   * @internal
   */
  stored(): this {
    this.breaches ??= 0
    return this
  }

  /**
   * A value breaks a filter.
   *
   * @internal
   */
  breach(reason: string): void {
    if (this.breaches === undefined) this.fail(reason)
    this.breaches++
  }

  u8(): number {
    if (this.offset >= this.end) this.fail("the frame ends early")
    return this.bytes[this.offset++]!
  }

  u16(): number {
    return this.u8() * 256 + this.u8()
  }

  u32(): number {
    return this.u16() * 65_536 + this.u16()
  }

  f64(): number {
    const at = this.skip(8)
    this.view ??= new DataView(this.bytes.buffer, this.bytes.byteOffset, this.bytes.byteLength)
    return this.view.getFloat64(at)
  }

  varint(): number {
    let value = 0
    let scale = 1
    for (let i = 0; i < 8; i++) {
      const byte = this.u8()
      value += (byte & 127) * scale
      if (byte < 128) return value <= Number.MAX_SAFE_INTEGER ? value : this.fail("an integer beyond 2^53")
      scale *= 128
    }
    return this.fail("an integer that does not end")
  }

  number(): number {
    const kind = this.u8()
    if (kind < smallLimit) return kind
    if (kind === float64Kind) return this.f64()
    if (kind > float64Kind) return this.fail("an unknown kind of number")
    const isNegative = kind > negativeBase
    const size = kind - (isNegative ? negativeBase : positiveBase)
    const at = this.skip(size)
    let value = 0
    for (let i = size - 1; i >= 0; i--) value = value * 256 + this.bytes[at + i]!
    if (value > Number.MAX_SAFE_INTEGER) this.fail("an integer beyond 2^53")
    return isNegative && value !== 0 ? -value : value
  }

  bigint(): bigint {
    const isNegative = this.boolean()
    const magnitude = Buffer.from(this.blobView()).toString("hex")
    const value = magnitude === "" ? 0n : BigInt(`0x${magnitude}`)
    return isNegative ? -value : value
  }

  boolean(): boolean {
    const byte = this.u8()
    return byte === 1 || (byte !== 0 && this.fail("neither true nor false"))
  }

  /** Returns a copy of `n` bytes. */
  raw(n: number): Uint8Array {
    return copyOf(this.bytes, this.skip(n), n)
  }

  /** Returns a copy of bytes with their length in front. */
  blob(): Uint8Array {
    return this.raw(this.varint())
  }

  /**
   * Like `blob`, but returns a view if the array is never written again, and is less than `factor` times as long.
   *
   * @internal
   */
  keptBlob(factor = 2): Uint8Array {
    const n = this.varint()
    return keptOf(this.bytes, this.skip(n), n, factor)
  }

  /**
   * Returns the number of elements that follow. Each has at least one byte, so a number beyond the frame is refused
   * before anything is allocated.
   */
  count(): number {
    const n = this.varint()
    return n <= this.remaining ? n : this.fail("more elements than the frame can hold")
  }

  /** Passes over a string, without a check of its characters. */
  passString(): void {
    this.skip(Math.floor(this.varint() / 2))
  }

  string(): string {
    const head = this.varint()
    const size = Math.floor(head / 2)
    const at = this.skip(size)
    if (head % 2 === 1) {
      if (size % 2 === 1) this.fail("half a UTF-16 unit")
      return Buffer.from(this.bytes.buffer, this.bytes.byteOffset + at, size).toString("utf16le")
    }
    if (size <= shortDecoded || this.bytes.length <= heapBytes) {
      const ascii = shortTextOf(this.bytes, at, size, 127)
      if (ascii !== undefined) return ascii
    }
    this.text ??= bufferOf(this.bytes)
    const text = this.text.toString("utf8", at, at + size)
    // otherwise the character was in the text, or replaces bytes that are not UTF-8
    if (!text.includes(replacement)) return text
    try {
      return utf8.decode(this.bytes.subarray(at, at + size))
    } catch {
      return this.fail("a string that is not UTF-8")
    }
  }

  /** Runs `body` one level deeper. Throws `CodecError` beyond `maxDepth`. */
  nested<A>(body: () => A): A {
    if (this.depth >= maxDepth) this.fail(`nesting beyond ${maxDepth} levels`)
    this.depth++
    try {
      return body()
    } finally {
      this.depth--
    }
  }

  private blobView(): Uint8Array {
    return this.bytes.subarray(this.skip(this.varint()), this.offset)
  }

  private skip(n: number): number {
    if (n > this.end - this.offset) this.fail("the frame ends early")
    this.offset += n
    return this.offset - n
  }
}

/** The bytes that a function writes. */
export const bytesOf = (write: (writer: Writer) => void): Uint8Array => {
  const writer = new Writer()
  write(writer)
  return writer.finish()
}
