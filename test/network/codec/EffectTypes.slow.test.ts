/** Codecs for the data types of Effect. */
import { assert, describe, it } from "@effect/vitest"
import {
  BigDecimal,
  Cause,
  Chunk,
  DateTime,
  Duration,
  Effect,
  Equal,
  Exit,
  HashMap,
  HashSet,
  Option,
  Redacted,
  Result,
  Schema as S
} from "effect"
import * as Codec from "../../../src/network/Codec.js"
import * as SchemaChange from "../../../src/network/SchemaChange.js"
import { listOf } from "./containers.js"

const utc = DateTime.makeUnsafe("2024-01-01T00:00:00Z")
const zoned = DateTime.makeZonedUnsafe(0, { timeZone: "Europe/London" })
const second = Duration.seconds(1)
const price = BigDecimal.fromStringUnsafe("1.23")

/** A Schema and some values. Each is tested alone, in a struct with a default, in a class, and in containers. */
const types: Record<string, readonly [S.Codec<unknown, unknown>, ...ReadonlyArray<unknown>]> = {
  Duration: [S.Duration, second, Duration.infinity, Duration.nanos(5n)],
  DurationFromMillis: [S.DurationFromMillis, second],
  DurationFromSelf: [
    S.Duration.annotate({ identifier: "DurationFromSelf" }).check(S.makeFilter((one) => Duration.toSeconds(one) < 5)),
    second
  ],
  DateTimeUtc: [S.DateTimeUtc, utc],
  DateTimeUtcFromDate: [S.DateTimeUtcFromDate, utc],
  DateTimeUtcFromMillis: [S.DateTimeUtcFromMillis, utc],
  DateTimeZoned: [S.DateTimeZoned, zoned],
  TimeZone: [S.TimeZone, DateTime.zoneMakeOffset(3_600_000), DateTime.zoneMakeNamedUnsafe("Europe/London")],
  BigDecimal: [S.BigDecimal, price, BigDecimal.fromStringUnsafe("-1e40")],
  URL: [S.URL, new URL("http://localhost/")],
  Redacted: [S.Redacted(S.Duration), Redacted.make(second)],
  Chunk: [S.Chunk(S.Duration), Chunk.make(second), Chunk.empty()],
  List: [listOf(S.NumberFromString), [1, 2]],
  HashSet: [S.HashSet(S.Duration), HashSet.make(second)],
  HashMap: [S.HashMap(S.String, S.DateTimeUtc), HashMap.make(["a", utc])],
  Map: [S.ReadonlyMap(S.String, S.Duration), new Map([["a", second]])],
  Set: [S.ReadonlySet(S.BigDecimal), new Set([price])],
  Struct: [S.Struct({ at: S.DateTimeUtc }), { at: utc }],
  Option: [S.Option(S.Duration), Option.some(second), Option.none()],
  OptionFromNullOr: [S.OptionFromNullOr(S.Duration), Option.some(second), Option.none()],
  Result: [S.Result(S.Duration, S.BigDecimal), Result.fail(price), Result.succeed(second)],
  Exit: [
    S.Exit(S.Duration, S.String, S.Defect()),
    Exit.succeed(second),
    Exit.fail("no"),
    Exit.die("bug"),
    Exit.interrupt(undefined)
  ],
  Cause: [
    S.Cause(S.String, S.Defect()),
    Cause.empty,
    Cause.combine(Cause.fail("a"), Cause.combine(Cause.die("b"), Cause.interrupt(1)))
  ],
  Symbol: [S.Symbol, Symbol.for("a")],
  "entries named by symbols": [S.Record(S.Symbol, S.Duration), { [Symbol.for("a")]: second }],
  "entries named by a brand": [S.Record(S.String.pipe(S.brand("Id")), S.Duration), { a: second }]
}

const assertSame = (actual: unknown, expected: unknown): void => {
  if (!Equal.equals(actual, expected)) assert.deepStrictEqual(actual, expected)
}

const again = <A, I>(schema: S.Codec<A, I>, value: A): A => {
  const codec = Codec.fromSchema(schema)
  return Codec.decodeSync(codec, Codec.encodeSync(codec, value))
}

const partOf = <A extends { readonly part: unknown }, I>(schema: S.Codec<A, I>, value: A): unknown =>
  again(schema, value).part

const note = {
  note: S.String.pipe(S.withDecodingDefaultType(Effect.succeed("")), S.withConstructorDefault(Effect.succeed("")))
}

