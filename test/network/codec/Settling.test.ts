/** A value that a state accepts is the same after every restart. */
import { expect, it } from "@effect/vitest"
import * as DateTime from "effect/DateTime"
import * as HashMap from "effect/HashMap"
import * as Schema from "effect/Schema"
import * as Codec from "synod/network/Codec"
import { conform } from "synod/network/codec/conformance/conformance"
import { nothing, Walk } from "synod/network/codec/conformance/Walk"

const stored = <A, I>(schema: Schema.Schema<A, I>, value: A): A =>
  conform(Codec.fromSchema(schema), value, nothing, new Walk("state"))

const zoned = (year: number) =>
  DateTime.unsafeMakeZoned(new Date(`${year}-06-01T12:00:00Z`), { timeZone: "Africa/Monrovia" })

it("refuses a time whose offset has seconds, and names its path", () => {
  for (const born of [Schema.DateTimeZoned, Schema.DateTimeZonedFromSelf] as Array<Schema.Schema<DateTime.Zoned>>) {
    expect(() => stored(Schema.Struct({ born }), { born: zoned(1970) })).toThrow("state.born: it changes each time")
    expect(stored(born, zoned(1980)).epochMillis).toBe(zoned(1980).epochMillis)
  }
})

it("accepts a rounded value only if it is not rounded again", () => {
  const Euros = Schema.transform(Schema.Int, Schema.Number, {
    decode: (c) => c / 100,
    encode: (e) => Math.floor(e * 100)
  })
  const Prices = Schema.HashMap({ key: Schema.String, value: Euros })
  const codec = Codec.fromSchema(Prices)
  let refused = 0
  for (let cents = 0; cents < 200; cents++) {
    let prices: typeof Prices.Type
    try {
      prices = stored(Prices, HashMap.make(["tea", cents / 100]))
    } catch {
      refused++
      continue
    }
    expect([...codec.decode(new Codec.Reader(Codec.encodeSync(codec, prices)))]).toEqual([...prices])
  }
  expect(refused).toBeLessThan(20)
})
