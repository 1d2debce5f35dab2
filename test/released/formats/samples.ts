/** Generates a Schema with values and an edit, from a seed. `recorded.json` depends on each draw. */
import * as BigDecimal from "effect/BigDecimal"
import * as Cause from "effect/Cause"
import * as Chunk from "effect/Chunk"
import * as DateTime from "effect/DateTime"
import * as Duration from "effect/Duration"
import * as Exit from "effect/Exit"
import * as HashMap from "effect/HashMap"
import * as HashSet from "effect/HashSet"
import * as Option from "effect/Option"
import * as Redacted from "effect/Redacted"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import { make as seeded, type Prng } from "synod/core/Prng"
import * as Codec from "synod/network/Codec"
import * as SchemaChange from "synod/network/SchemaChange"
import { encodedBy } from "../../../src/network/codec/tree/Schemas.js"
import { type Any, Derived, fields, hashSet, leaves, make, Point, singles, structs, wrappers } from "./vocabulary.js"

const each = (names: string, ...all: ReadonlyArray<unknown>) =>
  Object.fromEntries(names.split(" ").map((name) => [name, all]))

const left = { rights: [{ lefts: [{ rights: [] }], exact: { rights: [] } }] }

const values: Record<string, ReadonlyArray<unknown>> = {
  ...each("string base64", "", "a", "größer", "7"),
  ...each("number numberFromString", 0, 1.5, -2.25, 2 ** 60, -7),
  ...each("boolean", true, false),
  ...each("bigint bigintFromString bigintLimits", 0n, -3n, 2n ** 70n),
  ...each("null", null),
  ...each("undefined void", undefined),
  ...each("unknown", 1, "a", [{ b: 2n }]),
  ...each("object json", { a: 1 }),
  ...each("jsonOfDataTypes", { at: new Date(1), wait: Option.some(Duration.seconds(3)), all: new Set([1]) }),
  ...each("symbol", Symbol.for("a")),
  ...each("literals", "a", 1, true, 2n),
  ...each("enum", 0, 1, "other"),
  ...each("template", "id-1-a", "id-2.5-bx"),
  ...each("int natural finite finiteCheck between open atLeast ownFilter namedFilter describedFilter", 1, 2, 8),
  ...each("finiteFromString intFromString cents fallback", 1, 300),
  ...each("literal char", "a"),
  ...each("nonEmpty lengths length trimmed trim lowercased affixes pattern brandedId brandThenCheck", "a", "aa"),
  ...each("uuid", "123e4567-e89b-42d3-a456-426614174000"),
  ...each("ulid", "01ARZ3NDEKTSV4RRFFQ69G5FAV"),
  ...each("items", [1], [1, 2]),
  ...each("bytes bytesAsArray bytesFromHex", Uint8Array.of(), Uint8Array.of(1, 255)),
  ...each("date dateFromString bareDate describedDate dateFromMillis dateLimits", new Date(0), new Date(1.7e12 + 1)),
  ...each("url", new URL("https://example.com/a?b"), new URL("file:///c")),
  ...each(
    "duration",
    Duration.zero,
    Duration.seconds(3),
    Duration.nanos(1_500n),
    Duration.millis(1.5),
    Duration.infinity
  ),
  ...each("durationFromMillis durationFromNanos", Duration.zero, Duration.seconds(3)),
  ...each(
    "decimal decimalFromString decimalLimits",
    BigDecimal.make(150n, 2),
    BigDecimal.make(1n, -30),
    BigDecimal.make(-7n, 25),
    BigDecimal.make(0n, 2)
  ),
  ...each("utc utcFromString utcFromMillis utcFromDate", make.utc(0), make.utc(1.7e12 + 1)),
  ...each("zoned", make.zoned(1.7e12, "Europe/Rome"), make.zoned(5, "+03:00")),
  ...each("offset", DateTime.zoneMakeOffset(3_600_000), DateTime.zoneMakeOffset(0)),
  ...each("namedZone", make.zone("Asia/Tokyo"), make.zone("UTC")),
  ...each("zone", make.zone("Asia/Tokyo"), DateTime.zoneMakeOffset(3_600_000)),
  ...each("defect", "lost", new RangeError("far")),
  ...each("error", new RangeError("far")),
  ...each(
    "cause",
    Cause.empty,
    Cause.die({ a: 1 }),
    make.interrupt(7),
    make.both(Cause.fail(1), Cause.die(new Error("a")))
  ),
  ...each("bareOption", Option.none(), Option.some(1)),
  ...each("ownCodec ownClass", new Point(3)),
  ...each("derived", new Derived({ a: 1, b: "b" }), new Derived({ a: 2, b: "" })),
  ...each("mutual", left),
  ...each("templateKeys literalKeys rest", { a: 1, b: 2 }),
  ...each("list", make.list([1, 2]))
}

