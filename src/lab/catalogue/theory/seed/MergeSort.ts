/**
 * A naive merge sort. It has no messages: one process splits the values, sorts each part, and merges the parts.
 *
 * In each round, its merge removes the first value of every part and keeps only the smallest. From [1, 3] and [2, 4] it
 * returns [1, 3].
 *
 * @since 0.2.0
 */

/**
 * Sorts values on this number of nodes, at least one, with the naive merge.
 *
 * @since 0.2.0
 * @category algorithms
 */
export const mergeSort = (nodes: number, values: ReadonlyArray<number>): ReadonlyArray<number> =>
  merge(distribute(nodes, values).map((part) => part.toSorted((a, b) => a - b)))

/** `distribute_data`: the last node has the remaining values. */
const distribute = (nodes: number, values: ReadonlyArray<number>): ReadonlyArray<ReadonlyArray<number>> => {
  const size = Math.floor(values.length / nodes)
  return Array.from(
    { length: nodes },
    (_, i) => values.slice(i * size, i === nodes - 1 ? values.length : (i + 1) * size)
  )
}

/**
 * Merges sorted parts naively: each round keeps the smallest head, and loses the others.
 *
 * @since 0.2.0
 * @category algorithms
 */
export const merge = (parts: ReadonlyArray<ReadonlyArray<number>>): ReadonlyArray<number> => {
  const sorted: Array<number> = []
  let iterators = parts.map((part) => ({ part, next: 0 }))
  while (iterators.length > 0) {
    let least: number | undefined
    for (const iterator of iterators) {
      const value = iterator.part[iterator.next++]
      if (value !== undefined && (least === undefined || value < least)) least = value
    }
    if (least !== undefined) sorted.push(least)
    iterators = iterators.filter(({ next, part }) => next < part.length)
  }
  return sorted
}
