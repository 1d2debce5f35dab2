/**
 * Sets of vertices of one partition, as it sends them to others: a list, or a bit for each of its vertices, whichever
 * is shorter.
 *
 * A `Uint32Array` lists the vertices in ascending order, by their place in the graph. An `Int32Array` has a bit for
 * each own vertex of the sender, in words of 32.
 *
 * @since 0.1.0
 */
import type { Column } from "./Computation.js"

/**
 * @since 0.1.0
 * @category models
 */
export type Frontier = Uint32Array | Int32Array

/**
 * Returns the number of words for this number of bits.
 *
 * @since 0.1.0
 * @category constructors
 */
export const wordsFor = (bits: number): number => (bits + 31) >>> 5

/**
 * Whether a set of `count` out of `size` vertices is shorter as bits than as a list.
 *
 * @since 0.1.0
 * @category accessors
 */
export const isDense = (count: number, size: number): boolean => count > wordsFor(size)

/**
 * Returns the set of the first `count` vertices of `queue`, for a partition with `size` vertices that starts at
 * `first`. The vertices may be in any order, without duplicates. `queue` can be reused.
 *
 * @since 0.1.0
 * @category constructors
 */
export const fromQueue = (queue: Uint32Array, count: number, first: number, size: number): Frontier => {
  if (!isDense(count, size)) return queue.slice(0, count).sort()
  const bits = new Int32Array(wordsFor(size))
  for (let i = 0; i < count; i++) {
    const v = queue[i]! - first
    bits[v >>> 5]! |= 1 << (v & 31)
  }
  return bits
}

/**
 * Returns the set for a bitmap with `count` set bits, for a partition with `size` vertices that starts at `first`.
 *
 * @since 0.1.0
 * @category constructors
 */
export const fromBits = (bits: Int32Array, count: number, first: number, size: number): Frontier =>
  isDense(count, size) ? bits : listed(bits, first, new Uint32Array(count))

/**
 * Returns the vertices of a set in ascending order, for a partition that starts at `first`. The result is the list
 * itself, or a view of `room`.
 *
 * @since 0.1.0
 * @category accessors
 */
export const listed = (frontier: Frontier, first: number, room: Uint32Array): Uint32Array => {
  if (frontier instanceof Uint32Array) return frontier
  let count = 0
  for (let word = 0; word < frontier.length; word++) {
    for (let rest = frontier[word]!; rest !== 0; rest &= rest - 1) {
      room[count++] = first + (word << 5) + (31 - Math.clz32(rest & -rest))
    }
  }
  return room.subarray(0, count)
}

/**
 * Adds a set to `all`, which has a bit for each vertex of the graph. The set is that of a partition that starts at
 * `first`.
 *
 * @since 0.1.0
 * @category combinators
 */
export const addTo = (all: Int32Array, frontier: Frontier, first: number): void => {
  if (frontier instanceof Uint32Array) {
    for (let i = 0; i < frontier.length; i++) all[frontier[i]! >>> 5]! |= 1 << (frontier[i]! & 31)
    return
  }
  const at = first >>> 5
  const shift = first & 31
  for (let word = 0; word < frontier.length; word++) {
    const bits = frontier[word]!
    all[at + word]! |= bits << shift
    // a shift by 32 would be a shift by 0
    if (shift > 0 && bits !== 0) all[at + word + 1]! |= bits >>> (32 - shift)
  }
}

/**
 * Returns a column as a set. Throws a `TypeError` for other columns.
 *
 * @since 0.1.0
 * @category guards
 */
export const asFrontier = (column: Column | undefined): Frontier => {
  if (column instanceof Uint32Array || column instanceof Int32Array) return column
  throw new TypeError("no set of vertices")
}
