/** What becomes of stashes, forwarded requests and sent messages when a virtual actor moves or its node stops. */
import { Clock, Effect, Fiber, Schema } from "effect"
import { Actor, ActorNode, ActorRef, ActorSystem, Mailbox, VirtualActor } from "synod"
import { TestCluster } from "synod/testing"
import { expect } from "vitest"
import { it } from "../simulated.js"
import { idsUpTo, makeWorld, Note, Where } from "./world.js"

const story = (name: string, body) => it.sim(name, { seeds: 2, timeout: "5 minutes" }, Effect.scoped(Effect.gen(body)))
const here = Effect.map(ActorSystem.ActorSystem, ({ node }) => node)
const tell = (type, id, message) => Effect.flatMap(VirtualActor.ref(type, id), ActorRef.tell(message))
const ask = (type, id, message, timeout = 5_000) =>
  Effect.flatMap(VirtualActor.ref(type, id), ActorRef.ask(message, { timeout }))
const clusterOf = (types, nodes, partitions = 4) =>
  Effect.tap(
    TestCluster.make(ActorNode.layer(types, { partitions }), { nodes, allowsDefect: () => true }),
    () => Effect.sleep("4 seconds")
  )
const note = (number, from = "") => new Note({ from, number })
const ids = idsUpTo(8)
class Go extends Actor.Message("Go") {}
class Tick extends Actor.Message("Tick") {}

story("a stash keeps its place before later messages across a move", function*() {
  const handled = new Map<string, Array<number>>()
  const Box = VirtualActor.make("Box", {
    messages: [Note, Go],
    initial: () => false,
    stopping: () => Effect.sleep(100)
  }).on((self) => ({
    Note: (isOpen, one) => {
      if (isOpen) handled.getOrInsert(self.id, []).push(one.number)
      else self.unsafeStash(one)
      return isOpen
    },
    Go: () => (self.unstashAll(), true)
  }))
  const cluster = yield* clusterOf([Box], ["a", "b", "c"], 8)
  const { a } = cluster.nodes
  const send = Effect.forEach(
    Array.from({ length: 60 }, (_, i) => i),
    (i) => Effect.delay(Effect.forEach(idsUpTo(16), (id) => tell(Box, id, note(i))), 50)
  )
  const sender = yield* Effect.forkScoped(a.run(send))
  yield* Effect.sleep(300)
  yield* cluster.add("d")
  yield* Fiber.join(sender)
  yield* a.run(Effect.forEach(idsUpTo(16), (id) => tell(Box, id, new Go())))
  yield* Effect.sleep(1_000)
  for (const numbers of handled.values()) expect(numbers.join()).toBe(Array.from({ length: 60 }, (_, i) => i).join())
})

story("an actor that has stashed a tick does not break the count of its mailbox at a stop", function*() {
  let starts = 0
  const Box = VirtualActor.make("Box", {
    messages: [Go],
    private: [Tick],
    initial: () => ++starts
  }).on((self) => ({
    Go: (state) => (self.timers.once("t", 10, new Tick()), state),
    Tick: (state, tick) => (self.unsafeStash(tick), state)
  }))
  const { nodes: { a } } = yield* clusterOf([Box], ["a"])
  yield* a.run(tell(Box, "x", new Go()))
  yield* Effect.sleep(100)
  const began = yield* Clock.currentTimeMillis
  yield* a.stop
  expect((yield* Clock.currentTimeMillis) - began, `${starts} starts`).toBeLessThan(2_000)
})

story(
  "an actor that stashes until it has loaded does not restart without a pause while its provider is down",
  function*() {
    let loads = 0
    class Loaded {
      readonly _tag = "Loaded"
      constructor(readonly exit) {}
    }
    const load = Effect.suspend(() => (loads++, loads > 3_000 ? Effect.never : Effect.delay(Effect.fail("down"), 1)))
    const Box = VirtualActor.make("Box", {
      messages: [Note],
      private: [Loaded],
      initial: (self) => Effect.as(self.pipe(load, (exit) => new Loaded(exit)), false)
    }).on((self) => ({
      Note: (isLoaded, one) => (isLoaded || self.unsafeStash(one), isLoaded),
      Loaded: (_, { exit }) => Effect.map(Effect.orDie(exit), () => (self.unstashAll(), true))
    }))
    const { nodes: { a } } = yield* clusterOf([Box], ["a"])
    yield* a.run(tell(Box, "x", note(0)))
    yield* Effect.sleep("2 seconds")
    const seen = loads
    yield* a.kill
    expect(seen).toBeLessThan(50)
  }
)

