import { Clock, Effect, Random, Schema } from "effect"
import { Actor, DurableActor } from "synod"
import { expect } from "vitest"
import { scaled } from "../../scale.js"
import { outcomeOf, range, story, together } from "../actors/stage.js"
import { Add, begin, collect, Sum, Tills, Twice } from "./pages.js"

const one = new Add({ by: 1 })

story("calls, events and views stay exact while sockets break at random", function*(stage) {
  const { net, page } = yield* begin(stage)
  const client = yield* page({ timeout: "10 minutes" })
  const events = yield* collect(client.events(Tills, "x"))
  const sums = yield* collect(client.watch(Tills, "x", new Sum()))
  const doubles = yield* collect(client.watch(Tills, "x", new Twice()))
  const draws = yield* Effect.forEach(range(1_000), () => Random.next)
  net.onFrame = (_, wire) => draws.pop() < 0.08 && wire.cut()
  const answers = yield* together(range(30), (i) => Effect.delay(client.ask(Tills, "x", one), i * 150))
  net.onFrame = () => {}
  yield* Effect.sleep(8_000)
  const numbers = range(30).map((i) => i + 1)
  expect([answers.toSorted((a, b) => a - b), events.map(({ number }) => number)]).toEqual([numbers, numbers])
  for (const views of [sums, doubles]) expect(views).toEqual(views.toSorted((a, b) => a - b))
  expect([sums.at(-1), doubles.at(-1), net.wires.length > 2]).toEqual([30, 60, true])
}, { seeds: scaled(1, 2) })

story("a stream notices a silent socket, and continues where it began even before its first event", function*(stage) {
  const { direct, net, page } = yield* begin(stage)
  yield* direct(one)
  const events = yield* collect((yield* page()).events(Tills, "x"))
  net.wires[0].isMute = true
  yield* direct(new Add({ by: 7 }))
  yield* Effect.sleep(25_000)
  expect(events).toEqual([{ number: 2, event: 7 }])
})

story("a watcher leaves a gateway that has lost its cluster", function*(stage) {
  const { direct, g1, host, page } = yield* begin(stage)
  const sums = yield* collect((yield* page()).watch(Tills, "x", new Sum()))
  yield* stage.cluster.cut(g1.node, host)
  yield* direct(one)
  yield* Effect.sleep(90_000)
  expect(sums).toEqual([0, 1])
})

story("after a long outage a watcher gets a fresh view, and a reader of events an error", function*(stage) {
  const { direct, net, page } = yield* begin(stage)
  const client = yield* page()
  const [events, sums] = [
    yield* collect(client.events(Tills, "x")),
    yield* collect(client.watch(Tills, "x", new Sum()))
  ]
  net.isDown = true
  net.wires[0].cut()
  yield* together(range(250), () => direct(one))
  net.isDown = false
  yield* Effect.sleep(3_000)
  expect([events, sums]).toMatchObject([[{ _tag: "EventsLost", after: 0 }], [0, 250]])
})

story("a stream continues with a fresh token, and ends without one", function*(stage) {
  const { direct, page } = yield* begin(stage, {
    authenticate: ({ token }) => ({ id: "ann", expiresAt: Number(token) })
  })
  const clock = yield* Clock.Clock
  let [cached, asked] = [String(clock.currentTimeMillisUnsafe() + 2_000), 0]
  const token = ({ refresh }) => {
    if (++asked === 2) throw new Error("offline")
    return Effect.succeed(refresh ? cached = String(clock.currentTimeMillisUnsafe() + 2_000) : cached)
  }
  const [fixed, fresh] = [yield* page({ token: cached }), yield* page({ token })]
  const [ended, sums] = [yield* collect(fixed.events(Tills, "x")), yield* collect(fresh.watch(Tills, "x", new Sum()))]
  yield* Effect.delay(direct(one), 5_000)
  yield* Effect.sleep(1_000)
  expect([ended, sums]).toMatchObject([[{ reason: "Unauthenticated" }], [0, 1]])
  expect([yield* outcomeOf(fixed.ask(Tills, "x", one)), yield* fresh.ask(Tills, "x", one)]).toEqual([
    "Unauthenticated",
    2
  ])
})

/** The new release has another field in each value, and another event, failure and size. */
const release = (isNew) => {
  const more = isNew ? { note: Schema.optional(Schema.String) } : {}
  const size = Schema.Literals(["S", "M", ...isNew ? ["L"] : []])
  const success = Schema.Struct({ count: Schema.Int, ...more })
  const failure = Schema.Literals(["SoldOut", ...isNew ? ["Closed"] : []])
  class Buy extends Actor.Request("Buy", { payload: { what: Schema.String, ...more }, success, failure }) {}
  class Count extends Actor.Request("Count", { success }) {}
  const kinds = ["Sold", "Lent", ...isNew ? ["Given"] : []].map((tag) => Schema.TaggedStruct(tag, { size, ...more }))
  const live = DurableActor.make("Shop", {
    messages: [Buy, Count],
    state: Schema.Int,
    events: Schema.Union([...kinds]),
    initial: () => 0
  }).on((self) => ({
    Buy: (count, { what }) => {
      if (what === "Closed") return Effect.fail(what)
      self.publish({ _tag: what.slice(2), size: what[0], note: "new" })
      return Actor.reply({ count: count + 1, note: "new" }, count + 1)
    },
    Count: (count) => Actor.reply({ count, note: "new" }, count)
  }))
  const apply = { Count: ({ count }) => ({ count: count + 1 }) }
  return {
    Buy,
    Count,
    live,
    exposed: DurableActor.expose(live, { messages: [Buy], events: true, views: [Count], apply })
  }
}

story("a page from before an additive deploy keeps working, and says what it cannot read", function*(stage) {
  const [{ exposed, live }, { Buy, Count, exposed: Shops }] = [release(true), release(false)]
  const client = yield* (yield* begin(stage, { exposed, live })).page()
  const strict = yield* collect(client.events(Shops, "x"))
  const events = yield* collect(client.events(Shops, "x", { skipUnknown: true }))
  const views = yield* collect(client.watch(Shops, "x", new Count()))
  const buy = (what) => Effect.tap(client.ask(Shops, "x", new Buy({ what })), Effect.sleep(300))
  const counts = range(5).map((count) => ({ count }))
  expect(yield* Effect.forEach(["S Sold", "S Given", "M Sold", "L Sold"], buy)).toEqual(counts.slice(1))
  expect(views).toEqual(counts)
  expect(strict).toMatchObject([{ number: 1 }, { _tag: "ClientOutdated", reason: "Event" }])
  expect(events).toMatchObject([{ number: 1 }, { number: 3 }, { _tag: "ClientOutdated", reason: "Event" }])
  expect(yield* Effect.flip(buy("Closed"))).toMatchObject({
    _tag: "ClientOutdated",
    reason: "Failure",
    json: `"Closed"`
  })
})
