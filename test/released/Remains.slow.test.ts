/** The rows that deleted actors and expired executions have left at released hosts, and those hosts beside what is left now. */
import { Effect, Fiber, Layer } from "effect"
import { mkdirSync } from "node:fs"
import { fileURLToPath } from "node:url"
import * as present from "synod/durable"
import { expect } from "vitest"
import { mentions, shopOf } from "../durable-actors/remains.js"
import { range, together } from "../durable-actors/stage.js"
import { body, finish, signal, story, wait } from "../workflows/office.js"
import { unpackDurable } from "./support.js"

const folder = fileURLToPath(new URL("../../build/released/remains", import.meta.url))
mkdirSync(folder, { recursive: true })
const load = (commit) => import(/* @vite-ignore */ unpackDurable(commit, folder))
const versions = { "0.4.0": await load("385f6c4"), "0.5.0": await load("6224560"), "0.6.0": await load("2c06835") }

const own = shopOf(present)
const theirs = shopOf(versions["0.6.0"])
const settings = { keyLifetime: 30_000, timeout: 10_000, lostAfter: 20_000 }
const engine = { retention: 1_000 }
const layer = body(function*(id) {
  return id === "waits" ? yield* wait("go") : id
})
const oldLayer = () => {
  const { ActorWorkflows, DurableActors } = versions["0.6.0"]
  return Layer.provideMerge(layer, DurableActors.layer([theirs.Order, ActorWorkflows.engine(engine)], settings))
}
const newHost = (office, name) => office.host(name, layer, { actors: [own.Order], engine, ...settings })

let scans = 0
const counting = (store) => ({
  ...store,
  scan: (ranges) => {
    scans += ranges.filter(({ after, table }) => table === "actors" && after.startsWith("Order")).length
    return store.scan(ranges)
  }
})

story("the rows of 0.6.0 go once after an upgrade node by node, and again after a downgrade", function*(office) {
  const ids = range(300).map((n) => `ann-${n}`)
  const old = yield* office.start("old", oldLayer())
  yield* old.run(together(ids, theirs.close))
  yield* old.run(together(["a", "b", "c"], (id) => finish(id)))
  const a = yield* newHost(office, "a")
  yield* Effect.sleep("11 minutes")
  yield* a.run(together(range(20), (n) => own.close(`ann-late-${n}`)))
  yield* Effect.sleep(65_000)
  expect((yield* mentions(office.store, "ann-")).length).toBeGreaterThan(100)
  yield* old.stop
  yield* Effect.sleep("11 minutes")
  expect(yield* mentions(office.store, "ann-")).toEqual([])
  expect(yield* mentions(office.store, "Job/")).toEqual([])
  expect(yield* office.keys("actors")).toHaveLength(320)
  yield* a.stop

  scans = 0
  const b = yield* newHost(office, "b")
  yield* Effect.sleep("11 minutes")
  expect(scans).toBe(0)

  yield* b.stop
  const back = yield* office.start("back", oldLayer())
  expect(yield* back.run(together(ids, theirs.close))).toEqual(ids.map(() => 2))
  yield* Effect.sleep(65_000)
  const c = yield* newHost(office, "c")
  yield* back.stop
  yield* Effect.sleep("11 minutes")
  expect(yield* mentions(office.store, "ann-")).toEqual([])
  expect(yield* c.run(together(ids, own.close))).toEqual(ids.map(() => 3))
}, { partitions: 2, wrap: counting })

for (const [version, synod] of Object.entries(versions)) {
  story(`a host of ${version} continues the numbers of an actor that was deleted`, function*(office) {
    const { close, Order } = shopOf(synod)
    const a = yield* office.start("a", present.DurableActors.layer([own.Order], settings))
    yield* a.run(own.close("ann"))
    yield* Effect.delay(a.stop, 65_000)
    expect(yield* office.keys("actors")).toEqual([expect.stringMatching(/^%p/)])
    const old = yield* office.start("old", synod.DurableActors.layer([Order], settings))
    expect(yield* old.run(close("ann"))).toBe(2)
  })
}

story("a waiter of 0.6.0 follows an execution whose id is used again, also through a downgrade", function*(office) {
  const { ActorWorkflows, DurableActors } = versions["0.6.0"]
  const callerLayer = DurableActors.layerCaller([ActorWorkflows.engine()], settings)
  // only a store that 0.6.0 has served can go back to it
  const first = yield* office.start("first", oldLayer())
  const a = yield* newHost(office, "a")
  yield* first.stop
  const caller = yield* office.start("caller", callerLayer)
  const round = (value, between) =>
    Effect.gen(function*() {
      const waiter = yield* Effect.fork(caller.run(finish("waits")))
      yield* Effect.delay(between, 7_000)
      yield* caller.run(signal("go", value, "waits"))
      expect(yield* Effect.timeout(Fiber.join(waiter), 30_000)).toBe(value)
      yield* Effect.sleep(65_000)
    })
  yield* round("first", Effect.void)
  expect(yield* office.keys("actors")).toEqual([])
  yield* round("second", Effect.void)
  yield* round("third", Effect.zipRight(office.start("old", oldLayer()), a.stop))
})
