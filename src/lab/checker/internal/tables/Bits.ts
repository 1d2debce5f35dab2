/** Sets of small integers as bit sets. */

export type Bits = Int32Array

export const none = (size: number): Bits => new Int32Array((size + 31) >>> 5)

export const has = (bits: Bits, member: number): boolean => ((bits[member >>> 5]! >>> (member & 31)) & 1) === 1

export const add = (bits: Bits, member: number): void => {
  bits[member >>> 5]! |= 1 << (member & 31)
}

export const addAll = (bits: Bits, more: Bits): void => {
  for (let w = 0; w < more.length; w++) bits[w]! |= more[w]!
}

/** Number of members of `bits` that are in `of` but not in `without`. */
export const countNew = (bits: Bits, of: Bits, without: Bits): number => {
  let count = 0
  for (let w = 0; w < bits.length; w++) count += ones(bits[w]! & of[w]! & ~without[w]!)
  return count
}

export const intersects = (a: Bits, b: Bits): boolean => {
  for (let w = 0; w < a.length; w++) if ((a[w]! & b[w]!) !== 0) return true
  return false
}

/** Whether `bits` contains all of `of`. */
export const contains = (bits: Bits, of: Bits): boolean => of.every((word, w) => (word & ~bits[w]!) === 0)

export const members = (bits: Bits): ReadonlyArray<number> => {
  const all: Array<number> = []
  for (const [w, word] of bits.entries()) {
    for (let left = word; left !== 0; left &= left - 1) all.push(w * 32 + 31 - Math.clz32(left & -left))
  }
  return all
}

const ones = (word: number): number => {
  let count = 0
  for (let left = word; left !== 0; left &= left - 1) count++
  return count
}
