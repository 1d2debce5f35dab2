/** The equivalents of the Schemas and values of Effect 3 from which `recorded.json` was made. Its seeds depend on their order. */
import * as BigDecimal from "effect/BigDecimal"
import * as Cause from "effect/Cause"
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as S from "effect/Schema"
import * as SchemaTransformation from "effect/SchemaTransformation"
import * as Codec from "synod/network/Codec"

export type Any = S.Codec<unknown, unknown>

const same = <A>(value: A): A => value

export class Point {
  constructor(readonly x: number) {}
}

const point = { encode: ({ x }: Point, writer) => writer.number(x), decode: (reader) => new Point(reader.number()) }

class Base extends S.TaggedClass<Base>()("Base", { a: S.Int }) {}
export class Derived extends Base.extend<Derived>("Derived")({ b: S.String }) {}

const Left = S.Struct({ rights: S.Array(S.suspend(() => Right)) })
const Right = S.Struct({ lefts: S.Array(Left), exact: S.optionalKey(Left) })

export const leaves = {
  string: S.String,
  number: S.Number,
  boolean: S.Boolean,
  bigint: S.BigInt,
  bigintFromString: S.BigIntFromString,
  null: S.Null,
  undefined: S.Undefined,
  void: S.Void,
  unknown: S.Unknown,
  object: S.ObjectKeyword,
  symbol: S.Symbol,
  literal: S.Literal("a"),
  literals: S.Literals(["a", 1, true, 2n]),
  enum: S.Enum({ Red: 0, Green: 1, Other: "other" }),
  template: S.TemplateLiteral(["id-", S.Number, "-", S.Literals(["a", "b"]), S.String]),
  int: S.Int,
  natural: S.Natural,
  finite: S.Finite,
  finiteCheck: S.Number.check(S.isFinite()),
  between: S.Int.check(S.isBetween({ minimum: 0, maximum: 9 })),
  open: S.Number.check(S.isBetween({ minimum: 0, maximum: 9, exclusiveMinimum: true, exclusiveMaximum: true })),
  atLeast: S.Number.check(S.isGreaterThanOrEqualTo(1), S.isLessThanOrEqualTo(9).and(S.isMultipleOf(1))),
  nonEmpty: S.NonEmptyString,
  lengths: S.String.check(S.isMinLength(1), S.isMaxLength(9)),
  length: S.String.check(S.isBetweenLength(1, 9)),
  char: S.Char,
  trimmed: S.Trimmed,
  trim: S.Trim,
  lowercased: S.String.check(S.isLowercased(), S.isUncapitalized()),
  affixes: S.String.check(S.isStartingWith("a"), S.isEndingWith("a"), S.isIncluding("a")),
  pattern: S.NonEmptyString.check(S.isPattern(/^a+$/i)),
  uuid: S.String.check(S.isUUID()),
  ulid: S.String.check(S.isULID()),
  items: S.Array(S.Int).check(S.isMinLength(1), S.isMaxLength(3)),
  ownFilter: S.Int.check(S.makeFilter((n) => n > 0)),
  namedFilter: S.Int.check(S.makeFilter((n) => n > 0, { identifier: "Count" })),
  describedFilter: S.Int.check(S.makeFilter((n) => n > 0, { expected: "a count" })),
  bigintLimits: S.BigInt.check(S.isGreaterThanBigInt(-9n), S.isBetweenBigInt({ minimum: -5n, maximum: 2n ** 80n })),
  dateLimits: S.Date.check(
    S.isGreaterThanDate(new Date(-1)),
    S.isBetweenDate({ minimum: new Date(0), maximum: new Date(1e13) })
  ),
  decimalLimits: S.BigDecimal.check(S.isGreaterThanBigDecimal(BigDecimal.make(-995n, 1))),
  brandedId: S.String.pipe(S.brand("Id")),
  brandThenCheck: S.String.pipe(S.brand("Id"), S.check(S.isMinLength(1)), S.brand("Short")),
  numberFromString: S.NumberFromString,
  finiteFromString: S.FiniteFromString,
  intFromString: S.NumberFromString.check(S.isInt()),
  cents: S.Number.pipe(S.decodeTo(S.Int, SchemaTransformation.transform({ decode: same, encode: same })))
    .annotate({ identifier: "Cents" }),
  json: S.fromJsonString(S.Struct({ a: S.Int })),
  base64: S.StringFromBase64,
  bytes: S.Uint8Array,
  bytesAsArray: S.Uint8Array.annotate({ identifier: "Uint8Array" }),
  bytesFromHex: S.Uint8ArrayFromHex,
  date: S.Date,
  dateFromString: S.DateFromString,
  bareDate: S.Date.annotate({ identifier: "DateFromSelf" }),
  describedDate: S.Date.annotate({ description: "the start" }),
  dateFromMillis: S.DateFromMillis,
  url: S.URL,
  duration: S.Duration,
  durationFromMillis: S.DurationFromMillis,
  decimal: S.BigDecimal,
  decimalFromString: S.BigDecimalFromString,
  utc: S.DateTimeUtc,
  utcFromString: S.DateTimeUtcFromString,
  utcFromMillis: S.DateTimeUtcFromMillis,
  utcFromDate: S.DateTimeUtcFromDate,
  zoned: S.DateTimeZoned,
  offset: S.TimeZoneOffset,
  namedZone: S.TimeZoneNamed,
  zone: S.TimeZone,
  defect: S.Defect(),
  error: S.ErrorInstance(),
  cause: S.Cause(S.Int, S.Defect()),
  bareOption: S.Option(S.Int).annotate({ identifier: "OptionFromSelf" }),
  ownCodec: S.declare((u) => u instanceof Point, { identifier: "Point", [Codec.AnnotationId]: point }),
  derived: Derived,
  mutual: Left
}

