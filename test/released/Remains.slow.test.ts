/** The rows that 300 deleted actors and three expired executions have left at a host of 0.6.0. */
import { Effect } from "effect"
import * as synod from "synod/durable"
import { expect } from "vitest"
import { mentions, shopOf } from "../durable/actors/remains.js"
import { range, together } from "../durable/actors/stage.js"
import { body, story } from "../durable/workflows/office.js"
import { thaw } from "./frozenStores.js"

const { close, Order } = shopOf(synod)
const ids = range(300).map((n) => `ann-${n}`)
const layer = body(function*(id) {
  return yield* Effect.succeed(id)
})
const hostOf = (office, name) => office.host(name, layer, { actors: [Order], engine: { retention: 1_000 } })

/** A story whose body also gets the number of scans of the orders so far. */
const sweepStory = (name, tell) => {
  let scans = 0
  const wrap = (store) => ({
    ...store,
    scan: (ranges) => {
      scans += ranges.filter(({ after, table }) => table === "actors" && after.startsWith("Order")).length
      return store.scan(ranges)
    }
  })
  story(name, (office) => tell(office, () => scans), { partitions: 2, wrap })
}

sweepStory("they go once, in the first seconds", function*(office, scans) {
  yield* thaw(office, "2c06835/deleted-actors")
  expect(yield* mentions(office.store, "ann-")).toHaveLength(300)
  expect(yield* mentions(office.store, "Job/")).toHaveLength(3)
  const a = yield* hostOf(office, "a")
  yield* Effect.delay(a.stop, 10_000)
  expect([yield* mentions(office.store, "ann-"), yield* mentions(office.store, "Job/")]).toEqual([[], []])
  expect(yield* office.keys("actors")).toHaveLength(300)

  const before = scans()
  const b = yield* hostOf(office, "b")
  expect(yield* Effect.delay(Effect.sync(scans), 10_000)).toBe(before)
  expect(yield* b.run(together(ids, close))).toEqual(ids.map(() => 2))
})

sweepStory("they go after a restore", function*(office) {
  yield* Effect.andThen(thaw(office, "2c06835/deleted-actors"), office.restore)
  const a = yield* hostOf(office, "a")
  yield* Effect.sleep(10_000)
  const { env: { store } } = yield* a.run(synod.DurableActors.DurableActors)
  expect(yield* mentions(store, "ann-")).toEqual([])
})

sweepStory("they go again if 0.6.0 has served after a sweep of 0.8.0", function*(office) {
  yield* thaw(office, "2c06835/deleted-after-sweep")
  expect(yield* mentions(office.store, "ann-")).toHaveLength(300)
  const a = yield* hostOf(office, "a")
  expect(yield* Effect.delay(mentions(office.store, "ann-"), 10_000)).toEqual([])
  expect(yield* a.run(together(ids, close))).toEqual(ids.map(() => 3))
})

sweepStory("a sweep that 0.8.0 has finished is not repeated", function*(office, scans) {
  yield* thaw(office, "5a818f3/swept-actors")
  const a = yield* hostOf(office, "a")
  expect(yield* Effect.delay(Effect.sync(scans), 10_000)).toBe(0)
  expect(yield* a.run(together(ids, close))).toEqual(ids.map(() => 2))
})

sweepStory("a new store needs no sweep", function*(office, scans) {
  for (const name of "ab") {
    const host = yield* hostOf(office, name)
    yield* Effect.andThen(host.run(close("ann")), Effect.delay(host.stop, 10_000))
  }
  expect(scans()).toBe(0)
})
