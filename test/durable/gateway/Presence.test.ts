/** The laws of presence. `Presence.slow.test.ts` has the faults and the limits. */
import { Effect, Exit, Scope } from "effect"
import { DurableActors } from "synod"
import { expect } from "vitest"
import { range, story } from "../actors/stage.js"
import { collect, TillLive } from "./pages.js"
import { brief, lobby, Rooms } from "./rooms.js"

story("clients of two gateways see each other for as long as their Scopes", function*(stage) {
  const { g1, page } = yield* lobby(stage)
  const scope = yield* Scope.make()
  const ann = yield* Scope.provide((yield* page({ url: "g1" })).presence(Rooms, "x"), scope)
  const bob = yield* (yield* page({ url: "g2", token: "bob" })).presence(Rooms, "x")
  const lists = yield* collect(bob.entries)
  yield* ann.set({ at: "door" })
  yield* Effect.sleep(200)
  expect(lists.at(-1)).toEqual([{ user: "ann", connection: expect.any(String), value: { at: "door" }, isOwn: false }])

  yield* bob.set({ at: "desk" })
  expect((yield* Effect.flip(bob.set({ at: 1 }))).reason).toBe("Invalid")
  expect((yield* Effect.flip(bob.set({ at: "é".repeat(512) }))).reason).toBe("TooLarge")
  yield* Effect.sleep(200)
  expect(lists.at(-1).map(({ isOwn }) => isOwn)).toEqual([false, true])

  yield* Scope.close(scope, Exit.void)
  yield* Effect.sleep(200)
  expect([brief(lists.at(-1)), g1.server.rooms.size, g1.totals.Subscriptions]).toEqual([["bob desk"], 0, 0])
})

const work = { commits: 0, reads: 0 }
const counted = (store) => ({
  ...store,
  commit: (batches) => (work.commits++, store.commit(batches)),
  get: (...all) => (work.reads++, store.get(...all)),
  scan: (...all) => (work.reads++, store.scan(...all))
})

story("1,000 updates make no commit, read nothing and wake no actor", function*(stage) {
  const { host, visit } = yield* lobby(stage)
  const { hosting } = yield* host.run(DurableActors.DurableActors)
  const passTime = function*(each) {
    work.commits = work.reads = 0
    for (const i of range(1_000)) {
      each(i)
      yield* Effect.sleep(60)
    }
    return { ...work }
  }
  const idle = yield* passTime(() => {})
  const [ann, bob] = [yield* visit("ann", "g1"), yield* visit("bob", "g2")]
  const busy = yield* passTime((i) => ann.set(`${i}`))
  yield* Effect.sleep(200)
  expect([bob.sees(), bob.lists.length]).toEqual([["ann 999"], 1_000])
  expect(busy.commits).toBe(0)
  expect(busy.reads).toBeLessThanOrEqual(idle.reads)
  expect([...hosting.partitions.values()].flatMap(({ actors }) => [...actors.keys()])).toEqual([])
}, { wrap: counted })

story("authorize decides who may join, and who may stay", function*(stage) {
  const [attempts, banned] = [[], new Set(["eve"])]
  const authorize = (attempt) => (attempts.push(attempt), !banned.has(attempt.user.id))
  const { page, visit } = yield* lobby(stage, { authorize, limits: { recheckAfter: 5_000 } })
  const [ann, bob, eve] = [
    yield* visit("ann", "g1", "a"),
    yield* visit("bob", "g2", "b"),
    yield* visit("eve", "g1", "e")
  ]
  expect(attempts[0]).toEqual({ user: { id: "ann" }, type: "Till", id: "x", action: "presence", message: undefined })
  expect([ann.sees(), eve.lists, eve.roll().error.reason]).toEqual([["ann a", "bob b"], [[]], "Forbidden"])
  const { entries } = yield* (yield* page({ token: "eve" })).presence(Rooms, "x")
  expect((yield* collect(entries)).at(-1).reason).toBe("Forbidden")

  banned.add("bob")
  yield* Effect.sleep(5_500)
  expect([ann.sees(), bob.sees(), bob.roll().error.reason]).toEqual([["ann a"], [], "Forbidden"])
  banned.clear()
  yield* Effect.sleep(31_000)
  expect([eve.sees(), eve.roll().error]).toEqual([["ann a", "bob b", "eve e"], undefined])
})

story("the latest value wins, and none queues during an outage", function*(stage) {
  const { net, visit } = yield* lobby(stage)
  const [ann, bob] = [yield* visit("ann", "g1", "start"), yield* visit("bob", "g2", "b")]
  let frames = 0
  net.wires[0].onSend = (frame) => frames += Number(frame.includes(`"Set"`))
  for (const i of range(1_000)) yield* Effect.delay(Effect.sync(() => ann.set(`${i}`)), 1)
  yield* Effect.sleep(200)
  expect([bob.sees(), frames <= 21]).toEqual([["ann 999", "bob b"], true])

  frames = bob.lists.length = 0
  net.wires[0].isMute = true
  for (const i of range(100)) yield* Effect.delay(Effect.sync(() => ann.set(`lost ${i}`)), 60)
  expect([ann.sees(), frames]).toEqual([["ann 999", "bob b"], 8])
  net.wires[0].cut()
  yield* Effect.sleep(1_000)
  expect(bob.lists).toEqual([["bob b"], ["ann lost 99", "bob b"]])
})

story("an entry ends at once with its socket, in 10 s with its gateway, and in 30 s with its client", function*(stage) {
  const { g1, host, net, visit } = yield* lobby(stage)
  const bob = yield* visit("bob", "g2")
  for (const user of ["ann", "cat", "dan"]) yield* visit(user, "g1", "here")
  net.isDown = "g1"
  net.wires[1].cut()
  yield* Effect.sleep(100)
  expect(bob.sees()).toEqual(["cat here", "dan here"])

  net.wires[2].isMute = net.wires[2].isHalfOpen = true
  yield* Effect.sleep(29_000)
  expect(bob.sees()).toEqual(["dan here"])
  // a client that only answers pings stays
  yield* Effect.sleep(60_000)
  expect(bob.sees()).toEqual(["dan here"])

  // to the others, a gateway that is cut off has died
  yield* stage.cluster.cut(g1.node, host)
  yield* Effect.sleep(10_000)
  expect(bob.sees()).toEqual([])
})

for (const end of ["kill", "stop"]) {
  story(`a failover does not empty the room, after a ${end} of the owner`, function*(stage) {
    const { host, visit } = yield* lobby(stage)
    const [ann, bob] = [yield* visit("ann", "g1", "a"), yield* visit("bob", "g2", "b")]
    ann.lists.length = bob.lists.length = 0
    yield* host[end]
    yield* stage.host("b", [TillLive])
    yield* Effect.sleep(40_000)
    expect([ann.lists, bob.lists]).toEqual([[], []])
    ann.set("moved")
    yield* Effect.sleep(200)
    expect(bob.sees()).toEqual(["ann moved", "bob b"])
  })
}
