/**
 * Recognises the data types of Effect by their marks, without loading their modules.
 *
 * @internal
 */

/** Returns a test for objects that have one of these types, which are named as their modules are. */
const marked = (...types: ReadonlyArray<string>): (value: object) => boolean => {
  const marks = types.map((type) => `~effect/${type}`)
  return (value) => marks.some((mark) => mark in value)
}

const hasEquality = marked("Equal")

/** Whether Effect compares an object by its content. `Data` and the classes of Schema have only `pipe`. */
export const isData = (value: object): boolean => hasEquality(value) || "pipe" in value

export const isOption = marked("Option")

export const isRedacted = marked("Redacted")

/** Whether an object is a collection whose members have no order. */
export const isHashed = marked("HashMap", "HashSet", "MutableHashMap", "MutableHashSet")

/** Whether an object is a collection whose members have an order. */
export const isSequence = marked("Chunk", "Trie")

/** Whether some fields of an object are caches, while its text has all its content. */
export const hasCaches = marked("BigDecimal", "DateTime")

/** Whether an object is iterable only for the sake of `yield*`. */
export const isYieldable = marked("Effect", "Option", "Result")
