/** The sets over which the published consensus models quantify. */

/** Returns this number of atoms: `a1`, `a2`, ... */
export const atoms = (prefix: string, count: number): ReadonlyArray<string> =>
  Array.from({ length: count }, (_, i) => `${prefix}${i + 1}`)

/** Returns the subsets of a size, in the order of their members. */
export const subsets = <A>(of: ReadonlyArray<A>, size: number): ReadonlyArray<ReadonlyArray<A>> =>
  size === 0
    ? [[]]
    : of.flatMap((first, i) => subsets(of.slice(i + 1), size - 1).map((rest) => [first, ...rest]))

/** Returns the smallest majorities, which TLC's models use as quorums. */
export const minimalMajorities = <A>(of: ReadonlyArray<A>): ReadonlyArray<ReadonlyArray<A>> =>
  subsets(of, Math.floor(of.length / 2) + 1)

/** Returns every majority, including the whole set. */
export const majorities = <A>(of: ReadonlyArray<A>): ReadonlyArray<ReadonlyArray<A>> =>
  Array.from({ length: of.length }, (_, i) => i + 1)
    .filter((size) => 2 * size > of.length)
    .flatMap((size) => subsets(of, size))

/** Returns 0, 1, ..., `last`. */
export const upTo = (last: number): ReadonlyArray<number> => Array.from({ length: last + 1 }, (_, i) => i)
