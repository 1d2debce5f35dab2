/**
 * The radix sort of radix.wat in plain JavaScript. Property tests compare the kernel with it, and it is used where
 * WebAssembly is missing.
 *
 * @since 0.1.0
 */
import type { Numbers } from "./Radix.js"
import { formOf, keyOf } from "./Radix.js"

/**
 * Sorts in place, like `Radix.sort`.
 *
 * @since 0.1.0
 * @category sorting
 */
export const sort = (numbers: Numbers): void => {
  const form = formOf(numbers)
  const raw = new BigUint64Array(numbers.buffer, numbers.byteOffset, numbers.length)
  let keys = raw.map((bits) => keyOf(form, bits))
  for (let shift = 0n; shift < 64n; shift += 8n) keys = byByte(keys, shift)
  const { negative, sign } = form
  raw.set(keys.map((key) => key ^ (key >> 63n === 1n ? sign : sign | negative)))
}

/** A stable counting sort by one byte. */
const byByte = (keys: BigUint64Array<ArrayBuffer>, shift: bigint): BigUint64Array<ArrayBuffer> => {
  const byteOf = (key: bigint): number => Number((key >> shift) & 255n)
  const positions = new Uint32Array(257)
  for (const key of keys) positions[byteOf(key) + 1]!++
  for (let byte = 0; byte < 256; byte++) positions[byte + 1]! += positions[byte]!
  const sorted = new BigUint64Array(keys.length)
  for (const key of keys) sorted[positions[byteOf(key)]!++] = key
  return sorted
}
