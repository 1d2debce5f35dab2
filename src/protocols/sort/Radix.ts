/**
 * Sorts arrays of 64-bit numbers in place with a radix sort in WebAssembly. The order is that of
 * `TypedArray.prototype.sort`.
 *
 * `npm run bench -- sort` compares both. `RadixTwin` is a slow reference implementation.
 *
 * @since 0.1.0
 */
import * as WebAssembly from "../../core/internal/webAssembly.js"
import { radixModule } from "./RadixModule.js"

/**
 * The arrays that can be sorted. All NaN values become the same one.
 *
 * @since 0.1.0
 * @category models
 */
export type Numbers = Float64Array | BigInt64Array | BigUint64Array

/**
 * How an element becomes a key with the same order as an unsigned number: see radix.wat.
 *
 * @since 0.1.0
 * @category models
 */
export interface Form {
  readonly negative: bigint
  readonly sign: bigint
  readonly largest: bigint
}

const anything = 0x7fffffffffffffffn

/**
 * Returns how the elements of an array become keys.
 *
 * @since 0.1.0
 * @category accessors
 */
export const formOf = (numbers: Numbers): Form =>
  numbers instanceof Float64Array
    ? { negative: anything, sign: 1n << 63n, largest: 0x7ff0000000000000n }
    : { negative: 0n, sign: numbers instanceof BigInt64Array ? 1n << 63n : 0n, largest: anything }

/**
 * Returns the key of an element from its 64 bits, as `prepare` of the kernel does. Keys are compared as unsigned
 * numbers.
 *
 * @since 0.1.0
 * @category accessors
 */
export const keyOf = ({ largest, negative, sign }: Form, bits: bigint): bigint => {
  const one = (bits & anything) > largest ? 0x7ff8000000000000n : bits
  return one ^ (one >> 63n === 1n ? sign | negative : sign)
}

/**
 * The exports of radix.wat.
 *
 * @since 0.1.0
 * @category models
 */
export interface Kernel {
  readonly prepare: (at: number, end: number, negative: bigint, sign: bigint, largest: bigint) => number
  readonly places: (table: number, tableEnd: number, to: number, total: number) => number
  readonly scatter: (at: number, end: number, table: number, shift: number, mask: number) => void
  readonly restore: (at: number, end: number, negative: bigint, sign: bigint) => void
  readonly classify: (
    at: number,
    end: number,
    negative: bigint,
    sign: bigint,
    largest: bigint,
    cuts: number,
    leaves: number,
    skipped: number,
    parts: number,
    counts: number
  ) => number
  readonly spread: (at: number, end: number, parts: number, places: number) => void
  readonly halve: (
    at: number,
    end: number,
    negative: bigint,
    sign: bigint,
    largest: bigint,
    cut: bigint,
    places: number
  ) => number
}

/** Some bits of a key, and the position of their counts. */
interface Digit {
  readonly shift: number
  readonly bits: number
  readonly table: number
}

/**
 * The digits that radix.wat counts. Six digits took three quarters of the time of eight bytes, because each further
 * digit is another pass over memory.
 */
const low: ReadonlyArray<Digit> = [0, 1, 2, 3, 4].map((digit) => ({
  shift: digit * 10,
  bits: 10,
  table: digit * 4_096
}))
const high: Digit = { shift: 50, bits: 14, table: 20_480 }

/**
 * The highest digit in two parts. They are used if the digit has so many values that consecutive keys go to different
 * pages, as for random bits, but not for the few exponents of measured numbers.
 */
const halvesOfHigh: readonly [Digit, Digit] = [
  { shift: 50, bits: 7, table: 86_016 },
  { shift: 57, bits: 7, table: 86_528 }
]
const mostValues = 2_048

/**
 * The number of bytes at the start of the memory that the kernel uses itself.
 *
 * @since 0.1.0
 * @category constants
 */
export const tableBytes = 87_040

/** Fewer elements are sorted by the engine's own sort, and so are more than the kernel can address twice. */
const fewest = 2_048
const most = 2 ** 28 - tableBytes

/** WebAssembly memory never shrinks, so a memory larger than this is released after use. */
const keptBytes = 256 * 1024 * 1024

interface Held {
  readonly memory: WebAssembly.Memory
  readonly kernel: Kernel
}
let held: Held | undefined

const make = (): Held => {
  const memory = WebAssembly.memory(1)
  return { memory, kernel: WebAssembly.run(radixModule, memory) as Kernel } // these are the exports of radix.wat
}

/**
 * Runs `body` with the kernel and at least this many bytes of memory. The memory keeps the content of earlier calls.
 *
 * @internal
 * @since 0.1.0
 * @category combinators
 */
