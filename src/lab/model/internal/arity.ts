/** JavaScript drops surplus arguments. In a model, each of them is a condition that nobody would check. */

/** The index that follows the one of the last call. */
let nextIndex = 0

/**
 * Returns the arguments after the first `count`. An index is not one: `map` and `reduce` pass it with their list.
 * `Array.from` and the functions of Effect pass it alone, and count from 0.
 */
export const surplusOf = <A>(args: ReadonlyArray<A>, count: number): ReadonlyArray<A> => {
  const [index, list] = args.slice(count)
  if (typeof index === "number" && Array.isArray(list)) return []
  if (index !== 0 && index !== nextIndex) return args.slice(count)
  nextIndex = Number(index) + 1
  return []
}

/** Returns the same function, which throws a `RangeError` for more arguments than it declares. */
export const exactly = <F extends (...args: never) => unknown>(name: string, make: F): F => {
  const checked = (...args: ReadonlyArray<unknown>): unknown => {
    if (surplusOf(args, make.length).length === 0) return Reflect.apply(make, undefined, args)
    throw new RangeError(
      `${name} takes ${make.length === 1 ? "one argument" : "two arguments"}, but got ${args.length}`
    )
  }
  return checked as unknown as F // it passes its arguments on
}
