/** Declarations, classes and the transformations of Effect, as nodes of the tree. */
// oxlint-disable import/namespace -- the name of a Schema is also its identifier, and the compiler checks it
import * as Duration from "effect/Duration"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import type * as Source from "effect/SchemaAST"
import * as Types from "./dataTypes.js"
import { namesIn } from "./filters.js"
import { encoderOf, refusal } from "./parser.js"
import { gettersOf, parseOf, parsersOf, transformationOf } from "./running.js"
import * as Tree from "./SchemaTree.js"

/** The annotation of a bare type that returns the type with its stored form. */
export const FormId = "form"

export type WithForm = (bare: Tree.Declaration) => Tree.Node

/** Lowers the encoded side of a link. Each of `standIns` stands for one of the parameters. */
export type LowerSide = (side: Source.AST, standIns: ReadonlyMap<Source.AST, Tree.Node>) => Tree.Node

const nameOf = ({ annotations }: Source.Declaration): string | undefined =>
  (annotations?.["representation"] as { readonly id: string } | undefined)?.id.replace("effect/schema/", "")

/** Adds the annotations of the application. Any of them removes the identifier. */
export const annotated = (node: Tree.Node, annotations: object = {}): Tree.Node =>
  Reflect.ownKeys(annotations).some((key) => !/^(representation|expected|to[A-Z]\w+)$/.test(String(key)))
    ? Tree.annotations(node, namesIn(annotations))
    : node

/**
 * `isEncoded` says that no transformation reads the encoded side of the node. A data type then has its stored form,
 * unless its identifier ends in `FromSelf`.
 */
export const declaration = (
  ast: Source.Declaration,
  parameters: ReadonlyArray<Tree.Node>,
  isEncoded: boolean,
  lowerSide: LowerSide
): Tree.Node => {
  const name = nameOf(ast) ?? ""
  const type = Object.hasOwn(Types.dataTypes, name) ? Types.dataTypes[name] : undefined
  const names = namesIn(ast.annotations)
  if (name === "TimeZone") return annotated(isEncoded ? timeZone() : Tree.typeAST(timeZone()), ast.annotations)
  if (type === undefined) return foreign(ast, parameters, isEncoded, lowerSide)
  const withForm: WithForm = (bare) => {
    const [from, transformation] = type.form?.(...bare.typeParameters) ?? linked(ast, bare.typeParameters, lowerSide)!
    const identifier = name === "Date" ? "DateFromString" : type.identifier
    return new Tree.Transformation(from, Tree.typeAST(bare), transformation, { identifier })
  }
  const texts = parameters.map((parameter) => Tree.nameWhileBuilding(isEncoded ? Tree.typeAST(parameter) : parameter))
  const [decode, encode] = name === "Date" ? [anyDate, anyDate] : parsersOf(ast)
  const bare = new Tree.Declaration(parameters, decode, encode, {
    typeConstructor: { _tag: type.name },
    identifier: type.identifier && `${type.identifier}FromSelf`,
    description: name === "Redacted"
      ? "Redacted(<redacted>)"
      : `${type.name.replace("effect/", "")}<${texts.join(", ")}>`,
    ...(!type.hasLayout && { [FormId]: withForm })
  })
  const identifier = String(names["identifier"])
  if (identifier === "ValidDateFromSelf") return new Tree.Refinement(bare, validDate, { identifier })
  if (identifier.endsWith("FromSelf")) return bare
  if (Object.getOwnPropertySymbols(names).length > 0) return Tree.annotations(bare, names) // it may have a codec
  const whole = isEncoded && (name !== "Uint8Array" || identifier === name) ? withForm(bare) : bare
  return annotated(name === "Date" ? valid(whole) : whole, ast.annotations)
}

const anyDate = (): Tree.Parse => (input) => input instanceof Date ? Result.succeed(input) : refusal

const validDate = (value: unknown) => Number.isNaN(Number(value)) ? Option.some(value) : Option.none()

const valid = (date: Tree.Node): Tree.Node =>
  new Tree.Refinement(date, validDate, { identifier: "Date", title: "validDate" })

const plain = ({ ast }: { readonly ast: Source.Declaration }, isEncoded = false): Tree.Node =>
  declaration(ast, [], isEncoded, () => Types.string) // these types have forms of their own

