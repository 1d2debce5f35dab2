/** The types whose stored bytes have stayed the same since Effect 3, and whose values now behave differently. */
import * as Result from "effect/Result"
import { invalidDateAdvice } from "../schema/hints.js"
import type { Difference } from "../translation/differences.js"
import { validDate } from "../translation/refinements.js"
import { type Description, readSide } from "./description.js"
import { type Place, placesIn } from "./places.js"
import type { Described } from "./shape.js"
import { bare, isImplied, say } from "./typeNames.js"

/** The major version of Effect. */
export type Edition = 3 | 4

/** A description, and the version that has made it. One that does not say counts as made by Effect 3. */
export interface InEdition {
  readonly description: Description
  readonly effect?: Edition | undefined
}

/** What a move from Effect 3 may change, although `check` finds nothing. Empty for any other pair of releases. */
export const editionDifferences = (before: InEdition, after: InEdition): ReadonlyArray<Difference> => {
  if (before.effect === 4 || after.effect !== 4) return []
  const visible = new Set(placesOf(after).flatMap(({ node }) => brandsOf(node)))
  const hiddenAt = (node: Described) => brandsOf(node).filter((brand) => !visible.has(brand)).map(hidden)
  const places = placesOf(before)
  return [problemsOf, hiddenAt].flatMap((find) =>
    places.flatMap(({ node, path }) =>
      find(node).map((problem) => ({
        path,
        before: `${say(node)} on Effect 3`,
        after: `${say(node)} on Effect 4`,
        message: `${path || "The value"} ${problem}`
      }))
    )
  )
}

const placesOf = ({ description }: InEdition): ReadonlyArray<Place> =>
  placesIn(Result.getOrThrowWith(readSide(description), (reason) => new TypeError(reason)).node)

const brandsOf = (node: Described): ReadonlyArray<string> =>
  bare(node).rules.flatMap((rule) => "brand" in rule ? [rule.brand] : [])

const hidden = (brand: string): string =>
  `has the brand ${brand} only on Effect 3. Effect 4 hides a brand behind \`suspend\`, so a replaced one is not seen.`

const problemsOf = (node: Described): ReadonlyArray<string> => {
  const { base: { shape }, rules } = bare(node)
  if (shape.kind === "encoded" && /effect\/Hash(Map|Set)$/.test(shape.by)) {
    const key = keyOf(shape.of, shape.by.endsWith("Map"))
    return [
      "iterates in another order than on Effect 3. Sort its entries wherever a state or a result depends on the order.",
      ...key !== undefined && hasPlainObject(key)
        ? [
          "has objects as keys, which Effect 3 compares by reference and Effect 4 by their contents. " +
          "A stored collection with equal keys is refused. To keep all its entries, migrate from a Schema that reads it as an array " +
          "(docs/operations/upgrades.md#limits)."
        ]
        : []
    ]
  }
  if (shape.kind === "date" && !validDate.some((rule) => isImplied(rule, rules))) {
    return [`may hold an invalid date, which Effect 4 refuses. ${invalidDateAdvice}.`]
  }
  return rules.some((rule) => "name" in rule && rule.name.includes(anyUuid))
    ? ["may hold a UUID without a valid version, which `isUUID()` refuses. `isGUID()` accepts all of them."]
    : []
}

/** The pattern of `UUID` in Effect 3. */
const anyUuid = "[0-9a-fA-F]{8}-[0-9a-fA-F]{4}-[0-9a-fA-F]{4}-[0-9a-fA-F]{4}-[0-9a-fA-F]{12}"

/** Both collections are encoded as lists: of keys, or of pairs. */
const keyOf = (list: Described, hasPairs: boolean): Described | undefined => {
  const { shape } = bare(list).base
  const entry = shape.kind === "tuple" ? shape.rest[0] : undefined
  if (entry === undefined || !hasPairs) return entry
  const pair = bare(entry).base.shape
  return pair.kind === "tuple" ? pair.elements[0]?.of : undefined
}

/** Effect 3 compared the instances of a class of `Schema` by their fields too. */
const hasPlainObject = (key: Described): boolean =>
  placesIn(key).some(({ node }) => {
    const { shape } = bare(node).base
    return shape.kind === "struct" ? shape.class === undefined : objects.includes(shape.kind)
  })

const objects: ReadonlyArray<string> = ["tuple", "map", "set", "bytes", "unknown"]
