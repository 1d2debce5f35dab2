/**
 * The kinds of elements that can be sorted in bulk: how their bytes are read, partitioned and sorted.
 *
 * @since 0.1.0
 */
import { LoserTree } from "./Merge.js"
import * as Partition from "./Partition.js"
import type { Numbers } from "./Radix.js"
import * as Radix from "./Radix.js"
import * as Records from "./Records.js"
import type { Plain } from "./Splitters.js"
import { ascending } from "./Splitters.js"

/**
 * Sorted elements, with their `sumOf`.
 *
 * @since 0.1.0
 * @category models
 */
export interface Sorted {
  readonly bytes: Uint8Array
  readonly sum: number
}

/**
 * Elements of `width` bytes. An array of elements must start at a multiple of 8 in its buffer.
 *
 * @since 0.1.0
 * @category models
 */
export interface Kind {
  readonly width: number
  readonly keyAt: (bytes: Uint8Array, index: number) => Plain
  /** A sum over the elements that does not depend on their order. */
  readonly sumOf: (bytes: Uint8Array) => number
  /**
   * Sorts the elements of several arrays, stably, into `room`, which must have space for all of them. They may already
   * be in it.
   */
  readonly sort: (runs: ReadonlyArray<Uint8Array>, room: Uint8Array) => Sorted
  readonly partition: (bytes: Uint8Array, order: Partition.Order) => Partition.Partitioned
}

const numbers = (view: (bytes: Uint8Array) => Numbers): Kind => ({
  width: 8,
  keyAt: (bytes, index) => view(bytes)[index]!,
  sumOf: (bytes) => Radix.sumOf(view(bytes)),
  sort: (runs, room) => ({ bytes: room, sum: Radix.sortRuns(runs.map(view), view(room)) }),
  partition: (bytes, order) => Partition.numbers(view(bytes), order)
})

const records = (shape: Records.Shape): Kind => ({
  width: shape.width,
  keyAt: (bytes, index) => {
    const at = index * shape.width
    return String.fromCharCode(...bytes.subarray(at, at + shape.key))
  },
  sumOf: Records.sumOf,
  sort: (runs, room) => {
    let at = 0
    for (const run of runs) {
      if (run.buffer !== room.buffer) room.set(run, at)
      at += run.length
    }
    const sorted = Records.sort(room, shape)
    return { bytes: sorted, sum: Records.sumOf(sorted) }
  },
  partition: (bytes, order) => Records.partition(bytes, shape, order)
})

/**
 * The kinds by the names that users write. `record100` has 100 bytes and a key of the first 10, as in the sort
 * benchmarks.
 *
 * @since 0.1.0
 * @category constants
 */
export const kinds = {
  float64: numbers((bytes) => new Float64Array(bytes.buffer, bytes.byteOffset, bytes.length / 8)),
  int64: numbers((bytes) => new BigInt64Array(bytes.buffer, bytes.byteOffset, bytes.length / 8)),
  uint64: numbers((bytes) => new BigUint64Array(bytes.buffer, bytes.byteOffset, bytes.length / 8)),
  record100: records({ width: 100, key: 10 })
} as const satisfies { readonly [name: string]: Kind }

/**
 * @since 0.1.0
 * @category models
 */
export type KindName = keyof typeof kinds

/**
 * Records of any width, ordered by their first bytes: `record32:8` has 32 bytes and a key of 8. The width is a multiple
 * of 4, and the key has at least 8 bytes.
 *
 * @since 0.2.0
 * @category models
 */
export type RecordName = `record${number}:${number}`

/**
 * Returns the kind with this name, or `undefined` for an invalid name. Names are those of `kinds`, and `RecordName`.
 *
 * @since 0.2.0
 * @category accessors
 */
export const find = (name: string): Kind | undefined => {
  if (Object.hasOwn(kinds, name)) return kinds[name as KindName] // it is a key of `kinds`
  const [, width, key] = /^record(\d{1,6}):(\d{1,6})$/.exec(name)?.map(Number) ?? []
  return width === undefined || key === undefined || width % 4 !== 0 || key < 8 || key > width
    ? undefined
    : records({ width, key })
}

/**
 * Merges sorted runs of elements of one kind. Equal elements keep the order of the runs.
 *
 * @since 0.1.0
 * @category merging
 */
export const merge = (kind: Kind, runs: ReadonlyArray<Uint8Array>): Sorted => {
  const heads = runs.map((run) => run.length === 0 ? undefined : kind.keyAt(run, 0))
  const taken = runs.map(() => 0)
  const tree = new LoserTree(runs.length, (a, b) => {
    const [left, right] = [heads[a], heads[b]]
    return left !== undefined && (right === undefined || ascending(left, right) <= 0)
  })
  const merged = new Uint8Array(runs.reduce((sum, { length }) => sum + length, 0))
  const { width } = kind
  for (let at = 0; at < merged.length; at += width) {
    const { winner } = tree
    const run = runs[winner]!
    const index = taken[winner]!++
    for (let i = 0; i < width; i++) merged[at + i] = run[index * width + i]!
    heads[winner] = (index + 1) * width < run.length ? kind.keyAt(run, index + 1) : undefined
    tree.advance()
  }
  return { bytes: merged, sum: kind.sumOf(merged) }
}