const timeZone = (): Tree.Node => {
  const [from, transformation] = Types.timeZoneFromString
  const zones = Tree.Union.make([plain(Schema.TimeZoneOffset), plain(Schema.TimeZoneNamed)])
  return new Tree.Transformation(from, zones, transformation, { identifier: "TimeZone" })
}

/** A type that `dataTypes.ts` does not have, or one of the application. It is stored in its JSON form if it has one. */
const foreign = (
  ast: Source.Declaration,
  parameters: ReadonlyArray<Tree.Node>,
  isEncoded: boolean,
  lowerSide: LowerSide
): Tree.Node => {
  const names = namesIn(ast.annotations)
  const name = nameOf(ast)
  const hasForm = name !== "Error" && Object.getOwnPropertySymbols(names).length === 0 &&
    linkOf(ast, parameters.map(() => Schema.Unknown)) !== undefined
  const withForm: WithForm = (bare) => {
    const [from, transformation] = linked(ast, bare.typeParameters, lowerSide)!
    return new Tree.Transformation(from, Tree.typeAST(bare), transformation)
  }
  const bare = new Tree.Declaration(parameters, ...parsersOf(ast), {
    title: name,
    description: ast.annotations?.["expected"],
    ...names,
    ...(hasForm && { [FormId]: withForm })
  })
  return hasForm && isEncoded ? withForm(bare) : bare
}

type ToCodec = (parameters: ReadonlyArray<Schema.Top>) => Source.Link | undefined

const linkOf = ({ annotations = {} }: Source.Declaration, parameters: ReadonlyArray<Schema.Top>) =>
  ((annotations["toCodecJson"] ?? annotations["toCodec"]) as ToCodec | undefined)?.(parameters)

const linked = (
  ast: Source.Declaration,
  parameters: ReadonlyArray<Tree.Node>,
  lowerSide: LowerSide
): Types.Form | undefined => {
  const standIns = parameters.map(() => Schema.suspend(() => Schema.Unknown))
  const link = linkOf(ast, standIns)
  return link &&
    [lowerSide(link.to, new Map(standIns.map((one, i) => [one.ast, parameters[i]!]))), transformationOf(link)]
}

type Class = Source.Declaration & { readonly annotations: { readonly "~constructor": unknown } }

export const isClass = (ast: Source.AST): ast is Class =>
  ast._tag === "Declaration" && ast.annotations?.["~constructor"] !== undefined

const classEncoders = new WeakMap<object, Tree.Declaration["encodeUnknown"]>()

/** A class with these fields. Without `hasEncoding` it is the Type side of the class. */
export const classOf = (ast: Source.Declaration, fields: Tree.Node, hasEncoding: boolean): Tree.Node => {
  const names = namesIn(ast.annotations)
  const identifier = String(names["identifier"])
  const { link } = (ast.annotations!["~constructor"] as (parameters: ReadonlyArray<Source.AST>) => {
    readonly link: Source.Link
  })(ast.typeParameters)
  const make = parseOf(gettersOf(link).decode)
  const type = Tree.typeAST(fields)
  const [decode] = parsersOf(ast)
  const encode = classEncoders.get(ast.run) ?? ((): Tree.Parse => {
    const [asInstance, asFields] = [decode(Tree.unknownKeyword), encoderOf(type)]
    return (input) => Result.orElse(asInstance(input), () => Result.flatMap(asFields(input), make))
  })
  classEncoders.set(ast.run, encode)
  const to = new Tree.Declaration([fields], decode, encode, { ...names, surrogate: Tree.annotations(type, names) })
  if (!hasEncoding) return to
  const from = Tree.annotations(fields, { autoTitle: `${identifier} (Encoded side)` })
  return new Tree.Transformation(from, to, new Tree.FinalTransformation(make, Result.succeed), { surrogate: fields })
}

/** Builds the node of a Schema of Effect from the transformation of its link. It covers the checks of that Schema. */
type Build = (transformation: Tree.FinalTransformation) => Tree.Node

const named = (identifier: string, from: Tree.Node, to: () => Tree.Node): Build => (transformation) =>
  new Tree.Transformation(from, to(), transformation, { identifier })

