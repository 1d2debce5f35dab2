/**
 * The meaning of a codec's bytes. Every derived codec has its shape, so layout and description have one source. A
 * stored description becomes the same graph, without `encode` and `decode`.
 */
import * as Option from "effect/Option"
import * as Predicate from "effect/Predicate"
import type { Reader, Writer } from "../bytes.js"
import * as Tree from "../tree/SchemaTree.js"
import type { Codec } from "../types.js"

export interface Described {
  readonly shape: Shape<Described>
  readonly encode?: (value: unknown, writer: Writer) => void
  readonly decode?: (reader: Reader) => unknown
}

/** `N` is the type of the parts: nodes of a graph, numbers of classes, or text. */
export type Shape<N> =
  | Plain
  | Constant
  | Refined<N>
  | Suspended<N>
  | Tuple<N>
  | Struct<N>
  | UnionOf<N>
  | Contained<N>
  | Encoded<N>
  | Composed<N>
  | HandWritten<N>

export interface Plain {
  readonly kind: Leaf
}

export interface Refined<N> {
  readonly kind: "refined"
  readonly rules: ReadonlyArray<Rule>
  readonly of: N
  /** Whether these are filters that only a description with details has. */
  readonly isDetail?: true
}

/**
 * `suspended` is a part of a recursive Schema, without bytes of its own. `padded` is an element of a list, after a zero
 * byte.
 */
export interface Suspended<N> {
  readonly kind: "suspended" | "padded"
  readonly of: N
}

export interface Tuple<N> {
  readonly kind: "tuple"
  readonly elements: ReadonlyArray<Element<N>>
  readonly rest: ReadonlyArray<N>
}

export interface UnionOf<N> {
  readonly kind: "union"
  readonly members: ReadonlyArray<N>
  /** The position of a value's member, or -1. Never stored. */
  readonly indexOf?: (value: unknown) => number
}

export interface Contained<N> {
  readonly kind: Container
  readonly of: ReadonlyArray<N>
}

/** A value in the encoding of its own Schema. */
export interface Encoded<N> {
  readonly kind: "encoded"
  readonly by: string
  readonly of: N
}

/** The parts of `Codec.persistentMap`, `Codec.combine` or `Codec.cached`. */
export interface Composed<N> {
  readonly kind: Combinator
  readonly of: ReadonlyArray<N>
  /** For `Codec.combine` with parts of one layout: the field from which each part comes, or `unnamed`. It is a detail. */
  readonly names?: ReadonlyArray<string>
  /** The parts of a value of `Codec.combine`. Never stored. */
  readonly split?: ((value: never) => ReadonlyArray<unknown>) | undefined
}

/** Bytes of a codec that was written by hand, or with which a declaration is annotated. */
export interface HandWritten<N> {
  readonly kind: "codec"
  readonly format: string
  /** The shape of the codec, if it is known besides the format. It is a detail. */
  readonly of?: N
  /** Never stored. */
  readonly codec?: Codec<unknown>
}

export const leaves = ["string", "number", "boolean", "bigint", "bytes", "date", "unknown", "never"] as const
export type Leaf = typeof leaves[number]

export const containers = ["option", "either", "map", "set"] as const
export type Container = typeof containers[number]

export const isContainer = <N>(shape: Shape<N>): shape is Contained<N> => containers.some((kind) => kind === shape.kind)

export const combinators = ["persistentMap", "combine", "cached"] as const
export type Combinator = typeof combinators[number]

export const isComposed = <N>(shape: Shape<N>): shape is Composed<N> => combinators.some((kind) => kind === shape.kind)

/** The format of a part that was written by hand and has none. It is taken to be the same as any other part. */
export const unnamed = ""

export interface Element<N> {
  readonly optional?: true
  readonly of: N
}

export interface Field<N> extends Element<N> {
  readonly name: string
  /** The name on the side of the Schema that is not stored, if it is another one. It is a detail. */
  readonly alias?: string
  /**
   * In a stored description: the bytes, as hex, of the default for a missing field, or null if they differ each time.
   * It is not a part of the layout.
   */
  readonly default?: string | null
}

/** The required fields come first, in this order. A bitmap and the optional fields follow, then the entries. */
export interface Struct<N> {
  readonly kind: "struct"
  readonly class?: string
  readonly fields: ReadonlyArray<Field<N>>
  readonly entries?: {
    readonly key: N
    readonly value: N
    /** Whether a key belongs to an entry. Never stored. */
    readonly is?: (key: unknown) => boolean
  }
  /** The property signatures of the struct's origin, which identify its defaults. Never stored. */
  readonly source?: object
  /** The fields that its release has removed, and the present names of those that it has renamed. Never stored. */
  readonly edits?: { readonly removed: ReadonlySet<string>; readonly renamed: ReadonlyMap<string, string> }
  /** The number of its last fields that belong to other releases: see `carrying.ts`. Never stored. */
  readonly carried?: number
}

export interface Constant {
  readonly kind: "constant"
  readonly type: "string" | "number" | "boolean" | "bigint" | "null" | "undefined" | "symbol"
  readonly text: string
}

/**
 * A refinement, described by its numeric limits if Effect has them, and otherwise by name; or a brand, which no value
 * can violate; or the identifier of a transformation, which is empty if it has none.
 */
