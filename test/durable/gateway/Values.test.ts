import { Effect, Result, Schema, SchemaGetter } from "effect"
import { Actor, DurableActor } from "synod"
import { jsonOf, messageJsonOf } from "synod/actor/declare/internal/json"
import { expect, it } from "vitest"
import { story } from "../actors/stage.js"
import { begin, collect } from "./pages.js"

const read = (field, text) =>
  Result.merge(messageJsonOf(Actor.Message("M", { field }), "M", "M").decode(JSON.parse(`{"field":${text}}`)))

it("refuses a number that JSON cannot carry, and names its field", () => {
  expect(read(Schema.Number, "1e999")).toMatch(/^field: /)
  expect(read(Schema.Unknown, `{"a":[0,-1e999]}`)).toMatch(/^field.a.1: /)
  expect(read(Schema.Array(Schema.NumberFromString), `["1","NaN"]`)).toMatch(/^field.1: /)
  expect(read(Schema.Number, `"NaN"`)).toMatch(/^field: /)
  expect(read(Schema.Date, `"never"`)).toMatch(/^field: /)
  expect(read(Schema.Date, JSON.stringify(new Date(5))).field).toEqual(new Date(5))
  expect(read(Schema.Number, "1e308").field).toBe(1e308)
})

it("refuses a value that a transformation cannot take back", () => {
  const half = (encode) =>
    Schema.Int.pipe(Schema.decodeTo(Schema.Number, { decode: SchemaGetter.transform((n) => n / 2), encode }))
  expect(read(half(SchemaGetter.passthrough()), "1")).toMatch(/^field: /)
  expect(read(half(SchemaGetter.transform(BigInt)), "1")).toMatch(/^field: /)
  expect(read(Schema.DateFromString, `"never"`)).toMatch(/^field: /)
  expect(read(Schema.ReadonlySet(Schema.DateFromMillis), "[1e300]")).toMatch(/^field.0: /)
  expect(read(Schema.fromJsonString(Schema.Number), `"1e999"`)).toMatch(/^field: /)
  expect(read(Schema.fromJsonString(Schema.Unknown), `"${"[".repeat(600)}${"]".repeat(600)}"`)).toMatch(
    /^field.*nested/
  )
  expect(read(half(SchemaGetter.forbidden(() => "it is only read")), "1").field).toBe(0.5)
  expect(read(Schema.Chunk(Schema.Int), JSON.stringify(Array(10_000).fill(1)))._tag).toBe("M")
})

it("writes a number that is not finite as its name, and tells it from that text", () => {
  const { decode, encode } = jsonOf(Schema.Struct({ texts: Schema.Unknown, all: Schema.Array(Schema.Number) }), "")
  const value = { texts: ["NaN", "null", null, `"1e999\\`, { null: null }], all: [Infinity, 1, -Infinity] }
  expect(JSON.parse(encode(value))).toEqual({ ...value, all: ["Infinity", 1, "-Infinity"] })
  value.all.push(NaN, NaN)
  expect(Result.merge(decode(JSON.parse(encode(value))))).toEqual(value)
})

class Scale extends Actor.Message("Scale", { by: Schema.Number }) {}
class Say extends Actor.Message("Say", { value: Schema.Unknown }) {}
class Size extends Actor.Request("Size", { success: Schema.Number }) {}

const product = function*(stage, events) {
  const live = DurableActor.make("Product", {
    messages: [Scale, Say, Size],
    state: Schema.Number,
    events,
    initial: () => 1
  })
    .on((self) => ({
      Scale: (size, { by }) => (self.publish(size * by), size * by),
      Say: (size, { value }) => (self.publish(value), size),
      Size: (size) => Actor.reply(size, size)
    }))
  const apply = { Size: (_, size) => size }
  const exposed = DurableActor.expose(live, { messages: [Scale, Say], views: [Size], events: true, apply })
  const client = yield* (yield* begin(stage, { exposed, live })).page()
  return {
    tell: (message) => Effect.andThen(client.tell(exposed, "x", message), Effect.sleep(1_000)),
    events: () => collect(client.events(exposed, "x", { after: 0 })),
    views: () => collect(client.watch(exposed, "x", new Size()))
  }
}

story("valid inputs that combine to Infinity and NaN leave views and events readable", function*(stage) {
  const { events, tell, views } = yield* product(stage, Schema.Number)
  const [seen, sizes] = [yield* events(), yield* views()]
  for (const by of [1e308, 1e308, -1, 0]) yield* tell(new Scale({ by }))
  const all = [1e308, Infinity, -Infinity, NaN]
  expect([seen.map(({ event }) => event), sizes, yield* views()]).toEqual([all, [1, ...all], [NaN]])
})

story("a view of a state with NaN only reads, whichever sign that NaN has", function*(stage) {
  const nanWith = (sign) => new DataView(Uint8Array.of(sign, 0xf8, 0, 0, 0, 0, 0, 0).buffer).getFloat64(0)
  const live = DurableActor.make("Signed", { messages: [Size], state: Schema.Number, initial: () => nanWith(0xff) })
    .on({ Size: () => Actor.reply(1, nanWith(0x7f)) })
  const exposed = DurableActor.expose(live, { views: [Size] })
  const client = yield* (yield* begin(stage, { exposed, live })).page()
  expect(yield* client.ask(exposed, "x", new Size())).toBe(1)
})

story("odd texts come out as they went in", function*(stage) {
  const { events, tell } = yield* product(stage, Schema.Unknown)
  const value = { "\udc00\0": ["\ud800", "\0", "\ufeff\u2028\r\n"], toJSON: 1, constructor: null }
  yield* tell(new Say({ value }))
  expect(JSON.stringify(yield* events())).toBe(JSON.stringify([{ number: 1, event: value }]))
})

story(
  "an event without any JSON ends its readers with the place to continue, and watchers get a fresh view",
  function*(stage) {
    const live = DurableActor.make("Ratio", {
      messages: [Scale, Size],
      state: Schema.Int,
      events: Schema.Unknown,
      initial: () => 0
    })
      .on((self) => ({
        Scale: (count, { by }) => (self.publish(by / by), count + 1),
        Size: (count) => Actor.reply(count, count)
      }))
    const apply = { Size: (count) => count + 1 }
    const exposed = DurableActor.expose(live, { messages: [Scale], views: [Size], events: true, apply })
    const { page } = yield* begin(stage, { exposed, live })
    const client = yield* page({ url: "g1" })
    const early = yield* collect(client.events(exposed, "x"))
    const counts = yield* collect(client.watch(exposed, "x", new Size()))
    for (const by of [0, 1, 0, 0, 1, 0]) yield* Effect.delay(client.tell(exposed, "x", new Scale({ by })), 500)
    const late = yield* collect((yield* page({ url: "g2" })).events(exposed, "x", { after: 1 }))
    yield* Effect.sleep(1_000)
    expect(early).toMatchObject([{ _tag: "EventsLost", after: 0, first: 2 }])
    expect(late).toMatchObject([{ number: 2 }, { _tag: "EventsLost", after: 2, first: 5 }])
    expect(counts).toEqual([0, 1, 2, 3, 4, 5, 6])
    expect(stage.logged(/leaves out the event 1 of Ratio "x"/)).toHaveLength(1)
  }
)
