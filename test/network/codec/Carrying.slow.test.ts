import { Chunk, Effect, HashMap, Option, Result, Schema } from "effect"
import { Choice, Codec, SchemaChange } from "synod"
import { sideOf } from "synod/network/codec/description/composition"
import { describeSide, readSide } from "synod/network/codec/description/description"
import { findingsOf } from "synod/network/codec/translation/relation"
import { relateSides } from "synod/network/codec/translation/sides"
import { Carrier } from "synod/network/codec/values/carrying"
import { jsonOf } from "synod/network/codec/values/json"
import { mark } from "synod/network/codec/values/origins"
import { expect, test } from "vitest"
import { scaled } from "../../scale.js"
import { chunkOf, hashMapOf, optionOf } from "./containers.js"

/** Draws two Schemas, of which the full one has further fields, and a function that draws a value of the full one. */
const generator = (choice) => {
  const below = (n) => choice.below(n, "schema")
  let secrets = 0
  const several = (f) => Array.from({ length: below(4) }, (_, i) => f(i))
  const around = (inner, schemaOf, valueOf) => ({
    full: schemaOf(inner.full),
    short: schemaOf(inner.short),
    value: () => valueOf(inner.value)
  })
  const struct = (depth, tag?) => {
    const [inner, name, hasDefault] = [any(depth), `s${below(3)}`, below(2) === 0]
    const known = (side) => ({
      ...tag && { _tag: Schema.Literal(tag) },
      inner: inner[side],
      // nine optional fields need a second byte for their mask
      ...Object.fromEntries(
        Array.from({ length: hasDefault ? 1 : 8 }, (_, i) => [`o${i}`, Schema.optional(Schema.Int)])
      )
    })
    const secret = hasDefault
      ? Schema.String.pipe(
        Schema.withDecodingDefaultType(Effect.succeed("")),
        Schema.withConstructorDefault(Effect.succeed(""))
      )
      : Schema.optional(Schema.String)
    return {
      full: Schema.Struct({ [name]: secret, ...known("full") }),
      short: Schema.Struct(known("short")),
      value: () => ({
        ...tag && { _tag: tag },
        inner: inner.value(),
        ...below(2) === 0 && { o0: below(2) },
        ...(hasDefault || below(4) > 0) && { [name]: `secret${secrets++}!` }
      })
    }
  }
  const kinds = [
    (d) => struct(d),
    (d) => struct(d),
    (d) => around(any(d), Schema.Array, several),
    (d) => around(any(d), chunkOf, (v) => Chunk.fromIterable(several(v))),
    (d) => around(struct(d), Schema.NullOr, (v) => below(3) === 0 ? null : v()),
    (d) => around(any(d), optionOf, (v) => below(3) === 0 ? Option.none() : Option.some(v())),
    (d) => around(any(d), (of) => Schema.Tuple([of, Schema.Int, of]), (v) => [v(), below(2), v()]),
    (d) =>
      around(
        any(d),
        (value) => Schema.Record(Schema.String, value),
        (v) => Object.fromEntries(several(() => [`k${below(3)}`, v()]))
      ),
    (d) =>
      around(
        any(d),
        (value) => Schema.ReadonlyMap(Schema.Int, value).annotate({ identifier: "ReadonlyMapFromSelf" }),
        (v) => new Map(several(() => [below(3), v()]))
      ),
    (d) =>
      around(
        any(d),
        (value) => hashMapOf(Schema.Int, value),
        (v) => HashMap.fromIterable(several(() => [below(3), v()]))
      ),
    (d) => {
      const members = [struct(d, "A"), struct(d, "B")]
      const union = (side) => Schema.Union([members[0][side], members[1][side]])
      return { full: union("full"), short: union("short"), value: () => members[below(2)].value() }
    }
  ]
  const any = (depth) =>
    depth === 0 ? { full: Schema.Int, short: Schema.Int, value: () => below(2) } : kinds[below(kinds.length)](depth - 1)
  return struct(3)
}

/** Changes each struct with a spread, and reverses each list. */
const counted = (value) => {
  if (typeof value !== "object" || value === null) return value
  if (Option.isOption(value)) return Option.map(value, counted)
  if (Chunk.isChunk(value)) return Chunk.fromIterable(Array.from(value, counted).toReversed())
  if (HashMap.isHashMap(value)) return HashMap.fromIterable(Array.from(value, ([key, one]) => [key, counted(one)]))
  if (value instanceof Map) return new Map(Array.from(value, ([key, one]) => [key, counted(one)]))
  if (Array.isArray(value)) return value.map(counted).toReversed()
  if ("inner" in value) return { ...value, inner: counted(value.inner), o0: 7 }
  return Object.fromEntries(Object.entries(value).map(([key, one]) => [key, counted(one)]))
}

