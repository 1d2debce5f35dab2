import { Effect, Schema } from "effect"
import { Actor, DurableActor, DurableActors } from "synod"
import { makeServer } from "synod/durable/gateway/internal/server/Server"
import { expect } from "vitest"
import { ask } from "../actors/bank.js"
import { range, story } from "../actors/stage.js"
import { Add, begin, collect, congested, Note, rules, Sum, TillLive, Tills } from "./pages.js"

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
  const [{ drain, frames, requests }, session] = [yield* congested(server), yield* server.authenticate("ann", {})]
  const served = () => frames.map(({ requestId }) => requestId).toSorted()
  for (const id of range(5)) {
    requests.start(session, {
      id,
      tag: "Watch",
      payload: { type: "Box", id: `${id}`, tag: "Large", json: "{}" }
    })
    yield* Effect.sleep(200)
  }
  const change = (how) => a.run(Effect.flatMap(DurableActor.ref(Box, "2"), how))
  yield* change(DurableActors.pause)
  drain()
  yield* Effect.sleep(5_000)
  expect(served()).toEqual([0, 1, 3, 4])
  yield* Effect.andThen(change(DurableActors.resume), Effect.sleep(5_000))
  expect(served()).toEqual(range(5))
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

story("an answer to a socket that has just closed does not wait forever", function*(stage) {
  const { g1, net, page } = yield* begin(stage)
  yield* Effect.forkChild(
    Effect.ignore((yield* page({ url: "g1", timeout: 600 })).tell(Tills, "x", new Note({ text: "500" })))
  )
  yield* Effect.sleep(500)
  net.isDown = true
  net.wires[0].cut()
  yield* Effect.sleep(3_000)
  expect(g1.totals).toEqual({ Calls: 0, Subscriptions: 0, Sockets: 0 })
})
