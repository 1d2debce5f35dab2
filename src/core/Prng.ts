/**
 * The pseudo-random number generator: sfc32 (Chris Doty-Humphrey, PractRand), with 128 bits of state and 32-bit integer
 * output.
 *
 * Its output is part of the public contract, because seeds and traces are stored. The vectors in
 * `test/core/Determinism.test.ts` never change. It is not cryptographic.
 *
 * @since 0.1.0
 */

/**
 * A deterministic stream of 32-bit integers.
 *
 * @since 0.1.0
 * @category models
 */
export class Prng {
  constructor(private a: number, private b: number, private c: number, private counter: number) {}

  /** Returns the next integer in [0, 2^32). */
  next(): number {
    const t = (((this.a + this.b) | 0) + this.counter) | 0
    this.counter = (this.counter + 1) | 0
    this.a = this.b ^ (this.b >>> 9)
    this.b = (this.c + (this.c << 3)) | 0
    this.c = (this.c << 21) | (this.c >>> 11)
    this.c = (this.c + t) | 0
    return t >>> 0
  }

  /**
   * Returns an unbiased integer in [0, n), for n in [1, 2^32]. Throws a `RangeError` for any other n. For the usual n
   * it multiplies (D. Lemire, "Fast random integer generation in an interval", 2019), because a remainder of doubles is
   * a call out of compiled code.
   */
  below(n: number): number {
    if (!(n >= 1 && n <= 0x100000000) || !Number.isInteger(n)) throw new RangeError(`below(${n})`)
    if (n > 0x200000) {
      const limit = 0x100000000 - (0x100000000 % n)
      for (;;) {
        const x = this.next()
        // a remainder is a boxed double until it is converted to an integer, and so is everything calculated from it,
        // such as times in a simulation
        if (x < limit) return n > 0x80000000 ? x % n : (x % n) | 0
      }
    }
    for (;;) {
      const x = this.next()
      const low = Math.imul(x, n) >>> 0
      // exact, because x * n < 2^53; | 0 keeps it a small integer
      if (low >= n || low >= 0x100000000 % n) return ((x * n - low) / 0x100000000) | 0
    }
  }

  /** Returns a float in [0, 1) with 32 random bits. */
  float(): number {
    return this.next() / 0x100000000
  }
}

/**
 * Mixes the bits of a 32-bit integer with the finalizer of splitmix32, which is a bijection.
 *
 * @since 0.1.0
 * @category hashing
 */
export const mix = (x: number): number => {
  x = Math.imul(x ^ (x >>> 16), 0x21f0aaad)
  x = Math.imul(x ^ (x >>> 15), 0x735a2d97)
  return (x ^ (x >>> 15)) >>> 0
}

/**
 * Hashes a label to 32 bits (FNV-1a over UTF-16 code units), to derive an independent stream from a name.
 *
 * @since 0.1.0
 * @category hashing
 */
export const hashLabel = (label: string): number => {
  let h = 0x811c9dc5
  for (let i = 0; i < label.length; i++) {
    const unit = label.charCodeAt(i)
    h = Math.imul(h ^ (unit & 0xff), 0x01000193)
    h = Math.imul(h ^ (unit >>> 8), 0x01000193)
  }
  return h >>> 0
}

/**
 * Creates a generator from a seed, which must be a safe integer, and the path of labels of its stream. Streams with
 * different paths are independent.
 *
 * @since 0.1.0
 * @category constructors
 */
export const make = (seed: number, path = ""): Prng => {
  if (!Number.isSafeInteger(seed)) throw new RangeError(`a seed must be a safe integer, got ${seed}`)
  const low = seed >>> 0
  const high = Math.floor(seed / 0x100000000) >>> 0
  // each word of the state depends on one word of the name, and `mix` is a bijection, so different names have different
  // states
  const prng = new Prng(
    mix(low ^ 0x9e3779b9) | 0,
    mix(high ^ 0x85ebca6b) | 0,
    mix(hashLabel(path)) | 0,
    1 + path.length
  )
  for (let i = 0; i < 15; i++) prng.next()
  return prng
}
