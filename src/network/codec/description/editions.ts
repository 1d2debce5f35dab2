/** The types whose bytes are equal in both editions of Effect, and whose values behave differently there. */
import * as Result from "effect/Result"
import type { Difference } from "../translation/differences.js"
import { validDate } from "../translation/refinements.js"
import { type Description, readSide } from "./description.js"
import { placesIn } from "./places.js"
import type { Described, Rule } from "./shape.js"
import { bare, isImplied, say } from "./typeNames.js"

/** The major version of Effect. */
export type Edition = 3 | 4

/** A description, and the edition that has made it. One that does not say counts as made by Effect 3. */
export interface InEdition {
  readonly description: Description
  readonly effect?: Edition | undefined
}

/** What a move from one edition to the other may change, although `check` finds nothing. Empty within one edition. */
export const editionDifferences = (before: InEdition, after: InEdition): ReadonlyArray<Difference> => {
  const [from, to] = [before.effect ?? 3, after.effect ?? 3]
  if (from === to) return []
  const [old, next] = [before, after].map(({ description }) =>
    placesIn(Result.getOrThrowWith(readSide(description), (reason) => new TypeError(reason)).node)
  )
  const visible = new Set((to === 4 ? next! : old!).flatMap(({ node }) => brandsOf(bare(node).rules)))
  const found = [
    ...old!.map((place) => ({ ...place, problems: problemsOf(place.node, to) })),
    ...(to === 4 ? old! : next!).map((place) => ({
      ...place,
      problems: brandsOf(bare(place.node).rules).filter((brand) => !visible.has(brand)).map(hidden)
    }))
  ]
  return found.flatMap(({ node, path, problems }) =>
    problems.map((problem) => ({
      path,
      before: `${say(node)} on Effect ${from}`,
      after: `${say(node)} on Effect ${to}`,
      message: `${path || "The value"} ${problem}`
    }))
  )
}

const brandsOf = (rules: ReadonlyArray<Rule>): ReadonlyArray<string> =>
  rules.flatMap((rule) => "brand" in rule ? [rule.brand] : [])

const hidden = (brand: string): string =>
  `has the brand ${brand} only on Effect 3. Effect 4 hides a brand behind \`suspend\`, so a replaced one is not seen.`

const problemsOf = (node: Described, to: Edition): ReadonlyArray<string> => {
  const { base: { shape }, rules } = bare(node)
  if (shape.kind === "encoded" && /effect\/Hash(Map|Set)$/.test(shape.by)) {
    const key = keyOf(shape.of, shape.by.endsWith("Map"))
    return [
      "iterates in another order in each edition. Sort its entries wherever a state or a result depends on the order.",
      ...key !== undefined && hasPlainObject(key)
        ? [
          "has objects as keys, which Effect 3 compares by reference and Effect 4 by their contents. " +
          "Migrate to keys that are strings or numbers on Effect 3 first."
        ]
        : []
    ]
  }
  if (to === 3) return []
  if (shape.kind === "date" && !validDate.some((rule) => isImplied(rule, rules))) {
    return ["may hold an invalid date, which Effect 4 refuses. Replace such values first."]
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

/** Both editions compare the instances of a class of `Schema` by their fields. */
const hasPlainObject = (key: Described): boolean =>
  placesIn(key).some(({ node }) => {
    const { shape } = bare(node).base
    return shape.kind === "struct" ? shape.class === undefined : objects.includes(shape.kind)
  })

const objects: ReadonlyArray<string> = ["tuple", "map", "set", "bytes", "unknown"]
