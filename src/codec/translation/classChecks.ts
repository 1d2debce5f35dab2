/**
 * Finds the Schema edits that change which values the constructor of a `Schema.Class` accepts at run time, such as a larger range.
 * A wider type, such as a new literal, does not count: the compiler keeps code that has the narrower type from passing the new values.
 */
import { placesIn } from "../description/places.js"
import { type Described, follow, type Rule } from "../description/shape.js"
import { bare, isImplied, tagsOf } from "../description/typeNames.js"
import type { Difference } from "./differences.js"
import { validDate } from "./refinements.js"
import { join, type Relation } from "./relation.js"

export interface ClassEdit extends Difference {
  /**
   * `class`: a struct has become a class. `filter`: a filter within a class accepts more. `date`: a date has lost only its filter on
   * invalid dates. Effect 4 refuses those without a filter, so a change of the edition looks the same.
   */
  readonly kind: "class" | "date" | "filter"
}

const isFilter = (rule: Rule): boolean => "limits" in rule || "name" in rule

const hasFilter = (node: Described): boolean => bare(node).rules.some(isFilter)

const isRecord = ({ shape }: Described): boolean => shape.kind === "struct" && shape.entries !== undefined

/** The filters of a whole class are around its struct. */
const classOf = (node: Described): string | undefined => {
  const { shape } = bare(node).base
  return shape.kind === "struct" ? shape.class : undefined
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

const editsAt = ({ findings, sides }: Relation, path: string, isInClass: boolean): ReadonlyArray<ClassEdit> => {
  if (sides === undefined) return []
  const [written, read] = sides
  const name = classOf(read)
  if (
    name !== undefined && bare(written).base.shape.kind === "struct" && classOf(written) === undefined &&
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

/** Returns the edits from the written side to the reader. For the opposite ones, relate the sides the other way round. */
export const classEditsOf = (root: Relation): ReadonlyArray<ClassEdit> => {
  const [outside, inside] = [new Set<Relation>(), new Set<Relation>()]
  const visit = (relation: Relation, path: string, isInClass: boolean): ReadonlyArray<ClassEdit> => {
    const seen = isInClass ? inside : outside
    if (seen.has(relation)) return []
    seen.add(relation)
    const isWithin = isInClass || relation.sides?.some((side) => classOf(side) !== undefined) === true
    const inParts = relation.uses.flatMap(([at, used]) => visit(used, join(path, at), isWithin))
    return [...editsAt(relation, path, isWithin), ...inParts]
  }
  return [...new Map(visit(root, "", false).map((edit) => [edit.message, edit])).values()]
}

/** True if a record is within a class. */
export const hasRecordInClass = (root: Described): boolean =>
  placesIn(root).some(({ node }) =>
    classOf(node) !== undefined && placesIn(node).some((place) => isRecord(bare(place.node).base))
  )
