import { Effect, Schema, SchemaTransformation } from "effect"
import { Actor, DurableActor } from "synod"
import { expect } from "vitest"
import { outcomeOf, range, story } from "../actors/stage.js"
import { Add, begin, collect, Sum, TillLive, Tills } from "./pages.js"

const one = new Add({ by: 1 })

class Large extends Actor.Request("Large", { success: Schema.String }) {}

const box = (events = Schema.Int, more = {}) => {
  class Put extends Actor.Request("Put", { payload: { json: Schema.String, ...more }, success: Schema.Int }) {}
  const live = DurableActor.make("Box", { messages: [Put, Large], state: Schema.Int, events, initial: () => 0 })
    .on((self) => ({
      Put: (count, { json }) => {
        for (const event of JSON.parse(json)) {
          self.publish(Schema.is(events)(event) ? event : Schema.decodeUnknownSync(events)(event))
        }
        return Actor.reply(count + 1, count + 1)
      },
      Large: (count) => Actor.reply("a".repeat(400_000), count)
    }))
  const put = (list = [], fields = {}) => new Put({ json: JSON.stringify(list), ...fields })
  return { live, put, exposed: DurableActor.expose(live, { messages: [Put], views: [Large], events: true }) }
}

const renamed = (name, spell) => (_tag) =>
  Schema.Struct({ [name]: Schema.Literal(spell(_tag)) }).pipe(
    Schema.decodeTo(
      Schema.TaggedStruct(_tag, {}),
      SchemaTransformation.transform({
        decode: () => ({ _tag }),
        encode: () => ({ [name]: spell(_tag) })
      })
    )
  )

for (
  const [what, member] of Object.entries({
    "another name in JSON": renamed("type", String),
    "another value in JSON": renamed("_tag", (tag) => tag.toLowerCase()),
    "a class": (tag) => class extends Schema.TaggedClass()(tag, {}) {},
    "several values": (tag) => Schema.Struct({ _tag: Schema.Literals([tag, `${tag}2`]) })
  })
) {
  story(`a page skips exactly the kinds that it lacks if a tag has ${what}`, function*(stage) {
    const [old, next] = ["AB", "ABC"].map((tags) => box(Schema.Union(tags.split("").map(member))))
    const { direct, page } = yield* begin(stage, { exposed: next.exposed, live: next.live, older: { g1: old } })
    yield* direct(next.put(["A", "C", "B"].map((_tag) => ({ _tag }))))
    const lists = []
    for (const [url, { exposed }] of [["g1", old], ["g2", old], [["g1", "g2"], next]]) {
      lists.push(yield* collect((yield* page({ url })).events(exposed, "x", { after: 0, skipUnknown: true })))
    }
    yield* Effect.sleep(2_000)
    expect(lists.map((list) => list.map(({ number }) => number))).toEqual([[1, 3], [1, 3], [1, 2, 3]])
  })
}

story("a call waits for a new reader of its actor's events, but only briefly and once", function*(stage) {
  const authorize = ({ action, id }) => action === "call" || Effect.as(Effect.sleep(id === "x" ? 700 : 60_000), true)
  const client = yield* (yield* begin(stage, { authorize })).page()
  const events = yield* collect(client.events(Tills, "x"))
  yield* Effect.andThen(client.ask(Tills, "x", one), Effect.sleep(1_000))
  expect(events).toEqual([{ number: 1, event: 1 }])
  yield* collect(client.events(Tills, "y"))
  for (const time of [2_500, 500]) yield* Effect.timeout(client.ask(Tills, "y", one), time)
})

story("a call leaves a socket that falls silent within a large frame", function*(stage) {
  const { put, ...release } = box()
  const { net, page } = yield* begin(stage, release)
  const client = yield* page({ timeout: 12_000 })
  net.onFrame = (frame, wire) => wire.isMute = frame.startsWith("+aaa")
  yield* collect(client.watch(release.exposed, "x", new Large()))
  expect(yield* outcomeOf(client.ask(release.exposed, "y", put()))).toBe(1)
})

story("a store whose view breaks each socket waits longer and longer", function*(stage) {
  const { exposed, live } = box()
  const { net, page } = yield* begin(stage, { exposed, live })
  net.onFrame = (frame, wire) => frame.startsWith("+aaa") && wire.cut()
  yield* collect((yield* page()).snapshots(exposed, "x", new Large()))
  yield* Effect.sleep(20_000)
  expect(net.wires.length).toBeLessThan(20)
})

story("a watcher whose apply throws gets whole views", function*(stage) {
  const exposed = DurableActor.expose(TillLive, { events: true, views: [Sum], apply: { Sum: () => JSON.parse("{") } })
  const { direct, page } = yield* begin(stage, { exposed })
  const sums = yield* collect((yield* page()).watch(exposed, "x", new Sum()))
  for (const _ of range(2)) yield* Effect.andThen(direct(one), Effect.sleep(1_000))
  expect(sums).toEqual([0, 1, 2])
})

story("a client leaves a full gateway, and seldom if all are full", function*(stage) {
  const { net, page } = yield* begin(stage, { limits: { maxTotalSubscriptions: 1 } })
  const lists = []
  for (const token of "abc") {
    lists.push(yield* collect((yield* page({ token })).watch(Tills, "x", new Sum())))
    yield* Effect.sleep(9_000)
  }
  expect([lists, net.wires.length]).toEqual([[[0], [0], []], 5])
})

story("other setbacks use up no attempts to find the page's release", function*(stage) {
  const { net, page } = yield* begin(stage, { exposed: DurableActor.expose(TillLive, { views: [Sum] }) })
  const client = yield* page()
  for (const use of [outcomeOf(client.ask(Tills, "x", one)), Effect.gen(() => collect(client.events(Tills, "x")))]) {
    let refusals = 0
    net.onFrame = (frame, wire) => frame.includes("NotExposed") && ++refusals <= 3 && wire.cut()
    yield* Effect.andThen(use, Effect.sleep(10_000))
    expect(refusals).toBe(3 + 4)
  }
})

story("a message with a new field finds a gateway that knows it", function*(stage) {
  const { put, ...next } = box(Schema.Int, { note: Schema.optional(Schema.Int) })
  const { page } = yield* begin(stage, { ...next, older: { g1: box() } })
  const ask = (client) => outcomeOf(client.ask(next.exposed, "x", put([], { note: 1 })))
  expect([yield* ask(yield* page()), yield* ask(yield* page({ url: "g1" }))]).toEqual([1, "Invalid"])
})
