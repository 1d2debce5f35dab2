/**
 * Partitions elements for a sample sort, with a search tree that needs no branches.
 *
 * If an element's key equals that of a splitter, the positions in the input decide on which side it is. Within one
 * piece of the input, the answer is the same for almost all elements. So each piece is processed in runs with the same
 * answer. For a splitter whose equal elements are to its right, the tree of the run has the next smaller key.
 * Source: P. Sanders and S. Winkel, "Super scalar sample sort", 2004.
 *
 * @since 0.1.0
 */
import type { Numbers } from "./Radix.js"
import { formOf, inPieces, keyOf, sumOf, tableBytes, withKernel } from "./Radix.js"
import type { Cut, Plain } from "./Splitters.js"

/**
 * The elements by partition. Each owner of several partitions has one array with its partitions in order.
 *
 * @since 0.1.0
 * @category models
 */
export interface Partitioned {
  readonly owned: ReadonlyArray<Uint8Array>
  /** The number of elements in each partition. */
  readonly sizes: ReadonlyArray<number>
  /** `sumOf` of all elements. */
  readonly sum: number
}

/**
 * How to partition: the splitters, the number of consecutive partitions of each owner, and the position of the first
 * element in the input.
 *
 * @since 0.1.0
 * @category models
 */
export interface Order {
  readonly cuts: ReadonlyArray<Cut<Plain>>
  readonly parts: number
  readonly first: Omit<Cut<unknown>, "key">
  /** Returns memory for this number of bytes. It starts at a multiple of 8 in its buffer. */
  readonly room: (bytes: number) => Uint8Array
}

/**
 * Maximum number of partitions. Their numbers have 16 bits.
 *
 * @since 0.1.0
 * @category constants
 */
export const mostPartitions = 65_536

/**
 * Partitions 64-bit numbers into at most `mostPartitions` partitions.
 *
 * @since 0.1.0
 * @category partitioning
 */
export const numbers = (elements: Numbers, { cuts, first, parts, room }: Order): Partitioned => {
  const { buffer, byteLength, byteOffset, length } = elements
  if (cuts.length === 0) {
    return { owned: [new Uint8Array(buffer, byteOffset, byteLength)], sizes: [length], sum: sumOf(elements) }
  }
  const keys = keysOf(elements, cuts)
  if (keys.length === 1 && parts === 1 && keys[0]! > 0n) return halves(elements, keys[0]!, { cuts, parts, first, room })
  const { largest, negative, sign } = formOf(elements)
  const leaves = 2 ** Math.ceil(Math.log2(cuts.length + 1))
  const tree = tableBytes
  const counts = tree + leaves * 8
  const names = counts + leaves * 4 + 8
  const from = names + Math.ceil(length / 4) * 8
  const to = from + byteLength
  return withKernel(to + byteLength, (kernel, memory) => {
    new Uint8Array(memory, from, byteLength).set(new Uint8Array(buffer, byteOffset, byteLength))
    const found = new Uint32Array(memory, counts, cuts.length + 1).fill(0)
    let sum = 0
    for (const [begin, end] of runs(length, first, cuts)) {
      const skipped = plant(new BigUint64Array(memory, tree, leaves), keys, cuts, first.split, first.index + begin)
      inPieces(from + begin * 8, (end - begin) * 8, (at, end) => {
        const name = names + (at - from) / 4
        sum += kernel.classify(at, end, negative, sign, largest, tree, leaves, skipped, name, counts)
      })
    }
    const sizes = Array.from(found)
    let position = to
    for (const [part, size] of sizes.entries()) {
      found[part] = position
      position += size * 8
    }
    inPieces(from, byteLength, (at, end) => kernel.spread(at, end, names + (at - from) / 4, counts))
    const owned: Array<Uint8Array> = []
    position = to
    for (let part = 0; part < sizes.length; part += parts) {
      const size = sizes.slice(part, part + parts).reduce((all, size) => all + size * 8, 0)
      const own = room(size)
      own.set(new Uint8Array(memory, position, size))
      owned.push(own)
      position += size
    }
    return { owned, sizes, sum: sum >>> 0 }
  })
}

