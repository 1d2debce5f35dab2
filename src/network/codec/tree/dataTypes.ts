/**
 * The stored forms of the data types of Effect. They belong to Synod, and stay the same whatever Effect's own
 * codecs write. Stores contain them, so none may change.
 */
import * as BigDecimal from "effect/BigDecimal"
import * as Cause from "effect/Cause"
import * as Chunk from "effect/Chunk"
import * as DateTime from "effect/DateTime"
import * as Duration from "effect/Duration"
import * as Exit from "effect/Exit"
import * as HashMap from "effect/HashMap"
import * as HashSet from "effect/HashSet"
import * as Option from "effect/Option"
import * as Predicate from "effect/Predicate"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import { type Check, refined } from "./filters.js"
import { inStoredOrder } from "./order.js"
import { refusal } from "./parser.js"
import * as Tree from "./SchemaTree.js"

/** The encoded side of a data type, and its transformation. */
export type Form = readonly [from: Tree.Node, transformation: Tree.FinalTransformation]

export interface DataType {
  /** The name of the type in descriptions. */
  readonly name: string
  /** Its identifier in descriptions. That of the bare type ends in `FromSelf`. */
  readonly identifier?: string
  /** Whether the codec has a layout for the bare type. It then uses the form only within another form. */
  readonly hasLayout?: true
  /** Defaults to the JSON form that Effect gives the type. */
  readonly form?: (...parameters: ReadonlyArray<Tree.Node>) => Form
}

export const string = Tree.keyword("String")
export const number = Tree.keyword("Number")
export const bigint = Tree.keyword("BigInt")

export const checked = (from: Tree.Node, checks: ReadonlyArray<Check>): Tree.Node =>
  checks.reduce((ast, _, i) => refined(ast, checks, i), from)

const integer = checked(number, Schema.Int.ast.checks!)
const natural = checked(number, Schema.Natural.ast.checks!)

const union = (...members: ReadonlyArray<Tree.Node>) => Tree.Union.make(members)
const array = (item: Tree.Node) => new Tree.TupleType([], [new Tree.Type(item)])
const tuple = (...all: ReadonlyArray<Tree.Node>) =>
  new Tree.TupleType(all.map((one) => new Tree.OptionalType(one, false)), [])
const tagged = (tag: string, fields: Readonly<Record<string, Tree.Node>> = {}) =>
  new Tree.TypeLiteral(
    Object.entries({ _tag: new Tree.Literal(tag), ...fields }).map(([name, type]) =>
      new Tree.PropertySignature(name, type, false, true)
    ),
    []
  )

/** The parser has checked the types of both sides. */
const total = <I, A>(decode: (input: I) => A, encode: (value: A) => I): Tree.FinalTransformation =>
  new Tree.FinalTransformation(
    (input) => Result.succeed(decode(input as I)),
    (value) => Result.succeed(encode(value as A))
  )

const text = <A>(decode: (input: string) => Option.Option<A>, encode: (value: A) => string): Form => [
  string,
  new Tree.FinalTransformation(
    (input) => Option.match(decode(String(input)), { onNone: () => refusal, onSome: Result.succeed }),
    (value) => Result.succeed(encode(value as A))
  )
]

export const bigintFromString = new Tree.Transformation(
  string,
  bigint,
  text((input) => /^-?\d+$/.test(input) ? Option.some(BigInt(input)) : Option.none(), String)[1],
  { identifier: "BigInt" }
)

type StoredDuration = Duration.DurationValue | readonly [seconds: number, nanos: number]

/** The stored forms of a Duration have no sign. */
export const nonNegative = ({ decode, encode }: Tree.FinalTransformation): Tree.FinalTransformation =>
  new Tree.FinalTransformation(decode, (value) =>
    Duration.isDuration(value) && Duration.isNegative(value)
      ? Result.fail("a negative Duration has no encoding; store its milliseconds as a number")
      : encode(value))

const duration: Form = [
  union(
    union(tagged("Millis", { millis: natural }), tagged("Nanos", { nanos: bigintFromString }), tagged("Infinity")),
    union(tuple(natural, natural), tuple(new Tree.Literal(-1), new Tree.Literal(0)))
  ),
  nonNegative(total<StoredDuration, Duration.Duration>(
    (input) =>
      !("_tag" in input)
        ? input[0] === -1 ? Duration.infinity : Duration.nanos(BigInt(input[0]) * 1_000_000_000n + BigInt(input[1]))
        : input._tag === "Millis"
        ? Duration.millis(input.millis)
        : input._tag === "Nanos"
        ? Duration.nanos(input.nanos)
        : Duration.infinity,
    ({ value }) => value
  ))
]

type StoredFiber =
  | { readonly _tag: "None" }
  | { readonly _tag: "Runtime"; readonly id: number; readonly startTimeMillis: number }
  | { readonly _tag: "Composite"; readonly left: StoredFiber; readonly right: StoredFiber }

type StoredCause =
  | { readonly _tag: "Empty" }
  | { readonly _tag: "Fail"; readonly error: unknown }
  | { readonly _tag: "Die"; readonly defect: unknown }
  | { readonly _tag: "Interrupt"; readonly fiberId: StoredFiber }
  | { readonly _tag: "Sequential" | "Parallel"; readonly left: StoredCause; readonly right: StoredCause }

