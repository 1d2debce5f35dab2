/**
 * Synod's own tree of a Schema, from which all codecs and descriptions are derived. `lowering.ts` builds it from Effect's
 * `SchemaAST`. Bytes and descriptions are stored for years, and Effect may change its tree in a minor release. Such a change then
 * reaches only this folder.
 *
 * | in Effect's tree | here |
 * |---|---|
 * | a check of a node | a `Refinement` around the node |
 * | a link of an encoding | a `Transformation`, with the encoded side in `from` and the Type side in `to` |
 * | a field with a default, or with another encoded name | a `Transformation` of the whole struct (`fields.ts`) |
 * | `Objects`, `Arrays` | `TypeLiteral`, `TupleType` |
 * | a data type, such as `HashMap` | a `Transformation` from its stored form (`dataTypes.ts`) to the bare `Declaration` |
 * | a class | a `Transformation` from its fields to a `Declaration`. Both have the fields in the annotation `surrogate` |
 *
 * Stored descriptions contain the texts and the identifiers of nodes, so none of them may change. They come from Effect 3, which
 * wrote the first stores. That explains names such as `effect/Either` for `Result`, and `DateFromSelf` for a bare `Date`.
 */
import * as Option from "effect/Option"
import type * as Result from "effect/Result"

export type Annotations = Readonly<Record<PropertyKey, unknown>>

export type LiteralValue = string | number | boolean | bigint | null

/** A failure that is a text says why a value has no encoding, or cannot be read. */
export type Parse = (input: unknown) => Result.Result<unknown, unknown>

export type Node =
  | { [Tag in KeywordTag]: Keyword<Tag> }[KeywordTag]
  | Literal
  | UniqueSymbol
  | Enums
  | TemplateLiteral
  | TupleType
  | TypeLiteral
  | Union
  | Suspend
  | Refinement
  | Declaration
  | Transformation

abstract class Annotated {
  constructor(readonly annotations: Annotations = {}) {}

  toString(): string {
    return expected(this) ?? this.format()
  }

  protected abstract format(): string
}

const expected = (ast: Annotated): string | undefined =>
  ast.annotations["identifier"] as string | undefined ?? titleOf(ast)

const titleOf = ({ annotations: { autoTitle, brands, description, title } }: Annotated): string | undefined => {
  const text = title ?? description ?? autoTitle
  const suffixes = (brands as ReadonlyArray<string> | undefined ?? []).map((brand) => ` & Brand<${literal(brand)}>`)
  return typeof text === "string" ? text + suffixes.join("") : undefined
}

const literal = (value: LiteralValue | symbol): string =>
  typeof value === "string" ? JSON.stringify(value) : typeof value === "bigint" ? `${value}n` : String(value)

export type KeywordName =
  | "String"
  | "Number"
  | "Boolean"
  | "BigInt"
  | "Symbol"
  | "Undefined"
  | "Void"
  | "Unknown"
  | "Any"
  | "Object"
  | "Never"

type KeywordTag = `${KeywordName}Keyword`

class Keyword<Tag extends KeywordTag> extends Annotated {
  constructor(readonly _tag: Tag, title: string) {
    super({ title })
  }

  protected format(): string {
    return this._tag
  }
}

export const keyword = (name: KeywordName): Node => new Keyword(`${name}Keyword`, name.toLowerCase()) as Node

export const unknownKeyword: Node = keyword("Unknown")

export class Literal extends Annotated {
  readonly _tag = "Literal"

  constructor(readonly literal: LiteralValue) {
    super()
  }

  protected format(): string {
    return literal(this.literal)
  }
}

export class UniqueSymbol extends Annotated {
  readonly _tag = "UniqueSymbol"

  constructor(readonly symbol: symbol) {
    super()
  }

  protected format(): string {
    return String(this.symbol)
  }
}

export class Enums extends Annotated {
  readonly _tag = "Enums"

  constructor(readonly enums: ReadonlyArray<readonly [string, string | number]>) {
    super()
  }

  protected format(): string {
    return `<enum ${this.enums.length} value(s): ${this.enums.map(([, value]) => JSON.stringify(value)).join(" | ")}>`
  }
}

export class TemplateLiteral extends Annotated {
  readonly _tag = "TemplateLiteral"

  constructor(readonly text: string, readonly is: (value: unknown) => boolean) {
    super()
  }

  protected format(): string {
    return this.text
  }
}

