/** Declarations, classes and the transformations of Effect, as the nodes that Effect 3 has for them. */
import * as Duration from "effect/Duration"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import type * as Source from "effect/SchemaAST"
import * as Types from "./dataTypes.js"
import { namesIn } from "./filters.js"
import { encoderOf, refusal } from "./parser.js"
import { gettersOf, parseOf, parsersOf, transformationOf } from "./running.js"
import * as AST from "./SchemaAST.js"

/** The annotation of a bare type that returns the type with its stored form. */
export const FormId = "form"

export type WithForm = (bare: AST.Declaration) => AST.AST

/** Lowers the encoded side of a link. Each of `standIns` stands for one of the parameters. */
export type LowerSide = (side: Source.AST, standIns: ReadonlyMap<Source.AST, AST.AST>) => AST.AST

const nameOf = ({ annotations }: Source.Declaration): string | undefined =>
  (annotations?.["representation"] as { readonly id: string } | undefined)?.id.replace("effect/schema/", "")

/** Adds the annotations of the application. As in Effect 3, any of them removes the identifier. */
export const annotated = (node: AST.AST, annotations: object = {}): AST.AST =>
  Reflect.ownKeys(annotations).some((key) => !/^(representation|expected|to[A-Z]\w+)$/.test(String(key)))
    ? AST.annotations(node, namesIn(annotations))
    : node

/**
 * `isEncoded` says that no transformation reads the encoded side of the node. A data type then has its stored form,
 * unless its identifier ends in `FromSelf`.
 */
export const declaration = (
  ast: Source.Declaration,
  parameters: ReadonlyArray<AST.AST>,
  isEncoded: boolean,
  lowerSide: LowerSide
): AST.AST => {
  const name = nameOf(ast) ?? ""
  const type = Object.hasOwn(Types.dataTypes, name) ? Types.dataTypes[name] : undefined
  const names = namesIn(ast.annotations)
  if (name === "TimeZone") return annotated(isEncoded ? timeZone() : AST.typeAST(timeZone()), ast.annotations)
  if (type === undefined) return foreign(ast, parameters, isEncoded, lowerSide)
  const withForm: WithForm = (bare) => {
    const [from, transformation] = type.form?.(...bare.typeParameters) ?? linked(ast, bare.typeParameters, lowerSide)!
    const identifier = name === "Date" ? "DateFromString" : type.identifier
    return new AST.Transformation(from, AST.typeAST(bare), transformation, { identifier })
  }
  const texts = parameters.map((parameter) => AST.nameWhileBuilding(isEncoded ? AST.typeAST(parameter) : parameter))
  const [decode, encode] = name === "Date" ? [anyDate, anyDate] : parsersOf(ast)
  const bare = new AST.Declaration(parameters, decode, encode, {
    typeConstructor: { _tag: type.name },
    identifier: type.identifier && `${type.identifier}FromSelf`,
    description: name === "Redacted"
      ? "Redacted(<redacted>)"
      : `${type.name.replace("effect/", "")}<${texts.join(", ")}>`,
    ...(!type.hasLayout && { [FormId]: withForm })
  })
  const identifier = String(names["identifier"])
  if (identifier === "ValidDateFromSelf") return new AST.Refinement(bare, validDate, { identifier })
  if (identifier.endsWith("FromSelf")) return bare
  if (Object.getOwnPropertySymbols(names).length > 0) return AST.annotations(bare, names) // it may have a codec
  const whole = isEncoded && (name !== "Uint8Array" || identifier === name) ? withForm(bare) : bare
  return annotated(name === "Date" ? valid(whole) : whole, ast.annotations)
}

const anyDate = (): AST.Parse => (input) => input instanceof Date ? Result.succeed(input) : refusal

const validDate = (value: unknown) => Number.isNaN(Number(value)) ? Option.some(value) : Option.none()

const valid = (date: AST.AST): AST.AST =>
  new AST.Refinement(date, validDate, { identifier: "Date", title: "validDate" })

