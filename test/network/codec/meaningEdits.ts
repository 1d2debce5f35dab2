/**
 * Edits that concern the meaning of a value and not its layout, at random depths of the constructs that hide one side of
 * a Schema. Each says itself what its values become, without a look at any description.
 */
import * as Chunk from "effect/Chunk"
import * as Effect from "effect/Effect"
import * as HashMap from "effect/HashMap"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as SchemaTransformation from "effect/SchemaTransformation"
import type { Choice } from "../../../src/core/Choice.js"
import { optionOf } from "./containers.js"
import { type Edit, Lost } from "./schemaEdits.js"

const { Int, NullOr, TaggedStruct, brand, optional } = Schema

type Any = Schema.Codec<unknown, unknown>

const lose = (): never => {
  throw new Lost()
}
const same = (value: unknown) => value
const digit = (choice: Choice) => 1 + choice.below(9, "digit")
const field = (value: unknown, name: string): unknown => (value as Record<string, unknown>)[name]

type Schemas = readonly [Schema.Codec<unknown, unknown>, Schema.Codec<unknown, unknown>]
const safe = ([before, after]: Schemas, value: Edit["value"] = digit, move = same): Edit => ({
  before,
  after,
  value,
  move,
  losses: 0
})
const unsafe = (schemas: Schemas, value: Edit["value"] = digit, move: Edit["move"] = lose): Edit => ({
  ...safe(schemas, value, move),
  losses: 1
})

const scaled = (factor: number) =>
  Schema.String.pipe(Schema.decodeTo(
    Schema.Number,
    SchemaTransformation.transform({
      decode: (text) => Number(text) * factor,
      encode: (value) => String(value / factor)
    })
  ))
export const unit = (identifier: string, factor = 1) => scaled(factor).annotate({ identifier })
const priced = (name: string) =>
  Int.pipe(brand(name)).pipe(
    Schema.decodeTo(Schema.Number, SchemaTransformation.transform({ decode: same, encode: same }))
  )
const box = (identifier: string) =>
  Schema.Struct({ n: Int }).pipe(
    Schema.decodeTo(
      Schema.Struct({ n: Int }),
      SchemaTransformation.transform({ decode: (one) => one, encode: (one) => one })
    )
  )
    .annotate({ identifier })
const level = (identifier: string) =>
  Schema.Boolean.pipe(Schema.decodeTo(
    Schema.Literals(["low", "high"]),
    SchemaTransformation.transform({
      decode: (is) => is ? "high" as const : "low" as const,
      encode: (one) => one === "high"
    })
  )).annotate({ identifier })
const boxed = (inner: Schema.Codec<number, string>) =>
  Schema.Struct({ n: inner }).pipe(
    Schema.decodeTo(Schema.Number, SchemaTransformation.transform({ decode: ({ n }) => n, encode: (n) => ({ n }) }))
  )
const before = (millis: number) =>
  Schema.Date.annotate({ identifier: "DateFromSelf" }).check(
    Schema.isLessThanDate(new Date(millis), { identifier: "Past" })
  )
const orZero = Int.pipe(
  Schema.withDecodingDefaultType(Effect.succeed(0)),
  Schema.withConstructorDefault(Effect.succeed(0))
)
const sums = Schema.Record(Schema.String, Int)
const [Credit, Debit] = [TaggedStruct("Credit", { n: Int }), TaggedStruct("Debit", { n: Int })]

class Gain extends Schema.Class<Gain>("Gain")({ n: Int }) {}
class Loss extends Schema.Class<Loss>("Loss")({ n: Int }) {}
class Seat extends Schema.Class<Seat>("Seat")({ row: Int, number: Int }) {}
class Row extends Schema.Class<Row>("Seat")({ row: Int }) {}

const n = (choice: Choice) => ({ n: digit(choice) })
const renamed = (value: unknown) => ({ m: field(value, "n") })
const amounts = (choice: Choice) => ({ eur: digit(choice), usd: digit(choice) })

