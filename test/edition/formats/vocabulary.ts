/** Schemas and values in the words of Effect 3. The twin of this file has their equivalents in plain Effect 4. */
import * as BigDecimal from "effect/BigDecimal"
import * as Cause from "effect/Cause"
import * as DateTime from "effect/DateTime"
import * as Either from "effect/Either"
import * as FiberId from "effect/FiberId"
import * as S from "effect/Schema"
import * as Codec from "synod/network/Codec"

export type Any = S.Schema<unknown, unknown>

const same = <A>(value: A): A => value

export class Point {
  constructor(readonly x: number) {}
}

const point = { encode: ({ x }: Point, writer) => writer.number(x), decode: (reader) => new Point(reader.number()) }

class Base extends S.TaggedClass<Base>()("Base", { a: S.Int }) {}
export class Derived extends Base.extend<Derived>("Derived")({ b: S.String }) {}

const Left = S.Struct({ rights: S.Array(S.suspend(() => Right)) })
const Right = S.Struct({ lefts: S.Array(Left), exact: S.optionalWith(Left, { exact: true }) })

export const leaves = {
  string: S.String,
  number: S.Number,
  boolean: S.Boolean,
  bigint: S.BigIntFromSelf,
  bigintFromString: S.BigInt,
  null: S.Null,
  undefined: S.Undefined,
  void: S.Void,
  unknown: S.Unknown,
  object: S.Object,
  symbol: S.SymbolFromSelf,
  literal: S.Literal("a"),
  literals: S.Literal("a", 1, true, 2n),
  enum: S.Enums({ Red: 0, Green: 1, Other: "other" }),
  template: S.TemplateLiteral("id-", S.Number, "-", S.Literal("a", "b"), S.String),
  int: S.Int,
  natural: S.NonNegativeInt,
  finite: S.Finite,
  finiteCheck: S.Number.pipe(S.finite()),
  between: S.Int.pipe(S.between(0, 9)),
  open: S.Number.pipe(S.greaterThan(0), S.lessThan(9)),
  atLeast: S.Number.pipe(S.greaterThanOrEqualTo(1), S.lessThanOrEqualTo(9), S.multipleOf(1)),
  nonEmpty: S.NonEmptyString,
  lengths: S.String.pipe(S.minLength(1), S.maxLength(9)),
  length: S.String.pipe(S.length({ min: 1, max: 9 })),
  char: S.Char,
  trimmed: S.Trimmed,
  trim: S.Trim,
  lowercased: S.String.pipe(S.lowercased(), S.uncapitalized()),
  affixes: S.String.pipe(S.startsWith("a"), S.endsWith("a"), S.includes("a")),
  pattern: S.NonEmptyString.pipe(S.pattern(/^a+$/i)),
  uuid: S.UUID,
  ulid: S.ULID,
  items: S.Array(S.Int).pipe(S.minItems(1), S.maxItems(3)),
  ownFilter: S.Int.pipe(S.filter((n) => n > 0)),
  namedFilter: S.Int.pipe(S.filter((n) => n > 0, { identifier: "Count" })),
  describedFilter: S.Int.pipe(S.filter((n) => n > 0, { description: "a count" })),
  bigintLimits: S.BigIntFromSelf.pipe(S.greaterThanBigInt(-9n), S.betweenBigInt(-5n, 2n ** 80n)),
  dateLimits: S.Date.pipe(S.greaterThanDate(new Date(-1)), S.betweenDate(new Date(0), new Date(1e13))),
  decimalLimits: S.BigDecimal.pipe(S.greaterThanBigDecimal(BigDecimal.make(-995n, 1))),
  brandedId: S.String.pipe(S.brand("Id")),
  brandThenCheck: S.String.pipe(S.brand("Id"), S.minLength(1), S.brand("Short")),
  numberFromString: S.NumberFromString,
  finiteFromString: S.NumberFromString.pipe(S.finite()),
  intFromString: S.NumberFromString.pipe(S.int()),
  cents: S.transform(S.Number, S.Int, { decode: same, encode: same }).annotations({ identifier: "Cents" }),
  json: S.parseJson(S.Struct({ a: S.Int })),
  base64: S.StringFromBase64,
  bytes: S.Uint8ArrayFromSelf,
  bytesAsArray: S.Uint8Array,
  bytesFromHex: S.Uint8ArrayFromHex,
  date: S.Date,
  dateFromString: S.Date,
  bareDate: S.DateFromSelf,
  describedDate: S.Date.annotations({ description: "the start" }),
  dateFromMillis: S.DateFromNumber,
  url: S.URL,
  duration: S.Duration,
  durationFromMillis: S.DurationFromMillis,
  decimal: S.BigDecimal,
  decimalFromString: S.BigDecimal,
  utc: S.DateTimeUtc,
  utcFromString: S.DateTimeUtc,
  utcFromMillis: S.DateTimeUtcFromNumber,
  utcFromDate: S.DateTimeUtcFromDate,
  zoned: S.DateTimeZoned,
  offset: S.TimeZoneOffset,
  namedZone: S.TimeZoneNamed,
  zone: S.TimeZone,
  defect: S.Defect,
  error: S.instanceOf(Error),
  cause: S.Cause({ error: S.Int, defect: S.Defect }),
  bareOption: S.OptionFromSelf(S.Int),
  ownCodec: S.declare((u) => u instanceof Point, { identifier: "Point", [Codec.AnnotationId]: point }),
  derived: Derived,
  mutual: Left
}

