/** A value that a state accepts is the same after every restart. */
import { expect, it } from "@effect/vitest"
import * as DateTime from "effect/DateTime"
import * as HashMap from "effect/HashMap"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as SchemaTransformation from "effect/SchemaTransformation"
import * as Codec from "synod/network/Codec"
import { conform } from "synod/network/codec/conformance/conformance"
import { nothing, Walk } from "synod/network/codec/conformance/Walk"

const stored = <A, I>(schema: Schema.Codec<A, I>, value: A): A =>
  conform(Codec.fromSchema(schema), value, nothing, new Walk("state"))

const zoned = (year: number) =>
  DateTime.makeZonedUnsafe(new Date(`${year}-06-01T12:00:00Z`), { timeZone: "Africa/Monrovia" })

it("a time whose offset has seconds is kept exactly, or refused with its path", () => {
  const parsed = Option.getOrThrow(DateTime.makeZonedFromString(DateTime.formatIsoZoned(zoned(1970))))
  const isExact = DateTime.toEpochMillis(parsed) === DateTime.toEpochMillis(zoned(1970))
  for (const born of [
    Schema.DateTimeZoned,
    Schema.DateTimeZoned.annotate({ identifier: "DateTimeZonedFromSelf" })
  ] as Array<Schema.Codec<DateTime.Zoned>>) {
    const early = () => DateTime.toEpochMillis(stored(Schema.Struct({ born }), { born: zoned(1970) }).born)
    if (isExact) expect(early()).toBe(DateTime.toEpochMillis(zoned(1970)))
    else expect(early).toThrow("state.born: it changes each time")
    expect(DateTime.toEpochMillis(stored(born, zoned(1980)))).toBe(DateTime.toEpochMillis(zoned(1980)))
  }
})

it("accepts a rounded value only if it is not rounded again", () => {
  const Euros = Schema.Int.pipe(Schema.decodeTo(
    Schema.Number,
    SchemaTransformation.transform({
      decode: (c) => c / 100,
      encode: (e) => Math.floor(e * 100)
    })
  ))
  const Prices = Schema.HashMap(Schema.String, Euros)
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