story("hosts with different lostAfter never run an id twice", function*() {
  const world = makeWorld()
  const cluster = yield* TestCluster.make(
    (name) => world.layer({ partitions: 8, ...name === "c" ? { lostAfter: "10 seconds" } : {} }),
    { nodes: ["a", "b", "c"] }
  )
  const { a, b, c } = cluster.nodes
  yield* Effect.sleep("8 seconds")
  expect(yield* a.run(world.whereAll(idsUpTo(16)))).toContain("c")
  yield* cluster.cut(c, [a, b])
  yield* Effect.sleep("4 seconds")
  yield* a.run(Effect.ignore(world.whereAll(idsUpTo(16))))
  yield* cluster.heal
  expect(world.overlaps).toEqual([])
})

story("the messages of a virtual sender keep their order when it moves", function*() {
  const [saved, got] = [new Map<string, number>(), new Map<string, Array<number>>()]
  const Sink = VirtualActor.make("Sink", { messages: [Note], initial: () => 0 }).on({
    Note: (state, { from, number }) => (got.getOrInsert(from, []).push(number), state)
  })
  const Source = VirtualActor.make("Source", {
    messages: [Go],
    initial: ({ id }) => saved.get(id) ?? 0,
    stopping: (count, _, { id }) => Effect.sync(() => void saved.set(id, count))
  }).on((self) => ({ Go: (count) => Effect.as(tell(Sink, self.id, note(count, self.id)), count + 1) }))
  const cluster = yield* clusterOf([Source, Sink], ["a", "b", "c"], 16)
  const { a, b } = cluster.nodes
  const sender = yield* Effect.forkScoped(
    a.run(Effect.forever(Effect.delay(Effect.forEach(idsUpTo(24), (id) => tell(Source, id, new Go())), 15)))
  )
  yield* Effect.sleep(100)
  yield* b.stop
  yield* b.restart()
  yield* Effect.sleep(1_500)
  yield* Fiber.interrupt(sender)
  yield* Effect.sleep(500)
  const wrong = [...got].flatMap(([id, all]) => {
    const at = all.findIndex((number, i) => number !== i)
    return at < 0 ? [] : [`${id}: ${all.slice(at - 1, at + 8)}`]
  })
  expect(wrong).toEqual([])
})

story("the clean stop of a single node lets a job finish that goes on by messages to itself", function*() {
  let [done, starts] = [0, 0]
  const Job = VirtualActor.make("Job", { messages: [Note], initial: () => ++starts }).on((self) => ({
    *Note(state, { number }) {
      yield* Effect.sleep(1)
      done++
      if (number > 1) yield* ActorRef.tell(self.ref, note(number - 1))
      return state
    }
  }))
  const { nodes: { a } } = yield* clusterOf([Job], ["a"])
  yield* a.run(tell(Job, "x", note(100)))
  yield* Effect.sleep(5)
  yield* a.stop
  expect({ done, starts }).toMatchObject({ done: 100, starts: 1 })
})

story("a forwarded request is answered although the forwarder's node stops cleanly", function*() {
  const Worker = VirtualActor.make("Worker", { messages: [Where], initial: () => here }).on({
    Where: (node) => Effect.delay(Effect.succeed(Actor.reply(node, node)), 1_000)
  })
  class Host extends Actor.Request("Host", { success: Schema.String }) {}
  let worker = ""
  const Front = VirtualActor.make("Front", { messages: [Where, Host], initial: () => here }).on((self) => ({
    Host: (node) => Actor.reply(node, node),
    *Where(node, request) {
      self.forward(yield* VirtualActor.ref(Worker, worker), request)
      return Actor.later(node)
    }
  }))
  const { nodes: { a, b } } = yield* clusterOf([Front, Worker], ["a", "b", "c"], 16)
  const all = idsUpTo(16)
  const on = (type, message, node) =>
    Effect.map(
      a.run(Effect.forEach(all, (id) => ask(type, id, message), { concurrency: 16 })),
      (at) => all[at.indexOf(node)]
    )
  worker = yield* on(Worker, new Where(), "c")
  const front = yield* on(Front, new Host(), "b")
  const answer = yield* Effect.forkScoped(
    a.run(Effect.catch(ask(Front, front, new Where(), 20_000), (e) => Effect.succeed(String(e))))
  )
  yield* Effect.sleep(50)
  yield* b.stop
  expect(yield* Fiber.join(answer)).toBe("c")
})

