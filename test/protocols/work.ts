/** Counts the work on collections: the elements of arrays that are spread or iterated, and the uses of maps and sets. */
const workOf = (run: () => void): number => {
  let work = 0
  const counted: ReadonlyArray<readonly [object, string | symbol]> = [
    [Array.prototype, Symbol.iterator],
    [Map.prototype, "get"],
    [Map.prototype, "has"],
    [Map.prototype, "set"],
    [Set.prototype, "has"],
    [Set.prototype, "add"]
  ]
  const originals = counted.map(([prototype, name]) => {
    const original: (...args: ReadonlyArray<unknown>) => unknown = Reflect.get(prototype, name)
    Reflect.set(prototype, name, function(this: unknown, ...args: ReadonlyArray<unknown>) {
      work += Array.isArray(this) ? this.length : 1
      return Reflect.apply(original, this, args)
    })
    return original
  })
  try {
    run()
    return work
  } finally {
    counted.forEach(([prototype, name], at) => Reflect.set(prototype, name, originals[at]))
  }
}

/** Returns how many times more work each of 2,000 changes takes than each of 200. */
export const growthOf = (fill: (changes: number) => void): number =>
  workOf(() => fill(2_000)) / workOf(() => fill(200)) / 10
