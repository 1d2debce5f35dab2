/**
 * Builds the tree of `SchemaTree.ts` from a Schema.
 *
 * Effect has the checks and the links of an encoding on every node. Here each is a node of its own. A part that occurs
 * twice is one node, also when Effect has copied it for an optional field: the layout of a recursive Schema depends
 * on that.
 */
import * as Function from "effect/Function"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Source from "effect/SchemaAST"
import { annotated, classOf, declaration, isClass, isPlainJson, ofEffect, transformed } from "./declarations.js"
import { fieldOf, type Lower, renamesOf, structOf } from "./fields.js"
import { refined } from "./filters.js"
import {
  type Brand,
  containerOf,
  hasAdded,
  type Origin,
  ownFieldsOf,
  parametersOf,
  unwrap,
  wholeOf
} from "./origins.js"
import * as Tree from "./SchemaTree.js"

const roots = new WeakMap<object, Tree.Node>()

export const astOf = (schema: { readonly ast: Source.AST }): Tree.Node => {
  const ast = roots.get(schema) ?? new Lowering().node(schema.ast, schema, true)
  roots.set(schema, ast)
  return ast
}

interface Memory {
  node?: Tree.Node
  readonly next: Map<unknown, Memory>
}

/** A node without the links that it covers, and the number of the checks that it covers. */
type Covering = readonly [node: Tree.Node, checks: number]

/** How a struct is built besides its own fields. */
interface Shape {
  /** The position of `_tag`, which is stored after the fields of a tagged class. */
  readonly tagAt?: number | undefined
  /** The encoded names of the fields. */
  readonly names?: ReadonlyArray<PropertyKey> | undefined
}

class Lowering {
  private readonly memory: Memory = { next: new Map() }

  constructor(private readonly standIns: ReadonlyMap<Source.AST, Tree.Node> = new Map()) {}

  /** `isEncoded` says that no transformation reads the encoded side of the node. */
  node(ast: Source.AST, origin: Origin | undefined, isEncoded: boolean, shape: Shape = {}): Tree.Node {
    const whole = isEncoded ? undefined : wholeOf(ast, origin)
    if (whole !== undefined) return Tree.typeAST(this.node(whole.ast, whole, true))
    const link = ast.encoding?.at(-1)
    const { brands, maker } = unwrap(origin, link)
    const [base, covered] = link === undefined
      ? [this.body(ast, maker, isEncoded, shape), 0]
      : this.linked(ast, link, maker, isEncoded, shape)
    const checks = ast.checks ?? []
    let node = this.branded(base, brands.filter(({ after }) => after <= covered))
    for (let i = covered; i < checks.length; i++) {
      const from = node
      node = this.once([from, checks[i], checks[i + 1]], () => refined(from, checks, i))
      node = this.branded(node, brands.filter(({ after }) => after === i + 1))
    }
    return node
  }

  private once(keys: ReadonlyArray<unknown>, make: () => Tree.Node): Tree.Node {
    let at = this.memory
    for (const key of keys) {
      if (!at.next.has(key)) at.next.set(key, { next: new Map() })
      at = at.next.get(key)!
    }
    return at.node ??= make()
  }

  private branded(node: Tree.Node, brands: ReadonlyArray<Brand>): Tree.Node {
    return brands.reduce(
      (ast, { name }) =>
        this.once(
          [ast, name],
          () => Tree.annotations(ast, { brands: [...Option.getOrElse(Tree.getBrandAnnotation(ast), () => []), name] })
        ),
      node
    )
  }

