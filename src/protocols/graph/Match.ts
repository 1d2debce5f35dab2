/**
 * The three rules of Graphalytics for equal results. Each returns the first vertex that differs.
 *
 * @since 0.1.0
 */

/**
 * The position of the first vertex at which two results differ, with both values. `expected` is `undefined` after the
 * end of a shorter result.
 *
 * @since 0.1.0
 * @category models
 */
export interface Difference {
  readonly vertex: number
  readonly actual: number | undefined
  readonly expected: number | undefined
}

/**
 * Returns `undefined` if the results match.
 *
 * @since 0.1.0
 * @category models
 */
export type Rule = (actual: ArrayLike<number>, expected: ArrayLike<number>) => Difference | undefined

const firstWhere = (
  actual: ArrayLike<number>,
  expected: ArrayLike<number>,
  matches: (a: number, b: number) => boolean
): Difference | undefined => {
  for (let vertex = 0; vertex < Math.max(actual.length, expected.length); vertex++) {
    const a = actual[vertex]
    const b = expected[vertex]
    if (a === undefined || b === undefined || !matches(a, b)) return { vertex, actual: a, expected: b }
  }
  return undefined
}

/**
 * Compares two results by equal numbers. Use it for distances in hops and for communities.
 *
 * @since 0.1.0
 * @category rules
 */
export const exact: Rule = (actual, expected) => firstWhere(actual, expected, Object.is)

/**
 * Compares two results by their groups of vertices, whatever the labels of the groups are. Use it for components.
 *
 * @since 0.1.0
 * @category rules
 */
export const equivalence: Rule = (actual, expected) => {
  const there = new Map<number, number>()
  const back = new Map<number, number>()
  return firstWhere(actual, expected, (a, b) => {
    if (!there.has(a) && !back.has(b)) {
      there.set(a, b)
      back.set(b, a)
    }
    return there.get(a) === b && back.get(b) === a
  })
}

/**
 * Returns a rule for numbers that may differ by `tolerance`, which is a part of the expected value: 0.01 means 1%.
 * Infinity equals only itself. Use it for ranks, coefficients and path lengths.
 *
 * @since 0.1.0
 * @category rules
 */
export const within = (tolerance: number): Rule => (actual, expected) =>
  firstWhere(actual, expected, (a, b) => a === b || Math.abs(a - b) <= tolerance * Math.abs(b) && Number.isFinite(b))

/**
 * `within` the tolerance of Graphalytics, which is 0.0001.
 *
 * @since 0.1.0
 * @category rules
 */
export const epsilon: Rule = within(1e-4)
