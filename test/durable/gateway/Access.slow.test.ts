/** Access follows membership: erased events stay hidden, and a recheck ends the streams of a removed user. */
import { Effect, Latch, Schema } from "effect"
import { ActorGateway, DurableActor } from "synod"
import { DurableActorTest } from "synod/testing"
import { expect } from "vitest"
import { check, gives, go, is, put, Toy, toy, work } from "../../lab/applications/toys.js"
import { it } from "../../simulated.js"
import { call, outcomeOf, puppet, story } from "../actors/stage.js"
import { Add, begin, collect, Sum, TillLive, transports } from "./pages.js"
import { visitor } from "./rooms.js"

const options = { messages: [Add], views: [Sum], apply: { Sum: (total, by) => total + by } }
const Closed = DurableActor.expose(TillLive, options)
const Open = DurableActor.expose(TillLive, { ...options, events: true, presence: Schema.Struct({ at: Schema.String }) })

const recheck = ActorGateway.recheck(Open, "x")
const brief = (values) => values.map((one) => one.reason ?? one.event ?? one)

/** `authorize` reads the members at once, and answers after `rights.millis`. */
const club = function*(stage, more = {}) {
  const rights = { members: ["ann", "bob"], millis: 0, checks: 0 }
  const authorize = ({ user }) => {
    rights.checks++
    return Effect.delay(Effect.succeed(rights.members.includes(user.id)), rights.millis)
  }
  const site = yield* begin(stage, { exposed: Open, authorize, ...more })
  const watch = function*(token) {
    return yield* collect((yield* site.page({ token, url: "g1" })).watch(Open, "x", new Sum()))
  }
  return { ...site, rights, watch }
}

for (const transport of transports.slice(0, 2)) {
  story(`a view with apply opens no earlier event (${transport})`, function*(stage) {
    const { direct, net, page } = yield* begin(stage, { exposed: Closed, transport })
    for (const by of [4711, -4711]) yield* direct(new Add({ by }))
    const frames = []
    net.onFrame = (frame) => frames.push(frame)
    const client = yield* page()
    const views = yield* collect(client.watch(Closed, "x", new Sum()))
    const events = yield* collect(client.events(Open, "x", { after: 0 }))
    yield* direct(new Add({ by: 2 }))
    yield* Effect.sleep(1_000)
    expect([views, brief(events)]).toEqual([[0, 2], ["NotExposed"]])
    expect(frames.join()).not.toContain("4711")
  })

  story(`a recheck ends the views and events of only the removed user (${transport})`, function*(stage) {
    const { direct, host, page, rights, watch } = yield* club(stage, { transport })
    const [ann, bob] = [yield* watch("ann"), yield* watch("bob")]
    const events = yield* collect((yield* page({ token: "bob", url: "g2" })).events(Open, "x", { after: 0 }))
    rights.members = ["ann"]
    rights.millis = 500
    yield* host.run(recheck)
    yield* Effect.delay(direct(new Add({ by: 1 })), 100)
    yield* Effect.sleep(1_900)
    expect([ann, bob, events].map(brief)).toEqual([[0, 1], [0, "Forbidden"], ["Forbidden"]])
  })
}

/** Everybody may watch the sum, and `rights.events` decides about the events. `add` returns the kind of update that ann gets. */
const outsider = function*(stage, options, events) {
  const rights = { events }
  const authorize = ({ action }) => action === "watch" || rights.events()
  const site = yield* begin(stage, { authorize, ...options })
  const frames = []
  site.net.onFrame = (frame) => frames.push(frame)
  const views = yield* collect((yield* site.page({ url: "g1" })).watch(options.exposed, "x", new Sum()))
  const add = function*() {
    frames.length = 0
    yield* site.direct(new Add({ by: 1 }))
    yield* Effect.sleep(1_000)
    return ["View", "Events"].filter((tag) => frames.join().includes(`"_tag":"${tag}"`)).join()
  }
  return { ...site, add, rights, views }
}

for (const transport of transports.slice(0, 2)) {
  for (const [name, exposed] of Object.entries({ Closed, Open })) {
    story(`a watcher gets events only while it may read them (${name}, ${transport})`, function*(stage) {
      const { add, g1, host, net, rights, views } = yield* outsider(stage, { exposed, transport }, () => false)
      const changes = {
        recheck: host.run(recheck),
        review: Effect.sleep(60_000),
        reconnection: Effect.sync(() => net.wires.forEach((wire) => wire.cut()))
      }
      expect(yield* add()).toBe("View")
      for (const [cause, change] of Object.entries(changes)) {
        for (const isAllowed of [true, false]) {
          rights.events = () => isAllowed
          yield* Effect.andThen(change, Effect.sleep(3_000))
          expect(yield* add(), cause).toBe(isAllowed ? "Events" : "View")
        }
      }
      // each change of the form begins with a fresh view, which may equal the last
      expect([[...new Set(views)], g1.server.counts.denied]).toEqual([[0, 1, 2, 3, 4, 5, 6, 7], 0])
    })
  }
}