const date = (): Tree.Node => plain(Schema.Date.annotate({ identifier: "DateFromSelf" }))

const numberFromString = named("NumberFromString", Types.string, () => Types.number)

const finiteDuration = (value: unknown) =>
  Duration.isFinite(value as Duration.Duration) ? Option.none() : Option.some(value)

const ofDuration = (build: Build): Build => (transformation) => build(Types.nonNegative(transformation))

const builds: ReadonlyArray<readonly [Schema.Top, Build]> = [
  [Schema.NumberFromString, numberFromString],
  [Schema.FiniteFromString, (transformation) => Types.checked(numberFromString(transformation), [Schema.isFinite()])],
  [Schema.BigIntFromString, () => Types.bigintFromString],
  [Schema.Trim, named("Trim", Types.string, () => Types.checked(Types.string, Schema.Trimmed.ast.checks!))],
  [Schema.DateFromMillis, named("DateFromNumber", Types.number, date)],
  [Schema.DateTimeUtcFromMillis, named("DateTimeUtcFromNumber", Types.number, () => plain(Schema.DateTimeUtc))],
  [Schema.DateTimeUtcFromDate, (by) => named("DateTimeUtcFromDate", date(), () => plain(Schema.DateTimeUtc))(by)],
  [
    Schema.DurationFromMillis,
    ofDuration(
      named(
        "DurationFromMillis",
        Types.checked(Types.number, [Schema.isGreaterThanOrEqualTo(0)]),
        () => plain(Schema.Duration)
      )
    )
  ],
  [
    Schema.DurationFromNanos,
    ofDuration(named(
      "DurationFromNanos",
      Types.checked(Types.bigint, [Schema.isGreaterThanOrEqualToBigInt(0n, { title: "nonNegativeBigInt" })]),
      () => new Tree.Refinement(plain(Schema.Duration), finiteDuration, { description: "a finite duration" })
    ))
  ],
  ...(["StringFromBase64", "StringFromBase64Url", "StringFromHex", "StringFromUriComponent"] as const).map((name) =>
    [Schema[name], named(name, Types.string, () => Types.string)] as const
  ),
  ...(["Uint8ArrayFromBase64", "Uint8ArrayFromBase64Url", "Uint8ArrayFromHex"] as const).map((name) =>
    [Schema[name], named(name, Types.string, () => plain(Schema.Uint8Array))] as const
  ),
  ...(["Date", "URL", "BigDecimal", "DateTimeUtc", "DateTimeZoned", "TimeZoneNamed", "TimeZone"] as const).map((name) =>
    [Schema[`${name}FromString`], () => plain(Schema[name], true)] as const
  ),
  ...[false, true].flatMap((includeStack) =>
    [false, true].map((excludeCause) => [Schema.Defect({ includeStack, excludeCause }), () => Types.defect] as const)
  )
]

/** The Schema of Effect that has this link, and its node. */
export const ofEffect = (link: Source.Link): readonly [Source.AST, Tree.Node] | undefined => {
  const found = builds.find(([{ ast }]) => {
    const own = ast.encoding![0]!
    return own.transformation === link.transformation && own.to.annotations === link.to.annotations &&
      own.to.checks === link.to.checks
  })
  return found && [found[0].ast, found[1](transformationOf(link))]
}

const jsonText = Schema.fromJsonString(Schema.Unknown).ast.encoding![0]!.to

type Content = { readonly preserveSchema?: boolean } | undefined

/** Whether the link is that of `fromJsonString` without a reviver or a replacer, which would convert data types. */
export const isPlainJson = (link: Source.Link): boolean =>
  link.to.annotations === jsonText.annotations &&
  (Reflect.get(gettersOf(link).encode, Symbol.for("~effect/Schema/content")) as Content)?.preserveSchema === true

/** JSON text is read in two steps, because a description names the first. */
export const transformed = (from: Tree.Node, to: Tree.Node, link: Source.Link): Tree.Node =>
  link.to.annotations !== jsonText.annotations
    ? new Tree.Transformation(from, to, transformationOf(link))
    : new Tree.Transformation(
      new Tree.Transformation(from, Tree.unknownKeyword, transformationOf(link), { title: "parseJson" }),
      to,
      new Tree.FinalTransformation(Result.succeed, Result.succeed)
    )
