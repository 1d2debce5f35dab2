/**
 * Fields with a default, with another encoded name, or that are optional on one side only. Effect has them as links of
 * the field, and the tree as a transformation of the whole struct.
 */
import * as Function from "effect/Function"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as Source from "effect/SchemaAST"
import * as SchemaGetter from "effect/SchemaGetter"
import { containerOf, hasAdded, type Origin, unwrap } from "./origins.js"
import { decoderOf, encoderOf } from "./parser.js"
import { type Getter, gettersOf, optionally } from "./running.js"
import * as Tree from "./SchemaTree.js"

/** `isLast` is false for a part whose encoded side a link reads. */
export type Lower = (ast: Source.AST, origin: Origin | undefined, isLast?: boolean) => Tree.Node

interface Field {
  readonly from: Tree.PropertySignature
  readonly to: Tree.PropertySignature
  /** Absent if the Schema of `from` says everything. */
  readonly move?: Tree.PropertySignatureTransformation
}

export const structOf = (fields: ReadonlyArray<Field>, entries: ReadonlyArray<Tree.IndexSignature>): Tree.Node => {
  const moves = fields.flatMap(({ move }) => move ?? [])
  const encoded = fields.map(({ from }) => from)
  if (moves.length === 0) return new Tree.TypeLiteral(encoded, entries)
  return new Tree.Transformation(
    new Tree.TypeLiteral(encoded, entries, { autoTitle: "Struct (Encoded side)" }),
    new Tree.TypeLiteral(
      fields.map(({ to }) => to),
      entries.map(({ parameter, type }) => new Tree.IndexSignature(parameter, Tree.typeAST(type))),
      { autoTitle: "Struct (Type side)" }
    ),
    { _tag: "TypeLiteralTransformation", propertySignatureTransformations: moves }
  )
}

export const fieldOf = (
  name: PropertyKey,
  encodedName: PropertyKey,
  ast: Source.AST,
  origin: Origin | undefined,
  lower: Lower
): Field => {
  const isOptional = Source.isOptional(ast)
  const sides = sidesOf(ast, origin, lower)
  const { decode = Function.identity, encode = Function.identity, from, to = from } = sides
  const isReadonly = ast.context?.isMutable !== true
  const isAbsent = ast.encoding === undefined ? isOptional : Source.isOptional(Source.toEncoded(ast))
  return {
    from: new Tree.PropertySignature(encodedName, from, isAbsent, isReadonly),
    get to() {
      return new Tree.PropertySignature(name, Tree.typeAST(to), isOptional, isReadonly)
    },
    ...((sides.decode !== undefined || name !== encodedName) &&
      { move: { from: encodedName, to: name, decode, encode } })
  }
}

interface Sides extends Partial<Pick<Tree.PropertySignatureTransformation, "decode" | "encode">> {
  readonly from: Tree.Node
  readonly to?: Tree.Node
}

const sidesOf = (ast: Source.AST, origin: Origin | undefined, lower: Lower): Sides => {
  const links = ast.encoding ?? []
  const last = links.at(-1)
  if (last === undefined) return { from: lower(ast, origin) }
  const { maker } = unwrap(origin, last)
  const [outer, inner] = hasAdded(maker, last) ? [maker!.from, maker!.to] : []
  const without = (count: number): Source.AST =>
    Object.assign(Object.create(ast) as Source.AST, {
      encoding: links.length > count ? links.slice(0, -count) : undefined
    })
  const isFilled = !Source.isOptional(ast) && Source.isOptional(Source.toEncoded(ast))
  const form = isFilled ? defaultForm(last, without(1)) : undefined
  if (form !== undefined) return withDefault(ast, lower(without(1), inner), form)
  // the default of `withDecodingDefaultType` is in the link before the last
  const typeForm = isFilled && links.length === 2 && isPassthrough(last)
    ? defaultForm(links[0]!, without(2))
    : undefined
  if (typeForm !== undefined && ast.checks === presentOf(last.to, typeForm).checks) {
    const present = typeForm === "key" ? outer : unwrap(outer, undefined).maker?.members?.[0]
    return withDefault(ast, lower(presentOf(last.to, typeForm), present), typeForm)
  }
  if (last.transformation._tag === "Middleware" || !seesAbsence(last)) {
    return isFilled ? withDefault(ast, lower(ast, origin), "key") : { from: lower(ast, origin) }
  }
  const to = lower(without(1), inner ?? containerOf(ast, last.to), false)
  const by = (parserOf: typeof decoderOf) => (value: unknown) => Result.getSuccess(parserOf(to)(value))
  const { decode, encode } = gettersOf(last)
  return {
    from: lower(last.to, outer),
    to,
    decode: (value) => Option.flatMap(optionally(decode)(value), by(decoderOf)),
    encode: (value) => optionally(encode)(Option.flatMap(value, by(encoderOf)))
  }
}

