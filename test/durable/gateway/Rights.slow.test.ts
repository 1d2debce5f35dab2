/** A client gets only what `authorize` allows it now, and no event from before its access. */
import { Effect, Option, Schema, Stream } from "effect"
import { Actor, ActorGateway, DurableActor, DurableActors } from "synod"
import { targetOf } from "synod/durable/actors/internal/calls/calls"
import { admit } from "synod/durable/actors/internal/rechecks/calls"
import { expect } from "vitest"
import { range, story } from "../actors/stage.js"
import { begin, collect, transports } from "./pages.js"

class Post extends Actor.Message("Post", { text: Schema.String }) {}
class Admit extends Actor.Message("Admit", { members: Schema.Array(Schema.String) }) {}
class Members extends Actor.Request("Members", { success: Schema.Array(Schema.String) }) {}
class Visit extends Actor.Request("Visit", { success: Schema.Array(Schema.String) }) {}
class Last extends Actor.Request("Last", { success: Schema.String }) {}

const Room = DurableActor.make("Room", {
  messages: [Post, Admit, Members, Visit, Last],
  state: Schema.Struct({ members: Schema.Array(Schema.String), last: Schema.String, visits: Schema.Int }),
  events: Schema.String,
  initial: () => ({ members: ["ann", "bob"], last: "", visits: 0 })
}).on((self) => ({
  Post: (room, { text }) => (self.publish(text), { ...room, last: text }),
  Admit: (room, { members }) => ({ ...room, members }),
  // `authorize` asks as the server's own code, also when the gateway repeats its question as a view
  Members: (room) => Actor.reply(self.caller === undefined ? room.members : [], room),
  Visit: (room) => Actor.reply(room.members, { ...room, visits: room.visits + 1 }),
  Last: (room) => Actor.reply(room.last, room)
}))

const Rooms = DurableActor.expose(Room, { messages: [Post], views: [Last], events: true })

const brief = (values) => values.map((one) => one.reason ?? one._tag ?? one.event ?? one)

const asking = (id, request) => Effect.flatMap(DurableActor.ref(Room, id), DurableActor.ask(request))

/** `members` is an Effect, which runs with the actors of the first gateway. */
const rooms = function*(stage, members, { verdictOf = () => true, ...options } = {}) {
  const counts = { checks: 0 }
  const authorize = ({ user }) =>
    members.pipe(
      Effect.map((list) => (counts.checks++, list.includes(user.id) && verdictOf(user.id))),
      Effect.provideService(DurableActors.DurableActors, actors)
    )
  const site = yield* begin(stage, { exposed: Rooms, live: Room, authorize, ...options })
  const actors = yield* site.g1.node.run(DurableActors.DurableActors)
  const send = (message, id = "x") =>
    site.host.run(Effect.flatMap(DurableActor.ref(Room, id), DurableActor.execute(message)))
  const post = (text) => send(new Post({ text }))
  const events = function*(token, after?) {
    const values = yield* collect((yield* site.page({ token })).events(Rooms, "x", { after }))
    yield* Effect.sleep(500)
    return values
  }
  const watch = function*(token) {
    return yield* collect((yield* site.page({ token })).watch(Rooms, "x", new Last()))
  }
  return { ...site, actors, counts, events, post, send, watch }
}

const both = Effect.succeed(["ann", "bob"])

for (const transport of transports.slice(0, 2)) {
  story(`events begin with the access of their user, and outlast any reconnection (${transport})`, function*(stage) {
    const { events, g1, host, net, post } = yield* rooms(stage, both, { transport })
    yield* post("before")
    const [ann, greedy] = [yield* events("ann"), yield* events("bob", 0)]
    expect([brief(greedy), greedy[0].first]).toEqual([["EventsLost"], 2])

    net.isDown = true
    yield* g1.stop
    yield* post("missed")
    yield* host.restart()
    net.isDown = false
    yield* Effect.sleep(20_000)
    expect([ann, yield* events("ann", 1), yield* events("ann", 0)].map(brief))
      .toEqual([["missed"], ["missed"], ["EventsLost"]])
  })
}

story("authorize can name the number after which the events of a user begin", function*(stage) {
  const limits = { ann: 0, bob: 1 }
  const { events, host, post } = yield* rooms(stage, both, { verdictOf: (id) => ({ eventsAfter: limits[id] }) })
  for (const text of ["1", "2"]) yield* post(text)
  const seen = [yield* events("ann", 0), yield* events("bob", 0), yield* events("bob", 1)]
  expect(seen.map(brief)).toEqual([["1", "2"], ["EventsLost"], ["2"]])
  limits.bob = 3
  yield* Effect.andThen(host.run(ActorGateway.recheck(Rooms, "x")), Effect.sleep(500))
  yield* Effect.andThen(post("3"), Effect.sleep(500))
  expect(seen.map(brief)).toEqual([["1", "2", "3"], ["EventsLost"], ["2", "EventsLost"]])
})

story("a user who is removed and added again does not get the time between", function*(stage) {
  const { events, post, send } = yield* rooms(stage, asking("x", new Members()))
  const first = yield* events("bob")
  yield* Effect.andThen(send(new Admit({ members: [] })), Effect.sleep(1_000))
  yield* post("between")
  yield* send(new Admit({ members: ["bob"] }))
  const [greedy, second] = [yield* events("bob", 0), yield* events("bob", 1)]
  yield* Effect.andThen(post("after"), Effect.sleep(500))
  expect([first, greedy, second].map(brief)).toEqual([["Forbidden"], ["EventsLost"], ["after"]])
})

