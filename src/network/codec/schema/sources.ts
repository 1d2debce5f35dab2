/** The parts of a Schema that describe one stored value, on both sides of its transformations. See `../description/detail.ts`. */
import * as Option from "effect/Option"
import { brandsIn, type Described, isContainer, nameOf, type Rule, ruleOf, type Shape } from "../description/shape.js"
import * as Tree from "../tree/SchemaTree.js"
import { partsOf as childrenOf } from "./defaults.js"
import { schemaOf } from "./effectTypes.js"
import { isStruct, isTypeOf, partsOf, unfolded } from "./sides.js"

/** A Schema of a stored value. `isEncoded` says whether its encoded side is stored, or its Type side. */
export interface Source {
  readonly ast: Tree.Node
  readonly isEncoded: boolean
}

/** What the sources of a value say about it. */
export class View {
  /** Brands, and the identifiers of transformations. */
  readonly markers: Array<Rule> = []
  /** The filters that the codec of an encoded side lacks, and the parameters that the names of filters lack. */
  readonly filters: Array<Rule> = []
  /** The sources of the parts by their places, such as `.name` or `element 0`. */
  readonly parts = new Map<string, Array<Source>>()
  /** The name of each field on the side that is not stored. */
  readonly aliases = new Map<string, string>()
  /** Schemas that take part in a transformation of the value, and have no place in it. */
  readonly others: Array<Tree.Node> = []
  declaration: Tree.Declaration | undefined
  /** The class that an encoded struct becomes. */
  class: string | undefined
  /** The collection with unique keys that an encoded list becomes, if the shape does not name it. */
  collection: string | undefined
  private readonly open = new Set<Tree.Node>()

  constructor(sources: ReadonlyArray<Source>, private readonly shape: Shape<Described>) {
    for (const { ast, isEncoded } of sources) this.add(ast, isEncoded, (name) => name)
  }

  /** `named` maps a field name of the Type side of `ast` to that of the outermost Type side. */
  private add(ast: Tree.Node, isEncoded: boolean, named: Named): void {
    if (this.open.has(ast)) return
    this.open.add(ast)
    for (const marker of markersOf(ast)) this.markers.push(marker)
    const put = (location: string, part: Tree.Node) => this.put(location, part, isEncoded)
    switch (ast._tag) {
      case "Refinement":
        if (isEncoded) this.filters.push(ruleOf(ast))
        for (const rule of parametersOf(ast)) this.filters.push(rule)
        return this.add(ast.from, isEncoded, named)
      case "Suspend":
        return this.add(unfolded(ast), isEncoded, named)
      case "Transformation":
        return isEncoded ? this.addEncoding(ast, named) : this.addTransformation(ast, named)
      case "TypeLiteral":
        for (const { name, type } of ast.propertySignatures) {
          const [stored, alias] = isEncoded ? [String(name), named(String(name))] : [named(String(name)), String(name)]
          put(`.${stored}`, type)
          this.aliases.set(stored, alias)
        }
        for (const { parameter, type } of ast.indexSignatures) {
          put("key", parameter)
          put("value", type)
        }
        return
      case "TupleType":
        ast.elements.forEach(({ type }, i) => put(`element ${i}`, type))
        return ast.rest.forEach(({ type }, i) => put(`rest ${i}`, type))
      case "Union": {
        // an optional field can accept `undefined` or `null` on one side only
        const members = ast.types.filter((type) => !isNullish(type))
        const stored = this.shape.kind === "union" ? this.shape.members.filter(isMember).length : 0
        if (members.length === stored) return members.forEach((member, i) => put(`member ${i}`, member))
        return members.length === 1
          ? this.add(members[0]!, isEncoded, named)
          : void this.others.push(Tree.Union.make(members))
      }
      case "Declaration": {
        const fields = Option.getOrUndefined(Tree.getSurrogateAnnotation(ast))
        const whole = fields ?? (this.shape.kind === "encoded" ? schemaOf(ast) : undefined)
        if (whole !== undefined) return this.add(whole, false, named)
        this.declaration ??= ast
        return ast.typeParameters.forEach((parameter, i) => put(`parameter ${i}`, parameter))
      }
    }
  }

  private put(location: string, ast: Tree.Node, isEncoded: boolean): void {
    this.parts.set(location, [...this.parts.get(location) ?? [], { ast, isEncoded }])
  }