const secretsIn = (json) => json.match(/secret\d+!/g) ?? []

test("a change keeps each unknown value or reports its loss, and no change keeps all in their places", () => {
  for (let seed = 1; seed <= scaled(15, 60); seed++) {
    const { full, short, value } = generator(Choice.random(seed))
    const [wide, own] = [Codec.fromSchema(full), Codec.fromSchema(short)]
    const description = SchemaChange.describe(wide)
    const written = Result.getOrThrow(readSide(description))
    const carrier = new Carrier(written, sideOf(own), findingsOf(relateSides(written, sideOf(own))))
    const read = (from, codec, bytes) => Result.getOrThrow(SchemaChange.decoder(from, codec))(new Codec.Reader(bytes))
    const shortened = (bytes) => Codec.encodeSync(own, read(description, own, bytes))
    const [stored, other] = [Codec.encodeSync(wide, value()), Codec.encodeSync(wide, value())]
    const before = secretsIn(jsonOf(written.node, stored))
    for (const next of [shortened(stored), shortened(other)]) {
      const cargo = carrier.carry(carrier.load(stored, shortened(stored)), Codec.decodeSync(own, next), next)
      const [bytes, lost] = [carrier.bytesOf(cargo) ?? next, carrier.lossesOf(cargo)]
      const format = bytes === next ? SchemaChange.describe(own) : describeSide(carrier.side)
      const restored = Codec.encodeSync(wide, read(format, wide, bytes))
      const after = secretsIn(jsonOf(written.node, restored))
      const replay = `seed ${seed}`
      expect(Codec.encodeSync(own, read(format, own, bytes)), replay).toEqual(next)
      expect(new Set(after).size, replay).toBe(after.length)
      if (after.length < before.length) expect(lost, replay).not.toEqual([])
      if (Buffer.compare(next, shortened(stored)) === 0 && lost.length === 0) expect(restored, replay).toEqual(stored)
    }
    const cargo = carrier.load(stored, shortened(stored))
    const marked = Codec.decodeSync(own, shortened(stored))
    mark(cargo.tree, marked)
    expect(carrier.bytesOf(carrier.carry(cargo, marked, shortened(stored))), `seed ${seed}`).toEqual(
      carrier.bytesOf(cargo)
    )
    const changed = carrier.carry(cargo, counted(marked), Codec.encodeSync(own, counted(marked)))
    if (before.length === 0) continue
    const result = Codec.encodeSync(wide, read(describeSide(carrier.side), wide, carrier.bytesOf(changed)))
    expect(jsonOf(written.node, result), `seed ${seed}`).toEqual(
      jsonOf(written.node, Codec.encodeSync(wide, counted(Codec.decodeSync(wide, stored))))
    )
  }
})

test.each([Result.succeed, Result.fail])("an unknown value in a Result follows its object to another place", (wrap) => {
  const codecOf = (fields) =>
    Codec.fromSchema(Schema.Array(Schema.Result(Schema.Struct(fields), Schema.Struct(fields))))
  const [wide, own] = [codecOf({ n: Schema.Int, secret: Schema.optional(Schema.String) }), codecOf({ n: Schema.Int })]
  const written = Result.getOrThrow(readSide(SchemaChange.describe(wide)))
  const carrier = new Carrier(written, sideOf(own), findingsOf(relateSides(written, sideOf(own))))
  const all = [wrap({ n: 1, secret: "a" }), wrap({ n: 1, secret: "b" })]
  const cargo = carrier.load(Codec.encodeSync(wide, all), Codec.encodeSync(own, all))
  const marked = Codec.decodeSync(own, Codec.encodeSync(own, all))
  mark(cargo.tree, marked)

  const next = [wrap({ ...Result.merge(marked[1]), n: 2 }), marked[0]]
  const bytes = carrier.bytesOf(carrier.carry(cargo, next, Codec.encodeSync(own, next)))
  const decode = Result.getOrThrow(SchemaChange.decoder(describeSide(carrier.side), wide))
  expect(decode(new Codec.Reader(bytes))).toEqual([wrap({ n: 2, secret: "b" }), wrap({ n: 1, secret: "a" })])
})
