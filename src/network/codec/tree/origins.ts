/**
 * What Effect's tree does not say: the brands of a Schema, which of its checks follow a transformation, and the
 * class that a class extends. The Schema objects still have these. They refine a description, and never decide a byte.
 * No Schema object is known for a part that is reached only through `suspend`.
 */
import * as Schema from "effect/Schema"
import * as Source from "effect/SchemaAST"

/** A Schema, with the members that its constructor may have given it. */
export interface Origin {
  readonly ast: Source.AST
  readonly schema?: Origin
  readonly identifier?: unknown
  readonly from?: Origin
  readonly to?: Origin
  readonly fields?: Readonly<Record<PropertyKey, Origin>>
  readonly members?: ReadonlyArray<Origin>
  readonly elements?: ReadonlyArray<Origin>
  readonly rest?: ReadonlyArray<Origin>
  readonly records?: ReadonlyArray<Origin>
  readonly key?: Origin
  readonly value?: Origin
  readonly success?: Origin
  readonly failure?: Origin
  readonly error?: Origin
  readonly defect?: Origin
}

export interface Brand {
  readonly name: string
  /** The number of checks that precede it. */
  readonly after: number
}

export interface Unwrapped {
  /** The innermost first. */
  readonly brands: ReadonlyArray<Brand>
  /** The Schema that has added the last link of the node, or else the one that has built the node. */
  readonly maker: Origin | undefined
}

export const unwrap = (origin: Origin | undefined, link: Source.Link | undefined): Unwrapped => {
  const brands: Array<Brand> = []
  let at = origin
  while (at !== undefined && at.fields === undefined && at.rest === undefined && at.records === undefined) {
    const { ast, identifier, schema, to } = at
    if (schema !== undefined) {
      if (identifier !== undefined) brands.unshift({ name: String(identifier), after: schema.ast.checks?.length ?? 0 })
      at = isOtherSide(ast, schema.ast) ? undefined : schema
    } else if (to !== undefined && !hasAdded(at, link)) at = to
    else break
  }
  return { brands, maker: at }
}

export const hasAdded = (origin: Origin | undefined, link: Source.Link | undefined): boolean =>
  origin?.to !== undefined && link !== undefined && origin.ast.encoding?.at(-1)?.transformation === link.transformation

const isOtherSide = (ast: Source.AST, inner: Source.AST): boolean =>
  ast !== inner && (ast === Source.flip(inner) || (ast === Source.toEncoded(inner) && ast !== Source.toType(inner)))

/** The Schemas of the type parameters of a data type, in their order. */
export const parametersOf = (maker: Origin | undefined): ReadonlyArray<Origin> =>
  (["key", "value", "success", "failure", "error", "defect"] as const).flatMap((name) => maker?.[name] ?? [])

/** The number of fields of the first class in a chain of `extend`. */
export const ownFieldsOf = (maker: Origin | undefined): number | undefined => {
  const parent: unknown = maker && Object.getPrototypeOf(maker)
  const inherited = Schema.isSchema(parent) && "fields" in parent ? ownFieldsOf(parent as Origin) : undefined
  return inherited ?? (maker?.fields && Reflect.ownKeys(maker.fields).length)
}

/** The Schema of which `toType` has made this node. */
export const wholeOf = (ast: Source.AST, origin: Origin | undefined): Origin | undefined =>
  origin?.schema !== undefined && origin.identifier === undefined && Source.toType(origin.schema.ast) === ast
    ? origin.schema
    : undefined

/** The origin of a container such as that of `OptionFromNullOr`, whose parameter is the Type side of a part of `side`. */
export const containerOf = (ast: Source.AST, side: Source.AST): Origin | undefined => {
  const parameter = ast._tag === "Declaration" ? ast.typeParameters[0] : undefined
  const partsOf = (
    one: Source.AST
  ): Array<Source.AST> => [one, ...one._tag === "Union" ? one.types.flatMap(partsOf) : []]
  const part = parameter && partsOf(side).find((one) => Source.toType(one) === parameter)
  return parameter && part && { ast, value: { ast: parameter, schema: { ast: part } } }
}