/** These are tested only by themselves. */
export const singles = {
  jsonOfDataTypes: S.parseJson(S.Struct({ at: S.Date, wait: S.Option(S.Duration), all: S.ReadonlySet(S.Int) })),
  durationFromNanos: S.DurationFromNanos,
  ownClass: S.transform(S.Number, S.instanceOf(Point), { decode: (x) => new Point(x), encode: ({ x }) => x }),
  templateKeys: S.Record({ key: S.TemplateLiteral("a", S.String), value: S.Int }),
  literalKeys: S.Record({ key: S.Literal("a", "b"), value: S.Int }),
  rest: S.Struct({ a: S.Int }, S.Record({ key: S.String, value: S.Int })),
  fallback: S.Int.annotations({ decodingFallback: () => Either.right(0), identifier: "Int" }),
  list: S.List(S.Int)
}

export const wrappers = {
  array: (of: Any) => S.Array(of),
  nonEmptyArray: (of: Any) => S.NonEmptyArray(of),
  tuple: (of: Any) => S.Tuple(of, S.optionalElement(S.String)),
  restTuple: (of: Any) => S.Tuple([S.String], of, S.Int),
  record: (of: Any) => S.Record({ key: S.String.pipe(S.brand("Key")), value: of }),
  nullOr: (of: Any) => S.NullOr(of),
  tagged: (of: Any) => S.Union(S.TaggedStruct("A", { of }), S.TaggedStruct("B", {})),
  overlap: (of: Any) => S.Union(S.Struct({ of }), S.Struct({ of, more: S.Int })),
  option: (of: Any) => S.Option(of),
  either: (of: Any) => S.Either({ right: of, left: S.String }),
  map: (of: Any) => S.ReadonlyMap({ key: S.Int, value: of }),
  set: (of: Any) => S.ReadonlySet(of),
  chunk: (of: Any) => S.Chunk(of),
  hashMap: (of: Any) => S.HashMap({ key: S.String, value: of }),
  redacted: (of: Any) => S.Redacted(of),
  exit: (of: Any) => S.Exit({ success: of, failure: S.String, defect: S.Defect }),
  optionFromNull: (of: Any) => S.OptionFromNullOr(S.Struct({ of })),
  brand: (of: Any) => S.Struct({ of }).pipe(S.brand("Box")),
  filter: (of: Any) => S.Struct({ of }).pipe(S.filter(() => true, { title: "checked" })),
  transform: (of: Any) =>
    S.transform(S.Tuple(of), S.Struct({ of: S.typeSchema(of) }), {
      decode: ([of]) => ({ of }),
      encode: ({ of }) => [of] as const
    }).annotations({ identifier: "Boxed" }),
  tree: (of: Any) => {
    const Tree: Any = S.Struct({ of, children: S.Array(S.suspend(() => Tree)) })
    return Tree
  },
  chain: (of: Any) => {
    const next = S.suspend(() => Link)
    const Link: Any = S.Struct({
      of,
      next: S.Option(next),
      all: S.Chunk(next),
      last: S.optionalWith(S.NullOr(next), { default: () => null })
    })
    return Link
  }
}

export const hashSet = (of: Any) => S.HashSet(of)

export const fields = {
  required: (of: Any) => of,
  optional: (of: Any) => S.optional(of),
  exact: (of: Any) => S.optionalWith(of, { exact: true }),
  default: (of: Any, value: unknown) => S.optionalWith(of, { default: () => S.validateSync(of)(value) }),
  exactDefault: (of: Any, value: unknown) =>
    S.optionalWith(of, { exact: true, default: () => S.validateSync(of)(value) }),
  encodedDefault: (of: Any, value: unknown) => S.optionalWith(of, { default: () => S.validateSync(of)(value) }),
  constructorDefault: (of: Any, value: unknown) => S.propertySignature(of).pipe(S.withConstructorDefault(() => value)),
  asOption: (of: Any) => S.optionalWith(of, { as: "Option" })
}

type Fields = S.Struct.Fields

export const structs = {
  struct: (all: Fields) => S.Struct(all),
  renamed: (all: Fields) => S.Struct({ ...all, z: S.propertySignature(S.Int).pipe(S.fromKey("last")) }),
  class: (all: Fields) => class Item extends S.Class<Item>("Item")(all) {},
  taggedClass: (all: Fields) => class Event extends S.TaggedClass<Event>()("Event", all) {},
  taggedError: (all: Fields) => class Fault extends S.TaggedError<Fault>()("Fault", all) {}
}

export const make = {
  instance: (Class, values: object) => new Class(values, true),
  right: Either.right,
  left: Either.left,
  utc: DateTime.unsafeMake,
  zoned: (millis: number, timeZone: string) => DateTime.unsafeMakeZoned(millis, { timeZone }),
  zone: DateTime.zoneUnsafeMakeNamed,
  both: Cause.sequential,
  interrupt: (id: number) => Cause.interrupt(FiberId.runtime(id, 0)),
  list: (all: ReadonlyArray<number>) => S.decodeSync(singles.list)(all)
}
