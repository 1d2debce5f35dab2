/** How messages name the parts of a shape, and how they distinguish the members of a union. */
import { type Described, follow, type Rule, valueOf } from "./shape.js"

/** A part without its refinements. */
export interface Bare {
  readonly base: Described
  readonly rules: ReadonlyArray<Rule>
}

export const bare = (node: Described): Bare => {
  let base = follow(node)
  const rules: Array<Rule> = []
  while (base.shape.kind === "refined") {
    for (const rule of base.shape.rules) rules.push(rule)
    base = follow(base.shape.of)
  }
  return { base, rules }
}

/** Maximum number of members in a message. Further members are counted. */
const mostNamed = 6

export const say = (node: Described): string => {
  const { base, rules } = bare(node)
  const { shape } = base
  const refinements = [...new Set(rules.map(sayRule))].filter((text) => text !== "")
  if (refinements.length > 0) return `${sayShape(base)} (${refinements.join(", ")})`
  return shape.kind === "padded" ? say(shape.of) : sayShape(base)
}

const sayShape = (node: Described): string => {
  const { shape } = node
  switch (shape.kind) {
    case "constant": {
      const value = valueOf(shape)
      return typeof value === "string" ? JSON.stringify(value) : shape.text
    }
    case "struct":
      if (shape.fields.length === 0 && shape.entries !== undefined) return "a record"
      return memberName(node) ||
        `{ ${some(shape.fields.map(({ name, optional }) => optional ? `${name}?` : name), ", ")} }`
    case "union":
      return some([
        ...new Set(shape.members.map((member) => follow(member).shape.kind === "union" ? "a union" : say(member)))
      ], " | ")
    case "tuple":
      return shape.elements.length === 0 ? "a list" : "a tuple"
    case "encoded":
      return shape.by.replace(/ of [^ ]+$/, "").replace(/^effect\//, "")
    case "codec":
      return `the format ${shape.format}`
    case "persistentMap":
      return "a PersistentMap"
    case "combine":
      return `a combination of ${shape.of.length} codecs`
    case "cached":
      return "a cached codec"
    default:
      return shape.kind
  }
}

const some = (names: ReadonlyArray<string>, between: string): string =>
  names.length <= mostNamed
    ? names.join(between)
    : `${names.slice(0, mostNamed).join(between)}${between}${names.length - mostNamed} more`

const sayRule = (rule: Rule): string =>
  "name" in rule
    ? rule.name
    : "brand" in rule
    ? rule.brand
    : "meaning" in rule
    ? rule.meaning
    : Object.entries(rule.limits).map(([key, limit]) => key === "integer" ? key : `${key} ${limit}`).join(", ")

/** The tag or class of a struct, or an empty string. */
export const memberName = (node: Described): string => {
  const { shape } = bare(node).base
  if (shape.kind !== "struct") return ""
  const tags = tagsOf(node)
  for (const name of ["_tag", "type", "kind"]) {
    const tag = tags.get(name)
    if (tag !== undefined) return tag.slice(tag.indexOf(":") + 1)
  }
  return shape.class ?? ""
}

/** The required fields of a struct that have only one possible value, with that value. */
export const tagsOf = (node: Described): ReadonlyMap<string, string> => {
  const { shape } = bare(node).base
  const tags = new Map<string, string>()
  if (shape.kind !== "struct") return tags
  for (const { name, of, optional } of shape.fields) {
    const type = bare(of).base.shape
    if (!optional && type.kind === "constant") tags.set(name, `${type.type}:${type.text}`)
  }
  return tags
}

/** The fields whose value differs in every member that has them. */
export const tagNames = (members: Iterable<Described>): ReadonlySet<string> => {
  const values = new Map<string, Set<string>>()
  const shared = new Set<string>()
  for (const member of members) {
    for (const [name, tag] of tagsOf(member)) {
      const known = values.get(name) ?? new Set()
      if (known.has(tag)) shared.add(name)
      values.set(name, known.add(tag))
    }
  }
  return new Set([...values.keys()].filter((name) => !shared.has(name)))
}

/** Whether values that satisfy the rules in `known` also satisfy this one. */
export const isImplied = (rule: Rule, known: ReadonlyArray<Rule>): boolean => {
  if ("brand" in rule || "meaning" in rule) return true
  if ("name" in rule) return known.some((other) => "name" in other && other.name === rule.name)
  return Object.entries(rule.limits).every(([key, limit]) =>
    known.some((other) => "limits" in other && keeps(key, limit, other.limits))
  )
}

/**
 * Whether the markers say that equal values mean different things: a brand was replaced, or a transformation has another
 * identifier. A value that only gets or loses a brand or a transformation keeps its meaning.
 */
export const isOtherMeaning = (before: ReadonlyArray<Rule>, after: ReadonlyArray<Rule>): boolean => {
  const lacks = (own: ReadonlyArray<string>, others: ReadonlyArray<string>) => others.some((one) => !own.includes(one))
  const [old, next] = [before, after].map((rules) => ({
    brands: rules.flatMap((rule) => "brand" in rule ? [rule.brand] : []),
    meanings: rules.flatMap((rule) => "meaning" in rule && rule.meaning !== "" ? [rule.meaning] : []),
    isTransformed: rules.some((rule) => "meaning" in rule)
  }))
  return (lacks(old!.brands, next!.brands) && lacks(next!.brands, old!.brands)) ||
    (old!.isTransformed && next!.isTransformed &&
      (lacks(old!.meanings, next!.meanings) || lacks(next!.meanings, old!.meanings)))
}

const keeps = (key: string, limit: number, known: Readonly<Record<string, number>>): boolean => {
  const { exclusiveMaximum = Infinity, exclusiveMinimum = -Infinity, maximum = Infinity, minimum = -Infinity } = known
  switch (key) {
    case "minimum":
      return minimum >= limit || exclusiveMinimum >= limit
    case "exclusiveMinimum":
      return minimum > limit || exclusiveMinimum >= limit
    case "maximum":
      return maximum <= limit || exclusiveMaximum <= limit
    case "exclusiveMaximum":
      return maximum < limit || exclusiveMaximum <= limit
    case "minLength":
    case "minItems":
      return (known[key] ?? 0) >= limit
    case "maxLength":
    case "maxItems":
      return (known[key] ?? Infinity) <= limit
    default:
      return known[key] === limit
  }
}