story("an event during a recheck reaches no watcher who loses the events by it", function*(stage) {
  const { add, host, rights, views } = yield* outsider(stage, { exposed: Closed }, () => true)
  rights.events = () => Effect.delay(Effect.succeed(false), 500)
  yield* Effect.andThen(host.run(recheck), Effect.sleep(100))
  expect([yield* add(), views]).toEqual(["View", [0, 1]])
})

story("a slow periodic check does not give back the events that a recheck has taken", function*(stage) {
  const { add, host, rights } = yield* outsider(stage, { exposed: Closed }, () => true)
  const asked = yield* Latch.make()
  rights.events = () => Effect.as(Effect.andThen(asked.open, Effect.sleep(2_000)), true)
  yield* Effect.timeout(asked.await, 70_000)
  rights.events = () => false
  yield* Effect.andThen(host.run(recheck), Effect.sleep(3_000))
  expect(yield* add()).toBe("View")
})

story("a watcher gets whole views if authorize throws for the events", function*(stage) {
  const { add, views } = yield* outsider(stage, { exposed: Closed }, () => JSON.parse("{"))
  expect([yield* add(), views]).toEqual(["View", [0, 1]])
})

story("a recheck ends the presence of a removed user", function*(stage) {
  const { g1, page, rights } = yield* club(stage)
  const ann = yield* visitor(yield* page({ token: "ann", url: "g1" }), "a", Open)
  const bob = yield* visitor(yield* page({ token: "bob", url: "g2" }), "b", Open)
  yield* Effect.sleep(6_000)
  expect(ann.sees()).toEqual(["ann a", "bob b"])
  rights.members = ["ann"]
  yield* g1.node.run(recheck)
  yield* Effect.sleep(2_000)
  expect([ann.sees(), bob.roll().error?.reason]).toEqual([["ann a"], "Forbidden"])
})

story("a recheck that overtakes the first authorization still counts", function*(stage) {
  const { host, rights, watch } = yield* club(stage)
  rights.millis = 700
  const bob = yield* watch("bob")
  // the watch has two checks, and the second has read the members too
  yield* Effect.sleep(700)
  expect(rights.checks).toBe(2)
  rights.members = []
  yield* host.run(recheck)
  yield* Effect.sleep(2_000)
  // the third denies it, and the fourth asks whether its user has also lost the events
  expect([brief(bob), rights.checks]).toEqual([["Forbidden"], 4])
})

story("a recheck reaches the gateways through a new owner", function*(stage) {
  const { host, rights, watch } = yield* club(stage)
  const bob = yield* watch("bob")
  yield* host.stop
  const next = yield* stage.host("b", [TillLive])
  rights.members = []
  yield* next.run(recheck)
  yield* Effect.sleep(2_000)
  expect(brief(bob)).toEqual([0, "Forbidden"])
})

story("a recheck that a gateway has not fetched outlasts a clean stop of its owner", function*(stage) {
  const { g1, host, rights, watch } = yield* club(stage)
  const bob = yield* watch("bob")
  yield* host.run(ActorGateway.recheck(Open, "other"))
  yield* Effect.sleep(1_000)
  // the gateway gets the first call, and polls again only after the second one and the stop
  yield* g1.node.pause
  yield* host.run(ActorGateway.recheck(Open, "other"))
  rights.members = []
  yield* host.run(recheck)
  yield* host.stop
  yield* stage.host("b", [TillLive])
  yield* g1.node.resume
  yield* Effect.sleep(2_000)
  expect(brief(bob)).toEqual([0, "Forbidden"])
})

story("the first recheck of a store outlasts a crash of its owner", function*(stage) {
  const { g1, host, rights, watch } = yield* club(stage)
  const bob = yield* watch("bob")
  yield* stage.cluster.cut(g1.node, host)
  rights.members = []
  yield* host.run(recheck)
  yield* host.kill
  yield* stage.host("b", [TillLive])
  yield* Effect.sleep(9_000)
  expect(brief(bob)).toEqual([0, "Forbidden"])
})

story("a new owner costs no checks if nobody calls recheck", function*(stage) {
  const { host, rights, watch } = yield* club(stage)
  yield* watch("bob")
  const { checks } = rights
  yield* host.stop
  yield* stage.host("b", [TillLive])
  yield* Effect.sleep(10_000)
  expect(rights.checks).toBe(checks)
})

story("a handler cannot recheck", function*(stage) {
  const type = puppet("Remover", { remove: () => recheck })
  const host = yield* stage.host("a", [type])
  expect(yield* host.run(outcomeOf(call(type, "x", "remove")))).toBe("StepFailed")
  expect(stage.logged(/Remover/)).not.toEqual([])
}, { crashes: true })

const removal = {
  Go: (self) => self.run(work()),
  Work: () => Effect.as(ActorGateway.recheck(Toy, "a"), put("removed"))
}

it.effect("a job rechecks under DurableActorTest", () =>
  DurableActorTest.run(toy(removal), "a", {}, (room) =>
    Effect.gen(function*() {
      yield* room.tell(go)
      expect(yield* room.state).toBe("removed")
    })))

it("a job rechecks in a model check", () => gives(check(removal, { atEnd: is("a", "removed") }), "holds"))