story("a join loses no stashed message when later ones wait at the next host", function*() {
  const handled = new Map<string, number>()
  const moving: Array<string> = []
  const Box = VirtualActor.make("Box", {
    messages: [Note],
    initial: () => here,
    stopping: (_, __, { id }) => Effect.suspend(() => (moving.push(id), Effect.sleep(500)))
  }).on((self) => ({
    Note: (node, one) => {
      if (node === "d" || !self.unsafeStash(one)) handled.set(self.id, (handled.get(self.id) ?? 0) + 1)
      return node
    }
  }))
  const cluster = yield* clusterOf([Box], ["a", "b", "c"], 8)
  const send = (id) => cluster.nodes.a.run(Effect.replicateEffect(tell(Box, id, note(0)), 600))
  yield* Effect.forEach(ids, send)
  yield* Effect.forkScoped(cluster.add("d"))
  for (let i = 0; moving.length === 0 && i < 500; i++) yield* Effect.sleep(20)
  const [id] = moving
  yield* send(id)
  yield* Effect.sleep(2_000)
  const count = handled.get(id)
  yield* Effect.forEach(Object.values(cluster.nodes), (node) => node.kill)
  expect(count).toBe(1_200)
})

story("a clean stop in a cluster is quick although an actor has stashed a tick", function*() {
  const Box = VirtualActor.make("Box", { messages: [Go, Where], private: [Tick], initial: () => here }).on((self) => ({
    Where: (node) => Actor.reply(node, node),
    Go: (state) => (self.timers.once("t", 10, new Tick()), state),
    Tick: (state, tick) => (self.unsafeStash(tick), state)
  }))
  const { nodes: { a, b } } = yield* clusterOf([Box], ["a", "b", "c"], 8)
  const all = idsUpTo(16)
  const id = all[(yield* a.run(Effect.forEach(all, (id) => ask(Box, id, new Where())))).indexOf("b")]
  yield* a.run(tell(Box, id, new Go()))
  yield* Effect.sleep(100)
  yield* b.run(ask(Box, id, new Where()))
  const began = yield* Clock.currentTimeMillis
  yield* b.stop
  expect((yield* Clock.currentTimeMillis) - began).toBeLessThan(2_000)
})

story("a singleton does not pause for a slow id of its stopping node", function*() {
  const events: Array<[string, number]> = []
  const log = (what) =>
    Effect.flatMap(here, (node) => Effect.map(Clock.currentTimeMillis, (at) => events.push([`${what} ${node}`, at])))
  const Boss = VirtualActor.singleton("Boss", {
    messages: [],
    initial: () => log("start"),
    stopping: () => log("stop")
  }).on({})
  const world = makeWorld({ note: () => 8_000 })
  const { nodes } = yield* clusterOf([Boss, world.Player], ["a", "b", "c"], 8)
  const host = events.at(-1)![0].split(" ")[1]
  const all = idsUpTo(16)
  yield* nodes.a.run(world.note("a", all[(yield* nodes.a.run(world.whereAll(all))).indexOf(host)]))
  yield* Effect.sleep(50)
  events.length = 0
  yield* nodes[host].stop
  yield* Effect.sleep(1_000)
  expect(events[1][1] - events[0][1]).toBeLessThan(2_000)
})