/** The members are kept outside of the actors. Bob has subscribed and has closed his tab. */
const afterVisit = function*(stage, options = {}) {
  const members = new Set(["ann", "bob"])
  const site = yield* rooms(stage, Effect.sync(() => [...members]), options)
  const bob = yield* site.page({ token: "bob" })
  yield* Effect.timeoutOption(Stream.runDrain(bob.events(Rooms, "x")), 1_000)
  yield* Effect.sleep(1_000)
  return { ...site, bob, members }
}

const absences = {
  "a recheck": ({ host }) => host.run(ActorGateway.recheck(Rooms, "x")),
  "a denied call": ({ bob }) => Effect.flip(bob.tell(Rooms, "x", new Post({ text: "hi" }))),
  "a denied watch": ({ bob }) => Effect.flip(Stream.runDrain(bob.watch(Rooms, "x", new Last()))),
  "five minutes": () => Effect.sleep(300_000)
}

for (const [name, absence] of Object.entries(absences)) {
  story(`a user whose tab is closed does not get the time of a removal, after ${name}`, function*(stage) {
    const site = yield* afterVisit(stage)
    site.members.delete("bob")
    yield* Effect.andThen(absence(site), site.post("between"))
    site.members.add("bob")
    expect(brief(yield* site.events("bob", 0))).toEqual(["EventsLost"])
  })
}

story("a user who may read and not write keeps the past after a denied call", function*(stage) {
  const { bob, events, post } = yield* afterVisit(stage, { authorize: ({ action }) => action !== "call" })
  yield* Effect.andThen(absences["a denied call"]({ bob }), post("missed"))
  expect(brief(yield* events("bob", 0))).toEqual(["missed"])
})

for (const name of ["a recheck", "five minutes"]) {
  story(`an open stream outlasts a restart of its gateway, after ${name}`, function*(stage) {
    const site = yield* rooms(stage, both)
    const ann = yield* site.events("ann")
    yield* Effect.andThen(absences[name](site), Effect.sleep(1_000))
    site.net.isDown = true
    yield* Effect.andThen(site.g1.stop, site.post("missed"))
    site.net.isDown = false
    yield* Effect.sleep(20_000)
    expect(brief(ann)).toEqual(["missed"])
  })
}

story("new admissions delete those that have expired", function*(stage) {
  const host = yield* stage.host("a", [Room])
  const node = yield* host.run(DurableActors.DurableActors)
  const target = targetOf(node, Room, "x")
  const admitAll = (name, count) => host.run(Effect.forEach(range(count), (i) => admit(target, name + i, 0, 300_000)))
  yield* admitAll("old", 10)
  const now = node.env.time.now.bind(node.env.time)
  node.env.time.now = () => now() + 301_000
  yield* Effect.andThen(admitAll("new", 40), Effect.sleep(500))
  const all = { table: "events", partition: target.partition, after: "", before: undefined, limit: 100 }
  const [{ rows }] = yield* host.run(node.env.store.scan([all]))
  expect(rows.length).toBeGreaterThanOrEqual(40)
  expect(rows.length).toBeLessThan(43)
})

const membersIn = (json) => JSON.parse(Option.getOrThrow(json)).members

const sources = {
  "asks the actor": asking("x", new Members()),
  "reads its state": Effect.map(Effect.flatMap(DurableActor.ref(Room, "x"), DurableActor.stateJson), membersIn)
}

for (const [name, members] of Object.entries(sources)) {
  story(`a removed user gets nothing that has committed later, if authorize ${name}`, function*(stage) {
    const { events, post, send, watch } = yield* rooms(stage, members)
    yield* post("first")
    const seen = [yield* events("ann"), yield* events("bob"), yield* watch("ann"), yield* watch("bob")]
    yield* Effect.all([send(new Admit({ members: ["ann"] })), post("secret")], { concurrency: 2 })
    yield* Effect.sleep(1_000)
    expect(seen.map(brief)).toEqual([["secret"], ["Forbidden"], ["first", "secret"], ["first", "Forbidden"]])
  })
}

story("an idle stream ends when another actor takes its right", function*(stage) {
  const { g1, send, watch } = yield* rooms(stage, asking("list", new Members()))
  const bob = yield* watch("bob")
  yield* Effect.andThen(send(new Admit({ members: [] }), "list"), Effect.sleep(1_000))
  expect([brief(bob), g1.server.premises.all.size, g1.server.premises.feeds.size]).toEqual([["", "Forbidden"], 0, 0])
})

story("a busy actor costs no checks while its answer stays the same", function*(stage) {
  const { counts, events, post } = yield* rooms(stage, asking("x", new Members()))
  const seen = [yield* events("ann"), yield* events("bob")]
  for (const i of range(50)) yield* Effect.delay(post(String(i)), 5)
  yield* Effect.sleep(1_000)
  expect([...seen.map(({ length }) => length), counts.checks]).toEqual([50, 50, 2])
})

story("a stream advances although the answer changes faster than authorize runs", function*(stage) {
  const slow = Effect.andThen(asking("x", new Last()), Effect.delay(both, 200))
  const { events, post } = yield* rooms(stage, slow)
  const seen = yield* events("ann")
  for (const i of range(200)) yield* Effect.delay(post(String(i)), 10)
  expect(seen.length).toBeGreaterThan(100)
  yield* Effect.sleep(2_000)
  expect(brief(seen)).toEqual(range(200).map(String))
})

story("a request that writes is not repeated", function*(stage) {
  const { counts, events, post } = yield* rooms(stage, asking("x", new Visit()))
  const seen = yield* events("ann")
  yield* Effect.andThen(post("1"), Effect.sleep(10_000))
  expect([brief(seen), counts.checks, stage.logged(/authorize asks Visit of Room/).length]).toEqual([["1"], 2, 1])
}, { crashes: true })
