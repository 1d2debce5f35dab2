/** Finds the filters of an application. A description has only their names, so an edit of their code goes unnoticed. */
import { placesIn } from "./places.js"
import { type Described, follow, mapShape, type Rule, type Struct } from "./shape.js"
import { bare } from "./typeNames.js"

/** The names that say all about a filter: patterns, templates, limits, and the other filters of Effect. */
const comparable = [
  / \/.*\/[a-z]*$|^`.*`$|^(\w+:[-+.\de]+,?)+$/s,
  /(^| & )(object|Date|validDate(FromSelf)?|finite|nonNaN|JsonNumber)$/i,
  /(^| & )((less|greater)Than|between|(non)?(positive|negative))\w*(BigInt|BigDecimal|Date|Duration)[^&|]*$/i
]

export const isOwnFilter = (rule: Rule): boolean => "name" in rule && !comparable.some((one) => one.test(rule.name))

/** Returns the paths of the parts that have such a filter. */
const ownFiltersIn = (root: Described): ReadonlyArray<string> =>
  placesIn(root).filter(({ node }) => bare(node).rules.some(isOwnFilter)).map(({ path }) => path)

/** True if a record has such a filter on its keys. */
export const hasDescribedKeyFilter = (root: Described): boolean =>
  ownFiltersIn(root).some((path) => path.endsWith("[key]"))

export const isFilteredRecord = ({ entries }: Struct<Described>): boolean =>
  entries !== undefined && bare(follow(entries.key)).rules.some(isOwnFilter)

export interface Sums {
  readonly inClasses: number
  readonly elsewhere: number
}

/** Adds up a number for each place that has a struct or a record. */
export const sumsIn = (root: Described, weigh: (struct: Struct<Described>) => number): Sums => {
  const known = new Map<Described, Sums>()
  const count = (part: Described): Sums => {
    const { base, base: { shape } } = bare(follow(part))
    const found = known.get(base)
    if (found !== undefined) return found
    known.set(base, { inClasses: 0, elsewhere: 0 }) // a Schema may contain itself
    const sum = { inClasses: 0, elsewhere: shape.kind === "struct" ? weigh(shape) : 0 }
    mapShape(shape, (one) => {
      const { elsewhere, inClasses } = count(one)
      sum.inClasses += inClasses
      sum.elsewhere += elsewhere
    })
    const isClass = shape.kind === "struct" && shape.class !== undefined
    const total = isClass ? { inClasses: sum.inClasses + sum.elsewhere, elsewhere: 0 } : sum
    known.set(base, total)
    return total
  }
  return count(root)
}

/** Returns the filters that may have changed between two releases, each with the condition for a deploy. */
export const uncomparedFilters = (
  before: Described,
  after: Described
): ReadonlyArray<{ readonly path: string; readonly message: string }> =>
  ownFiltersIn(before).length === 0 ? [] : ownFiltersIn(after).map((path) => ({
    path,
    message: `${path || "The value"} has a filter whose code cannot be compared. The deploy is safe only if that ` +
      "filter accepts the same values in both releases. If you have changed it, give it a new `identifier` annotation."
  }))

/** What a description does not show about the classes that contain such a filter. */
export interface ClassNotes {
  /** Their names. */
  readonly measured: ReadonlyArray<string>
  /** Those that have one as a whole. They are described as structs, whose filter has the name of the class. */
  readonly filtered: ReadonlyArray<string>
  /** The fields that have a default. Within a `HashMap` or another collection of Effect, they are described as optional. */
  readonly defaults: ReadonlyArray<string>
}