for (const [first, second, last] of ["abc", "cab", "bca"]) {
  story(
    `${last} serves after the stop of its majority, saves all at its own, and the next start is quick`,
    function*() {
      const saved = new Map<string, number>()
      const Counter = VirtualActor.make("Counter", {
        messages: [Go, Where],
        initial: ({ id }) => saved.get(id) ?? 0,
        stopping: (count, _, { id }) => Effect.delay(Effect.sync(() => void saved.set(id, count)), 500)
      }).on({ Go: (count) => count + 1, Where: (count) => Actor.reply("", count) })
      const { nodes } = yield* clusterOf([Counter], ["a", "b", "c"], 8)
      const all = idsUpTo(16)
      const send = Effect.replicateEffect(
        Effect.delay(Effect.forEach(all, (id) => tell(Counter, id, new Go())), 200),
        100
      )
      const sender = yield* Effect.forkScoped(nodes[last].run(send))
      for (const name of [first, second]) yield* Effect.delay(nodes[name].stop, "3 seconds")
      yield* Fiber.join(sender)
      yield* nodes[last].stop
      expect(all.map((id) => saved.get(id))).toEqual(all.map(() => 100))

      yield* Effect.forEach(Object.values(nodes), (node) => node.restart(), { concurrency: 3 })
      yield* nodes.a.run(Effect.forEach(all, (id) => ask(Counter, id, new Where(), 8_000), { concurrency: 16 }))
    }
  )
}

story("a host with a long lease keeps its ids while the returned majority cannot reach it", function*() {
  const world = makeWorld()
  const cluster = yield* TestCluster.make(world.layer({ partitions: 8 }), { nodes: ["a", "b", "c"] })
  const { a, b, c } = cluster.nodes
  yield* Effect.sleep("4 seconds")
  yield* Effect.all([a.stop, b.stop])
  yield* c.run(world.whereAll(ids))
  yield* cluster.cut(c, [a, b])
  yield* Effect.all([a.restart(), b.restart()], { concurrency: 2 })
  expect(yield* a.run(world.where(ids[0], 60_000))).not.toBe("c")
  yield* cluster.heal
  expect(world.overlaps).toEqual([])
})

for (const gap of [0, 30, 150]) {
  story(`nodes that stop ${gap} ms apart handle all that \`stopping\` sends`, function*() {
    let [handled, reported] = [0, 0]
    const Total = VirtualActor.make("Total", { messages: [Note], initial: () => 0 }).on({
      Note: (_, { number }) => reported += number
    })
    const Device = VirtualActor.make("Device", {
      messages: [Go],
      initial: () => 0,
      stopping: (count, _, { id }) => Effect.delay(tell(Total, id, note(count)), 40)
    }).on({ Go: (count) => (handled++, count + 1) })
    const { nodes } = yield* clusterOf([Device, Total], ["a", "b", "c"], 8)
    const send = Effect.delay(Effect.forEach(idsUpTo(16), (id) => tell(Device, id, new Go())), 10)
    const live = (node, i) => Effect.andThen(node.run(Effect.replicateEffect(send, 10 + i * gap / 10)), node.stop)
    yield* Effect.forEach(Object.values(nodes), live, { concurrency: 3 })
    const sent = 16 * (30 + 3 * gap / 10)
    expect({ handled, reported }).toEqual({ handled: sent, reported: sent })
  })
}

story("the only host restarts under the messages of a caller, and loses none that its actors pass on", function*() {
  let arrived = 0
  const Sink = VirtualActor.make("Sink", { messages: [Go], initial: () => 0 }).on({ Go: () => ++arrived })
  const Relay = VirtualActor.make("Relay", { messages: [Go], initial: () => 0, mailbox: Mailbox.bounded(2) }).on({
    Go: (state, go) => Effect.as(Effect.delay(tell(Sink, "", go), 20), state)
  })
  const layerOf = (name) => name === "a" ? ActorNode.layer([Relay, Sink]) : ActorNode.layerCaller([Relay, Sink])
  const { nodes: { a, x } } = yield* TestCluster.make(layerOf, { nodes: ["a", "x"] })
  yield* Effect.sleep("4 seconds")
  const sender = yield* Effect.forkScoped(
    x.run(Effect.replicateEffect(Effect.delay(tell(Relay, "", new Go()), 15), 400))
  )
  yield* Effect.delay(a.stop, 300)
  yield* a.restart()
  yield* Fiber.join(sender)
  yield* Effect.sleep("10 seconds")
  expect(arrived).toBe(400)
})
