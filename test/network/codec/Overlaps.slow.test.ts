/** A value of a union keeps its fields, in whatever order the members are and wherever the union is. */
import { describe, expect, it } from "@effect/vitest"
import * as Chunk from "effect/Chunk"
import * as HashMap from "effect/HashMap"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as Prng from "synod/core/Prng"
import * as Codec from "synod/network/Codec"
import * as SchemaChange from "synod/network/SchemaChange"
import { conform } from "../../../src/network/codec/conformance/conformance.js"
import { nothing, Walk } from "../../../src/network/codec/conformance/Walk.js"
import { scaled } from "../../scale.js"

const { Int, optional } = Schema

type Any = Schema.Codec<unknown, unknown>

const reloaded = <A>(codec: Codec.Codec<A>, value: A): A =>
  codec.decode(new Codec.Reader(Codec.encodeSync(codec, value)).stored())

const places: ReadonlyArray<readonly [(of: Any) => Any, (value: unknown) => unknown]> = [
  [(of) => of, (value) => value],
  [(of) => Schema.Array(of), (value) => [value]],
  [(of) => Schema.Option(of), Option.some],
  [(of) => Schema.Chunk(of), Chunk.of],
  [(of) => Schema.HashMap(Int, of), (value) => HashMap.make([1, value])],
  [
    (of) => Schema.Union([Schema.Struct({ in: Schema.Struct({ a: optional(Int) }) }), Schema.Struct({ in: of })]),
    (value) => ({ in: value })
  ]
]

const memberOf = (random: ReturnType<typeof Prng.make>) => {
  const names = ["a", "b", "c", "d"].filter((_, i) => random.below(2) === 0 || i === random.below(4))
  const fields = ["e", ...names].map((name, i) => [name, i === 0 || random.below(2) === 0 ? optional(Int) : Int])
  return {
    schema: Schema.make<unknown>(Schema.Struct(Object.fromEntries(fields)).ast),
    value: Object.fromEntries(names.map((name) => [name, 1]))
  }
}

const plain = (value: unknown): unknown => JSON.parse(JSON.stringify(value))

describe("members that accept the same value", () => {
  it("law: a value keeps its fields when members are added or reordered, at each restart", () => {
    for (let seed = 0; seed < scaled(60, 180); seed++) {
      const random = Prng.make(seed)
      const [around, wrap] = places[seed % places.length]!
      const [x, y, z] = [memberOf(random), memberOf(random), memberOf(random)]
      const before = Codec.fromSchema(around(Schema.Union([x.schema, y.schema])))
      const after = Codec.fromSchema(around(Schema.Union([z.schema, y.schema, x.schema])))
      const decode = Result.getOrThrow(SchemaChange.decoder(SchemaChange.describe(before), after))
      for (const value of [x.value, y.value].map(wrap)) {
        const read = decode(new Codec.Reader(Codec.encodeSync(before, value)))
        const all = [read, reloaded(after, read), conform(after, read, nothing, new Walk("state"))]
        expect(plain(all), `seed ${seed}`).toEqual(plain([value, value, value]))
      }
    }
  })

  it("a field that no member has does not cost the others", () => {
    const codec = Codec.fromSchema(
      Schema.Union([Schema.Struct({ email: optional(Int) }), Schema.Struct({ phone: Int })])
    )
    expect(reloaded(codec, { phone: 555, password: 1 } as never)).toEqual({ phone: 555 })
  })

  it("a state keeps a field although it breaks a filter, and a valid command stays valid", () => {
    const codec = Codec.fromSchema(
      Schema.Union([
        Schema.Struct({ a: Schema.Number.check(Schema.isLessThan(0)) }),
        Schema.Struct({ a: Schema.Number.check(Schema.isGreaterThan(0, { identifier: "Positive" })), b: Int })
      ])
    )
    for (const value of [{ a: 0, b: 1 }, { a: -1, b: 1 }]) {
      expect(reloaded(codec, conform(codec, value, nothing, new Walk("state")))).toEqual(value)
    }
    expect(conform(codec, { a: -1, b: 1 }, nothing, new Walk("command"))).toEqual({ a: -1 })
  })

  it("law: a state keeps such a field wherever the union is", () => {
    const Item = Schema.Union([
      Schema.Struct({ a: Int }),
      Schema.Struct({ a: Int, b: Schema.Number.check(Schema.isGreaterThan(0, { identifier: "Positive" })) })
    ])
    for (const [around, wrap] of places) {
      const codec = Codec.fromSchema(around(Item))
      const value = wrap({ a: 1, b: -1 })
      const conformed = conform(codec, value, nothing, new Walk("state"))
      expect(plain([conformed, reloaded(codec, conformed)])).toEqual(plain([value, value]))
    }
  })

  it("a subclass and a date do not become the struct before them", () => {
    class Base extends Schema.Class<Base>("Base")({ a: Int }) {}
    class Derived extends Base.extend<Derived>("Derived")({ b: Int }) {}
    const codec = Codec.fromSchema(
      Schema.Union([
        Schema.Struct({ a: optional(Int) }),
        Base,
        Derived,
        Schema.Date.annotate({ identifier: "DateFromSelf" })
      ])
    )
    const all = [{ a: 1 }, new Base({ a: 1 }), new Derived({ a: 1, b: 2 }), new Date(5)]
    expect(all.map((value) => reloaded(codec, value))).toStrictEqual(all)
  })

  it("a recursive union keeps its fields at every depth", () => {
    const next = Schema.NullOr(Schema.suspend((): Any => List))
    const List: Any = Schema.Union([Schema.Struct({ next }), Schema.Struct({ next, n: Int })])
    const value = Array.from({ length: 30 }).reduce((next, _, n) => ({ next, n }), null)
    expect(reloaded(Codec.fromSchema(List), value)).toEqual(value)
    expect(plain(reloaded(Codec.fromSchema(Schema.Chunk(List)), Chunk.of(value)))).toEqual(plain(Chunk.of(value)))
  })
})