  /** A transformation whose Type side is stored, unless it has no codec. */
  private addTransformation(ast: Tree.Transformation, named: Named): void {
    const { from, to } = ast
    if (isStructural(ast)) return this.add(withOptions(ast), false, (name) => named(nameAfter(ast, name)))
    if (to._tag === "Declaration" && this.shape.kind === "encoded") return this.addEncoding(ast, named)
    this.add(to._tag === "Declaration" && isContainer(this.shape) ? withSources(to, from) : to, false, named)
    if (to._tag === "Declaration" || this.shape.kind === "encoded") this.others.push(from)
    else this.add(from, false, (name) => named(nameAfter(ast, name)))
  }

  /** A transformation whose encoded side is stored. */
  private addEncoding(ast: Tree.Transformation, named: Named): void {
    const { from, to } = ast
    if (to._tag === "Declaration" && isStruct(to)) this.class ??= nameOf(to)
    if (this.shape.kind === "tuple" && /^effect\/(HashMap|HashSet|SortedSet)$/.test(nameOf(to))) {
      this.collection = nameOf(to)
    }
    if (!isStructural(ast)) {
      this.others.push(to)
      // The limits of the Type side do not concern the stored value, so only their equality counts.
      const stored = new Set(filtersIn(from))
      for (const name of filtersIn(to)) if (!stored.has(name)) this.filters.push({ name })
    }
    if (this.shape.kind === "encoded" && !isStruct(to)) this.put("encoding", from, true)
    else this.add(from, true, (name) => named(nameAfter(ast, name)))
  }
}

type Named = (name: string) => string

const isNullish = (ast: Tree.Node): boolean =>
  ast._tag === "UndefinedKeyword" || ast._tag === "VoidKeyword" || (ast._tag === "Literal" && ast.literal === null)

/** Whether a member of a stored union has a source. `undefined` and `null` have none. */
export const isMember = ({ shape }: Described): boolean =>
  shape.kind !== "constant" || (shape.type !== "undefined" && shape.type !== "null")

/** Whether a transformation only renames fields, fills them, or creates a class. Its encoded side then says everything. */
const isStructural = (ast: Tree.Transformation): boolean =>
  ast.transformation._tag === "TypeLiteralTransformation" || Option.isSome(Tree.getSurrogateAnnotation(ast))

/** The name that a field of `ast.from` has on the Type side of `ast`. */
const nameAfter = ({ to, transformation }: Tree.Transformation, name: string): string =>
  transformation._tag === "TypeLiteralTransformation"
    ? String(transformation.propertySignatureTransformations.find(({ from }) => from === name)?.to ?? name)
    : nameIn(to, name)

const nameIn = (ast: Tree.Node, key: string): string =>
  ast._tag === "Transformation"
    ? nameAfter(ast, nameIn(ast.from, key))
    : ast._tag === "Refinement"
    ? nameIn(ast.from, key)
    : key

/** The encoded side of a struct, in which a field that becomes an `Option` is one already. */
const withOptions = (ast: Tree.Transformation): Tree.Node => {
  const { from, to } = ast
  if (from._tag !== "TypeLiteral" || to._tag !== "TypeLiteral") return from
  const fields = from.propertySignatures.map((field) => {
    const name = nameAfter(ast, String(field.name))
    const type = to.propertySignatures.find((other) => other.name === name)?.type
    if (type?._tag !== "Declaration" || partsOf(field.type, 2).some((part) => isTypeOf(type, part))) return field
    const whole = withSources(type, field.type)
    return whole === type ? field : new Tree.PropertySignature(field.name, whole, field.isOptional, field.isReadonly)
  })
  return new Tree.TypeLiteral(fields, from.indexSignatures, from.annotations)
}

/** A container with the Schemas in `from` as its parameters. The first parameter comes first there, and the second last. */
const withSources = (container: Tree.Declaration, from: Tree.Node): Tree.Node => {
  const entries = from._tag === "TypeLiteral" ? from.indexSignatures.flatMap((one) => [one.parameter, one.type]) : []
  const parts = [...partsOf(from, 3), ...entries]
  const parameters = container.typeParameters.map((parameter, i) =>
    (i === 0 ? parts : parts.toReversed()).find((part) => isTypeOf(parameter, part)) ?? parameter
  )
  return parameters.every((parameter, i) => parameter === container.typeParameters[i])
    ? container
    : new Tree.Declaration(parameters, container.decodeUnknown, container.encodeUnknown, container.annotations)
}

