/**
 * Checks the order of a stack in which each value is pushed once, without a search.
 *
 * A value is certainly in the stack from the return of its push to the call of its pop. If its push and pop overlap,
 * one moment of this overlap is enough, and the value is ignored. The stack can be empty at any moment that no value
 * certainly covers. Between two such moments one value lies at the bottom: its push is called before the first value is
 * certainly there, and its pop returns after the last value certainly is. Any value with this property will do. Without
 * it, the rest splits into shorter stretches.
 *
 * Takes O(n k log n) for n values and at most k concurrent calls.
 */
import { Cover, sizeFor } from "../cover.js"
import type { Item } from "./problem.js"

const OPEN = Number.POSITIVE_INFINITY

/** Returns false if a value must be taken while another one on top of it certainly stays. */
export const isNested = (items: ReadonlyArray<Item>): boolean => {
  const values = items.filter(({ dequeueCall, enqueueReturn }) => enqueueReturn < dequeueCall)
  if (values.length < 2) return true
  const begins = values.map(({ enqueueReturn }, value) => ({ at: enqueueReturn, value, isBegin: true }))
  const ends = values.map(({ dequeueCall }, value) => ({ at: dequeueCall, value, isBegin: false }))
  const moments = [...begins, ...ends].sort((a, b) => a.at === b.at ? a.value - b.value : a.at - b.at)
  const begin = new Int32Array(values.length)
  const end = new Int32Array(values.length)
  moments.forEach(({ isBegin, value }, i) => (isBegin ? begin : end)[value] = i)
  const cover = new Cover(moments.length)
  const pushes = new Pushes(moments.length)
  for (const [value, { enqueueCall }] of values.entries()) {
    cover.add(begin[value]!, end[value]! - 1, 1)
    pushes.set(begin[value]!, enqueueCall)
  }
  const work: Array<readonly [from: number, to: number]> = [[0, moments.length - 2]]
  for (let part = work.pop(); part !== undefined; part = work.pop()) {
    const [from, to] = part
    for (let low = from; low <= to;) {
      const zero = cover.firstZero(low, to)
      if (zero === low) {
        low++
        continue
      }
      const high = zero < 0 ? to : zero - 1
      const first = moments[low]!.at
      const last = moments[high + 1]!.at
      const at = pushes.find(low, high, first, (moment) => {
        const { dequeueReturn } = values[moments[moment]!.value]!
        return dequeueReturn === OPEN || dequeueReturn > last
      })
      if (at < 0) return false
      const { value } = moments[at]!
      pushes.set(at, OPEN)
      cover.add(begin[value]!, end[value]! - 1, -1)
      work.push([low, high])
      low = high + 1
    }
  }
  return true
}

/** A segment tree of minimums. For each moment at which a value starts to be there, it holds the call of its push. */
class Pushes {
  private readonly size: number
  private readonly least: Float64Array

  constructor(length: number) {
    this.size = sizeFor(length)
    this.least = new Float64Array(2 * this.size).fill(OPEN)
  }

  set(at: number, call: number): void {
    let node = this.size + at
    this.least[node] = call
    for (node >>= 1; node > 0; node >>= 1) {
      this.least[node] = Math.min(this.least[2 * node]!, this.least[2 * node + 1]!)
    }
  }

  /** A moment between `from` and `to` whose push was called before `limit` and that `isWanted` accepts, or -1. */
  find(
    from: number,
    to: number,
    limit: number,
    isWanted: (at: number) => boolean,
    node = 1,
    low = 0,
    high = this.size - 1
  ): number {
    if (from > high || to < low || this.least[node]! >= limit) return -1
    if (low === high) return isWanted(low) ? low : -1
    const middle = (low + high) >>> 1
    const left = this.find(from, to, limit, isWanted, 2 * node, low, middle)
    return left >= 0 ? left : this.find(from, to, limit, isWanted, 2 * node + 1, middle + 1, high)
  }
}