const fiber: Tree.Node = union(
  tagged("None"),
  tagged("Runtime", { id: integer, startTimeMillis: integer }),
  tagged("Composite", { left: new Tree.Suspend(() => fiber), right: new Tree.Suspend(() => fiber) })
)

const causeTree = (error: Tree.Node, defect: Tree.Node): Tree.Node => {
  const part = new Tree.Suspend(() => tree)
  const tree: Tree.Node = union(
    tagged("Empty"),
    tagged("Fail", { error }),
    tagged("Die", { defect }),
    tagged("Interrupt", { fiberId: fiber }),
    tagged("Sequential", { left: part, right: part }),
    tagged("Parallel", { left: part, right: part })
  )
  return tree
}

const reasonsOf = (cause: StoredCause): ReadonlyArray<Cause.Reason<unknown>> => {
  switch (cause._tag) {
    case "Empty":
      return []
    case "Fail":
      return [Cause.makeFailReason(cause.error)]
    case "Die":
      return [Cause.makeDieReason(cause.defect)]
    case "Interrupt":
      return idsOf(cause.fiberId).map((id) => Cause.makeInterruptReason(id))
    default:
      return [...reasonsOf(cause.left), ...reasonsOf(cause.right)]
  }
}

const idsOf = (id: StoredFiber): ReadonlyArray<number | undefined> =>
  id._tag === "Composite" ? [...idsOf(id.left), ...idsOf(id.right)] : [id._tag === "None" ? undefined : id.id]

/** The tree is balanced, because the codec limits the depth of a value. */
const treeOf = (reasons: ReadonlyArray<Cause.Reason<unknown>>): StoredCause => {
  const [reason] = reasons
  const half = Math.ceil(reasons.length / 2)
  if (reason === undefined) return { _tag: "Empty" }
  if (reasons.length > 1) {
    return { _tag: "Sequential", left: treeOf(reasons.slice(0, half)), right: treeOf(reasons.slice(half)) }
  }
  if (reason._tag === "Fail") return { _tag: "Fail", error: reason.error }
  if (reason._tag === "Die") return { _tag: "Die", defect: reason.defect }
  const id = reason.fiberId
  return {
    _tag: "Interrupt",
    fiberId: id === undefined ? { _tag: "None" } : { _tag: "Runtime", id, startTimeMillis: 0 }
  }
}

type StoredExit =
  | { readonly _tag: "Failure"; readonly cause: StoredCause }
  | { readonly _tag: "Success"; readonly value: unknown }

type StoredResult = { readonly _tag: "Right"; readonly right: unknown } | {
  readonly _tag: "Left"
  readonly left: unknown
}

type Entry = readonly [unknown, unknown]

const equalKeys = "two keys of a HashMap or HashSet are equal, which Effect 3 could store. " +
  "To keep all entries, migrate from a Schema that reads the collection as an array (docs/operations/upgrades.md#limits)"

/** Effect 3 compared plain objects and arrays by reference, so it may have stored equal keys. To merge them would lose entries. */
const hashed = <A, C extends Iterable<A>>(
  make: (all: ReadonlyArray<A>) => C,
  sizeOf: (self: C) => number,
  keyOf: (one: A) => unknown
): Tree.FinalTransformation =>
  new Tree.FinalTransformation(
    (input) => {
      const all = input as ReadonlyArray<A>
      const self = make(all)
      return sizeOf(self) < all.length && all.some((one) => Predicate.isObjectKeyword(keyOf(one)))
        ? Result.fail(equalKeys)
        : Result.succeed(self)
    },
    (self) => Result.succeed(inStoredOrder(self as C, keyOf))
  )