describe("Codec.fromSchema: the data types of Effect", () => {
  for (const [name, [type, ...values]] of Object.entries(types)) {
    it(`${name}, alone and inside other types`, () => {
      class Holder extends S.Class<Holder>("Holder")({ part: type }) {}
      class Outer extends S.Class<Outer>("Outer")({ inner: Holder, all: S.Array(Holder), ...note }) {}
      for (const part of values) {
        assertSame(again(type, part), part)
        assertSame(partOf(S.Struct({ part: type, ...note }), { part, note: "" }), part)
        assertSame(
          partOf(
            S.Struct({
              part: type.pipe(
                S.withDecodingDefaultType(Effect.sync(() => part)),
                S.withConstructorDefault(Effect.sync(() => part))
              )
            }),
            { part }
          ),
          part
        )
        const option = Option.some(part)
        const nullable = S.Struct({ part: S.OptionFromOptionalNullOr(type) })
        assertSame(partOf(nullable, { part: option }), option)
        const holder = new Holder({ part })
        const outer = new Outer({ inner: holder, all: [holder], note: "" })
        const read = again(Outer, outer)
        assert.instanceOf(read, Outer)
        assertSame(read.all[0]!.part, part)
        assertSame(read.inner.part, part)
        assertSame(Option.map(again(S.Option(Holder), Option.some(holder)), (one) => one.part), Option.some(part))
      }
    })

    it(`${name} keeps its layout if a default is added, or a struct becomes a class`, () => {
      class Holder extends S.Class<Holder>("Holder")({ part: type }) {}
      const before = S.Struct({ part: type })
      const filled = SchemaChange.check(before, S.Struct({ part: type, ...note }))
      assert.deepStrictEqual(filled._tag === "Safe" && filled.filled.map(({ path }) => path), ["note"])
      assert.strictEqual(SchemaChange.check(before, Holder)._tag, "Safe")
    })
  }

  it("tagged errors with their cause", () => {
    class Failed extends S.TaggedError<Failed>()("Failed", { why: S.String, cause: S.optional(S.Defect()) }) {}
    const cause = new TypeError("not a number")
    const read = again(Failed, new Failed({ why: "x", cause }))
    assert.instanceOf(read, Failed)
    assert.instanceOf(read.cause, Error)
    assert.deepStrictEqual([read.cause.name, read.cause.message], ["TypeError", "not a number"])
  })

  it("structs that contain themselves and have defaults, through any container", () => {
    interface Node {
      readonly value: number
      readonly next: Option.Option<Node>
      readonly all: ReadonlyArray<Node>
      readonly both: Result.Result<Node, Leaf>
      readonly count: number
    }
    interface Leaf {
      readonly parent: Node | null
      readonly since: Duration.Duration
    }
    const Node: S.Codec<Node, unknown> = S.Struct({
      value: S.Int,
      next: S.Option(S.suspend((): S.Codec<Node, unknown> => Node)),
      all: S.Array(S.suspend((): S.Codec<Node, unknown> => Node)),
      both: S.Result(
        S.suspend((): S.Codec<Node, unknown> => Node),
        S.suspend((): S.Codec<Leaf, unknown> => Leaf)
      ),
      count: S.Int.pipe(S.withDecodingDefaultType(Effect.succeed(1)), S.withConstructorDefault(Effect.succeed(1)))
    })
    const Leaf: S.Codec<Leaf, unknown> = S.Struct({
      parent: S.NullOr(S.suspend((): S.Codec<Node, unknown> => Node)),
      since: S.Duration.pipe(
        S.withDecodingDefaultType(Effect.sync(() => second)),
        S.withConstructorDefault(Effect.sync(() => second))
      )
    })
    const end: Node = {
      value: 1,
      next: Option.none(),
      all: [],
      both: Result.fail({ parent: null, since: second }),
      count: 1
    }
    const node: Node = { value: 2, next: Option.some(end), all: [end, end], both: Result.succeed(end), count: 3 }
    assertSame(again(Node, node), node)
    assert.strictEqual(SchemaChange.check(SchemaChange.describe(Node), Node)._tag, "Safe")
  })

  it("a type without an encoding is refused when the codec is built, and the error names the part", () => {
    const named = S.Struct({ [Symbol.for("id")]: S.Int })
    assert.throws(() => Codec.fromSchema(named), "the field Symbol(id) has no encoding")
    const nested = S.Struct({ list: S.Tuple([S.Struct({ pattern: S.instanceOf(RegExp) })]) })
    // `instanceOf` does not tell its class, so only a value shows that it has no encoding
    assert.throws(() => again(nested, { list: [{ pattern: /a/ }] }), "RegExp has no encoding")
    assert.deepStrictEqual(again(S.Struct({ pattern: S.optional(S.instanceOf(RegExp)) }), {}), {})
  })
})

describe("SchemaChange: the codec of a part", () => {
  it("is part of the description, even if two codecs write similar bytes", () => {
    const before = S.Chunk(S.StringFromBase64)
    assert.strictEqual(SchemaChange.check(before, S.Chunk(S.StringFromBase64))._tag, "Safe")
    assert.strictEqual(SchemaChange.check(before, S.Chunk(S.String))._tag, "Unsafe")
  })
})
