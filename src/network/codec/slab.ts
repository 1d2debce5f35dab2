/**
 * Copies and views of byte ranges.
 *
 * @internal
 */
import { Buffer } from "node:buffer"

/** Returns the same bytes as a Buffer, without a copy. */
export const bufferOf = (bytes: Uint8Array): Buffer =>
  bytes instanceof Buffer ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)

/**
 * Copies are parts of one slab. From 65 bytes on, V8 keeps an array outside its heap, and each allocation takes 0.4 to
 * 1 us; a part of a slab takes 0.1 us. A single copy that is kept keeps its slab of 8 KiB in memory.
 */
const slabBytes = 8_192
const largestPiece = slabBytes / 4
/** An array of up to this size is in the heap. The first use of its `buffer` moves it out, which takes as long. */
export const heapBytes = 64
let slab = new Uint8Array(slabBytes)
let slabUsed = 0

/** Up to this size, a loop copies faster than a method of the array. */
export const loopBytes = 16

/** `bytes.slice` would return a view for a Buffer. */
export const copyOf = (bytes: Uint8Array, at: number, n: number): Uint8Array => {
  if (n <= heapBytes) {
    const copy = new Uint8Array(n)
    for (let i = 0; i < n; i++) copy[i] = bytes[at + i]!
    return copy
  }
  const source = new Uint8Array(bytes.buffer, bytes.byteOffset + at, n)
  if (n > largestPiece) return source.slice()
  if (slabUsed + n > slabBytes) {
    slab = new Uint8Array(slabBytes)
    slabUsed = 0
  }
  const piece = new Uint8Array(slab.buffer, slabUsed, n)
  slabUsed += n
  piece.set(source)
  return piece
}

/** An array for each length. */
const codes = Array.from({ length: heapBytes + 1 }, (_, length) => Array.from({ length }, () => 0))

/** Returns up to `heapBytes` bytes as one character each, or undefined if one is above `maxCode`. */
export const shortTextOf = (bytes: Uint8Array, at: number, n: number, maxCode: number): string | undefined => {
  const all = codes[n]!
  for (let i = 0; i < n; i++) if ((all[i] = bytes[at + i]!) > maxCode) return undefined
  return String.fromCharCode.apply(undefined, all)
}

/** A shorter range is copied even from a final array. */
const viewedBytes = 32_768

const finals = new WeakSet<Uint8Array>()

/** Declares that nobody writes to an array again. */
export const final = <A extends Uint8Array>(bytes: A): A => {
  if (bytes.length >= viewedBytes) finals.add(bytes)
  return bytes
}

/**
 * Returns a range that stays as it is. It is a view if the array is final, and if that keeps less than `factor` times the
 * length in memory. V8 collects its whole heap after each 64 MB of new arrays,
 * so a copy costs more than copying.
 */
export const keptOf = (bytes: Uint8Array, at: number, n: number, factor: number): Uint8Array =>
  n >= viewedBytes && factor * n > bytes.buffer.byteLength && finals.has(bytes)
    ? new Uint8Array(bytes.buffer, bytes.byteOffset + at, n)
    : copyOf(bytes, at, n)
