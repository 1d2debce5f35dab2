/**
 * Canonical encodings: equal protocol values have equal encodings on every machine, whatever the order in which their
 * keys or members were added. Trace hashes, state fingerprints and comparisons of replicas depend on them.
 *
 * @since 0.1.0
 */
import { canonicalText } from "./internal/canonicalText.js"
import { quickText } from "./internal/quickText.js"

/**
 * Returns the canonical encoding of a plain value. Supported are records, arrays, Map and Set, bytes and other typed
 * arrays, strings, all numbers including -0, bigint, booleans, null, undefined, Effect's `Data` and Schema classes,
 * and objects with `toJSON` (core/Log).
 *
 * The keys of a record are sorted, and a key with the value `undefined` counts as absent. Members of a Map or Set are
 * sorted by their encodings. Throws a `TypeError` that names the path for a function, a symbol, or an unknown class.
 *
 * @example
 * ```ts
 * import { Canonical } from "synod"
 *
 * const one = { votes: new Set(["a", "b"]), term: 1 }
 * const same = { term: 1, votes: new Set(["b", "a"]) }
 * Canonical.encode(one) === Canonical.encode(same) // true
 * Canonical.fingerprint(one) // 16 hexadecimal digits, for sets of visited states
 * ```
 *
 * @since 0.1.0
 * @category encoding
 */
export const encode = (value: unknown): string => quickText(value)

/**
 * Returns the canonical encoding, in which `say` writes every string and every key of a record. Symmetry reduction uses
 * it to rename nodes: if `say` exchanges two names, the result is the encoding of the value with these names exchanged.
 *
 * @since 0.1.0
 * @category encoding
 */
export const encodeAs = (value: unknown, say: (text: string) => string): string => canonicalText(value, say)

/**
 * A 64-bit running digest, in two 32-bit lanes with different multipliers. It is not cryptographic. The probability
 * that two of n different states get the same digest is about n^2 / 2^65.
 *
 * @since 0.1.0
 * @category hashing
 */
export class Digest {
  private a = 0x811c9dc5 | 0 // small integers from the start, because both lanes would otherwise remain boxed doubles
  private b = 0x9e3779b9 | 0

  /** Adds a 32-bit integer. */
  int(x: number): this {
    let a = Math.imul(this.a ^ x, 0x85ebca6b)
    a ^= a >>> 13
    let b = Math.imul(this.b + x, 0xc2b2ae35)
    b ^= b >>> 16
    this.a = (Math.imul(a, 0x27d4eb2f) + b) | 0
    this.b = (Math.imul(b, 0x165667b1) ^ a) | 0
    return this
  }

  /** Adds a safe integer or a float. */
  number(x: number): this {
    return Number.isSafeInteger(x) && !Object.is(x, -0)
      ? this.int(x | 0).int(Math.floor(x / 0x100000000))
      : this.string(Object.is(x, -0) ? "-0" : String(x))
  }

  /** Adds a string and its length. */
  string(text: string): this {
    this.int(text.length)
    for (let i = 0; i < text.length; i++) this.int(text.charCodeAt(i))
    return this
  }

  /**
   * @internal Adds the bytes from `start` to `end` as `string` adds their text. Adds nothing and returns false unless
   * they are ASCII. The steps are those of `int`, with the lanes in registers.
   */
  ascii(bytes: Uint8Array, start: number, end: number): boolean {
    const { a: firstA, b: firstB } = this
    let { a, b } = this.int(end - start)
    let all = 0
    for (let i = start; i < end; i++) {
      const x = bytes[i]!
      all |= x
      let c = Math.imul(a ^ x, 0x85ebca6b)
      c ^= c >>> 13
      let d = Math.imul(b + x, 0xc2b2ae35)
      d ^= d >>> 16
      a = (Math.imul(c, 0x27d4eb2f) + d) | 0
      b = (Math.imul(d, 0x165667b1) ^ c) | 0
    }
    this.a = all < 128 ? a : firstA
    this.b = all < 128 ? b : firstB
    return all < 128
  }

  /** Adds bytes and their length: the first `length` bytes, or all. */
  bytes(bytes: Uint8Array, length = bytes.length): this {
    return this.int(length).part(bytes, 0, length)
  }

  /**
   * Adds the bytes from `start` to `end` without their length. Parts whose lengths are multiples of 4 have together the
   * digest of the whole. The last part can have any length.
   */
  part(bytes: Uint8Array, start: number, end: number): this {
    let { a, b } = this
    let i = start
    for (; i + 3 < end; i += 4) { // the steps of `int`, with the lanes in registers
      const x = bytes[i]! | bytes[i + 1]! << 8 | bytes[i + 2]! << 16 | bytes[i + 3]! << 24
      let c = Math.imul(a ^ x, 0x85ebca6b)
      c ^= c >>> 13
      let d = Math.imul(b + x, 0xc2b2ae35)
      d ^= d >>> 16
      a = (Math.imul(c, 0x27d4eb2f) + d) | 0
      b = (Math.imul(d, 0x165667b1) ^ c) | 0
    }
    this.a = a
    this.b = b
    for (; i < end; i++) this.int(bytes[i]!)
    return this
  }

  /** Adds another digest. */
  digest(other: Digest): this {
    return this.int(other.a).int(other.b)
  }

  /**
   * Adds another digest independently of order: several calls of `member` give the same result in any order, if no
   * other additions come between them.
   */
  member(other: Digest): this {
    this.a = (this.a + other.a) | 0
    this.b = (this.b + other.b) | 0
    return this
  }

  /** Returns the two 32-bit integers that make up the digest of everything so far. */
  lanes(): readonly [number, number] {
    return [this.a, this.b]
  }

  /** Returns the digest with these lanes. */
  static ofLanes([a, b]: readonly [number, number]): Digest {
    const digest = new Digest()
    digest.a = a | 0
    digest.b = b | 0
    return digest
  }

  /** Returns the digest of everything so far as 16 hexadecimal digits. */
  toString(): string {
    return lane(this.a) + lane(this.b)
  }
}

const lane = (x: number): string => (x >>> 0).toString(16).padStart(8, "0")

/**
 * Returns the 64-bit fingerprint of a value's canonical encoding as 16 hexadecimal digits. Bytes are digested directly.
 *
 * @since 0.1.0
 * @category hashing
 */
export const fingerprint = (value: unknown): string =>
  value instanceof Uint8Array
    ? new Digest().bytes(value).toString()
    : new Digest().string(encode(value)).toString()

/**
 * Freezes records and arrays recursively, so that a test detects a handler that changes a state. Map, Set, bytes and
 * Log cannot be frozen: compare their encodings before and after a step.
 *
 * @since 0.1.0
 * @category testing
 */
export const deepFreeze = <A>(value: A): A => {
  if (typeof value !== "object" || value === null || Object.isFrozen(value)) return value
  if (value instanceof Map) {
    for (const [k, v] of value) {
      deepFreeze(k)
      deepFreeze(v)
    }
    return value
  }
  if (value instanceof Set) {
    for (const v of value) deepFreeze(v)
    return value
  }
  const prototype: unknown = Object.getPrototypeOf(value)
  if (!Array.isArray(value) && prototype !== Object.prototype && prototype !== null) return value
  Object.freeze(value)
  for (const item of Object.values(value)) deepFreeze(item)
  return value
}
