/** Presence with several tabs, moving clients, floods, slow readers and full rooms. */
import { Effect, Schema } from "effect"
import { DurableActor } from "synod"
import { expect } from "vitest"
import { range, story } from "../actors/stage.js"
import { Add, TillLive } from "./pages.js"
import { lobby, Rooms, visitor } from "./rooms.js"

/** The id of the first request for presence on the next wires. */
const noteRequest = (net) => {
  const noted = { id: undefined }
  net.onFrame = (frame) => frame.includes(`"Presence"`) && (noted.id ??= JSON.parse(frame).id)
  return noted
}

story("each tab has an entry, and a reload leaves no ghost", function*(stage) {
  const { net, visit } = yield* lobby(stage)
  const bob = yield* visit("bob", "g2")
  const [first, second] = [yield* visit("ann", "g1", "one"), yield* visit("ann", "g2", "two")]
  const own = (tab) => tab.roll().entries.filter(({ isOwn }) => isOwn).map(({ value }) => value.at)
  expect([bob.sees(), own(first), own(second)]).toEqual([["ann one", "ann two"], ["one"], ["two"]])

  // the page is gone without a word, and its browser closes the socket
  net.isDown = "g1"
  net.wires[1].cut()
  // the new page loads for longer than the news of the old one takes between the gateways
  yield* Effect.sleep(20)
  yield* visit("ann", "g2", "reloaded")
  expect(bob.lists.slice(-2)).toEqual([["ann two"], ["ann reloaded", "ann two"]])
})

story(
  "a client that moves to another gateway is listed once, and its old socket cannot bring it back",
  function*(stage) {
    const { net, visit } = yield* lobby(stage)
    const watchers = [yield* visit("bob", "g1"), yield* visit("cat", "g2")]
    const ann = yield* visit("ann", ["g1", "g2"], "old")
    const wire = net.wires[2]
    for (const { lists } of watchers) lists.length = 0
    net.isDown = wire.url
    wire.isHalfOpen = true
    wire.cut()
    ann.set("new")
    yield* Effect.sleep(3_000)
    yield* ann.leave
    yield* Effect.sleep(40_000)
    for (const { lists } of watchers) expect(lists).toEqual([["ann new"], []])
  }
)

story("a client that was offline forgets those who have left meanwhile", function*(stage) {
  const { net, visit } = yield* lobby(stage)
  const [ann, bob] = [yield* visit("ann", "g1", "a"), yield* visit("bob", "g2", "b")]
  yield* visit("cat", "g2", "c")
  ann.lists.length = 0
  net.isDown = "g1"
  net.wires[0].cut()
  yield* bob.leave
  yield* Effect.sleep(1_000)
  net.isDown = false
  yield* Effect.sleep(10_000)
  expect(ann.sees()).toEqual(["ann a", "cat c"])
  expect(ann.lists.filter((list) => !list.includes("cat c"))).toEqual([])
})

story("an entry that ends during a failover leaves no ghost", function*(stage) {
  const { host, visit } = yield* lobby(stage)
  const [ann, bob] = [yield* visit("ann", "g1", "a"), yield* visit("bob", "g2", "b")]
  yield* Effect.all([host.kill, ann.leave])
  yield* stage.host("b", [TillLive])
  yield* Effect.sleep(10_000)
  expect(bob.sees()).toEqual(["bob b"])
})

story("without an owner a list lasts for 30 s, then has the gateway's own clients, and recovers", function*(stage) {
  const { host, visit } = yield* lobby(stage)
  const ann = yield* visit("ann", "g1", "a")
  yield* visit("bob", "g2", "b")
  yield* host.kill
  yield* Effect.sleep(25_000)
  expect([ann.sees(), ann.roll().error]).toEqual([["ann a", "bob b"], undefined])
  yield* Effect.sleep(10_000)
  expect([ann.sees(), ann.roll().error.reason]).toEqual([["ann a"], "Unreachable"])
  yield* stage.host("b", [TillLive])
  yield* Effect.sleep(15_000)
  expect([ann.sees(), ann.roll().error]).toEqual([["ann a", "bob b"], undefined])
})

story("a flood is merged, and then costs its client the socket", function*(stage) {
  const { net, visit } = yield* lobby(stage)
  const request = noteRequest(net)
  yield* visit("eve", "g1", "0")
  const [ann, bob] = [yield* visit("ann", "g1", "a"), yield* visit("bob", "g2")]
  let version = 10
  const flood = (count) => {
    for (const _ of range(count)) {
      const json = JSON.stringify({ at: `${++version}` })
      net.wires[0].deliver(JSON.stringify({ _tag: "Set", requestId: request.id, version, json }))
    }
  }
  bob.lists.length = 0
  for (const _ of range(100)) yield* Effect.delay(Effect.sync(() => flood(10)), 10)
  ann.set("heard")
  yield* Effect.sleep(200)
  expect([bob.sees(), bob.lists.length <= 22]).toEqual([["ann heard", "eve 1010"], true])

  net.isDown = "g1"
  flood(2_000)
  yield* Effect.sleep(500)
  expect([net.wires.slice(0, 3).map(({ isCut }) => isCut), bob.sees()]).toEqual([[true, false, false], ["ann heard"]])
})

