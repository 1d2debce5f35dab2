/**
 * The boundaries between the partitions of a sample sort.
 *
 * Elements are ordered by (key, split, index), so no two are equal. An input with many equal keys is therefore
 * partitioned evenly, too.
 *
 * @since 0.1.0
 */

/**
 * A total order: returns a negative number, 0, or a positive number.
 *
 * @since 0.1.0
 * @category models
 */
export type Order<in K> = (a: K, b: K) => number

/**
 * The position of an element in the order of all elements: its key, the split from which it was read, and its index
 * there.
 *
 * @since 0.1.0
 * @category models
 */
export interface Cut<out K> {
  readonly key: K
  readonly split: number
  readonly index: number
}

/**
 * Keys with a natural order: numbers, big integers, and strings by code units.
 *
 * @since 0.1.0
 * @category models
 */
export type Plain = number | bigint | string

/**
 * The order of `TypedArray.prototype.sort`, and of strings by code units: -0 before 0, NaN last. All keys must have the
 * same type.
 *
 * @since 0.1.0
 * @category ordering
 */
export const ascending: Order<Plain> = (a, b) => {
  if (a < b) return -1
  if (a > b) return 1
  if (a === b) return a !== 0 ? 0 : Number(Object.is(b, -0)) - Number(Object.is(a, -0))
  return Number(Number.isNaN(a)) - Number(Number.isNaN(b))
}

/**
 * Returns the order of elements by key, split and index, for an order of their keys.
 *
 * @since 0.1.0
 * @category ordering
 */
export const byPlace = <K>(order: Order<K>): Order<Cut<K>> => (a, b) =>
  order(a.key, b.key) || a.split - b.split || a.index - b.index

/**
 * Returns the splitters for `parts` partitions, at equal distances in the sample. There are at most `parts` - 1, and
 * fewer for a small sample.
 *
 * @since 0.1.0
 * @category constructors
 */
export const choose = <K>(
  sample: ReadonlyArray<Cut<K>>,
  parts: number,
  order: Order<K>
): ReadonlyArray<Cut<K>> => {
  const sorted = [...sample].sort(byPlace(order))
  const positions = Array.from({ length: parts - 1 }, (_, i) => Math.floor(((i + 1) * sorted.length) / parts))
  return [...new Set(positions)].flatMap((place) => place > 0 ? [sorted[place]!] : [])
}

/**
 * Returns the partition of an element, which is the number of splitters at or before it.
 *
 * @since 0.1.0
 * @category accessors
 */
export const partOf = <K>(cuts: ReadonlyArray<Cut<K>>, place: Cut<K>, order: Order<K>): number => {
  const compare = byPlace(order)
  let low = 0
  let high = cuts.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if (compare(cuts[middle]!, place) <= 0) low = middle + 1
    else high = middle
  }
  return low
}