/** These are tested only by themselves. */
export const singles = {
  jsonOfDataTypes: S.fromJsonString(S.Struct({ at: S.Date, wait: S.Option(S.Duration), all: S.ReadonlySet(S.Int) })),
  durationFromNanos: S.DurationFromNanos,
  ownClass: S.instanceOf(Point, {
    title: "Point",
    toCodecJson: () =>
      S.link<Point>()(S.Number, SchemaTransformation.transform({ decode: (x) => new Point(x), encode: ({ x }) => x }))
  }),
  templateKeys: S.Record(S.TemplateLiteral(["a", S.String]), S.Int),
  literalKeys: S.Record(S.Literals(["a", "b"]), S.Int),
  rest: S.StructWithRest(S.Struct({ a: S.Int }), [S.Record(S.String, S.Int)]),
  fallback: S.Int.pipe(S.catchDecoding(() => Effect.succeedSome(0))),
  list: S.declare(Array.isArray, {
    identifier: "effect/List",
    toCodec: () => S.link()(S.Array(S.Int), SchemaTransformation.passthrough())
  })
}

export const wrappers = {
  array: (of: Any) => S.Array(of),
  nonEmptyArray: (of: Any) => S.NonEmptyArray(of),
  tuple: (of: Any) => S.Tuple([of, S.optionalKey(S.String)]),
  restTuple: (of: Any) => S.TupleWithRest(S.Tuple([S.String]), [of, S.Int]),
  record: (of: Any) => S.Record(S.String.pipe(S.brand("Key")), of),
  nullOr: (of: Any) => S.NullOr(of),
  tagged: (of: Any) => S.Union([S.TaggedStruct("A", { of }), S.TaggedStruct("B", {})]),
  overlap: (of: Any) => S.Union([S.Struct({ of }), S.Struct({ of, more: S.Int })]),
  option: (of: Any) => S.Option(of),
  either: (of: Any) => S.Result(of, S.String),
  map: (of: Any) => S.ReadonlyMap(S.Int, of),
  set: (of: Any) => S.ReadonlySet(of),
  chunk: (of: Any) => S.Chunk(of),
  hashMap: (of: Any) => S.HashMap(S.String, of),
  redacted: (of: Any) => S.Redacted(of),
  exit: (of: Any) => S.Exit(of, S.String, S.Defect()),
  optionFromNull: (of: Any) => S.OptionFromNullOr(S.Struct({ of })),
  brand: (of: Any) => S.Struct({ of }).pipe(S.brand("Box")),
  filter: (of: Any) => S.Struct({ of }).check(S.makeFilter(() => true, { title: "checked" })),
  transform: (of: Any) =>
    S.Tuple([of]).pipe(S.decodeTo(
      S.Struct({ of: S.toType(of) }),
      SchemaTransformation.transform({ decode: ([of]) => ({ of }), encode: ({ of }) => [of] as const })
    )).annotate({ identifier: "Boxed" }),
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
      last: S.NullOr(next).pipe(S.withDecodingDefaultType(Effect.succeed(null)))
    })
    return Link
  }
}

export const hashSet = (of: Any) => S.HashSet(of)

export const fields = {
  required: (of: Any) => of,
  optional: (of: Any) => S.optional(of),
  exact: (of: Any) => S.optionalKey(of),
  default: (of: Any, value: unknown) => of.pipe(S.withDecodingDefaultType(Effect.succeed(value))),
  exactDefault: (of: Any, value: unknown) => of.pipe(S.withDecodingDefaultTypeKey(Effect.succeed(value))),
  encodedDefault: (of: Any, value: unknown) => of.pipe(S.withDecodingDefault(S.encodeEffect(of)(value))),
  constructorDefault: (of: Any, value: unknown) => of.pipe(S.withConstructorDefault(Effect.succeed(value))),
  asOption: (of: Any) => S.OptionFromOptional(of)
}

type Fields = S.Struct.Fields

export const structs = {
  struct: (all: Fields) => S.Struct(all),
  renamed: (all: Fields) => S.Struct({ ...all, z: S.Int }).pipe(S.encodeKeys({ z: "last" })),
  class: (all: Fields) => class Item extends S.Class<Item>("Item")(all) {},
  taggedClass: (all: Fields) => class Event extends S.TaggedClass<Event>()("Event", all) {},
  taggedError: (all: Fields) => class Fault extends S.TaggedError<Fault>()("Fault", all) {}
}

export const make = {
  instance: (Class, values: object) => Object.assign(new Class(values, { disableChecks: true }), values),
  right: Result.succeed,
  left: Result.fail,
  utc: DateTime.makeUnsafe,
  zoned: (millis: number, timeZone: string) => DateTime.makeZonedUnsafe(millis, { timeZone }),
  zone: DateTime.zoneMakeNamedUnsafe,
  both: Cause.combine,
  interrupt: Cause.interrupt,
  list: same
}
