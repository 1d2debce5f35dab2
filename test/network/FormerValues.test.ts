/** Values that Effect 3 could store, and that no collection or date of Effect 4 can hold. None of them is lost. */
import { describe, expect, it } from "@effect/vitest"
import { HashMap, Result, Schema } from "effect"
import { readFileSync } from "node:fs"
import { Codec, SchemaChange } from "synod"
import { storedAs } from "./codec/containers.js"

const recorded = JSON.parse(readFileSync(new URL("../released/formats/recorded.json", import.meta.url), "utf8"))

const Point = Schema.Struct({ x: Schema.Int, y: Schema.Int })

describe.each([
  ["hashMap", Schema.HashMap(Point, Schema.String), storedAs("effect/HashMap", Schema.Tuple([Point, Schema.String]))],
  ["hashSet", Schema.HashSet(Point), storedAs("effect/HashSet", Point)]
])("a stored %s with equal keys", (name, collection, asArray) => {
  const { bytes, description, entries } = recorded["equal keys"][name]
  const read = (schema) => Codec.decodeSync(Codec.fromSchema(schema), Buffer.from(bytes, "hex"))
  const sorted = (all) => all.map((one) => JSON.stringify(one)).toSorted()

  it("is refused with its place", () => {
    expect(SchemaChange.describe(collection)).toEqual(description)
    class Shelf extends Schema.Class<Shelf>("Shelf")({ places: collection }) {}
    for (const shelf of [Schema.Struct(Shelf.fields), Shelf]) {
      expect(() => read(Schema.Struct({ shelf }))).toThrow("shelf.places: two keys of a HashMap or HashSet are equal")
    }
  })

  it("is read whole as an array, which has the same description", () => {
    expect(SchemaChange.describe(asArray)).toEqual(description)
    expect(sorted(read(asArray))).toEqual(sorted(entries))
  })

  it("is read whole in a class, and in another collection", () => {
    class Shelf extends Schema.Class<Shelf>("Shelf")({ places: asArray }) {}
    expect(sorted(read(Shelf).places)).toEqual(sorted(entries))
    const within = (part) => Schema.HashMap(Schema.String, part)
    expect(SchemaChange.check(within(collection), within(asArray))).toMatchObject({ _tag: "Safe", isSameLayout: true })
    const codec = Codec.fromSchema(within(asArray))
    const stored = Codec.encodeSync(codec, HashMap.make(["a", entries]))
    expect([...Codec.decodeSync(codec, stored)]).toEqual([["a", entries]])
    expect(() => Codec.decodeSync(Codec.fromSchema(within(collection)), stored)).toThrow("are equal")
  })
})

describe("a stored invalid date", () => {
  const anyDate = Schema.Date.annotate({ identifier: "DateFromSelf" })
  const orderOf = (due) => Schema.Struct({ order: Schema.Struct({ due }) })
  const bytes = Codec.encodeSync(Codec.fromSchema(orderOf(anyDate)), { order: { due: new Date(NaN) } })
  const read = (schema) =>
    Result.getOrThrow(SchemaChange.decoder(SchemaChange.describe(orderOf(anyDate)), schema))(new Codec.Reader(bytes))

  it("is refused with its place", () => {
    expect(() => read(orderOf(Schema.Date))).toThrow(/order\.due: not a Date, but an invalid date.*DateFromSelf/)
  })

  it("is read by the Schema that the refusal names, also in a class", () => {
    class Order extends Schema.Class<Order>("Order")({ due: anyDate }) {}
    expect(read(orderOf(anyDate)).order.due.getTime()).toBeNaN()
    expect(read(Schema.Struct({ order: Order })).order.due.getTime()).toBeNaN()
  })
})
