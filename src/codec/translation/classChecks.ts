/**
 * Finds the Schema edits that change which values the constructor of a `Schema.Class` accepts at run time, such as a larger range.
 * A wider type, such as a new literal, does not count: the compiler keeps code that has the narrower type from passing the new values.
 */
import { isOwnFilter } from "../description/ownFilters.js"
import { placesIn } from "../description/places.js"
import { type Described, follow, type Rule } from "../description/shape.js"
import { bare, isImplied, tagsOf } from "../description/typeNames.js"
import type { Difference } from "./differences.js"
import { validDate } from "./refinements.js"
import { join, type Relation } from "./relation.js"

export interface ClassEdit extends Difference {
  /**
   * `class`: a struct has become a class. `filter`: a filter within a class accepts more, or checks other fields. `date`: a date has lost only its filter on
   * invalid dates. Effect 4 refuses those without a filter, so a change of the edition looks the same.
   */
  readonly kind: "class" | "date" | "filter"
}

const isFilter = (rule: Rule): boolean => "limits" in rule || "name" in rule

const hasFilter = (node: Described): boolean => bare(node).rules.some(isFilter)

const isRecord = ({ shape }: Described): boolean => shape.kind === "struct" && shape.entries !== undefined

/** The names of the classes that have a filter as a whole. A description shows those as structs, whose filter has that name. */
export type FilteredClasses = ReadonlyArray<string>

const classOf = (node: Described, filtered: FilteredClasses = []): string | undefined => {
  const { base: { shape }, rules } = bare(node)
  if (shape.kind !== "struct") return undefined
  return shape.class ?? filtered.find((name) => rules.some((rule) => "name" in rule && rule.name === name))
}

/** The members of a union and of the unions in it, or the part itself. */
const alternativesOf = (node: Described): ReadonlyArray<Described> => {
  const all = new Set([follow(node)])
  for (const { shape } of all) if (shape.kind === "union") shape.members.forEach((one) => all.add(follow(one)))
  return [...all].filter(({ shape }) => shape.kind !== "union")
}

const typeOf = (node: Described): string => {
  const { shape } = bare(node).base
  return shape.kind === "constant" ? shape.type : classOf(node) ?? shape.kind
}

/** False if two members of a union have no value in common, whatever their filters. */
const mayOverlap = (one: Described, other: Described): boolean => {
  const tags = tagsOf(other)
  return typeOf(one) === typeOf(other) && [...tagsOf(one)].every(([name, tag]) => (tags.get(name) ?? tag) === tag)
}

const isUnion = (node: Described): boolean => node.shape.kind === "union"

/** Takes two parts of which the second is wider. A union has a wider filter if it gains a member of a type that had filters. */
const losesFilter = (written: Described, read: Described): boolean => {
  if (isUnion(bare(written).base) ? !isUnion(written) : !isUnion(read)) return hasFilter(written)
  const filtered = alternativesOf(written).filter((one) => placesIn(one).some(({ node }) => hasFilter(node)))
  const count = (union: Described, member: Described) =>
    alternativesOf(union).filter((one) => mayOverlap(one, member)).length
  return filtered.some((member) => count(read, member) > count(written, member))
}

/** A constructor checks the filters, and copies each record. */
const hasChecks = (node: Described): boolean =>
  placesIn(node).some((place) => hasFilter(place.node) || isRecord(bare(place.node).base))

const editsAt = (
  { findings, sides }: Relation,
  path: string,
  isInClass: boolean,
  filtered: FilteredClasses
): ReadonlyArray<ClassEdit> => {
  if (sides === undefined) return []
  const [written, read] = sides
  const name = classOf(read, filtered)
  if (
    name !== undefined && bare(written).base.shape.kind === "struct" && classOf(written, filtered) === undefined &&
    hasChecks(read)
  ) {
    const message = `${path || "The value"} is a struct in one release, and the class ${name} in the other.`
    return [{ kind: "class", path, before: "a struct", after: `the class ${name}`, message }]
  }
  const wider = findings.find(({ change }) => change === "widened")
  if (!isInClass || wider === undefined || !losesFilter(written, read)) return []
  const { after, before } = wider
  const message = `${path || "The value"} is ${before} in one release, and accepts ${after} in the other.`
  const lost = bare(written).rules.filter((rule) => !isImplied(rule, bare(read).rules))
  const isDate = lost.length > 0 && lost.every((rule) => isImplied(rule, validDate))
  return [{ kind: isDate ? "date" : "filter", path, before, after, message }]
}

/** The innermost of these around a part: a class, or a filter of the application within a class. */
type Within = "class" | "filter" | "outside"

/** Filters on keys have their own rules (`../conformance/classKeys.ts`). */
const hasOwnFilterIn = (root: Described): boolean =>
  placesIn(root).some(({ node, path }) => hasOwnFilter(node) && !path.endsWith("[key]"))

const hasOwnFilter = (node: Described): boolean => bare(node).rules.some(isOwnFilter)

/**
 * The fields that the application's filters check in only one of two releases, whose replicas would therefore measure different values
 * (`../conformance/classValues.ts`). A new optional field has no value until all have it.
 */
const fieldEditsAt = (
  { findings }: Relation,
  at: string,
  within: Within,
  filtered: FilteredClasses
): ReadonlyArray<ClassEdit> =>
  findings.flatMap(({ added, isDeclared, path: name, skipped }) => {
    const field = (added ?? skipped)?.field
    if (field === undefined || (field.optional && field.default === undefined && isDeclared !== true)) return []
    const classes = placesIn(field.of).map(({ node }) => node).filter((node) => classOf(node, filtered) !== undefined)
    if (within !== "filter" && !(within === "class" ? [field.of] : classes).some(hasOwnFilterIn)) return []
    const path = join(at, name)
    const message = `${path} is in only one of the releases, and a filter of your own checks it within a class.`
    return [{ kind: "filter", path, before: "no field", after: "a field", message }]
  })

/** Returns the edits from the written side to the reader. For the opposite ones, relate the sides the other way round. */
export const classEditsOf = (root: Relation, filtered: FilteredClasses = []): ReadonlyArray<ClassEdit> => {
  const seen = { outside: new Set<Relation>(), class: new Set<Relation>(), filter: new Set<Relation>() }
  const visit = (relation: Relation, path: string, around: Within): ReadonlyArray<ClassEdit> => {
    if (seen[around].has(relation)) return []
    seen[around].add(relation)
    const { sides = [], uses } = relation
    const isInClass = around !== "outside" || sides.some((side) => classOf(side, filtered) !== undefined)
    const isFiltered = around === "filter" || (isInClass && sides.some(hasOwnFilter))
    const within = isFiltered ? "filter" : isInClass ? "class" : "outside"
    return [
      ...editsAt(relation, path, isInClass, filtered),
      ...fieldEditsAt(relation, path, within, filtered),
      ...uses.flatMap(([at, used]) => visit(used, join(path, at), within))
    ]
  }
  return [...new Map(visit(root, "", "outside").map((edit) => [edit.message, edit])).values()]
}

/** True if a record is within a class. */
export const hasRecordInClass = (root: Described): boolean =>
  placesIn(root).some(({ node }) =>
    classOf(node) !== undefined && placesIn(node).some((place) => isRecord(bare(place.node).base))
  )