export const leaves: Readonly<Record<string, Edit>> = {
  "the same transformation": safe([unit("Seconds"), unit("Seconds")]),
  "a transformation that becomes nullable": safe([unit("Seconds"), NullOr(unit("Seconds"))]),
  "wider limits": safe([
    Int.check(Schema.isBetween({ minimum: 1, maximum: 9 })),
    Int.check(Schema.isBetween({ minimum: 0, maximum: 99 }))
  ]),
  "a new brand": safe([Int, Int.pipe(brand("Euros"))]),
  "fields in another order": safe(
    [Schema.Struct({ eur: Int, usd: Int }), Schema.Struct({ usd: Int, eur: Int })],
    amounts
  ),
  "a field with a default that keeps its key": safe(
    [Schema.Struct({ n: orZero }), Schema.Struct({ m: orZero }).pipe(Schema.encodeKeys({ m: "n" }))],
    n,
    renamed
  ),
  "a field that gets another key": safe([
    Schema.Struct({ n: orZero }).pipe(Schema.encodeKeys({ n: "a" })),
    Schema.Struct({ n: orZero })
  ], n),
  "an optional field that is renamed": safe(
    [Schema.Struct({ n: optional(Int) }), Schema.Struct({ m: optional(Int) }).pipe(Schema.encodeKeys({ m: "n" }))],
    n,
    renamed
  ),
  "a field with a key that is renamed": safe(
    [
      Schema.Struct({ n: orZero }).pipe(Schema.encodeKeys({ n: "a" })),
      Schema.Struct({ m: orZero }).pipe(Schema.encodeKeys({ m: "a" }))
    ],
    n,
    renamed
  ),
  "keys that are widened": safe([Schema.Record(Schema.Literals(["eur", "usd"]), Int), sums], amounts),
  "an entry that becomes a field": safe([sums, Schema.StructWithRest(Schema.Struct({ eur: orZero }), [sums])], amounts),
  "another identifier": unsafe([unit("Seconds"), unit("Millis", 1_000)]),
  "a first identifier": unsafe([scaled(1), unit("Millis", 1_000)]),
  "another identifier after a filter": unsafe([
    scaled(1).check(Schema.isGreaterThan(0, { identifier: "Seconds" })),
    scaled(1_000).check(Schema.isGreaterThan(0, { identifier: "Millis" }))
  ]),
  "another identifier of a struct's transformation": unsafe([box("Metres"), box("Feet")], n),
  "another identifier of a union that becomes nullable": unsafe([level("Risk"), NullOr(level("Trust"))], () => "low"),
  "another identifier in a composition": unsafe([
    unit("Seconds").pipe(Schema.decodeTo(Int)),
    unit("Millis", 1_000).pipe(Schema.decodeTo(Int))
  ]),
  "another identifier in a part that is not stored": unsafe([boxed(unit("Seconds")), boxed(unit("Millis", 1_000))]),
  "another brand": unsafe([Int.pipe(brand("Euros")), Int.pipe(brand("Cents"))]),
  "another brand below a filter": unsafe([
    Int.pipe(brand("Euros"), Schema.check(Schema.isGreaterThan(0))),
    Int.pipe(brand("Cents"), Schema.check(Schema.isGreaterThan(0)))
  ]),
  "another brand of a transformation": unsafe([scaled(1).pipe(brand("Euros")), scaled(1).pipe(brand("Cents"))]),
  "another brand on the encoded side": unsafe([priced("Euros"), priced("Cents")]),
  "narrower limits": unsafe(
    [Int, Int.check(Schema.isBetween({ minimum: 0, maximum: 5 }))],
    digit,
    (value) => Number(value) <= 5 ? value : lose()
  ),
  "narrower limits of a transformation": unsafe(
    [Schema.NumberFromString, Schema.NumberFromString.check(Schema.isBetween({ minimum: 0, maximum: 5 }))],
    digit,
    (value) => Number(value) <= 5 ? value : lose()
  ),
  "a pattern that loses a flag": unsafe(
    [
      Schema.String.check(Schema.isPattern(/^a/i)),
      Schema.String.check(Schema.isPattern(/^a/))
    ],
    (choice) => choice.below(2, "case") === 0 ? "A" : "a",
    (value) => value === "a" ? value : lose()
  ),
  "a narrower bound with the same identifier": unsafe(
    [before(10), before(6)],
    (choice) => new Date(digit(choice)),
    (value) => Number(value) <= 5 ? value : lose()
  ),
  "a new last member of an enum": safe([Schema.Enum({ A: 0, B: 1 }), Schema.Enum({ A: 0, B: 1, C: 2 })], () => 1),
  "a new first member of an enum": unsafe([Schema.Enum({ A: 0, B: 1 }), Schema.Enum({ Z: 0, A: 1, B: 2 })], () => 1),
  "a record that becomes a struct": unsafe(
    [sums, Schema.Struct({ eur: orZero, usd: orZero })],
    (choice) => ({ ...amounts(choice), ...(choice.below(2, "pounds") === 1 && { gbp: 1 }) }),
    (value) => field(value, "gbp") === undefined ? value : lose()
  ),
  "a name and a key that lead to different fields": unsafe(
    [
      Schema.Struct({ n: orZero }),
      Schema.Struct({ m: orZero, n: orZero }).pipe(Schema.encodeKeys({ m: "n", n: "a" }))
    ],
    n
  ),
  "members that lose their tag": unsafe(
    [Schema.Union([Credit, Debit]), Schema.Struct({ n: Int })],
    () => Debit.make({ n: 1 })
  ),
  "a class that leaves a union": unsafe([Schema.Union([Loss, Gain]), Gain], () => new Loss({ n: 1 })),
  "keys that lose a field": unsafe(
    [Schema.HashMap(Seat, Int), Schema.HashMap(Row, Int)],
    () => HashMap.make([new Seat({ row: 1, number: 1 }), 1], [new Seat({ row: 1, number: 2 }), 2])
  )
}

/** A Schema around another, how it wraps a value, and how it takes the value out again. */
interface Wrapper {
  readonly schema: (inner: Any) => Schema.Codec<unknown, unknown>
  readonly wrap: (value: unknown, schema: Schema.Codec<unknown, unknown>) => unknown
  readonly unwrap: (value: never) => unknown
}

