/** The checks of Effect as refinements, with the names and the limits that they have in stored descriptions. */
// oxlint-disable import/namespace -- the name of a Schema is also its identifier, and the compiler checks it
import * as BigDecimal from "effect/BigDecimal"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Source from "effect/SchemaAST"
import * as Tree from "./SchemaTree.js"

export type Check = Source.Check<never>

type Filter = Source.Filter<never>

/** The annotations of a Schema that name it, and those whose keys are symbols. */
export const namesIn = (annotations: object = {}): Tree.Annotations =>
  Object.fromEntries(
    Reflect.ownKeys(annotations)
      .filter((key) => typeof key === "symbol" || ["identifier", "title", "description"].includes(key))
      .flatMap((key) => Reflect.get(annotations, key) === undefined ? [] : [[key, Reflect.get(annotations, key)]])
  )

const lastCheckOf = ({ ast }: Schema.Top): Check => ast.checks!.at(-1)!

const [int, natural] = [Schema.Int, Schema.Natural].map(lastCheckOf) as [Filter, Filter]

/** The Schemas of Effect that have an identifier in descriptions. */
const identifiers = new Map<Check, string>(
  (["Int", "Finite", "NonEmptyString", "Trimmed", "Char"] as const).map((name) => [lastCheckOf(Schema[name]), name])
)

/** Adds the check at `index` to a node. `Natural` is described as `NonNegativeInt`, with its checks in the other order. */
export const refined = (from: Tree.Node, checks: ReadonlyArray<Check>, index: number): Tree.Node => {
  const check = checks[index]!
  if (check === int && isNatural(checks[index + 1])) return from
  if (checks[index - 1] !== int || !isNatural(check)) return add(from, check, identifiers.get(check))
  const whole = add(add(from, natural, "NonNegative"), int, "NonNegativeInt")
  return check === natural ? whole : Tree.annotations(whole, namesIn(check.annotations))
}

const isNatural = (check: Check | undefined): boolean => check?._tag === "Filter" && check.run === natural.run

const add = (from: Tree.Node, check: Check, identifier?: string): Tree.Node => {
  const names = { ...(identifier !== undefined && { identifier }), ...namesIn(check.annotations) }
  if (check._tag === "FilterGroup") {
    const all = check.checks.reduce((ast: Tree.Node, one) => add(ast, one), from)
    return Reflect.ownKeys(names).length === 0 ? all : Tree.annotations(all, names)
  }
  const rules = rulesOf(check, isArray(from))
  return rules.reduce<Tree.Node>(
    (ast, rule, i) => new Tree.Refinement(ast, filterOf(check), i < rules.length - 1 ? rule : { ...rule, ...names }),
    from
  )
}

const isArray = (ast: Tree.Node): boolean =>
  ast._tag === "Refinement"
    ? isArray(ast.from)
    : ast._tag === "Transformation"
    ? isArray(ast.to)
    : ast._tag === "TupleType"

const filters = new WeakMap<object, Tree.Refinement["filter"]>()

/** The codec compares filters by their identity. */
const filterOf = ({ run }: Filter): Tree.Refinement["filter"] => {
  const filter = filters.get(run) ?? ((value) => Option.fromUndefinedOr(run(value as never, Source.unknown, {})))
  filters.set(run, filter)
  return filter
}

type Payload = Readonly<Record<string, unknown>>

/** The annotations of the refinements that stand for a filter. */
const rulesOf = ({ annotations = {} }: Filter, isList: boolean): ReadonlyArray<Tree.Annotations> => {
  const { id, payload } = annotations["representation"] as { id: string; payload: Payload | null } | undefined ?? {}
  const bounds = annotations["arbitraryConstraint"] as Payload | undefined
  if (bounds?.["order"] === BigDecimal.Order) return bounded("BigDecimal", bounds)
  if (id === undefined) return [{ description: annotations["expected"] }]
  const name = id.replace(/^effect\/schema\/is/, "")
  const [, type] = /^(?:Greater|Less|Between)\w*?(BigInt|Date)$/.exec(name) ?? []
  if (bounds !== undefined && (type !== undefined || /^(GreaterThan|LessThan|Between$)/.test(name))) {
    return bounded(type ?? "", bounds)
  }
  const known = (isList ? ofLists[name] : undefined) ?? rules[name]
  return [known?.(payload ?? {}) ?? { title: `${lowered(name)}(${payload === null ? "" : JSON.stringify(payload)})` }]
}

const lowered = (name: string): string => name.charAt(0).toLowerCase() + name.slice(1)

const limits = (title: string, jsonSchema: object): Tree.Annotations => ({ title, jsonSchema, schemaId: title })

const matching = (title: string, pattern: string): Tree.Annotations => ({ title, jsonSchema: { pattern } })

