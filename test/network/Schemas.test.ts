/** Schemas and messages. `../released/StoredFormats.slow.test.ts` has the Schemas whose formats are recorded. */
import { describe, expect, it } from "@effect/vitest"
import { Chunk, Duration, Effect, HashMap, Option, Redacted, Result, Schema, SchemaGetter } from "effect"
import { Actor, ActorRef, ActorSystem, Codec, SchemaChange } from "synod"
import { conform } from "../../src/network/codec/conformance/conformance.js"
import { nothing, Walk } from "../../src/network/codec/conformance/Walk.js"
import { leaves } from "../released/formats/vocabulary.js"

const bytesOf = <A, I>(schema: Schema.Codec<A, I>, value: A) => Codec.encodeSync(Codec.fromSchema(schema), value)

const copyOf = <A, I>(schema: Schema.Codec<A, I>, value: A) =>
  Codec.decodeSync(Codec.fromSchema(schema), bytesOf(schema, value))

describe("Schemas", () => {
  const Money = Schema.Struct({ at: Schema.Date, cents: Schema.BigInt, note: Schema.Option(Schema.String) })

  it.each([
    ["a record with numbers as keys", Schema.Record(Schema.Int, Schema.String), { 1: "a", 20: "b" }],
    ["JSON", Schema.Json, { a: [1, null] }],
    ["a regular expression", Schema.RegExp, /a+/i],
    ["a tagged union", Schema.TaggedUnion({ A: { n: Schema.Int }, B: {} }), { _tag: "A", n: 1 }],
    ["unique items", Schema.UniqueArray(Schema.Int), [1, 2]],
    ["a parsed template", Schema.TemplateLiteralParser(["a", Schema.Int]), ["a", 1]],
    ["one item or many", Schema.ArrayEnsure(Schema.Int), [1]],
    ["a JSON codec", Schema.toCodecJson(Money), { at: new Date(1), cents: 2n, note: Option.some("a") }],
    ["JSON text", Schema.fromJsonString(Schema.toCodecJson(Money)), {
      at: new Date(1),
      cents: 2n,
      note: Option.none()
    }],
    [
      "JSON text with a reviver",
      Schema.fromJsonString(Schema.Date, { reviver: (_, text) => new Date(text) }),
      new Date(1)
    ],
    ["JSON text of JSON", Schema.fromJsonString(Schema.Json), { a: [1, null] }],
    ["a flipped Schema", Schema.flip(Schema.FiniteFromString), "12"],
    ["an Option of an optional key", Schema.Struct({ a: Schema.OptionFromOptionalKey(Schema.Int) }), {
      a: Option.none()
    }],
    ["an omitted tag", Schema.Struct({ _tag: Schema.tagDefaultOmit("A") }), { _tag: "A" }],
    ["a Duration as text", Schema.DurationFromString, Duration.seconds(-2)]
  ])("keep %s, also within a collection", (_, schema, value) => {
    expect(copyOf(schema, value)).toEqual(value)
    expect([...copyOf(Schema.Chunk(schema), Chunk.of(value))]).toEqual([value])
  })

  it("keep the label of a Redacted", () => {
    const copy = copyOf(Schema.Redacted(Schema.String, { label: "key" }), Redacted.make("a", { label: "key" }))
    expect([copy.label, Redacted.value(copy)]).toEqual(["key", "a"])
  })

  it("do not write a Redacted that forbids it", () => {
    const schema = Schema.Redacted(Schema.String, { disallowJsonEncode: true })
    expect(() => bytesOf(schema, Redacted.make("a"))).toThrow(Codec.CodecError)
  })

  it.each([Schema.Duration, Schema.DurationFromMillis, Schema.DurationFromNanos])(
    "refuse a negative Duration, because its stored forms have no sign",
    (schema) => {
      const reason = "a negative Duration has no encoding; store its milliseconds as a number"
      const map = Schema.HashMap(Schema.String, Schema.NullOr(schema))
      expect(() => bytesOf(schema, Duration.millis(-1))).toThrow(reason)
      expect(() => bytesOf(map, HashMap.make(["a", Duration.millis(-1)]))).toThrow(reason)
    }
  )

  it("refuse to merge equal keys", () => {
    const Key = Schema.Struct({ id: Schema.Int })
    const [set, map] = [Codec.fromSchema(Schema.HashSet(Key)), Codec.fromSchema(Schema.HashMap(Key, Schema.Int))]
    const entries = (id: number) =>
      bytesOf(Schema.Array(Schema.Tuple([Key, Schema.Int])), [[{ id: 1 }, 5], [{ id }, 6]])
    expect(HashMap.size(Codec.decodeSync(map, entries(2)))).toBe(2)
    expect(() => Codec.decodeSync(map, entries(1))).toThrow("two keys of a HashMap or HashSet are equal")
    expect(() => Codec.decodeSync(set, bytesOf(Schema.Array(Key), [{ id: 1 }, { id: 1 }])))
      .toThrow("two keys of a HashMap or HashSet are equal")
  })

  it("write no equal keys when the Schema drops the field in which they differ", () => {
    const map = HashMap.make([{ id: 1, other: 1 }, 5], [{ id: 1, other: 2 }, 5])
    expect([...copyOf(Schema.HashMap(Schema.Struct({ id: Schema.Int }), Schema.Int), map)]).toEqual([[{ id: 1 }, 5]])
  })

  it("refuse an instance of a class that has no JSON form", () => {
    expect(() => bytesOf(Schema.instanceOf(WeakSet), new WeakSet())).toThrow("an instance of WeakSet has no encoding")
  })

  it("read what DateFromSelf has written, except an invalid date", () => {
    const written = JSON.stringify(SchemaChange.describe(leaves.bareDate))
    expect(SchemaChange.check(written, Schema.Date)).toMatchObject({ _tag: "Safe", isSameLayout: true })
    const decode = Result.getOrThrow(SchemaChange.decoder(written, Schema.Date))
    expect(decode(new Codec.Reader(bytesOf(leaves.bareDate, new Date(5))))).toEqual(new Date(5))
    expect(() => decode(new Codec.Reader(bytesOf(leaves.bareDate, new Date(NaN))))).toThrow("not a Date")
  })

  it("fill a default that was written with `decodeTo`", () => {
    const added = Schema.optional(Schema.NullOr(Schema.FiniteFromString)).pipe(Schema.decodeTo(Schema.Finite, {
      decode: SchemaGetter.transformOptional((given) => Option.some(Option.getOrNull(given) ?? 7)),
      encode: SchemaGetter.passthrough()
    }))
    const before = Schema.Struct({ id: Schema.Int })
    const decode = Result.getOrThrow(
      SchemaChange.decoder(SchemaChange.describe(before), Schema.Struct({ ...before.fields, added }))
    )
    expect(decode(new Codec.Reader(bytesOf(before, { id: 1 })))).toEqual({ id: 1, added: 7 })
  })

  it("stay compatible where `suspend` hides a brand", () => {
    const Order = Schema.Struct({ id: Schema.String.pipe(Schema.brand("Id")) })
    const hidden = Schema.suspend(() => Order)
    expect(SchemaChange.check(Order, hidden)).toMatchObject({ _tag: "Safe", isSameLayout: true })
    expect(SchemaChange.check(hidden, Order)).toMatchObject({ _tag: "Safe", isSameLayout: true })
  })

  it("check only the changed entries of a HashMap, also keys with equal hashes", () => {
    const seen: Array<number> = []
    const codec = Codec.fromSchema(
      Schema.HashMap(Schema.String, Schema.Number.check(Schema.makeFilter((n) => seen.push(n) > 0)))
    )
    const before = HashMap.fromIterable(Array.from({ length: 500 }, (_, i) => [String(i), i] as const))
    const after = before.pipe(HashMap.set("7", -1), HashMap.set("Xq", -2), HashMap.set("yp", -3))
    conform(codec, after, before, new Walk("state", () => {}))
    expect(seen.filter((n) => n < 0).sort()).toEqual([-1, -2, -3])
    expect(seen.length).toBeLessThan(10)
    expect(() => conform(codec, HashMap.set(before, "7", "text"), nothing, new Walk("state"))).toThrow("a number")
  })
})

describe("messages", () => {
  it.effect("carry refs, and may be tagged classes", () =>
    Effect.gen(function*() {
      class Add extends Schema.TaggedClass<Add>()("Add", { n: Schema.Int }) {}
      class Get extends Actor.Request("Get", { success: Schema.Int }) {}
      const Counter = Actor.make("Counter", { messages: [Add, Get], initial: () => 0 }).on({
        Add: (sum, { n }) => sum + n,
        Get: (sum) => Actor.reply(sum, sum)
      })
      const ref = yield* ActorSystem.spawn(Counter)
      const schema = ActorRef.schema(Counter)
      const decoded = yield* Schema.decodeEffect(schema)(yield* Schema.encodeEffect(schema)(ref))
      yield* ActorRef.tell(decoded, new Add({ n: 2 }))
      expect(yield* ActorRef.ask(ref, new Get())).toBe(2)
      expect((yield* Effect.flip(Schema.decodeEffect(schema)("?"))).message).toContain("not the address of an actor")
      expect(SchemaChange.describe(schema).type).toEqual(["codec", "ActorRef"])
    }).pipe(Effect.provide(ActorSystem.layerLocal())))
})