/** Whether only an absent key gets the default, or also `undefined`. */
type Form = "key" | "undefined"

const withDefault = (field: Source.AST, present: Tree.Node, form: Form): Sides => {
  const decode = Schema.decodeUnknownOption(Schema.Struct({ value: Schema.make<Schema.Codec<unknown>>(field) }))
  return {
    from: form === "key" ? present : Tree.Union.make([present, Tree.keyword("Undefined")]),
    to: present,
    decode: (input) =>
      Option.isSome(input) && (form === "key" || input.value !== undefined)
        ? input
        : Option.map(decode({}), ({ value }) => value)
  }
}

const presentOf = (side: Source.AST, form: Form): Source.AST =>
  form === "undefined" && side._tag === "Union" ? side.types[0]! : side

/** Recognises the link of `withDecodingDefault`: from the encoded side of `present`, which may be absent. */
const defaultForm = (link: Source.Link, present: Source.AST): Form | undefined => {
  if (link.transformation._tag === "Middleware" || !Source.isOptional(link.to)) return undefined
  const { decode, encode } = gettersOf(link)
  const isKept = encode._tag === "Passthrough" || isLike(encode, SchemaGetter.omit())
  if (decode._tag !== "TransformOptionalEffect" || !isKept || Source.toType(link.to) !== link.to) return undefined
  const [own, expected] = [outlineOf(link.to), outlineOf(Source.toEncoded(present))]
  return own === expected ? "key" : own === `(${expected},Undefined)` ? "undefined" : undefined
}

const outlineOf = (ast: Source.AST): string => ast._tag === "Union" ? `(${ast.types.map(outlineOf).join()})` : ast._tag

const isPassthrough = (link: Source.Link): boolean =>
  gettersOf(link).decode._tag === "Passthrough" && gettersOf(link).encode._tag === "Passthrough"

const seesAbsence = (link: Source.Link): boolean =>
  [gettersOf(link).decode, gettersOf(link).encode].some(({ _tag }) => _tag.startsWith("TransformOptional"))

/** Whether two getters were made by the same code. */
const isLike = (a: Getter, b: Getter): boolean =>
  "transform" in a && "transform" in b && a._tag === b._tag && String(a.transform) === String(b.transform)

const renaming = gettersOf(Schema.Struct({}).pipe(Schema.encodeKeys({})).ast.encoding![0]!).decode

/** Returns the encoded names of the fields if the link is that of `encodeKeys`. */
export const renamesOf = (ast: Source.AST, link: Source.Link): ReadonlyArray<PropertyKey> | undefined => {
  const { decode } = gettersOf(link)
  if (
    ast._tag !== "Objects" || link.to._tag !== "Objects" || decode._tag !== "Transform" || !isLike(decode, renaming)
  ) {
    return undefined
  }
  const probe = Object.fromEntries(link.to.propertySignatures.map(({ name }) => [name, { name }]))
  const renamed = Result.getOrElse(Result.try(() => Object(decode.transform(probe)) as typeof probe), () => ({}))
  const all = Object.values(probe)
  const names = ast.propertySignatures.flatMap(({ name }) =>
    all.find((one) => one === Reflect.get(renamed, name))?.name ?? []
  )
  return names.length === all.length && names.length === ast.propertySignatures.length ? names : undefined
}