/** The parameters of a filter, which `../schema/sources.ts` adds to a description. */
const parameters = (kind: string, ...values: ReadonlyArray<string>): Tree.Annotations => ({
  [Symbol.for(`effect/SchemaId/${kind}`)]: values
})

const pattern = (source: string, flags: string): Tree.Annotations => ({
  description: `a string matching the pattern ${source}`,
  jsonSchema: { pattern: source },
  ...parameters("Pattern", `/${source}/${flags}`)
})

/** The description is the name once a brand or an annotation has removed the identifier. */
const uuid = {
  ...pattern("^[0-9a-fA-F]{8}-[0-9a-fA-F]{4}-[0-9a-fA-F]{4}-[0-9a-fA-F]{4}-[0-9a-fA-F]{12}$", "i"),
  identifier: "UUID",
  description: "a Universally Unique Identifier"
}

const ulid = {
  ...pattern("^[0-7][0-9A-HJKMNP-TV-Z]{25}$", "i"),
  identifier: "ULID",
  description: "a Universally Unique Lexicographically Sortable Identifier"
}

type Rules = Readonly<Record<string, (payload: Payload) => Tree.Annotations | undefined>>

const rules: Rules = {
  Int: () => limits("int", { type: "integer" }),
  Finite: () => ({ title: "finite" }),
  MultipleOf: ({ divisor }) => limits(`multipleOf(${String(divisor)})`, { multipleOf: divisor }),
  MinLength: ({ minLength }) => limits(`minLength(${String(minLength)})`, { minLength }),
  MaxLength: ({ maxLength }) => limits(`maxLength(${String(maxLength)})`, { maxLength }),
  BetweenLength: ({ maximum, minimum }) =>
    limits(
      minimum === maximum ? `length(${String(minimum)})` : `length({ min: ${String(minimum)}, max: ${String(maximum)})`,
      { minLength: minimum, maxLength: maximum }
    ),
  Pattern: ({ flags, source }) => pattern(String(source), String(flags)),
  UUID: ({ version }) => version === null ? uuid : undefined,
  GUID: () => uuid,
  ULID: () => ulid,
  Trimmed: () => matching("trimmed", "^\\S[\\s\\S]*\\S$|^\\S$|^$"),
  Lowercased: () => matching("lowercased", "^[^A-Z]*$"),
  Uppercased: () => matching("uppercased", "^[^a-z]*$"),
  Capitalized: () => matching("capitalized", "^[^a-z]?.*$"),
  Uncapitalized: () => matching("uncapitalized", "^[^A-Z]?.*$"),
  StartingWith: ({ startsWith: text }) => matching(`startsWith(${JSON.stringify(text)})`, `^${String(text)}`),
  EndingWith: ({ endsWith: text }) => matching(`endsWith(${JSON.stringify(text)})`, `^.*${String(text)}$`),
  Including: ({ includes: text }) => matching(`includes(${JSON.stringify(text)})`, `.*${String(text)}.*`)
}

const ofLists: Rules = {
  MinLength: ({ minLength }) => limits(`minItems(${String(minLength)})`, { minItems: minLength }),
  MaxLength: ({ maxLength }) => limits(`maxItems(${String(maxLength)})`, { maxItems: maxLength }),
  BetweenLength: ({ maximum, minimum }) =>
    limits(`itemsCount(${String(minimum)})`, { minItems: minimum, maxItems: maximum })
}

/** The bounds of a number, or of another `type`. A range that excludes a bound is described as two filters. */
const bounded = (type: string, bounds: Payload): ReadonlyArray<Tree.Annotations> => {
  const { exclusiveMaximum, exclusiveMinimum, maximum, minimum } = bounds
  if (minimum !== undefined && maximum !== undefined && !exclusiveMinimum && !exclusiveMaximum) {
    return [bound(type, "Between", { minimum, maximum })]
  }
  const lower = exclusiveMinimum
    ? bound(type, "GreaterThan", { exclusiveMinimum: minimum })
    : bound(type, "GreaterThanOrEqualTo", { minimum })
  const upper = exclusiveMaximum
    ? bound(type, "LessThan", { exclusiveMaximum: maximum })
    : bound(type, "LessThanOrEqualTo", { maximum })
  return [...minimum === undefined ? [] : [lower], ...maximum === undefined ? [] : [upper]]
}

const bound = (type: string, kind: string, values: Payload): Tree.Annotations => {
  const texts = Object.values(values).map((value) =>
    value instanceof Date ? value.toJSON() : BigDecimal.isBigDecimal(value) ? BigDecimal.format(value) : String(value)
  )
  const title = `${lowered(kind)}${type}(${texts.join(", ")})`
  if (type === "") return limits(title, values)
  if (type === "BigInt") return { title, ...parameters(`${kind}Bigint`, ...texts) }
  const described = type === "Date" ? texts : texts.map((text) => `BigDecimal(${text})`)
  return { title, ...(!kind.endsWith("EqualTo") && parameters(kind + type, ...described.toReversed())) }
}