const plain = ({ ast }: { readonly ast: Source.Declaration }, isEncoded = false): AST.AST =>
  declaration(ast, [], isEncoded, () => Types.string) // these types have forms of their own

const timeZone = (): AST.AST => {
  const [from, transformation] = Types.timeZoneFromString
  const zones = AST.Union.make([plain(Schema.TimeZoneOffset), plain(Schema.TimeZoneNamed)])
  return new AST.Transformation(from, zones, transformation, { identifier: "TimeZone" })
}

/** A type that Effect 3 does not have, or one of the application. It is stored in its JSON form if it has one. */
const foreign = (
  ast: Source.Declaration,
  parameters: ReadonlyArray<AST.AST>,
  isEncoded: boolean,
  lowerSide: LowerSide
): AST.AST => {
  const names = namesIn(ast.annotations)
  const name = nameOf(ast)
  const hasForm = name !== "Error" && Object.getOwnPropertySymbols(names).length === 0 &&
    linkOf(ast, parameters.map(() => Schema.Unknown)) !== undefined
  const withForm: WithForm = (bare) => {
    const [from, transformation] = linked(ast, bare.typeParameters, lowerSide)!
    return new AST.Transformation(from, AST.typeAST(bare), transformation)
  }
  const bare = new AST.Declaration(parameters, ...parsersOf(ast), {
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
  parameters: ReadonlyArray<AST.AST>,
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

const classEncoders = new WeakMap<object, AST.Declaration["encodeUnknown"]>()

/** A class with these fields. Without `hasEncoding` it is the Type side of the class. */
export const classOf = (ast: Source.Declaration, fields: AST.AST, hasEncoding: boolean): AST.AST => {
  const names = namesIn(ast.annotations)
  const identifier = String(names["identifier"])
  const { link } = (ast.annotations!["~constructor"] as (parameters: ReadonlyArray<Source.AST>) => {
    readonly link: Source.Link
  })(ast.typeParameters)
  const make = parseOf(gettersOf(link).decode)
  const type = AST.typeAST(fields)
  const [decode] = parsersOf(ast)
  const encode = classEncoders.get(ast.run) ?? ((): AST.Parse => {
    const [asInstance, asFields] = [decode(AST.unknownKeyword), encoderOf(type)]
    return (input) => Result.orElse(asInstance(input), () => Result.flatMap(asFields(input), make))
  })
  classEncoders.set(ast.run, encode)
  const to = new AST.Declaration([fields], decode, encode, { ...names, surrogate: AST.annotations(type, names) })
  if (!hasEncoding) return to
  const from = AST.annotations(fields, { autoTitle: `${identifier} (Encoded side)` })
  return new AST.Transformation(from, to, new AST.FinalTransformation(make, Result.succeed), { surrogate: fields })
}

/** Builds the node of a Schema of Effect from the transformation of its link. It covers the checks of that Schema. */
type Build = (transformation: AST.FinalTransformation) => AST.AST

const named = (identifier: string, from: AST.AST, to: () => AST.AST): Build => (transformation) =>
  new AST.Transformation(from, to(), transformation, { identifier })

const date = (): AST.AST => plain(Schema.Date.annotate({ identifier: "DateFromSelf" }))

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
      () => new AST.Refinement(plain(Schema.Duration), finiteDuration, { description: "a finite duration" })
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
export const ofEffect = (link: Source.Link): readonly [Source.AST, AST.AST] | undefined => {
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

/** Effect 3 reads JSON text in two steps, and a description names the first. */
export const transformed = (from: AST.AST, to: AST.AST, link: Source.Link): AST.AST =>
  link.to.annotations !== jsonText.annotations
    ? new AST.Transformation(from, to, transformationOf(link))
    : new AST.Transformation(
      new AST.Transformation(from, AST.unknownKeyword, transformationOf(link), { title: "parseJson" }),
      to,
      new AST.FinalTransformation(Result.succeed, Result.succeed)
    )
