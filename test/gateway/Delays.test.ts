import { Effect, Schema } from "effect"
import { EventEmitter } from "node:events"
import { Actor, DurableActor, DurableActors } from "synod"
import { Link } from "synod/gateway/internal/rpc/Link"
import { makeRequests } from "synod/gateway/internal/rpc/requests"
import { makeServer } from "synod/gateway/internal/server/Server"
import { expect } from "vitest"
import { ask } from "../durable-actors/bank.js"
import { range, story } from "../durable-actors/stage.js"
import { Add, begin, collect, Note, rules, Sum, TillLive, Tills } from "./pages.js"

story("a stream outlives a rule whose own call to an actor is late", function*(stage) {
  const authorize = () => Effect.as(g1.node.run(ask(TillLive, "rights", new Sum(), { timeout: 2_000 })), true)
  const { direct, g1, page } = yield* begin(stage, { limits: { recheckAfter: 1_000 }, authorize })
  const client = yield* page()
  const events = yield* collect(client.events(Tills, "x"))
  yield* Effect.all([
    client.tell(Tills, "rights", new Note({ text: "4000" })),
    direct(new Add({ by: 1 })),
    Effect.sleep(9_000)
  ])
  expect(events).toEqual([{ number: 1, event: 1 }])
})

story("a paused actor holds no other stream of a socket that was behind", function*({ host }) {
  class Large extends Actor.Request("Large", { success: Schema.String }) {}
  const Box = DurableActor.make("Box", { messages: [Large], state: Schema.String, initial: () => "a" })
    .on({ Large: (text) => Actor.reply(text.repeat(400_000), text) })
  const a = yield* host("a", [Box])
  const server = yield* a.run(makeServer([DurableActor.expose(Box, { views: [Large] })], rules))
  const [requests, session] = [yield* makeRequests(server), yield* server.authenticate("ann", {})]
  const [raw, served] = [Object.assign(new EventEmitter(), { writableLength: 0, writableNeedDrain: true }), []]
  const write = (frame) => Effect.sync(() => frame.includes("View") && served.push(JSON.parse(frame).requestId))
  const peer = { link: new Link(write, raw, 1_000, server.now), open: new Map() }
  peer.link.onOpen()
  for (const id of range(5)) {
    yield* requests.start(peer, session, {
      id,
      tag: "Watch",
      payload: { type: "Box", id: `${id}`, tag: "Large", json: "{}" }
    })
    yield* Effect.sleep(200)
  }
  const change = (how) => a.run(Effect.flatMap(DurableActor.ref(Box, "2"), how))
  yield* change(DurableActors.pause)
  Object.assign(raw, { writableNeedDrain: false }).emit("drain")
  yield* Effect.sleep(5_000)
  expect(served.toSorted()).toEqual([0, 1, 3, 4])
  yield* Effect.zipRight(change(DurableActors.resume), Effect.sleep(5_000))
  expect(served.toSorted()).toEqual(range(5))
})

story("a change by onWake reaches a watcher that applies events, and the actor then rests", function*(stage) {
  let wakes = 0
  const onWake = () => new Note({ text: `${++wakes}` })
  const live = DurableActor.make("Till", {
    messages: [Note, Sum],
    state: Schema.Int,
    events: Schema.Int,
    initial: () => 0,
    onWake
  })
    .on({ Note: (count) => count + 1, Sum: (count) => Actor.reply(count, count) })
  const exposed = DurableActor.expose(live, { views: [Sum], events: true, apply: { Sum: (sum) => sum } })
  const host = (name, types) => stage.host(name, types, { sleepAfter: 5_000 })
  const client = yield* (yield* begin({ ...stage, host }, { live, exposed })).page()
  const views = yield* collect(client.watch(exposed, "x", new Sum()))
  yield* Effect.all([Effect.sleep(15_000), client.ask(exposed, "x", new Sum()), Effect.sleep(100_000)])
  expect([views.at(-1), wakes]).toEqual([3, 3])
})

story("an answer to a socket that has just closed does not wait forever", function*({ host }) {
  const server = yield* (yield* host("a", [TillLive])).run(makeServer([Tills], rules))
  const requests = yield* makeRequests(server)
  let hasEnded = false
  const write = () => Effect.ensuring(Effect.sleep(60_000), Effect.sync(() => hasEnded = true))
  const link = new Link(write, undefined, 1_000, server.now)
  yield* requests.start({ link, open: new Map(), hello: () => Effect.succeed({}) }, undefined, {
    id: 0,
    tag: "Hello",
    payload: {}
  })
  yield* Effect.sleep(10)
  link.close(1000, "")
  yield* Effect.zipRight(requests.sweep(), Effect.sleep(10))
  expect(hasEnded).toBe(true)
})

story("each kind of write ends with its link, also if it cannot be interrupted", function*() {
  let [writes, writers] = [0, 0]
  const write = () => Effect.ensuring(Effect.sleep(60_000), Effect.sync(() => writes++))
  const link = new Link(write, undefined, 1_000, () => 0)
  const late = link.write("late")
  for (const one of [link.write("a"), link.send(() => "b"), link.answer("c"), Effect.delay(late, 15)]) {
    yield* Effect.fork(Effect.uninterruptible(Effect.map(one, () => writers++)))
  }
  yield* Effect.sleep(10)
  link.close(1000, "")
  yield* Effect.sleep(10)
  expect([writes, writers]).toEqual([3, 4])
})