/** The leaves whose values have a hash in Effect 3. */
const hashed = "string number bigint boolean literals date url duration decimal utc zoned zone bareOption derived"
  .split(" ")

type Plan =
  | { readonly leaf: string }
  | { readonly keys: string }
  | { readonly wrapper: keyof typeof wrappers; readonly of: Plan }
  | { readonly struct: keyof typeof structs; readonly fields: ReadonlyArray<FieldPlan> }

interface FieldPlan {
  readonly name: string
  readonly field: keyof typeof fields
  readonly of: Plan
}

const pick = <A>(random: Prng, all: ReadonlyArray<A>): A => all[random.below(all.length)]!

const nameIn = <A extends object>(random: Prng, all: A) => pick(random, Object.keys(all)) as keyof A & string

const fieldPlan = (random: Prng, name: string, depth: number): FieldPlan => ({
  name,
  field: nameIn(random, fields),
  of: planOf(random, depth)
})

const planOf = (random: Prng, depth: number): Plan => {
  if (depth === 0) return random.below(12) === 0 ? { keys: pick(random, hashed) } : { leaf: nameIn(random, leaves) }
  if (random.below(5) < 3) return { wrapper: nameIn(random, wrappers), of: planOf(random, depth - 1) }
  const all = ["a", "b", "c"].slice(random.below(3)).map((name) => fieldPlan(random, name, random.below(depth)))
  return { struct: nameIn(random, structs), fields: all }
}

/** Adds or removes a field, or replaces a leaf, at any depth. */
const edited = (random: Prng, plan: Plan): Plan => {
  if ("wrapper" in plan) return { ...plan, of: edited(random, plan.of) }
  if (!("struct" in plan)) return planOf(random, 0)
  const [first, ...others] = plan.fields as [FieldPlan]
  return {
    ...plan,
    fields: pick(random, [
      () => [first, fieldPlan(random, "added", 0), ...others],
      () => [first, fieldPlan(random, "added", 1), ...others],
      () => others,
      () => [{ ...first, field: nameIn(random, fields) }, ...others],
      () => [...others, { ...first, of: edited(random, first.of) }]
    ])()
  }
}

interface Sample {
  readonly schema: Any
  readonly next: (random: Prng) => unknown
}

type Wrap = (next: () => unknown, isOther: boolean) => unknown

const boxed: Wrap = (next) => ({ of: next() })

const wrapped: Record<keyof typeof wrappers, Wrap> = {
  array: (next, isOther) => isOther ? [] : [next(), next()],
  nonEmptyArray: (next) => [next()],
  tuple: (next, isOther) => isOther ? [next()] : [next(), "a"],
  restTuple: (next) => ["a", next(), 1],
  record: (next) => ({ k: next(), j: next() }),
  nullOr: (next, isOther) => isOther ? null : next(),
  tagged: (next, isOther) => isOther ? { _tag: "B" } : { _tag: "A", of: next() },
  overlap: (next, isOther) => isOther ? { of: next() } : { of: next(), more: 1 },
  option: (next, isOther) => isOther ? Option.none() : Option.some(next()),
  either: (next, isOther) => isOther ? make.left("a") : make.right(next()),
  map: (next) => new Map([[2, next()], [1, next()]]),
  set: (next) => new Set([next()]),
  chunk: (next) => Chunk.make(next(), next()),
  hashMap: (next) => HashMap.make(["ada", next()], ["bob", next()], ["eve", next()]),
  redacted: (next) => Redacted.make(next()),
  exit: (next, isOther) => isOther ? Exit.fail("a") : Exit.succeed(next()),
  optionFromNull: (next, isOther) => isOther ? Option.none() : Option.some({ of: next() }),
  brand: boxed,
  filter: boxed,
  transform: boxed,
  tree: (next) => ({ of: next(), children: [{ of: next(), children: [] }] }),
  chain: (next) => {
    const last = { of: next(), next: Option.none(), all: Chunk.empty(), last: null }
    return { of: next(), next: Option.some(last), all: Chunk.of(last), last }
  }
}

