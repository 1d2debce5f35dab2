/**
 * The tree from which codecs and descriptions are derived. It has the node kinds of Effect 3, and prints a node as
 * Effect 3 does, because descriptions contain that text. `../schema/lowering.ts` builds it from a Schema of Effect 4.
 */
import * as Option from "effect/Option"
import type * as Result from "effect/Result"

export type Annotations = Readonly<Record<PropertyKey, unknown>>

export type LiteralValue = string | number | boolean | bigint | null

export type Parse = (
  input: unknown,
  options?: ParseOptions,
  ...unused: ReadonlyArray<unknown>
) => Result.Result<unknown, unknown>

export type AST =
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

abstract class Node {
  constructor(readonly annotations: Annotations = {}) {}

  toString(): string {
    return expected(this) ?? this.format()
  }

  protected abstract format(): string
}

const expected = (ast: Node): string | undefined => ast.annotations["identifier"] as string | undefined ?? titleOf(ast)

const titleOf = ({ annotations: { autoTitle, brands, description, title } }: Node): string | undefined => {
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

class Keyword<Tag extends KeywordTag> extends Node {
  constructor(readonly _tag: Tag, title: string) {
    super({ title })
  }

  protected format(): string {
    return this._tag
  }
}

export const keyword = (name: KeywordName): AST => new Keyword(`${name}Keyword`, name.toLowerCase()) as AST

export const unknownKeyword: AST = keyword("Unknown")

export class Literal extends Node {
  readonly _tag = "Literal"

  constructor(readonly literal: LiteralValue) {
    super()
  }

  protected format(): string {
    return literal(this.literal)
  }
}

export class UniqueSymbol extends Node {
  readonly _tag = "UniqueSymbol"

  constructor(readonly symbol: symbol) {
    super()
  }

  protected format(): string {
    return String(this.symbol)
  }
}

export class Enums extends Node {
  readonly _tag = "Enums"

  constructor(readonly enums: ReadonlyArray<readonly [string, string | number]>) {
    super()
  }

  protected format(): string {
    return `<enum ${this.enums.length} value(s): ${this.enums.map(([, value]) => JSON.stringify(value)).join(" | ")}>`
  }
}

export class TemplateLiteral extends Node {
  readonly _tag = "TemplateLiteral"

  constructor(readonly text: string, readonly is: (value: unknown) => boolean) {
    super()
  }

  protected format(): string {
    return this.text
  }
}

export class Type {
  constructor(readonly type: AST, readonly annotations: Annotations = {}) {}
}

export class OptionalType extends Type {
  constructor(type: AST, readonly isOptional: boolean, annotations?: Annotations) {
    super(type, annotations)
  }
}

export class TupleType extends Node {
  readonly _tag = "TupleType"

  constructor(
    readonly elements: ReadonlyArray<OptionalType>,
    readonly rest: ReadonlyArray<Type>,
    readonly isReadonly: boolean,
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
  constructor(
    readonly name: PropertyKey,
    type: AST,
    isOptional: boolean,
    readonly isReadonly: boolean,
    annotations?: Annotations
  ) {
    super(type, isOptional, annotations)
  }
}

export class IndexSignature {
  constructor(readonly parameter: AST, readonly type: AST, readonly isReadonly: boolean) {}
}

export class TypeLiteral extends Node {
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

export class Union extends Node {
  readonly _tag = "Union"

  static make(types: ReadonlyArray<AST>, annotations?: Annotations): AST {
    return types.length > 1 ? new Union(types, annotations) : types[0] ?? keyword("Never")
  }

  private constructor(readonly types: ReadonlyArray<AST>, annotations?: Annotations) {
    super(annotations)
  }

  protected format(): string {
    return this.types.map(String).join(" | ")
  }
}

let isBuilding = false

/** Prints a node while a tree is built. A suspended part is not followed, because it may be the unfinished one. */
export const nameWhileBuilding = (ast: AST): string => {
  isBuilding = true
  const name = String(ast)
  isBuilding = false
  return name
}

export class Suspend extends Node {
  readonly _tag = "Suspend"
  readonly f: () => AST

  constructor(f: () => AST, annotations?: Annotations) {
    super(annotations)
    let content: AST | undefined
    this.f = () => content ??= f()
  }

  protected format(): string {
    return (isBuilding ? undefined : expected(this.f())) ?? "<suspended schema>"
  }
}

export class Refinement extends Node {
  readonly _tag = "Refinement"

  constructor(
    readonly from: AST,
    readonly filter: (value: unknown, ...unused: ReadonlyArray<unknown>) => Option.Option<unknown>,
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

export class Declaration extends Node {
  readonly _tag = "Declaration"

  constructor(
    readonly typeParameters: ReadonlyArray<AST>,
    readonly decodeUnknown: (...typeParameters: ReadonlyArray<AST>) => Parse,
    readonly encodeUnknown: (...typeParameters: ReadonlyArray<AST>) => Parse,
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

export class Transformation extends Node {
  readonly _tag = "Transformation"

  constructor(
    readonly from: AST,
    readonly to: AST,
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

export type ParseOptions = object

export const defaultParseOption: ParseOptions = {}

export const TypeConstructorAnnotationId = "typeConstructor"

const annotation = <A>(key: string) => (ast: AST): Option.Option<A> =>
  Option.fromUndefinedOr(ast.annotations[key] as A | undefined) // the lowering sets these keys

export const getBrandAnnotation = annotation<ReadonlyArray<string>>("brands")
export const getIdentifierAnnotation = annotation<string>("identifier")
export const getJSONSchemaAnnotation = annotation<object>("jsonSchema")
export const getParseOptionsAnnotation = annotation<object>("parseOptions")
export const getSchemaIdAnnotation = annotation<unknown>("schemaId")
export const getSurrogateAnnotation = annotation<AST>("surrogate")

/** A copy with further annotations. It loses its identifier, unless it gets a new one. */
export const annotations = (ast: AST, overrides: Annotations): AST => {
  const surrogate = Option.map(getSurrogateAnnotation(ast), (fields) => ({ surrogate: annotations(fields, overrides) }))
  return Object.assign(Object.create(Object.getPrototypeOf(ast)) as AST, ast, {
    annotations: { ...ast.annotations, identifier: undefined, ...overrides, ...Option.getOrUndefined(surrogate) }
  })
}

/** The Type side. A part without transformations is returned as it is. */
export const typeAST = (ast: AST): AST => {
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
        : new TupleType(elements, rest, ast.isReadonly, ast.annotations)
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
        (type, { parameter }) => new IndexSignature(parameter, type, true)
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

const partOf = ({ type }: { readonly type: AST }): AST => type

const typesOf = <A>(all: ReadonlyArray<A>, get: (one: A) => AST, put: (type: AST, one: A) => A): ReadonlyArray<A> => {
  const changed = all.map((one) => {
    const type = typeAST(get(one))
    return type === get(one) ? one : put(type, one)
  })
  return changed.every((one, i) => one === all[i]) ? all : changed
}