  private linked(
    ast: Source.AST,
    link: Source.Link,
    maker: Origin | undefined,
    isEncoded: boolean,
    shape: Shape
  ): Covering {
    const { to: side, transformation } = link
    const rest = ast.encoding!.length > 1 ? ast.encoding!.slice(0, -1) : undefined
    const isKnown = hasAdded(maker, link)
    const inner = isKnown ? maker!.to!.ast : Object.assign(Object.create(ast) as Source.AST, { encoding: rest })
    const [from, to] = isKnown ? [maker!.from, maker!.to] : [undefined, maker]
    const count = ({ checks }: Source.AST) => checks?.length ?? 0
    if (transformation._tag === "Middleware") {
      // it handles failures, and the values have the layout of the Schema within it
      const within = transformation.decode === Function.identity ? inner : side
      return [this.node(within, maker, isEncoded, shape), Math.max(count(within), count(Source.toType(within)))]
    }
    if (rest === undefined && isClass(ast) && isClassLink(ast, link)) {
      const fields = isKnown ? from : maker
      return [this.classOf(isClass(inner) ? inner : ast, side, fields, isEncoded, true), 0]
    }
    const known = rest === undefined ? ofEffect(link) : undefined
    if (known !== undefined) {
      const node = this.once([transformation, side.annotations], () => known[1])
      return [this.renamed(node, ast, known[0]), count(known[0])]
    }
    const names = rest === undefined ? renamesOf(ast, link) : undefined
    if (names !== undefined) return [this.node(inner, to, isEncoded, { ...shape, names }), count(inner)]
    // JSON text keeps a data type only in its stored form
    const sides = [
      this.node(side, from, isEncoded),
      this.node(inner, to ?? containerOf(inner, side), isPlainJson(link))
    ] as const
    const node = this.once([...sides, transformation], () => transformed(...sides, link))
    return [this.renamed(node, ast, isKnown ? inner : undefined), count(inner)]
  }

  /** Effect puts the annotations of a transformation on its Type side, which `inner` is without them. */
  private renamed(node: Tree.Node, ast: Source.AST, inner: Source.AST | undefined): Tree.Node {
    const at = (inner ?? ast).checks?.length ?? 0
    const annotationsOf = (one: Source.AST) => (at === 0 ? one.annotations : one.checks?.[at - 1]?.annotations) ?? {}
    const own: Tree.Annotations = { ...annotationsOf(ast) }
    const before: Tree.Annotations = inner ? { ...annotationsOf(inner) } : ast._tag === "Declaration" ? own : {}
    const added = Reflect.ownKeys(own).filter((key) => own[key] !== before[key])
    if (added.length === 0) return node
    return this.once(
      [node, ...added.map((key) => own[key])],
      () => annotated(node, Object.fromEntries(added.map((key) => [key, own[key]])))
    )
  }

  private classOf(
    ast: Source.Declaration,
    struct: Source.AST,
    maker: Origin | undefined,
    isEncoded: boolean,
    hasEncoding: boolean
  ): Tree.Node {
    return this.once([ast.typeParameters, ast.annotations, isEncoded, hasEncoding], () => {
      const [first] = struct._tag === "Objects" ? struct.propertySignatures : []
      const isTagged = first?.name === "_tag" && first.type.context?.constructorDefault !== undefined
      const tagAt = isTagged ? (ownFieldsOf(maker) ?? Infinity) - 1 : undefined
      return classOf(ast, this.node(struct, maker, isEncoded && hasEncoding, { tagAt }), hasEncoding)
    })
  }

  private body(ast: Source.AST, maker: Origin | undefined, isEncoded: boolean, shape: Shape): Tree.Node {
    const lower: Lower = (part, origin, isLast = true) => this.node(part, origin, isEncoded && isLast)
    const named = (content: ReadonlyArray<unknown>, make: () => Tree.Node) =>
      this.once([...content, ast.annotations, isEncoded], () => annotated(make(), ast.annotations))
    switch (ast._tag) {
      case "Suspend":
        return this.standIns.get(ast) ?? named([ast.thunk], () => new Tree.Suspend(() => lower(ast.thunk(), undefined)))
      case "Union": {
        const make = () => Tree.Union.make(ast.types.map((type, i) => lower(type, maker?.members?.[i])))
        if (!Source.isOptional(ast) || ast.types.length !== 2 || ast.types[1]!._tag !== "Undefined") {
          return named([ast.types], make)
        }
        // Effect shares the union of `optional` between Schemas that differ in their brands
        const [type, absent] = ast.types as [Source.AST, Source.AST]
        return annotated(
          ["Undefined", "Never"].includes(type._tag) ? lower(absent, undefined) : make(),
          ast.annotations
        )
      }
      case "Arrays":
        return named([ast.elements, ast.rest], () => {
          const elements = (maker?.schema ?? maker)?.elements
          return new Tree.TupleType(
            ast.elements.map((one, i) =>
              new Tree.OptionalType(lower(one, elements?.[i] ?? maker?.value), Source.isOptional(one))
            ),
            ast.rest.map((one, i) => new Tree.Type(lower(one, maker?.rest?.[i] ?? maker?.value)))
          )
        })
      case "Objects":
        return named(
          [ast.propertySignatures, ast.indexSignatures, shape.tagAt, ...shape.names ?? []],
          () => struct(ast, maker, shape, lower)
        )
      case "Declaration":
        if (isClass(ast)) return this.classOf(ast, ast.typeParameters[0]!, maker, isEncoded, false)
        return this.once([ast.run, ast.typeParameters, ast.annotations, isEncoded], () => {
          const origins = parametersOf(maker)
          const parameters = ast.typeParameters.map((parameter, i) => lower(parameter, origins[i]))
          return declaration(
            ast,
            parameters,
            isEncoded,
            (side, standIns) => new Lowering(standIns).node(side, undefined, true)
          )
        })
      default:
        return this.once([ast._tag, contentOf(ast), ast.annotations], () => annotated(leaf(ast), ast.annotations))
    }
  }
}