const sampleOf = (plan: Plan): Sample => {
  if ("leaf" in plan) {
    return {
      schema: { ...leaves, ...singles }[plan.leaf],
      next: (random) => pick(random, values[plan.leaf]!)
    }
  }
  if ("keys" in plan) {
    return {
      schema: hashSet(leaves[plan.keys]),
      next: () => HashSet.fromIterable(values[plan.keys]!)
    }
  }
  if ("wrapper" in plan) {
    const { next, schema } = sampleOf(plan.of)
    return {
      schema: wrappers[plan.wrapper](schema),
      next: (random) => wrapped[plan.wrapper](() => next(random), random.below(4) === 0)
    }
  }
  const parts = plan.fields.map((field) => ({ ...field, ...sampleOf(field.of) }))
  const schema = structs[plan.struct](
    Object.fromEntries(parts.map(({ field, name, next, schema }) => [name, fields[field](schema, next(seeded(1)))]))
  )
  return {
    schema,
    next: (random) => {
      const all = Object.fromEntries(parts.flatMap(({ field, name, next }) => {
        const isAbsent = random.below(3) === 0
        if (field === "asOption") return [[name, isAbsent ? Option.none() : Option.some(next(random))]]
        return isAbsent && (field === "optional" || field === "exact") ? [] : [[name, next(random)]]
      }))
      return plan.struct === "struct" ? all : plan.struct === "renamed" ? { ...all, z: 1 } : make.instance(schema, all)
    }
  }
}

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString("hex")

const attempt = (run: () => string): string => {
  try {
    return run()
  } catch (error) {
    if (error instanceof Codec.CodecError) return "refused"
    throw error
  }
}

/** The bytes of a value, and those of the value that they are decoded to if they differ. */
const written = (codec: Codec.Codec<unknown>, value: unknown): string =>
  attempt(() => {
    const bytes = Codec.encodeSync(codec, value)
    const again = attempt(() => hex(Codec.encodeSync(codec, Codec.decodeSync(codec, bytes))))
    return again === hex(bytes) ? again : `${hex(bytes)} ${again}`
  })

export const leafNames = Object.keys({ ...leaves, ...singles })

/** What Synod stores for a leaf by itself, and within a `Chunk`, where it has the encoding of its Schema. */
export const storedLeaf = (leaf: string) => {
  const { schema } = sampleOf({ leaf })
  const chunk = wrappers.chunk(schema)
  return {
    description: SchemaChange.describe(schema),
    bytes: values[leaf]!.map((value) => written(Codec.fromSchema(schema), value)),
    json: JSON.stringify(
      values[leaf]!.map((value) => encodedBy(schema)(value)),
      (_, part) => typeof part === "bigint" ? `${part}n` : part
    ),
    inChunk: [
      SchemaChange.describe(chunk).fingerprint,
      SchemaChange.describe(chunk).detail?.fingerprint ?? "",
      written(Codec.fromSchema(chunk), Chunk.fromIterable(values[leaf]!))
    ]
  }
}

/** A brand removes the identifier of a leaf, so that its other names appear. */
export const brandedLeaf = (leaf: string) =>
  SchemaChange.describe(sampleOf({ leaf }).schema.pipe(Schema.brand("Brand")))

/** What Synod stores for a generated Schema, and what it says and reads after an edit. */
export const storedSample = (seed: number) => {
  const random = seeded(seed)
  const plan = planOf(random, 1 + seed % 3)
  const edit = edited(random, plan)
  const [before, after] = [sampleOf(plan), sampleOf(edit)]
  const all = [before.next(random), before.next(random)]
  const [old, next] = [Codec.fromSchema(before.schema), Codec.fromSchema(after.schema)]
  const description = SchemaChange.describe(old)
  const decode = Result.getOrUndefined(SchemaChange.decoder(JSON.stringify(description), next))
  return {
    plans: [plan, edit],
    description,
    bytes: all.map((value) => written(old, value)),
    edited: SchemaChange.describe(next),
    verdict: SchemaChange.check(JSON.stringify(description), next),
    read: decode &&
      all.map((value) => attempt(() => written(next, decode(new Codec.Reader(Codec.encodeSync(old, value))))))
  }
}

/** The bytes of sets with many elements, whose hashes share their lowest bits. */
export const storedSet = () => {
  const numbers = Array.from({ length: 300 }, (_, i) => (i - 100) * 1_000_003)
  return [
    [leaves.number, numbers.map((n) => n * 4_099)],
    [leaves.string, numbers.map(String)],
    [leaves.utc, numbers.map((n) => make.utc(1.7e12 + n))],
    [leaves.derived, numbers.map((a) => new Derived({ a, b: "b" }))]
  ].map(([schema, all]) => written(Codec.fromSchema(hashSet(schema)), HashSet.fromIterable(all)))
}
