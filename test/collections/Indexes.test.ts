import { Effect, Stream } from "effect"
import { DurableActors } from "synod"
import { describe, expect } from "vitest"
import { outcomeOf, range, story, together } from "../durable-actors/stage.js"
import { found, idsOf, settle, shelf, step } from "./shelf.js"

const Plain = shelf()
const ByCity = shelf({ indexes: { city: (info) => info.city } })
const Upper = shelf({ indexes: { city: (info) => info.city.toUpperCase() } })

const populate = (type, count) => together(range(count), (i) => settle(type, `s${i}`, i < 3 ? "lyon" : "nice"))
const inLyon = ["s0", "s1", "s2"]

const starts = new WeakMap()
const nextName = (host) => `r${starts.set(host, (starts.get(host) ?? 0) + 1).get(host)}`

/** Runs one release alone, and stops it. */
const release = (host, type, body) =>
  Effect.flatMap(host(nextName(host), [type]), (node) => Effect.zipLeft(node.run(body), node.stop))

describe("an index", () => {
  story("is built for existing actors, without their onWake, and again after a change", function*({ host, keys }) {
    yield* release(host, Plain, populate(Plain, 600))
    const Loud = shelf({ indexes: { city: (info) => info.city }, onWake: () => expect.unreachable() })
    expect(yield* release(host, Loud, idsOf(Loud, "city", { equals: "lyon" }))).toEqual(inLyon)
    expect(yield* release(host, Upper, idsOf(Upper, "city", { prefix: "LY" }))).toEqual(inLyon)
    expect(yield* keys("actors")).toHaveLength(1_200)
    yield* release(host, Plain, Effect.sleep(1_000))
    expect(yield* keys("actors")).toHaveLength(600)
    expect((yield* keys("counters")).filter((key) => key.startsWith("~derived"))).toEqual([])
  })

  story(
    "refuses queries beside a host that does not keep it, and then has the steps of that host",
    function*({ host }) {
      const node = yield* host("a", [ByCity])
      yield* node.run(populate(ByCity, 40))
      const old = yield* host("b", [Plain])
      yield* Effect.sleep(3_000)
      yield* old.run(together(range(40), (i) => settle(Plain, `s${i}`, "metz")))
      expect((yield* node.run(Effect.flip(found(ByCity, "city")))).message).toMatch(
        /complete in \d of 4 partitions. Some hosts/
      )
      yield* old.stop
      expect(yield* node.run(found(ByCity, "city", { equals: "metz" }))).toHaveLength(40)
    }
  )

  story("ends a query during which it was dropped and built again", function*({ caller, host }) {
    yield* release(host, ByCity, populate(ByCity, 200))
    const first = yield* host("h", [ByCity])
    const node = yield* caller("c", [ByCity])
    yield* first.stop
    const slow = Stream.tap(DurableActors.find(ByCity, "city"), ({ id }) => Effect.sleep(id === "s0" ? 20_000 : 0))
    const deploys = Effect.forEach(
      [Plain, ByCity],
      (type) => Effect.delay(release(host, type, Effect.sleep(1_000)), 100)
    )
    const [outcome] = yield* together([node.run(outcomeOf(Stream.runDrain(slow))), deploys], (one) => one)
    expect(outcome).toBe("Building")
  })

  story("names the actor for which its function fails, and is completed when that has changed", function*({ host }) {
    yield* release(host, Plain, Effect.zipRight(populate(Plain, 5), settle(Plain, "long", "x".repeat(800))))
    const node = yield* host("a", [ByCity])
    expect((yield* node.run(Effect.flip(found(ByCity, "city")))).message).toMatch(
      /Shelf "long".*802 bytes, and the maximum is 700/
    )
    expect(yield* node.run(step(ByCity, "long", ({ state }) => state.city))).toHaveLength(800)
    yield* node.run(settle(ByCity, "long", "lyon"))
    yield* Effect.sleep(5_000)
    expect(yield* node.run(idsOf(ByCity, "city", { equals: "lyon" }))).toEqual(["long", ...inLyon])
  })

  story("notices a change that the source of its function does not show", function*({ caller, host, logged }) {
    const [Two, Three] = [2, 3].map((length) => shelf({ indexes: { city: (info) => info.city.slice(0, length) } }))
    const first = yield* host("a", [Two])
    yield* first.run(populate(Two, 20))
    expect(yield* (yield* caller("c", [Three])).run(outcomeOf(found(Three, "city")))).toBe("Outdated")
    yield* first.stop
    expect(yield* release(host, Three, Effect.delay(idsOf(Three, "city", { equals: "lyo" }), 100))).toEqual(inLyon)
    expect(logged(/gives other values than those in the store/)).toHaveLength(1)
  })

  story(
    "stays complete if its function is only written differently, or has the same version",
    function*({ caller, host }) {
      const [Before, After] = [
        { city: (info) => info.city, size: { version: 1, value: (info) => info.city.length } },
        { size: { version: 1, value: ({ city }) => city.length }, city: (x) => x.city }
      ].map((indexes) => shelf({ indexes }))
      yield* (yield* host("a", [Before])).run(populate(Before, 3))
      const node = yield* caller("c", [After])
      for (const index of ["city", "size"]) expect(yield* node.run(idsOf(After, index))).toEqual(inLyon)
    }
  )
})