/**
 * Splits elements between two owners in one pass. The key of the splitter must be above 0, so that a smaller key
 * exists: elements that equal the splitter and are to its right are above that key.
 */
const halves = (elements: Numbers, key: bigint, { cuts, first, room }: Order): Partitioned => {
  const { buffer, byteLength, byteOffset, length } = elements
  const { largest, negative, sign } = formOf(elements)
  const from = tableBytes
  const positions = [from + byteLength, from + 2 * byteLength] as const // either side may get all elements
  return withKernel(positions[1] + byteLength, (kernel, memory) => {
    new Uint8Array(memory, from, byteLength).set(new Uint8Array(buffer, byteOffset, byteLength))
    const ends = new Uint32Array(memory, 0, 2)
    ends.set(positions)
    let sum = 0
    for (const [begin, end] of runs(length, first, cuts)) {
      const bound = isRight(cuts[0]!, first.split, first.index + begin) ? key - 1n : key
      inPieces(from + begin * 8, (end - begin) * 8, (at, end) => {
        sum += kernel.halve(at, end, negative, sign, largest, bound, 0)
      })
    }
    const owned = positions.map((position, i) => {
      const half = new Uint8Array(memory, position, ends[i]! - position)
      const own = room(half.length)
      own.set(half)
      return own
    })
    return { owned, sizes: owned.map((own) => own.length / 8), sum: sum >>> 0 }
  })
}

/** Returns the keys of the splitters as the kernel compares them. */
const keysOf = (elements: Numbers, cuts: ReadonlyArray<Cut<Plain>>): ReadonlyArray<bigint> => {
  const form = formOf(elements)
  const plain = cuts.map(({ key }) => key)
  const raw = elements instanceof Float64Array
    ? new Float64Array(plain as ReadonlyArray<number>) // the keys of these elements are numbers
    : new BigUint64Array((plain as ReadonlyArray<bigint>).map((key) => BigInt.asUintN(64, key)))
  return Array.from(new BigUint64Array(raw.buffer), (bits) => keyOf(form, bits))
}

/** Whether an element at this position is to the right of a splitter with the same key. */
const isRight = (cut: Cut<unknown>, split: number, index: number): boolean =>
  split > cut.split || (split === cut.split && index >= cut.index)

/** Runs of elements that are on one side of each splitter's position. */
const runs = (
  length: number,
  { index, split }: Order["first"],
  cuts: ReadonlyArray<Cut<unknown>>
): ReadonlyArray<readonly [begin: number, end: number]> => {
  const within = cuts.flatMap((cut) => cut.split === split ? [cut.index - index] : []).filter((at) =>
    at > 0 && at < length
  )
  const ends = [...new Set(within), length].sort((a, b) => a - b)
  return ends.map((end, i) => [ends[i - 1] ?? 0, end])
}

/**
 * Builds the tree for elements from a position on. Returns the number of splitters that are to the left of all of them.
 */
const plant = (
  tree: BigUint64Array,
  keys: ReadonlyArray<bigint>,
  cuts: ReadonlyArray<Cut<unknown>>,
  split: number,
  index: number
): number => {
  const bounds = keys.map((key, i) => isRight(cuts[i]!, split, index) ? key - 1n : key)
  const skipped = bounds.filter((bound) => bound < 0n).length // they are the first ones
  /** Fills the tree in order. No element is above the entries beyond the splitters. */
  const fill = (node: number, next: number): number => {
    if (node >= tree.length) return next
    const own = fill(2 * node, next)
    tree[node] = bounds[own] ?? 2n ** 64n - 1n
    return fill(2 * node + 1, own + 1)
  }
  fill(1, skipped)
  return skipped
}
