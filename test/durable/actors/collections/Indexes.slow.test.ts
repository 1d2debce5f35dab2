import { Effect, Latch, Schema, Stream } from "effect"
import { DurableActors } from "synod"
import { describe, expect } from "vitest"
import { Int, optional, under, withDefault } from "../deploys/cart.js"
import { outcomeOf, range, story, together } from "../stage.js"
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
  Effect.flatMap(host(nextName(host), [type]), (node) => Effect.tap(node.run(body), node.stop))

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

  story("is built although the epoch ends just after a page is read", function*({ host }) {
    const isRead = Latch.makeUnsafe()
    const Watched = shelf({ indexes: { city: (info) => (isRead.openUnsafe(), info.city) } })
    yield* release(host, Plain, populate(Plain, 5))
    const abort = Effect.gen(function*() {
      const { env } = yield* DurableActors.DurableActors
      yield* isRead.await
      yield* Effect.yieldNow
      env.driver.abort(0)
    })
    const node = yield* host("a", [Watched])
    yield* node.run(abort)
    expect(yield* node.run(idsOf(Watched, "city", { equals: "lyon" }))).toEqual(inLyon)
  }, {
    partitions: 1,
    seeds: 3,
    wrap: (store) => ({
      ...store,
      scan: (ranges) => Effect.delay(store.scan(ranges), ranges[0].table === "actors" ? 500 : 0)
    })
  })

  story("names the actor for which its function fails, and is completed when that has changed", function*({ host }) {
    const Decoded = shelf({ indexes: { city: (info) => decodeURI(info.city) } })
    yield* release(host, Plain, Effect.andThen(populate(Plain, 5), settle(Plain, "odd", "%")))
    const node = yield* host("a", [Decoded])
    expect((yield* node.run(Effect.flip(found(Decoded, "city")))).message).toMatch(/Shelf "odd".*URI malformed/)
    expect(yield* node.run(step(Decoded, "odd", ({ state }) => state.city))).toBe("%")
    yield* node.run(settle(Decoded, "odd", "lyon"))
    yield* Effect.sleep(5_000)
    expect(yield* node.run(idsOf(Decoded, "city", { equals: "lyon" }))).toEqual(["odd", ...inLyon])
  })

  story("finds the long values that are older than it, and lets their actors work", function*({ host }) {
    const long = "ж".repeat(300)
    yield* release(host, Plain, together(["a", "b", "c"], (id) => settle(Plain, id, long + id)))
    const node = yield* host("a", [ByCity])
    yield* node.run(step(ByCity, "b", (given) => void (given.state = { ...given.state, rings: 1 })))
    const queries = [{ equals: `${long}b` }, { after: `${long}a`, limit: 1 }, { before: `${long}c` }, { prefix: "ж" }]
    const results = yield* node.run(Effect.forEach(queries, (query) => idsOf(ByCity, "city", query)))
    expect(results.map((ids) => ids.join(""))).toEqual(["b", "b", "ab", "abc"])
  })

  story("follows a new default, also for few actors", function*(stage) {
    const [Before, After] = [optional(Int), withDefault(0)].map((tier) =>
      shelf({ state: Schema.Struct({ tier }), initial: () => ({ tier: 1 }), indexes: { tier: (info) => info.tier } })
    )
    yield* under(
      stage,
      Before,
      together(
        range(120),
        (i) => step(Before, `${1_000 + i}`, (given) => void (given.state = i < 119 ? { tier: 2 } : {}))
      )
    )
    expect(yield* under(stage, After, Effect.delay(idsOf(After, "tier", { equals: 0 }), 1_000))).toEqual(["1119"])
  })

  const canary = (state) =>
    shelf({ indexes: { city: (info) => info.city }, version: 2, migration: { from: ByCity, state } })

  const Shouting = canary((info) => ({ ...info, city: info.city.toUpperCase() }))

  story("gives a new version no entries of the earlier one", function*(stage) {
    const query = outcomeOf(idsOf(Shouting, "city", { equals: "LYON" }))
    const node = yield* stage.host("a", [ByCity])
    yield* node.run(populate(ByCity, 3))
    expect(yield* (yield* stage.caller("c", [Shouting])).run(query)).toBe("Building")
    yield* node.stop
    expect(yield* under(stage, Shouting, query)).toEqual(inLyon)
  })

  story("answers after the rollback of a version that has changed its values", function*(stage) {
    yield* under(stage, ByCity, populate(ByCity, 20))
    yield* under(stage, Shouting, Effect.andThen(found(Shouting, "city"), settle(Shouting, "z", "METZ")))
    expect(yield* under(stage, ByCity, idsOf(ByCity, "city", { equals: "lyon" }))).toEqual(inLyon)
  })

  story("answers while a deploy removes a finished migration", function*(stage) {
    const Clean = shelf({ indexes: { city: (info) => info.city }, version: 2 })
    yield* under(stage, ByCity, populate(ByCity, 20))
    const node = yield* stage.host("a", [Shouting])
    yield* node.run(Effect.delay(Stream.runDrain(DurableActors.migrate(Shouting)), 1_000))
    const next = yield* stage.host("b", [Clean])
    yield* Effect.sleep(3_000)
    expect(yield* node.run(idsOf(Shouting, "city", { equals: "LYON" }))).toEqual(inLyon)
    expect(yield* next.run(idsOf(Clean, "city", { equals: "LYON" }))).toEqual(inLyon)
  })

  story("crashes no read of a migrated state for which it throws", function*(stage) {
    const migration = { from: Plain, state: (info) => info }
    const Next = shelf({ indexes: { city: (info) => decodeURI(info.city) }, version: 2, migration })
    yield* under(stage, Plain, settle(Plain, "odd", "%"))
    expect(yield* under(stage, Next, Effect.delay(step(Next, "odd", ({ state }) => state.city), 1_000))).toBe("%")
  })

  for (const source of ["default", "migration"]) {
    story(`asks for migrate if a ${source} reads the clock, and is healed by it`, function*(stage) {
      let now = 0
      const Stamped = shelf({
        state: Schema.Struct({ city: Schema.String, rings: Int, at: withDefault(0) }),
        initial: () => ({ city: "", rings: 0, at: 0 }),
        indexes: { at: (info) => info.at },
        ...source === "migration"
          ? { version: 2, migration: { from: Plain, state: (info) => ({ ...info, at: now++ }) } }
          : {
            state: Schema.Struct({
              city: Schema.String,
              rings: Int,
              at: Int.pipe(
                Schema.withDecodingDefaultType(Effect.sync(() => now++)),
                Schema.withConstructorDefault(Effect.sync(() => now++))
              )
            })
          }
      })
      yield* under(stage, Plain, settle(Plain, "x", "lyon"))
      expect((yield* under(stage, Stamped, Effect.flip(found(Stamped, "at")))).message).toMatch(/DurableActors.migrate/)
      const migrate = Effect.delay(Stream.runDrain(DurableActors.migrate(Stamped)), 1_000)
      expect(yield* under(stage, Stamped, Effect.andThen(migrate, idsOf(Stamped, "at")))).toEqual(["x"])
    })
  }

  story("answers beside a canary whose migration leaves its values, and after the rollback", function*({ host }) {
    const Next = canary((info) => info)
    const node = yield* host("a", [ByCity])
    yield* node.run(populate(ByCity, 40))
    const next = yield* host("b", [Next])
    yield* Effect.sleep(3_000)
    yield* next.run(together(range(20), (i) => settle(Next, `s${20 + i}`, "metz")))
    expect(yield* node.run(idsOf(ByCity, "city", { equals: "lyon" }))).toEqual(inLyon)
    // the earlier host may store a value that the migration changes
    expect((yield* next.run(Effect.flip(found(Next, "city")))).message).toMatch(/Finish the deploy/)
    yield* next.stop
    expect(yield* node.run(idsOf(ByCity, "city", { equals: "lyon" }))).toEqual(inLyon)
    expect(yield* node.run(outcomeOf(idsOf(ByCity, "city", { equals: "metz" })))).toBe("Unreadable")
  })

  story("refuses queries beside a canary whose migration changes its values", function*({ host }) {
    const Next = Shouting
    const node = yield* host("a", [ByCity])
    yield* node.run(populate(ByCity, 40))
    const next = yield* host("b", [Next])
    yield* Effect.sleep(3_000)
    expect((yield* node.run(Effect.flip(found(ByCity, "city", { equals: "nice" })))).message).toMatch(
      /Finish the deploy/
    )
    yield* node.stop
    expect(yield* next.run(idsOf(Next, "city", { equals: "LYON" }))).toEqual(inLyon)
  })

  story("follows a corrected helper of a migration", function*(stage) {
    const [Wrong, Right] = [(city) => city, (city) => city.toLowerCase()].map((fix) =>
      canary((info) => ({ ...info, city: fix(info.city) }))
    )
    yield* under(stage, Plain, together(range(120), (i) => settle(Plain, `${1_000 + i}`, i < 119 ? "nice" : "LYON")))
    yield* under(stage, Wrong, found(Wrong, "city"))
    expect(yield* under(stage, Right, Effect.delay(idsOf(Right, "city", { equals: "lyon" }), 1_000))).toEqual(["1119"])
  })

  story("notices a change that the source of its function does not show", function*({ caller, host, logged }) {
    const [Two, Three] = [2, 3].map((length) => shelf({ indexes: { city: (info) => info.city.slice(0, length) } }))
    const first = yield* host("a", [Two])
    yield* first.run(populate(Two, 20))
    expect(yield* (yield* caller("c", [Three])).run(outcomeOf(found(Three, "city")))).toBe("Outdated")
    yield* first.stop
    expect(yield* release(host, Three, Effect.delay(outcomeOf(idsOf(Three, "city", { equals: "lyo" })), 100))).toBe(
      "Outdated"
    )
    expect(logged(/gives other values than those in the store/)).toHaveLength(1)
  })

  story("notices an edit of a helper that changes only one late entry, from the first query on", function*({ host }) {
    const [Before, After] = [(city) => city, (city) => city.toLowerCase()].map((fix) =>
      shelf({ indexes: { city: (info) => fix(info.city) } })
    )
    const first = yield* host("a", [Before])
    yield* first.run(together(range(120), (i) => settle(Before, `${1_000 + i}`, i < 119 ? "nice" : "LYON")))
    yield* first.kill
    const same = yield* host("b", [Before])
    expect(yield* same.run(Effect.delay(idsOf(Before, "city", { equals: "LYON" }), 10_000))).toEqual(["1119"])
    yield* same.kill
    const next = yield* host("c", [After])
    const query = next.run(outcomeOf(idsOf(After, "city", { equals: "lyon" })))
    expect(yield* query).toMatch(/^(Building|Outdated)$/)
    expect(yield* Effect.delay(query, 10_000)).toBe("Outdated")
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
