/** The constructors of Effect 3 that the source uses. Each Schema has the description that it has there. */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type * as AST from "effect/SchemaAST"
import * as SchemaTransformation from "effect/SchemaTransformation"

export * from "effect/Schema"
export {
  BigInt as BigIntFromSelf,
  BigIntFromString as BigInt,
  decodeEffect as decode,
  decodeResult as decodeEither,
  decodeUnknownEffect as decodeUnknown,
  decodeUnknownResult as decodeUnknownEither,
  encodeEffect as encode,
  encodeUnknownEffect as encodeUnknown,
  fromJsonString as parseJson,
  Natural as NonNegativeInt,
  toType as typeSchema,
  Uint8Array as Uint8ArrayFromSelf
} from "effect/Schema"

type Codec<A, I = A, R = never> = Schema.Codec<A, I, R, R>

declare namespace Codec {
  type Any = Schema.Top
  type All = Schema.Top
  type AnyNoContext = Schema.Codec<unknown, unknown>
  type Type<S extends Schema.Constraint> = S["Type"]
}

export type { Codec as Schema }

type Members = ReadonlyArray<Schema.Constraint>

export const Union = <const M extends Members>(...members: M): Schema.Union<M> => Schema.Union(members)

export const Tuple = <const M extends Members>(...elements: M): Schema.Tuple<M> => Schema.Tuple(elements)

export const Literal: {
  <const L extends AST.LiteralValue>(literal: L): Schema.Literal<L>
  <const L extends ReadonlyArray<AST.LiteralValue>>(...literals: L): Schema.Literals<L>
} = (...literals: ReadonlyArray<AST.LiteralValue>): never =>
  (literals.length === 1 ? Schema.Literal(literals[0]!) : Schema.Literals(literals)) as never // see the overloads

interface Entries<K, V> {
  readonly key: K
  readonly value: V
}

export const Record = <K extends Schema.Record.Key, V extends Schema.Constraint>({ key, value }: Entries<K, V>) =>
  Schema.Record(key, value)

export const ReadonlyMap = <K extends Schema.Constraint, V extends Schema.Constraint>({ key, value }: Entries<K, V>) =>
  Schema.ReadonlyMap(key, value)

export const HashMap = <K extends Schema.Constraint, V extends Schema.Constraint>({ key, value }: Entries<K, V>) =>
  Schema.HashMap(key, value)

export const ReadonlyMapFromSelf = <K extends Schema.Constraint, V extends Schema.Constraint>(entries: Entries<K, V>) =>
  ReadonlyMap(entries).annotate({ identifier: "ReadonlyMapFromSelf" })

export const ReadonlySetFromSelf = <V extends Schema.Constraint>(value: V) =>
  Schema.ReadonlySet(value).annotate({ identifier: "ReadonlySetFromSelf" })

export const optionalWith: {
  <S extends Schema.Top>(schema: S, options: { readonly exact: true }): Schema.optionalKey<S>
  <S extends Schema.Top>(schema: S, options: { readonly default: () => S["Type"] }): Schema.withDecodingDefaultType<S>
} = (schema: Schema.Top, options: { readonly exact?: true; readonly default?: () => unknown }): never =>
  (options.default === undefined // see the overloads
    ? Schema.optionalKey(schema)
    : schema.pipe(Schema.withDecodingDefaultType(Effect.sync(options.default)))) as never

type Annotations = Schema.Annotations.Filter

export const filter: {
  <A, B extends A>(is: (value: A) => value is B, annotations?: Annotations): <I>(self: Codec<A, I>) => Codec<B, I>
  <A>(
    is: (value: A) => boolean | string,
    annotations?: Annotations
  ): <S extends Codec<A, unknown>>(self: S) => S["Rebuild"]
} = (is: (value: unknown) => boolean | string, annotations?: Annotations) => (self: Schema.Top): never =>
  self.check(Schema.makeFilter(is, annotations)) as never // see the overloads

const checking = <A>(check: AST.Check<A>) => <S extends Schema.Top & { readonly Type: A }>(self: S): S["Rebuild"] =>
  self.check(check)

export const finite = () => checking(Schema.isFinite())
export const int = () => checking(Schema.isInt())
export const positive = () => checking(Schema.isGreaterThan(0))
export const between = (minimum: number, maximum: number) => checking(Schema.isBetween({ minimum, maximum }))
export const minLength = (length: number) => checking(Schema.isMinLength(length))
export const maxLength = (length: number) => checking(Schema.isMaxLength(length))
export const maxItems = maxLength
export const pattern = (regex: RegExp) => checking(Schema.isPattern(regex))

export const Positive = Schema.Number.check(Schema.isGreaterThan(0, { identifier: "Positive" }))

export const transform = <From extends Schema.Top, To extends Schema.Top>(from: From, to: To, functions: {
  readonly decode: (input: From["Type"]) => To["Encoded"]
  readonly encode: (value: To["Encoded"]) => From["Type"]
}) => Schema.decodeTo<To, From>(to, SchemaTransformation.transform(functions))(from)

export const compose = <To extends Schema.Top>(to: To, _options: { readonly strict: false }) => (from: Schema.Top) =>
  Schema.decodeTo(to)(from as Codec<To["Encoded"], unknown>) // `to` checks its input

/** Effect 4 has no `Schema.TaggedRequest`, so no value has this key. */
export const symbolWithResult: unique symbol = Symbol("a request of Effect 3")

export interface WithResult<A, I, F, FI, R> {
  readonly [symbolWithResult]: readonly [A, I, F, FI, R]
}
