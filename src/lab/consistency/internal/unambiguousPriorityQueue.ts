/**
 * Checks the order of a priority queue in which each value is inserted once, without a search.
 *
 * A value must be taken at a moment when no smaller value is certainly in the queue. A value is certainly there from
 * the return of its insertion to the call that takes it. Each value can be checked separately: if all are taken at the
 * first such moment, and inserted as late as possible, they do not conflict. Takes O(n log n) for n values.
 */
import { Cover } from "./cover.js"
import type { Item } from "./problem.js"

const OPEN = Number.POSITIVE_INFINITY

/** Returns false if a value must be taken while a smaller one certainly stays. */
export const isByPriority = (items: ReadonlyArray<Item>): boolean => {
  const moments = items.flatMap(({ dequeueCall, dequeueReturn, enqueueCall, enqueueReturn }) =>
    [enqueueCall, enqueueReturn, dequeueCall, dequeueReturn].filter((moment) => moment !== OPEN)
  ).sort((a, b) => a - b)
  const positions = new Map(moments.map((moment, i) => [moment, i]))
  const last = moments.length - 1
  // a gap is named by the moment before it
  const before = (moment: number): number => moment === OPEN ? last : positions.get(moment)! - 1
  const cover = new Cover(moments.length)
  const smallestFirst = items.toSorted((a, b) => Number(a.value) - Number(b.value))
  for (const { dequeueCall, dequeueReturn, enqueueCall, enqueueReturn } of smallestFirst) {
    if (dequeueReturn !== OPEN) {
      const first = positions.get(Math.max(enqueueCall, dequeueCall))!
      if (cover.firstZero(first, before(dequeueReturn)) < 0) return false
    }
    if (enqueueReturn < dequeueCall) cover.add(positions.get(enqueueReturn)!, before(dequeueCall), 1)
  }
  return true
}
