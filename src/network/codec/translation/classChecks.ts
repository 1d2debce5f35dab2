/**
 * Finds the Schema edits that change which values the constructor of a `Schema.Class` accepts at run time, such as a larger range.
 * A wider type, such as a new literal, does not count: the compiler keeps code that has the narrower type from passing the new values.
 */
import type { ClassNotes } from "../description/ownFilters.js"
import { placesIn } from "../description/places.js"
import { type Described, type Field, follow, type Rule } from "../description/shape.js"
import { bare, isImplied, tagsOf } from "../description/typeNames.js"
import type { Difference } from "./differences.js"
import { validDate } from "./refinements.js"
import { has, join, type Relation } from "./relation.js"

export interface ClassEdit extends Difference {
  /**
   * `class`: a struct has become a class. `filter`: a filter within a class accepts more, or a class with a filter of the application
   * has other fields. `date`: a date has lost only its filter on invalid dates. A constructor refuses those
   * with any Schema of dates, so this edit changes nothing.
   */
  readonly kind: "class" | "date" | "filter"
}

const isFilter = (rule: Rule): boolean => "limits" in rule || "name" in rule

const hasFilter = (node: Described): boolean => bare(node).rules.some(isFilter)

const isRecord = ({ shape }: Described): boolean => shape.kind === "struct" && shape.entries !== undefined

type BothNotes = readonly [written: ClassNotes, read: ClassNotes]

const classOf = (node: Described, filtered: ReadonlyArray<string> = []): string | undefined => {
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
  notes: BothNotes
): ReadonlyArray<ClassEdit> => {
  if (sides === undefined) return []
  const [written, read] = sides
  const name = classOf(read, notes[1].filtered)
  if (
    name !== undefined && bare(written).base.shape.kind === "struct" &&
    classOf(written, notes[0].filtered) === undefined &&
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

/** What has happened to the fields of a struct, apart from a new optional field, which has no value until all nodes have it. */
const fieldChangesOf = ({ findings, names, sides }: Relation, notes: BothNotes) => {
  const [written = [], read = []] = sides?.map(({ shape }) => shape.kind === "struct" ? shape.fields : []) ?? []
  const defaultOf = (field: Field<Described>, { defaults }: ClassNotes) =>
    field.default !== undefined
      ? field.default
      : field.optional && defaults.includes(field.name)
      ? "unknown"
      : undefined
  const unshared = findings.flatMap(({ added, change, isDeclared, path: name, skipped }) => {
    const field = (added ?? skipped)?.field
    const isEmpty = field === undefined
      ? change !== "filled"
      : field.optional && defaultOf(field, notes[added ? 1 : 0]) === undefined
    return isEmpty && isDeclared !== true ? [] : { name, of: field?.of, change: "is in only one of the releases" }
  })
  const shared = written.flatMap((before) => {
    const [{ name, of }, after] = [before, read.find((one) => one.name === names?.get(before.name))]
    if (after === undefined) return []
    // an alias is the name in memory only where the encoded side is stored, and a description does not say that
    if (after.name !== name || after.alias !== before.alias) {
      return { name, of, change: "has another name in the other release" }
    }
    return defaultOf(before, notes[0]) === defaultOf(after, notes[1])
      ? []
      : { name, of, change: "has another default in the other release" }
  })
  return [...unshared, ...shared]
}

const isClass = (node: Described, notes: BothNotes): boolean =>
  notes.some(({ filtered }) => classOf(node, filtered) !== undefined)

const isMeasured = (node: Described, notes: ReadonlyArray<ClassNotes>): boolean =>
  notes.some(({ filtered, measured }) => measured.some((name) => name === classOf(node, filtered)))

/** What is around a part. Replicas compare a measure of the classes that contain a filter of the application. */
type Within = "class" | "measured class" | "nothing"

/** Returns the edits after which two releases would get different measures for the same command (`../conformance/classValues.ts`). */
const measuredEditsAt = (relation: Relation, at: string, within: Within, notes: BothNotes) => {
  const editAt = (path: string, change: string): ClassEdit => {
    const message = `${path || "The value"} ${change}. Replicas compare the instances of a class that contains a ` +
      "filter of your own."
    return { kind: "filter", path, before: "one form", after: "another form", message }
  }
  const [written, read] = relation.sides ?? []
  const gainsFilter = read !== undefined && isMeasured(read, [notes[1]]) && isClass(written!, notes) &&
    !isMeasured(written!, [notes[0]]) &&
    !has(relation, ["narrowed", "refused"])
  if (gainsFilter) return [editAt(at, "contains a filter in only one of the releases")]
  return fieldChangesOf(relation, notes)
    .filter(({ of }) => within === "measured class" || (of && placesIn(of).some(({ node }) => isMeasured(node, notes))))
    .map(({ change, name }) => editAt(join(at, name), change))
}

/** Returns the edits from the written side to the reader. For the opposite ones, relate the sides the other way round. */
export const classEditsOf = (root: Relation, notes: BothNotes): ReadonlyArray<ClassEdit> => {
  const seen = { nothing: new Set<Relation>(), class: new Set<Relation>(), "measured class": new Set<Relation>() }
  const visit = (relation: Relation, path: string, around: Within): ReadonlyArray<ClassEdit> => {
    if (seen[around].has(relation)) return []
    seen[around].add(relation)
    const { sides = [], uses } = relation
    const within = sides.some((side) => isMeasured(side, notes))
      ? "measured class"
      : around === "nothing" && sides.some((side) => isClass(side, notes))
      ? "class"
      : around
    return [
      ...editsAt(relation, path, within !== "nothing", notes),
      ...measuredEditsAt(relation, path, within, notes),
      ...uses.flatMap(([at, used]) => visit(used, join(path, at), within))
    ]
  }
  return [...new Map(visit(root, "", "nothing").map((edit) => [edit.message, edit])).values()]
}