const asField = (schema: Wrapper["schema"], others = {}): Wrapper => ({
  schema,
  wrap: (part) => ({ part, ...others }),
  unwrap: (value) => field(value, "part")
})
const asOption = (schema: Wrapper["schema"]): Wrapper => ({ schema, wrap: Option.some, unwrap: Option.getOrThrow })

export const wrappers: Readonly<Record<string, Wrapper>> = {
  Array: { schema: Schema.Array, wrap: (value) => [value], unwrap: ([value]: [unknown]) => value },
  Struct: asField((part) => Schema.Struct({ part })),
  Record: asField((value) => Schema.Record(Schema.String, value)),
  optional: asField((part) => Schema.Struct({ part: optional(part) })),
  "a sibling with a default": asField((part) => Schema.Struct({ part, count: orZero }), { count: 1 }),
  encodeKeys: asField((part) => Schema.Struct({ part }).pipe(Schema.encodeKeys({ part: "p" }))),
  rename: asField((part) => Schema.Struct({ part, count: orZero }).pipe(Schema.encodeKeys({ part: "p" })), {
    count: 1
  }),
  Union: asField((part) => Schema.Union([Debit, TaggedStruct("Held", { part })]), { _tag: "Held" }),
  suspend: asField((part) => {
    const list: Any = Schema.Struct({ part, count: orZero, next: optional(Schema.suspend(() => list)) })
    return list
  }, { count: 1 }),
  "as Option": {
    schema: (part) => Schema.Struct({ part: Schema.OptionFromOptionalKey(part) }),
    wrap: (part) => ({ part: Option.some(part) }),
    unwrap: ({ part }: { part: Option.Option<unknown> }) => Option.getOrThrow(part)
  },
  Class: {
    schema: (part) => class Held extends Schema.Class<Held>("Held")({ part }) {},
    wrap: (part, Held) => Reflect.construct(Held as never, [{ part }, { disableChecks: true }]),
    unwrap: (value) => field(value, "part")
  },
  Option: asOption(Schema.Option),
  OptionFromSelf: asOption(optionOf),
  Result: {
    schema: (left) => Schema.Result(unit("Other"), left),
    wrap: Result.fail,
    unwrap: (value) => Option.getOrThrow(Result.getFailure(value))
  },
  ReadonlyMap: {
    schema: (value) => Schema.ReadonlyMap(unit("Key"), value),
    wrap: (value) => new Map([[1, value]]),
    unwrap: (map: Map<number, unknown>) => map.get(1)
  },
  HashMap: {
    schema: (value) => Schema.HashMap(Schema.String, value),
    wrap: (value) => HashMap.make(["key", value]),
    unwrap: (map) => HashMap.getUnsafe(map, "key")
  },
  HashMapFromSelf: {
    schema: (value) => Schema.HashMap(Schema.String, value).annotate({ identifier: "HashMapFromSelf" }),
    wrap: (value) => HashMap.make(["key", value]),
    unwrap: (map) => HashMap.getUnsafe(map, "key")
  },
  Chunk: { schema: Schema.Chunk, wrap: Chunk.of, unwrap: Chunk.headUnsafe }
}

export const wrapped = (of: Edit, { schema, unwrap, wrap }: Wrapper): Edit => {
  const [before, after] = [schema(of.before), schema(of.after)]
  return {
    before,
    after,
    value: (choice) => wrap(of.value(choice), before),
    move: (value) => wrap(of.move(unwrap(value as never)), after), // `wrap` has made the value
    losses: of.losses
  }
}

/**
 * Whether a wrapper can follow the parts in a name. The rename of a struct with defaults has no codec if it contains
 * itself, and no edit of it is safe in a collection that is stored in its encoding.
 */
export const mayFollow = (name: string, wrapper: string): boolean =>
  wrapper === "rename"
    ? !name.includes("suspend")
    : !/HashMap|Chunk/.test(wrapper) || !/in rename|with a key that is renamed/.test(name)

const pick = <A>(choice: Choice, all: Readonly<Record<string, A>>): readonly [string, A] =>
  Object.entries(all)[choice.below(Object.keys(all).length, "one")]!

/** A leaf in up to `depth` wrappers, and a name that lists them from the inside out. */
export const meaningEdit = (choice: Choice, depth: number): Edit & { readonly name: string } => {
  let [name, edit] = pick(choice, leaves)
  for (let left = choice.below(depth + 1, "depth"); left > 0; left--) {
    const [around, wrapper] = pick(choice, wrappers)
    if (!mayFollow(name, around)) continue
    name += `, in ${around}`
    edit = wrapped(edit, wrapper)
  }
  return { ...edit, name }
}

/** A value as plain data, for a comparison that ignores cached hashes. */
export const plain = (value: unknown): unknown =>
  JSON.parse(JSON.stringify(value, (_, part: unknown) => part instanceof Map ? [...part] : part))

/** What a value becomes, or `undefined` if it is lost. */
export const expected = ({ move }: Edit, value: unknown): unknown => {
  try {
    return plain(move(value))
  } catch (error) {
    if (error instanceof Lost) return undefined
    throw error
  }
}
