/**
 * The capacities of a hash table of fingerprints. They are 4 or 6 times a power of two, so that the table can grow by
 * less than a factor of two, and indices are calculated with integers only: the upper 29 bits of a hash are multiplied
 * by the factor, and the upper bits of the result are the index. Entries are ordered by hash, so moving to a larger
 * table scans both tables sequentially.
 */
export interface Shape {
  readonly factor: number
  readonly shift: number
}

const hashBits = 29

/** 4,096 places. */
export const smallest: Shape = { factor: 4, shift: hashBits - 10 }

export const capacityOf = ({ factor, shift }: Shape): number => factor * 2 ** (hashBits - shift)

/** Returns the smallest shape with at least this many places, and at least 65,536. */
export const shapeFor = (slots: number): Shape => {
  let shape: Shape = { factor: 4, shift: hashBits - 14 }
  while (capacityOf(shape) < slots) shape = larger(shape)
  return shape
}

/** Returns the next larger shape, which has a half or a third more places. */
export const larger = ({ factor, shift }: Shape): Shape =>
  factor < 6 ? { factor: 6, shift } : { factor: 4, shift: shift - 1 }

/** Returns the maximum number of states in a table with this capacity. */
export const mostOf = (capacity: number): number => Math.floor(capacity / 4) * 3

/** Returns the index at which the search for a word begins. */
export const offsetOf = (word: number, factor: number, shift: number): number =>
  Math.imul(Math.imul(word ^ (word >>> 15), 0x9e3779b1) >>> (32 - hashBits), factor) >>> shift