export type Rule =
  | { readonly limits: Readonly<Record<string, number>> }
  | { readonly name: string }
  | { readonly brand: string }
  | { readonly meaning: string }

export const constantOf = (value: Tree.LiteralValue | symbol | undefined): Constant => ({
  kind: "constant",
  type: value === null ? "null" : typeof value as Constant["type"], // neither objects nor functions are literals
  text: Object.is(value, -0) ? "-0" : String(value)
})

export const valueOf = ({ text, type }: Constant): unknown => {
  switch (type) {
    case "string":
      return text
    case "number":
      return Number(text)
    case "boolean":
      return text === "true"
    case "bigint":
      return BigInt(text)
    case "null":
      return null
    default:
      return undefined
  }
}

/** The same shape with other parts, and only the stored fields. */
export const mapShape = <A, B>(shape: Shape<A>, f: (part: A) => B): Shape<B> => {
  switch (shape.kind) {
    case "refined":
      return { kind: shape.kind, rules: shape.rules, of: f(shape.of), ...(shape.isDetail && { isDetail: true }) }
    case "suspended":
    case "padded":
      return { kind: shape.kind, of: f(shape.of) }
    case "encoded":
      return { kind: shape.kind, by: shape.by, of: f(shape.of) }
    case "tuple":
      return {
        kind: shape.kind,
        elements: shape.elements.map(({ of, optional }) => ({ ...(optional && { optional }), of: f(of) })),
        rest: shape.rest.map(f)
      }
    case "struct":
      return {
        kind: shape.kind,
        ...(shape.class === undefined ? {} : { class: shape.class }),
        fields: shape.fields.map(({ alias, default: filled, name, of, optional }) => ({
          name,
          ...(alias !== undefined && { alias }),
          ...(optional && { optional }),
          ...(filled !== undefined && { default: filled }),
          of: f(of)
        })),
        ...(shape.entries === undefined
          ? {}
          : { entries: { key: f(shape.entries.key), value: f(shape.entries.value) } })
      }
    case "union":
      return { kind: shape.kind, members: shape.members.map(f) }
    case "option":
    case "either":
    case "map":
    case "set":
    case "persistentMap":
    case "cached":
      return { kind: shape.kind, of: shape.of.map(f) }
    case "combine":
      return { kind: shape.kind, of: shape.of.map(f), ...(shape.names && { names: shape.names }) }
    case "codec":
      return { kind: shape.kind, format: shape.format, ...(shape.of !== undefined && { of: f(shape.of) }) }
    default:
      return shape
  }
}

/** The same shape with other parts, and with the fields that are never stored. */
export const withParts = (shape: Shape<Described>, f: (part: Described) => Described): Shape<Described> =>
  Object.assign({ ...shape }, mapShape(shape, f))

/** The node that has bytes. */
export const follow = (node: Described): Described => {
  let at = node
  for (let steps = 0; at.shape.kind === "suspended"; steps++) {
    if (steps > 1_000) return { shape: { kind: "never" } } // a Schema that only refers to itself
    at = at.shape.of
  }
  return at
}

/**
 * Marks a value that its Schema encoded, with the name of that encoding. Equal bytes of another encoding mean other
 * values.
 */
export const EncodingId: unique symbol = Symbol.for("synod/Codec/encoding")

/** Adds the brands of a Schema, or its encoding, to a node. They take no bytes. */
export const branded = <N extends Described>(ast: Tree.Node, node: N): N => {
  const encoding = ast.annotations[EncodingId]
  if (typeof encoding === "string") return { ...node, shape: { kind: "encoded", by: encoding, of: { ...node } } }
  const rules = brandsIn(ast)
  return rules.length === 0 ? node : { ...node, shape: { kind: "refined", rules, of: { ...node } } }
}

export const brandsIn = (ast: Tree.Node): ReadonlyArray<Rule> =>
  Option.getOrElse(Tree.getBrandAnnotation(ast), () => []).map((brand) => ({ brand: String(brand) }))

export const ruleOf = (ast: Tree.Refinement): Rule => {
  const schema = Option.getOrUndefined(Tree.getJSONSchemaAnnotation(ast)) as Record<string, unknown> | undefined
  const isBuiltIn = Option.isSome(Tree.getSchemaIdAnnotation(ast))
  const limits: Record<string, number> = {}
  for (const [key, limit] of Object.entries(schema ?? {})) {
    if (typeof limit === "number") limits[key] = limit
    else if (limit === "integer") limits["integer"] = 1
  }
  if (isBuiltIn && Object.keys(limits).length > 0) return { limits }
  const pattern = schema?.["pattern"]
  return { name: typeof pattern === "string" ? `${nameOf(ast)} /${pattern}/` : nameOf(ast) }
}

/** The name of a part of a Schema: its identifier, or the text of its node. */
export const nameOf = (ast: Tree.Node): string => {
  const constructor = ast.annotations[Tree.TypeConstructorAnnotationId]
  if (Predicate.hasProperty(constructor, "_tag")) return String(constructor._tag)
  return Option.getOrElse(Tree.getIdentifierAnnotation(ast), () => String(ast))
}