export class Type {
  constructor(readonly type: Node) {}
}

export class OptionalType extends Type {
  constructor(type: Node, readonly isOptional: boolean) {
    super(type)
  }
}

export class TupleType extends Annotated {
  readonly _tag = "TupleType"

  constructor(
    readonly elements: ReadonlyArray<OptionalType>,
    readonly rest: ReadonlyArray<Type>,
    annotations?: Annotations
  ) {
    super(annotations)
  }

  protected format(): string {
    const elements = this.elements.map(({ isOptional, type }) => `${String(type)}${isOptional ? "?" : ""}`)
    const [head, ...tail] = this.rest.map(({ type }) => String(type))
    if (head !== undefined && elements.length + tail.length === 0) return `ReadonlyArray<${head}>`
    const rest = head === undefined ? [] : [`...${head.includes(" | ") ? `(${head})` : head}[]`, ...tail]
    return `readonly [${[...elements, ...rest].join(", ")}]`
  }
}

export class PropertySignature extends OptionalType {
  constructor(readonly name: PropertyKey, type: Node, isOptional: boolean, readonly isReadonly: boolean) {
    super(type, isOptional)
  }
}

export class IndexSignature {
  constructor(readonly parameter: Node, readonly type: Node) {}
}

export class TypeLiteral extends Annotated {
  readonly _tag = "TypeLiteral"

  constructor(
    readonly propertySignatures: ReadonlyArray<PropertySignature>,
    readonly indexSignatures: ReadonlyArray<IndexSignature>,
    annotations?: Annotations
  ) {
    super(annotations)
  }

  protected format(): string {
    const parts = [
      ...this.propertySignatures.map(({ isOptional, isReadonly, name, type }) =>
        `${isReadonly ? "readonly " : ""}${String(name)}${isOptional ? "?" : ""}: ${String(type)}`
      ),
      ...this.indexSignatures.map(({ parameter, type }) => `readonly [x: ${String(parameter)}]: ${String(type)}`)
    ]
    return parts.length === 0 ? "{}" : `{ ${parts.join("; ")} }`
  }
}

export class Union extends Annotated {
  readonly _tag = "Union"

  static make(types: ReadonlyArray<Node>, annotations?: Annotations): Node {
    return types.length > 1 ? new Union(types, annotations) : types[0] ?? keyword("Never")
  }

  private constructor(readonly types: ReadonlyArray<Node>, annotations?: Annotations) {
    super(annotations)
  }

  protected format(): string {
    return this.types.map(String).join(" | ")
  }
}

let isBuilding = false

/** Prints a node while a tree is built. A suspended part is not followed, because it may be the unfinished one. */
export const nameWhileBuilding = (ast: Node): string => {
  isBuilding = true
  const name = String(ast)
  isBuilding = false
  return name
}

export class Suspend extends Annotated {
  readonly _tag = "Suspend"
  readonly f: () => Node

  constructor(f: () => Node, annotations?: Annotations) {
    super(annotations)
    let content: Node | undefined
    this.f = () => content ??= f()
  }

  protected format(): string {
    return (isBuilding ? undefined : expected(this.f())) ?? "<suspended schema>"
  }
}

export class Refinement extends Annotated {
  readonly _tag = "Refinement"

  constructor(
    readonly from: Node,
    /** Returns `Some` for a value that it refuses. */
    readonly filter: (value: unknown) => Option.Option<unknown>,
    annotations?: Annotations
  ) {
    super(annotations)
  }

  override toString(): string {
    const title = titleOf(this)
    const isChained = this.annotations["identifier"] === undefined && this.from._tag === "Refinement"
    return isChained && title !== undefined ? `${String(this.from)} & ${title}` : super.toString()
  }

  protected format(): string {
    return `{ ${String(this.from)} | filter }`
  }
}

export class Declaration extends Annotated {
  readonly _tag = "Declaration"

  constructor(
    readonly typeParameters: ReadonlyArray<Node>,
    readonly decodeUnknown: (...typeParameters: ReadonlyArray<Node>) => Parse,
    readonly encodeUnknown: (...typeParameters: ReadonlyArray<Node>) => Parse,
    annotations?: Annotations
  ) {
    super(annotations)
  }

  protected format(): string {
    return "<declaration schema>"
  }
}

export class FinalTransformation {
  readonly _tag = "FinalTransformation"

  constructor(readonly decode: Parse, readonly encode: Parse) {}
}