/** `decodeTo(toType(Class))` has the declaration of a class, and another link. */
const isClassLink = ({ annotations, typeParameters }: Source.Declaration, { transformation }: Source.Link): boolean =>
  (annotations!["~constructor"] as (all: ReadonlyArray<Source.AST>) => { readonly link: Source.Link })(typeParameters)
    .link.transformation === transformation

const struct = (ast: Source.Objects, maker: Origin | undefined, { names, tagAt }: Shape, lower: Lower): Tree.Node => {
  const origins = maker?.fields ?? maker?.schema?.fields
  const fields = ast.propertySignatures.map(({ name, type }, i) =>
    fieldOf(name, names?.[i] ?? name, type, origins === undefined ? maker?.value : origins[name], lower)
  )
  if (tagAt !== undefined) fields.splice(tagAt, 0, fields.shift()!)
  const entries = ast.indexSignatures.map(({ parameter, type }, i) => {
    const record = maker?.records?.[i] ?? maker
    return new Tree.IndexSignature(keyOf(parameter, lower(parameter, record?.key)), lower(type, record?.value))
  })
  return structOf(fields, entries)
}

/** The key of a record is a string, also where its Schema has a number. */
const keyOf = (parameter: Source.AST, node: Tree.Node): Tree.Node => {
  const type = Tree.typeAST(node)
  if (parameter._tag !== "Number" && parameter._tag !== "Union") return type
  const is = Schema.is(Schema.make<Schema.Codec<unknown>>(parameter))
  const filter = (key: unknown) =>
    is(key) || (String(Number(key)) === key && is(Number(key))) ? Option.none() : Option.some(key)
  return new Tree.Refinement(Tree.keyword("String"), filter, { title: `the text of ${String(type)}` })
}

type Leaf = Exclude<Source.AST, { readonly _tag: "Suspend" | "Union" | "Arrays" | "Objects" | "Declaration" }>

const contentOf = (ast: Leaf): unknown =>
  "literal" in ast
    ? ast.literal
    : "symbol" in ast
    ? ast.symbol
    : "enums" in ast
    ? ast.enums
    : "parts" in ast && ast.parts

const leaf = (ast: Leaf): Tree.Node => {
  switch (ast._tag) {
    case "Null":
      return new Tree.Literal(null)
    case "Literal":
      return new Tree.Literal(ast.literal)
    case "UniqueSymbol":
      return new Tree.UniqueSymbol(ast.symbol)
    case "Enum":
      return new Tree.Enums(ast.enums)
    case "TemplateLiteral":
      return new Tree.TemplateLiteral(templateOf(ast), Schema.is(Schema.make(new Source.TemplateLiteral(ast.parts))))
    case "ObjectKeyword":
      return Tree.keyword("Object")
    default:
      return Tree.keyword(ast._tag)
  }
}

const templateOf = ({ parts }: Source.TemplateLiteral): string =>
  `\`${parts.map((part) => part._tag === "Literal" ? String(part.literal) : `\${${spanOf(part)}}`).join("")}\``

const spanOf = (part: Source.AST): string =>
  part._tag === "Literal"
    ? JSON.stringify(String(part.literal))
    : part._tag === "TemplateLiteral"
    ? templateOf(part)
    : part._tag === "Union"
    ? part.types.map(spanOf).join(" | ")
    : String(new Lowering().node(part, undefined, false))