/** `../tree/filters.ts` keeps the parameters of filters under such keys. The other filters have numeric limits, or none. */
const withParameters = /^effect\/SchemaId\/(\w+(Big[iI]nt|BigDecimal)|(Less|Greater|Between)\w*Date|Pattern)$/

/** The name of a filter never has the flags of a pattern. It lacks all parameters if the application has chosen it. */
const parametersOf = (ast: Tree.Refinement): ReadonlyArray<Rule> =>
  Object.getOwnPropertySymbols(ast.annotations).flatMap((key) => {
    const [, kind] = withParameters.exec(key.description ?? "") ?? []
    if (kind === undefined) return []
    return { name: `${kind} ${(ast.annotations[key] as ReadonlyArray<string>).join(" ")}` }
  })

/** The transformations of Effect itself. They give the same values in other encodings, so they count as unnamed. */
const ofEffect = new RegExp(
  "^(Big(Decimal|Int)(FromNumber)?|BooleanFrom(String|Unknown)|DateFrom(String|Number)|DateTime(Zoned|Utc(From(Date|" +
    "Number))?)|Duration(From(Millis|Nanos))?|NumberFromString|(String|Uint8Array)From(Base64(Url)?|Hex|UriComponent)|" +
    "Uint8Array|TimeZone(Named|Offset)?|Capitalize|Uncapitalize|Lowercase|Uppercase|Trim|Defect|FiberId|Symbol|URL)$"
)

/** A number of an enum means what its name says. Like a brand, a name may come or go, and must not be replaced. */
const namesOfNumbers = ({ enums }: Tree.Enums): ReadonlyArray<Rule> =>
  enums.flatMap(([name, value]) => typeof value === "number" ? { brand: `${name} = ${value}` } : [])

/** The markers of a Schema, without those of its parts. */
const markersOf = (ast: Tree.Node): ReadonlyArray<Rule> => {
  if (ast._tag === "Enums") return [...brandsIn(ast), ...namesOfNumbers(ast)]
  let inner: Tree.Node = ast
  while (inner._tag === "Refinement") inner = inner.from
  const isMarked = inner._tag === "Transformation" && !isStructural(inner)
  // the identifier of any other filter is its name
  if (!isMarked || (ast._tag === "Refinement" && !("limits" in ruleOf(ast)))) return brandsIn(ast)
  const identifier = Option.getOrElse(Tree.getIdentifierAnnotation(ast), () => "")
  return [...brandsIn(ast), { meaning: ofEffect.test(identifier) ? "" : identifier }]
}

/** The brands and the named transformations in these Schemas, at any depth, in a fixed order. */
export const markersIn = (roots: ReadonlyArray<Tree.Node>): ReadonlyArray<Rule> =>
  descendantsOf(roots).flatMap(markersOf).filter((rule) => !("meaning" in rule) || rule.meaning !== "")
    .map((rule) => [JSON.stringify(rule), rule] as const)
    .sort(([a], [b]) => a < b ? -1 : a > b ? 1 : 0)
    .map(([, rule]) => rule)

const filtersIn = (root: Tree.Node): ReadonlyArray<string> =>
  descendantsOf([root]).flatMap((ast) => {
    if (ast._tag !== "Refinement") return []
    const rule = ruleOf(ast)
    return "name" in rule ? rule.name : JSON.stringify("limits" in rule && rule.limits).replace(/["{}]/g, "")
  })

/** The Type side of a Schema that contains itself has no end. The first turns show all of its parts. */
const mostUnfoldings = 64

const descendantsOf = (roots: ReadonlyArray<Tree.Node>): ReadonlyArray<Tree.Node> => {
  const found = new Set(roots)
  let unfoldings = 0
  for (const ast of found) {
    if (ast._tag === "Suspend" && ++unfoldings > mostUnfoldings) continue
    for (const child of childrenOf(ast)) found.add(child)
    if (ast._tag === "Transformation" && !isStructural(ast)) found.add(ast.to)
  }
  return [...found]
}
