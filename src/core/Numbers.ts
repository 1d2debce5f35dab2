/**
 * Sets of natural numbers without large gaps, such as the numbers of the messages received from a stream. The numbers
 * below `next` take no memory, in whatever order they were added.
 *
 * @since 0.1.0
 */

/**
 * All numbers below `next`, and those in `beyond`. `next` itself is not in the set.
 *
 * @since 0.1.0
 * @category models
 */
export interface Numbers {
  readonly next: number
  readonly beyond: ReadonlySet<number>
}

/**
 * The empty set.
 *
 * @since 0.1.0
 * @category constants
 */
export const none: Numbers = { next: 0, beyond: new Set() }

/**
 * Returns true if the set contains the number.
 *
 * @since 0.1.0
 * @category accessors
 */
export const has = ({ beyond, next }: Numbers, number: number): boolean => number < next || beyond.has(number)

/**
 * Returns the set with one more number. Returns the same set if it already contains the number.
 *
 * @since 0.1.0
 * @category combining
 */
export const including = (numbers: Numbers, number: number): Numbers =>
  has(numbers, number) ? numbers : filled(numbers.next, new Set(numbers.beyond).add(number))

/**
 * Returns the union of two sets. Returns `one` itself if it contains all numbers.
 *
 * @since 0.1.0
 * @category combining
 */
export const union = (one: Numbers, other: Numbers): Numbers => {
  const beyond = [...other.beyond].filter((number) => !has(one, number))
  if (other.next <= one.next && beyond.length === 0) return one
  const next = Math.max(one.next, other.next)
  return filled(next, new Set([...one.beyond, ...beyond].filter((number) => number >= next)))
}

/** Increases `next` over the numbers that follow it. May change `beyond`. */
const filled = (next: number, beyond: Set<number>): Numbers => {
  let end = next
  while (beyond.delete(end)) end++
  return { next: end, beyond }
}