/** How a field is renamed, filled or left out. `Option.none` stands for an absent field. */
export interface PropertySignatureTransformation {
  readonly from: PropertyKey
  readonly to: PropertyKey
  readonly decode: (value: Option.Option<unknown>) => Option.Option<unknown>
  readonly encode: (value: Option.Option<unknown>) => Option.Option<unknown>
}

export interface TypeLiteralTransformation {
  readonly _tag: "TypeLiteralTransformation"
  readonly propertySignatureTransformations: ReadonlyArray<PropertySignatureTransformation>
}

export class Transformation extends Annotated {
  readonly _tag = "Transformation"

  constructor(
    readonly from: Node,
    readonly to: Node,
    readonly transformation: FinalTransformation | TypeLiteralTransformation,
    annotations?: Annotations
  ) {
    super(annotations)
  }

  protected format(): string {
    return `(${String(this.from)} <-> ${String(this.to)})`
  }
}

export const isFinalTransformation = (kind: Transformation["transformation"]): kind is FinalTransformation =>
  kind._tag === "FinalTransformation"

export const TypeConstructorAnnotationId = "typeConstructor"

const annotation = <A>(key: string) => (ast: Node): Option.Option<A> =>
  Option.fromUndefinedOr(ast.annotations[key] as A | undefined) // the lowering sets these keys

export const getBrandAnnotation = annotation<ReadonlyArray<string>>("brands")
export const getIdentifierAnnotation = annotation<string>("identifier")
export const getJSONSchemaAnnotation = annotation<object>("jsonSchema")
export const getSchemaIdAnnotation = annotation<unknown>("schemaId")
export const getSurrogateAnnotation = annotation<Node>("surrogate")

/** A copy with further annotations. It loses its identifier, unless it gets a new one. */
export const annotations = (ast: Node, overrides: Annotations): Node => {
  const surrogate = Option.map(getSurrogateAnnotation(ast), (fields) => ({ surrogate: annotations(fields, overrides) }))
  return Object.assign(Object.create(Object.getPrototypeOf(ast)) as Node, ast, {
    annotations: { ...ast.annotations, identifier: undefined, ...overrides, ...Option.getOrUndefined(surrogate) }
  })
}

/** The Type side. A part without transformations is returned as it is. */
export const typeAST = (ast: Node): Node => {
  switch (ast._tag) {
    case "Declaration": {
      const parameters = typesOf(ast.typeParameters, (one) => one, (type) => type)
      return parameters === ast.typeParameters
        ? ast
        : new Declaration(parameters, ast.decodeUnknown, ast.encodeUnknown, ast.annotations)
    }
    case "TupleType": {
      const elements = typesOf(ast.elements, partOf, (type, { isOptional }) => new OptionalType(type, isOptional))
      const rest = typesOf(ast.rest, partOf, (type) => new Type(type))
      return elements === ast.elements && rest === ast.rest
        ? ast
        : new TupleType(elements, rest, ast.annotations)
    }
    case "TypeLiteral": {
      const fields = typesOf(
        ast.propertySignatures,
        partOf,
        (type, { isOptional, isReadonly, name }) => new PropertySignature(name, type, isOptional, isReadonly)
      )
      const entries = typesOf(
        ast.indexSignatures,
        partOf,
        (type, { parameter }) => new IndexSignature(parameter, type)
      )
      return fields === ast.propertySignatures && entries === ast.indexSignatures
        ? ast
        : new TypeLiteral(fields, entries, ast.annotations)
    }
    case "Union": {
      const types = typesOf(ast.types, (one) => one, (type) => type)
      return types === ast.types ? ast : Union.make(types, ast.annotations)
    }
    case "Suspend":
      return new Suspend(() => typeAST(ast.f()), ast.annotations)
    case "Refinement": {
      const from = typeAST(ast.from)
      return from === ast.from ? ast : new Refinement(from, ast.filter, ast.annotations)
    }
    case "Transformation":
      return typeAST(ast.to)
    default:
      return ast
  }
}

const partOf = ({ type }: { readonly type: Node }): Node => type

const typesOf = <A>(all: ReadonlyArray<A>, get: (one: A) => Node, put: (type: Node, one: A) => A): ReadonlyArray<A> => {
  const changed = all.map((one) => {
    const type = typeAST(get(one))
    return type === get(one) ? one : put(type, one)
  })
  return changed.every((one, i) => one === all[i]) ? all : changed
}