export const withKernel = <A>(bytes: number, body: (kernel: Kernel, memory: ArrayBuffer) => A): A => {
  const { kernel, memory } = held ??= make()
  WebAssembly.reserve(memory, bytes)
  try {
    return body(kernel, memory.buffer)
  } finally {
    if (memory.buffer.byteLength > keptBytes) held = undefined
  }
}

/**
 * Processes bytes in pieces. A single long call would run completely in the engine's first, slow translation, because
 * only the next call uses the fast one. This took 4 times as long (measured).
 *
 * @internal
 * @since 0.1.0
 * @category combinators
 */
export const inPieces = (from: number, size: number, body: (at: number, end: number) => void): void => {
  for (let at = from; at < from + size; at += pieceBytes) body(at, Math.min(from + size, at + pieceBytes))
}
const pieceBytes = 256 * 1024

/**
 * Sorts in place, and returns the `sumOf` the elements. `ordered` is the number of low bytes to ignore, by which the
 * input must already be sorted. Defaults to 0.
 *
 * @since 0.1.0
 * @category sorting
 */
export const sort = (numbers: Numbers, ordered = 0): number => sortRuns([numbers], numbers, ordered)

/**
 * Sorts the elements of several arrays into the array `into`, and returns their `sumOf`. All arrays have the same
 * class, and `into` has the length of all others together. The elements may already be in it. `ordered` is that of
 * `sort`.
 *
 * @since 0.1.0
 * @category sorting
 */
export const sortRuns = (runs: ReadonlyArray<Numbers>, into: Numbers, ordered = 0): number => {
  const { byteLength, length } = into
  const raw = rawOf(into)
  if (length < fewest || length > most) {
    fill(raw, runs)
    into.sort()
    return sumOf(into)
  }
  return withKernel(tableBytes + 2 * byteLength, (kernel, memory) => {
    const elements = new BigUint64Array(memory)
    elements.fill(0n, 0, tableBytes / 8)
    fill(elements.subarray(tableBytes / 8), runs)

    const { largest, negative, sign } = formOf(into)
    let from = tableBytes
    let to = tableBytes + byteLength
    let sum = 0
    inPieces(from, byteLength, (at, end) => {
      sum = (sum + kernel.prepare(at, end, negative, sign, largest)) | 0
    })
    for (const { bits, shift, table } of [...low, ...highest(memory)]) {
      if (shift + bits <= ordered * 8) continue
      if (kernel.places(table, table + (4 << bits), to, length) === 1) continue
      inPieces(from, byteLength, (at, end) => kernel.scatter(at, end, table, shift, (1 << bits) - 1))
      ;[from, to] = [to, from]
    }
    inPieces(from, byteLength, (at, end) => kernel.restore(at, end, negative, sign))
    raw.set(elements.subarray(from / 8, from / 8 + length))
    return sum >>> 0
  })
}

/** Returns the highest digit, or its two parts with their counts. */
const highest = (memory: ArrayBuffer): ReadonlyArray<Digit> => {
  const counts = new Uint32Array(memory, high.table, 1 << high.bits)
  let values = 0
  for (let value = 0; value < counts.length; value++) if (counts[value]! > 0) values++
  if (values <= mostValues) return [high]
  const [right, left] = halvesOfHigh.map(({ bits, table }) => new Uint32Array(memory, table, 1 << bits))
  for (let value = 0; value < counts.length; value++) {
    right![value & 127]! += counts[value]!
    left![value >> 7]! += counts[value]!
  }
  return halvesOfHigh
}

const rawOf = ({ buffer, byteOffset, length }: Numbers): BigUint64Array =>
  new BigUint64Array(buffer, byteOffset, length)

const fill = (target: BigUint64Array, runs: ReadonlyArray<Numbers>): void => {
  let at = 0
  for (const run of runs) {
    if (run.buffer !== target.buffer) target.set(rawOf(run), at)
    at += run.length
  }
}

/**
 * Returns a checksum that does not depend on the order of the elements: the sum of their upper and lower halves,
 * combined by xor, modulo 2^32.
 *
 * @since 0.1.0
 * @category accessors
 */
export const sumOf = (numbers: Numbers): number => {
  const halves = new Uint32Array(numbers.buffer, numbers.byteOffset, numbers.length * 2)
  const isFloat = numbers instanceof Float64Array
  let sum = 0
  for (let i = 0; i < halves.length; i += 2) {
    const isNaN = isFloat && numbers[i >> 1] !== numbers[i >> 1]
    sum = (sum + (isNaN ? 0x7ff80000 : halves[i]! ^ halves[i + 1]!)) | 0
  }
  return sum >>> 0
}