/** The data types by the name of their Schema. */
export const dataTypes: Readonly<Record<string, DataType>> = {
  Option: {
    name: "effect/Option",
    hasLayout: true,
    form: (value) => [
      Tree.Union.make([tagged("None"), tagged("Some", { value: value! })], {
        description: `OptionEncoded<${Tree.nameWhileBuilding(value!)}>`
      }),
      total<{ readonly _tag: string; readonly value?: unknown }, Option.Option<unknown>>(
        (input) => input._tag === "None" ? Option.none() : Option.some(input.value),
        (self) => Option.isNone(self) ? { _tag: "None" } : { _tag: "Some", value: self.value }
      )
    ]
  },
  Result: {
    name: "effect/Either",
    hasLayout: true,
    form: (right, left) => [
      Tree.Union.make([tagged("Right", { right: right! }), tagged("Left", { left: left! })], {
        description: `EitherEncoded<${Tree.nameWhileBuilding(left!)}, ${Tree.nameWhileBuilding(right!)}>`
      }),
      total<StoredResult, Result.Result<unknown, unknown>>(
        (input) => input._tag === "Left" ? Result.fail(input.left) : Result.succeed(input.right),
        (self) => Result.isFailure(self) ? { _tag: "Left", left: self.failure } : { _tag: "Right", right: self.success }
      )
    ]
  },
  ReadonlyMap: {
    name: "ReadonlyMap",
    hasLayout: true,
    form: (...entry) => [array(tuple(...entry)), total((all: Array<Entry>) => new Map(all), (self) => [...self])]
  },
  ReadonlySet: {
    name: "ReadonlySet",
    hasLayout: true,
    form: (item) => [array(item!), total((all: Array<unknown>) => new Set(all), (self) => [...self])]
  },
  Uint8Array: {
    name: "Uint8Array",
    identifier: "Uint8Array",
    hasLayout: true,
    form: () => [
      array(checked(number, [Schema.isBetween({ minimum: 0, maximum: 255 })])),
      total((all: Array<number>) => Uint8Array.from(all), (self) => [...self])
    ]
  },
  Date: {
    name: "Date",
    identifier: "Date",
    hasLayout: true,
    form: () => [string, total((input: string) => new Date(input), (self) => self.toJSON() ?? "Invalid Date")]
  },
  URL: { name: "URL", identifier: "URL", form: () => text(Option.liftThrowable((input) => new URL(input)), String) },
  Duration: { name: "effect/Duration", identifier: "Duration", form: () => duration },
  BigDecimal: {
    name: "effect/BigDecimal",
    identifier: "BigDecimal",
    form: () =>
      text(
        (input) => Option.map(BigDecimal.fromString(input), BigDecimal.normalize),
        (self) => BigDecimal.format(BigDecimal.normalize(self))
      )
  },
  DateTimeUtc: {
    name: "effect/DateTime.Utc",
    identifier: "DateTimeUtc",
    form: () => text((input) => DateTime.make(input), DateTime.formatIso)
  },
  DateTimeZoned: {
    name: "effect/DateTime.Zoned",
    identifier: "DateTimeZoned",
    form: () => text(DateTime.makeZonedFromString, DateTime.formatIsoZoned)
  },
  TimeZoneOffset: {
    name: "effect/DateTime.TimeZone.Offset",
    identifier: "TimeZoneOffset",
    form: () => [number, total(DateTime.zoneMakeOffset, ({ offset }) => offset)]
  },
  TimeZoneNamed: {
    name: "effect/DateTime.TimeZone.Named",
    identifier: "TimeZoneNamed",
    form: () => text(DateTime.zoneMakeNamed, ({ id }) => id)
  },
  Redacted: { name: "effect/Redacted" },
  Chunk: {
    name: "effect/Chunk",
    form: (item) => [array(item!), total((all: Array<unknown>) => Chunk.fromIterable(all), (self) => [...self])]
  },
  HashSet: {
    name: "effect/HashSet",
    form: (item) => [
      array(item!),
      hashed((all: ReadonlyArray<unknown>) => HashSet.fromIterable(all), HashSet.size, (one) => one)
    ]
  },
  HashMap: {
    name: "effect/HashMap",
    form: (...entry) => [
      array(tuple(...entry)),
      hashed((all: ReadonlyArray<Entry>) => HashMap.fromIterable(all), HashMap.size, ([key]) => key)
    ]
  },
  Cause: {
    name: "effect/Cause",
    form: (error, defect) => [
      causeTree(error!, defect!),
      total((tree: StoredCause) => Cause.fromReasons(reasonsOf(tree)), ({ reasons }) => treeOf(reasons))
    ]
  },
  Exit: {
    name: "effect/Exit",
    form: (value, error, defect) => [
      union(tagged("Failure", { cause: causeTree(error!, defect!) }), tagged("Success", { value: value! })),
      total<StoredExit, Exit.Exit<unknown, unknown>>(
        (input) =>
          input._tag === "Success"
            ? Exit.succeed(input.value)
            : Exit.failCause(Cause.fromReasons(reasonsOf(input.cause))),
        (self) =>
          Exit.isSuccess(self)
            ? { _tag: "Success", value: self.value }
            : { _tag: "Failure", cause: treeOf(self.cause.reasons) }
      )
    ]
  }
}

export const timeZoneFromString: Form = text(DateTime.zoneFromString, DateTime.zoneToString)

/** An error keeps its name and its message. Any other defect becomes a text. */
export const defect: Tree.Node = new Tree.Transformation(
  Tree.unknownKeyword,
  Tree.unknownKeyword,
  total<unknown, unknown>(
    (input) => {
      if (!Predicate.hasProperty(input, "message") || typeof input.message !== "string") return textOf(input)
      const error = new Error(input.message, { cause: input })
      if ("name" in input && typeof input.name === "string") error.name = input.name
      error.stack = ""
      return error
    },
    (value) => value instanceof Error ? { name: value.name, message: value.message } : textOf(value)
  ),
  { identifier: "Defect" }
)

const textOf = (value: unknown): string | undefined => {
  const isPlain = Predicate.isObjectKeyword(value) &&
    [undefined, Object.prototype.toString, Array.prototype.toString].includes(value.toString)
  if (typeof value === "string" || (Predicate.isObjectKeyword(value) && !isPlain)) return String(value)
  return Result.getOrElse(Result.try(() => JSON.stringify(value)), () => String(value))
}