story("a reader that takes nothing is sent one window, delays nobody, and then gets the latest list", function*(stage) {
  const { net, visit } = yield* lobby(stage)
  const request = noteRequest(net)
  const slow = yield* visit("eve", "g1")
  const [ann, bob] = [yield* visit("ann", "g1"), yield* visit("bob", "g1")]
  let sent = 0
  // its acknowledgements are held back
  net.wires[0].onSend = (frame) => sent += frame.length
  net.onFrame = (frame, wire) => wire.isMute = wire === net.wires[0] && frame.includes(`"Ack"`)
  const unmute = Effect.sync(() => net.wires[0].isMute = false)
  const text = (i) => `${i}`.padEnd(1_000, ".")
  bob.lists.length = 0
  for (const i of range(200)) {
    ann.set(text(i))
    yield* Effect.andThen(Effect.sleep(60), unmute)
  }
  expect([bob.lists.length, sent < 70_000]).toEqual([200, true])

  net.onFrame = () => {}
  slow.lists.length = 0
  net.wires[0].deliver(JSON.stringify({ _tag: "Ack", requestId: request.id, length: 70_000 }))
  yield* Effect.sleep(200)
  expect(slow.lists).toEqual([[`ann ${text(199)}`]])
})

story("a user has 32 entries and an actor 256, and a further one waits for a place", function*(stage) {
  const { page, visit } = yield* lobby(stage)
  const fill = function*(token) {
    const [one, other] = [yield* page({ token, url: "g1" }), yield* page({ token, url: "g2" })]
    const tabs = []
    for (const i of range(32)) tabs.push(yield* visitor(i % 2 === 0 ? one : other, "here"))
    yield* Effect.sleep(500)
    return tabs
  }
  const [first] = yield* fill("ann")
  const further = yield* visit("ann", "g1", "further")
  expect([first.sees().length, further.sees().length, further.roll().error.reason]).toEqual([32, 32, "Limit"])
  yield* further.leave

  for (const i of range(7)) yield* fill(`user ${i}`)
  const late = yield* visit("zoe", "g2", "late")
  expect([late.sees().length, late.roll().error.reason]).toEqual([256, "Limit"])
  yield* first.leave
  yield* Effect.sleep(6_000)
  expect([late.sees().length, late.sees().at(-1), late.roll().error]).toEqual([256, "zoe late", undefined])
})

story("the gateway checks a value with its own Schema", function*(stage) {
  const { page, visit } = yield* lobby(stage)
  const Loose = DurableActor.expose(TillLive, { presence: Schema.Unknown })
  const bob = yield* visit("bob", "g2")
  const eve = yield* visitor(yield* page({ token: "eve" }), 7, Loose)
  yield* Effect.sleep(10_000)
  expect([bob.lists.flat(), eve.roll().error.reason]).toEqual([[], "Invalid"])
  eve.set("fine")
  yield* Effect.sleep(31_000)
  expect([bob.sees(), eve.roll().error]).toEqual([["eve fine"], undefined])
})

story("a client that calls by HTTP keeps its list through an outage of its socket", function*(stage) {
  const { net, page, visit } = yield* lobby(stage, { transport: "upgrade refused" })
  const client = yield* page({ url: "g1" })
  yield* client.ask(Rooms, "x", new Add({ by: 1 }))
  net.transport = "socket"
  const ann = yield* visitor(client, "a")
  yield* visit("bob", "g2", "b")
  net.isDown = "g1"
  for (const wire of net.wires) if (wire.url === "g1") wire.cut()
  yield* Effect.sleep(3_000)
  expect([ann.sees(), ann.roll().error.reason]).toEqual([["ann a", "bob b"], "Unreachable"])
  net.isDown = false
  yield* Effect.sleep(10_000)
  expect([ann.sees(), ann.roll().error]).toEqual([["ann a", "bob b"], undefined])
})

story("a client without a WebSocket is told so, and can still call", function*(stage) {
  const { visit } = yield* lobby(stage, { transport: "HTTP" })
  const ann = yield* visit("ann", "g1", "a")
  expect(ann.roll().error).toMatchObject({ reason: "NotExposed", detail: expect.stringContaining("WebSocket") })
  expect(yield* ann.client.ask(Rooms, "x", new Add({ by: 1 }))).toBe(1)
})
