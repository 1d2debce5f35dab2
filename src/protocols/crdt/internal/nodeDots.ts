/**
 * The dots of one node: how two copies of them are joined, and how the dots of a value are found.
 *
 * @internal
 */
import * as Numbers from "../../../core/Numbers.js"
import { changedMap, changedSet, isLarge } from "./collections.js"

/** The present values by their numbers. */
type Values<A> = ReadonlyMap<number, A>

export interface NodeDots<A> {
  readonly live: Values<A>
  readonly seen: Numbers.Numbers
}

/** The numbers of each value. */
type Index<A> = ReadonlyMap<A, ReadonlyArray<number>>

/**
 * The indexes of large maps. An index is built for the first search, and each join derives the next one from it. It is
 * no part of the data, so it is neither sent nor compared.
 */
const indexes = new WeakMap<Values<unknown>, Index<unknown>>()

/** Joins two copies. A part to which `other` adds nothing is that of `one`, unless `other` has seen more. */
export const join = <A>(one: NodeDots<A>, other: NodeDots<A>): NodeDots<A> => {
  const isOtherLarger = countOf(other.seen) > countOf(one.seen) && (isLarge(other.live) || isLarge(other.seen.beyond))
  const [base, delta] = isOtherLarger ? [other, one] : [one, other]

  const removed = common(base.live, delta.seen).filter((number) => !delta.live.has(number))
  const written: Array<readonly [number, A]> = []
  for (const [number, value] of delta.live) {
    // objects are compared by identity, so a copy that came in a message must not replace the value of `one`
    const staysOwn = isOtherLarger && base.live.has(number) && !Object.is(base.live.get(number), value)
    if (staysOwn) removed.push(number)
    if (staysOwn || !Numbers.has(base.seen, number)) written.push([number, value])
  }
  return { live: changed(base.live, written, removed), seen: union(base.seen, delta.seen) }
}

/** Returns the numbers of the values that are `===` to this one. */
export const numbersOf = <A>(live: Values<A>, value: A): ReadonlyArray<number> => {
  if (!isLarge(live)) return [...live.keys()].filter((number) => live.get(number) === value)
  return indexes.getOrInsertComputed(live, () => reindexed(new Map(), [...live], [])).get(value) ?? []
}

const countOf = ({ beyond, next }: Numbers.Numbers): number => next + beyond.size

/** Returns the numbers that are in both. It walks over the smaller side. */
const common = (keys: Values<unknown> | ReadonlySet<number>, numbers: Numbers.Numbers): Array<number> =>
  keys.size <= countOf(numbers)
    ? [...keys.keys()].filter((number) => Numbers.has(numbers, number))
    : [...Array(numbers.next).keys(), ...numbers.beyond].filter((number) => keys.has(number))

/** As `Numbers.union`, which copies all numbers after a gap. One lost delta leaves such a gap. */
const union = (base: Numbers.Numbers, delta: Numbers.Numbers): Numbers.Numbers => {
  let next = Math.max(base.next, delta.next)
  const passed = next > base.next ? common(base.beyond, { next, beyond: Numbers.none.beyond }) : []
  for (; base.beyond.has(next) || delta.beyond.has(next); next++) {
    if (base.beyond.has(next)) passed.push(next)
  }
  const added = [...delta.beyond].filter((number) => number > next && !base.beyond.has(number))
  return next === base.next && added.length === 0 ? base : { next, beyond: changedSet(base.beyond, added, passed) }
}

const changed = <A>(
  live: Values<A>,
  written: ReadonlyArray<readonly [number, A]>,
  removed: ReadonlyArray<number>
): Values<A> => {
  const result = changedMap(live, written, removed)
  const index = indexes.get(live)
  if (index !== undefined && result !== live) {
    indexes.set(result, reindexed(index, written, removed.map((number) => [number, live.get(number)])))
  }
  return result
}

const reindexed = <A>(
  index: Index<A>,
  written: ReadonlyArray<readonly [number, A]>,
  removed: ReadonlyArray<readonly [number, A]>
): Index<A> => {
  const touched = new Map<A, Set<number>>()
  const draftOf = (value: A) => touched.getOrInsertComputed(value, () => new Set(index.get(value)))
  for (const [number, value] of removed) draftOf(value).delete(number)
  for (const [number, value] of written) {
    if (!Number.isNaN(value)) draftOf(value).add(number) // a Map would find NaN, and `===` does not
  }

  const entries: Array<readonly [A, ReadonlyArray<number>]> = []
  const gone: Array<A> = []
  for (const [value, numbers] of touched) {
    if (numbers.size === 0) gone.push(value)
    else entries.push([value, [...numbers]])
  }
  return changedMap(index, entries, gone)
}
