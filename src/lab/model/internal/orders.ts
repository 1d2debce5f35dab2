/** The orders in which a node may get the messages of a round, and in which its timers may fire. */

/** The most items of which all orders are tried. 5 items have 120 orders. */
export const mostPermuted = 5

/**
 * Returns the orders of some items, and the given one first. Of more than `mostPermuted` items it returns the rotations
 * and their reversals, in which each item is the first, is the last, and precedes each other one.
 */
export const ordersOf = <A>(items: ReadonlyArray<A>): ReadonlyArray<ReadonlyArray<A>> => {
  if (items.length <= 1) return [items]
  if (items.length <= mostPermuted) {
    return items.flatMap((first, at) => ordersOf(items.toSpliced(at, 1)).map((rest) => [first, ...rest]))
  }
  const rotations = items.map((_, at) => [...items.slice(at), ...items.slice(0, at)])
  return [...rotations, ...rotations.map((order) => order.toReversed())]
}
