import { Effect, Option, Result, Schema, Stream } from "effect"
import { Actor, DurableActor, DurableActors } from "synod"
import * as records from "synod/durable/actors/internal/rows/records"
import { ordered, purgedKey } from "synod/durable/actors/internal/rows/rowKeys"
import { allRows } from "synod/durable/actors/internal/runtime/Reads"
import { describe, expect } from "vitest"
import { ask } from "../bank.js"
import { call, message, notes, outcomeOf, post, puppet, range, story, together, work } from "../stage.js"
import { operatorAt } from "./operator.js"

const x = { type: "Shop", id: "x" }

/** A type whose state is any value. */
const box = (state, initial, options = {}) => {
  class Put extends Actor.Request("Put", { payload: { value: state }, success: state }) {}
  const Shop = DurableActor.make("Shop", { messages: [Put], state, initial: () => initial, ...options })
    .on({ Put: (before, { value }) => Actor.reply(before, value) })
  return { Shop, swap: (id, value) => ask(Shop, id, new Put({ value })) }
}

const edit = (operator, f) =>
  Effect.flatMap(operator.describe(x), ({ revision, state }) => operator.setState({ ...x, revision, json: f(state) }))

describe("setState", () => {
  story("is refused after another step, and otherwise changes the state and its indexes for good", function*({ host }) {
    const Shop = puppet("Shop", {}, { indexes: { first: (all) => all[0] } })
    const a = yield* host("a", [Shop])
    const { revision } = yield* operatorAt(a).describe(x)
    yield* a.run(call(Shop, "x", "note wrong"))
    expect(yield* outcomeOf(operatorAt(a).setState({ ...x, revision, json: `["stale"]` }))).toBe("Conflict")
    yield* edit(operatorAt(a), () => `\uFEFF["12"]\r\n`)
    expect((yield* operatorAt(a).describe(x)).activity.recentSteps[0]).toMatchObject({
      tag: "set",
      detail: "by on call"
    })
    yield* a.kill
    const b = yield* host("b", [Shop])
    expect(yield* b.run(notes(Shop, "x"))).toEqual(["12"])
    expect((yield* operatorAt(b).find({ ...x, index: "first", equals: "12" })).items).toEqual([{
      id: "x",
      state: `["12"]`
    }])
  })

  story("changes only what the operator has changed, and names what does not fit", function*({ host }) {
    const State = Schema.Struct({
      cents: Schema.Int,
      big: Schema.BigInt,
      at: Schema.Date,
      note: Schema.optional(Schema.NullOr(Schema.String)),
      limit: Schema.Option(Schema.Number),
      result: Schema.Result(Schema.Boolean, Schema.String),
      seats: Schema.ReadonlyMap(Schema.Int, Schema.ReadonlySet(Schema.String)),
      bytes: Schema.Uint8Array,
      tags: Schema.Record(Schema.String, Schema.Tuple([Schema.String, Schema.Int])),
      status: Schema.Union([Schema.TaggedStruct("Open", {}), Schema.TaggedStruct("Paid", { by: Schema.String })])
    })
    const value = {
      cents: 5,
      big: 2n ** 70n,
      at: new Date("2030-02-28T10:00:00Z"),
      note: null,
      limit: Option.some(Infinity),
      result: Result.fail("no"),
      seats: new Map([[1, new Set(["a"])]]),
      bytes: Uint8Array.of(1, 255),
      tags: { a: ["b", 1] },
      status: { _tag: "Paid", by: "card" }
    }
    const { Shop, swap } = box(State, { ...value, cents: 0 })
    const a = yield* host("a", [Shop])
    const operator = operatorAt(a)
    yield* a.run(swap("x", value))
    for (
      const [from, to, cause] of [
        [`"cents":5`, `"cents":5.5`, /Int|integer/],
        [`"cents":5`, `"cents":"5"`, /state.cents: expected/],
        [`"note"`, `"nite"`, /state.nite: the Schema has no such field/],
        [`"card"`, "7", /state.status.by: expected/],
        ["02-28", "02-30", /state.at/],
        ["{", "", /not JSON/]
      ]
    ) {
      expect(yield* Effect.flip(edit(operator, (json) => json.replace(from, to)))).toMatchObject({
        reason: "Invalid",
        detail: expect.stringMatching(cause)
      })
    }
    yield* edit(operator, (json) => json.replace(`"cents":5`, `"cents":6`))
    expect(yield* a.run(swap("x", value))).toEqual({ ...value, cents: 6 })
  })

  story("repairs a negative zero", function*({ host }) {
    const { Shop, swap } = box(Schema.Number, 1)
    const a = yield* host("a", [Shop])
    yield* a.run(swap("x", -0))
    yield* edit(operatorAt(a), () => "2")
    expect(yield* a.run(swap("x", 0))).toBe(2)
  })

  story("refuses a state that JSON would change", function*({ host }) {
    const { Shop, swap } = box(Schema.Union([Schema.String, Schema.BigInt]), "")
    const a = yield* host("a", [Shop])
    const outcomes = yield* Effect.forEach(
      [1n, "1"],
      (value) => Effect.andThen(a.run(swap("x", value)), outcomeOf(edit(operatorAt(a), (json) => json)))
    )
    expect(outcomes.toSorted()).toEqual(["Invalid", undefined])
  })

  story("repairs a state on which a migration throws, and keeps the old one", function*({ host }) {
    const before = box(Schema.String, "0")
    let isBroken = false
    const state = (text) => isBroken ? JSON.parse(text) : 0
    const { Shop, swap } = box(Schema.Int, 0, {
      version: 2,
      migration: { from: before.Shop, state, message: (one) => one }
    })
    const a = yield* host("a", [before.Shop])
    yield* a.run(before.swap("x", "seven"))
    yield* a.stop
    const b = yield* host("b", [Shop])
    isBroken = true
    expect(yield* b.run(outcomeOf(swap("x", 1)))).toBe("Unsupported")
    yield* edit(operatorAt(b), (json) => json === `"seven"` ? "7" : "")
    expect(yield* b.run(swap("x", 1))).toBe(7)
    expect([...yield* b.run(Stream.runCollect(DurableActors.keptStates(Shop)))]).toMatchObject([{ json: `"seven"` }])
  })
})

describe("a purge", () => {
  const Shop = puppet(
    "Shop",
    {
      fill: (self) => {
        for (const i of range(250)) self.publish(`event ${i}`)
        for (const i of range(30)) self.collections.seats.set(i, `seat ${i}`)
        for (const i of range(30)) self.remind(`r${i}`, { after: "1 day" }, message("note late"))
        self.run(work("hang"))
        return "secret"
      },
      fail: () => Effect.fail("no"),
      pay: (self) => self.send(Shop, "y", message("note paid"))
    },
    { collections: { seats: DurableActor.map(Schema.Int, Schema.String) }, indexes: { first: (all) => all[0] } }
  )
  const purge = Effect.flatMap(DurableActor.ref(Shop, "x"), DurableActors.purge)

  story("leaves no row of its actor, and all of the others", function*({ host, keys }) {
    const a = yield* host("a", [Shop])
    const rows = Effect.forEach(["actors", "events", "reminders", "jobs", "dead_letters"], keys)
    const fill = (id) => a.run(Effect.andThen(call(Shop, id, "fill"), post(Shop, id, "fail")))
    yield* fill("x2")
    const before = yield* rows
    yield* fill("x")
    expect((yield* operatorAt(a).describe(x)).reminders.items).toHaveLength(30)
    const { cursor } = yield* operatorAt(a).rows({ ...x, collection: "seats", limit: 29 })
    expect(yield* operatorAt(a).rows({ ...x, collection: "seats", cursor })).toEqual({
      items: [{ key: "29", value: `"seat 29"` }],
      cursor: null
    })

    yield* Effect.delay(a.run(purge), 100)
    const [actors, ...others] = yield* Effect.delay(rows, 2_000)
    expect([actors.filter((key) => key !== purgedKey("Shop/x")), ...others]).toEqual(before)
    expect(yield* operatorAt(a).describe(x)).toMatchObject({ isPaused: false, activity: { recentSteps: [] } })
    yield* a.run(call(Shop, "x", "fill"))
    expect(yield* a.run(notes(Shop, "x"))).toEqual(["secret"])
  }, { partitions: 1 })

  story("erases the answers of its keys and no others, and no key runs again", function*({ host, keys, store }) {
    const a = yield* host("a", [Shop], { keyLifetime: "1 minute" })
    const keyed = (id, key) => a.run(outcomeOf(call(Shop, id, `note of-${id}`, { key })))
    const others = together(range(100), (i) => keyed(`y${i}`, "k"))
    const answers = yield* others
    yield* together(range(300), (i) => keyed("x", `k${i}`))
    yield* a.run(purge)
    expect((yield* allRows(store, "keys", 0)).filter(([, value]) => Buffer.from(value).includes("of-x"))).toEqual([])
    expect([yield* keyed("x", "k7"), yield* a.run(notes(Shop, "x"))]).toEqual(["KeyReused", []])
    expect(yield* others).toEqual(answers)
    expect(yield* Effect.delay(keys("keys"), 70_000)).toEqual([])
  }, { partitions: 1 })

  story("erases the answer of a key of 0.3.0", function*({ host, store }) {
    const outcome = records.outcome.encode({
      _tag: "Success",
      value: { format: "f", tag: "Ask", bytes: Buffer.from("secret") }
    })
    const key = "Shop/x/kold"
    const writes = [
      { table: "keys", key, value: records.namedKeyRow.encode({ layout: "", tag: "Ask", digest: "", outcome }) },
      { table: "expiry", key: `${ordered(8e15)}/1`, value: records.expiryRow.encode(key) }
    ]
    yield* store.commit([{ partition: 0, epoch: 0, sequence: 1, writes }])
    const a = yield* host("a", [Shop])
    yield* a.run(purge)
    expect(String(Buffer.from((yield* allRows(store, "keys", 0))[0][1]))).not.toContain("secret")
    expect((yield* a.run(Effect.flip(call(Shop, "x", "pass", { key: "old" })))).detail).toMatch(/erased its answer/)
  }, { partitions: 1 })

  story("does not bring back a key that expires meanwhile", function*({ host, keys }) {
    const a = yield* host("a", [Shop], { keyLifetime: "1 minute" })
    yield* a.run(call(Shop, "x", "note secret", { key: "k" }))
    yield* Effect.delay(a.run(purge), 59_000)
    expect(yield* Effect.delay(keys("keys"), 10_000)).toEqual([])
  }, {
    wrap: (store) => ({
      ...store,
      get: (rows) => Effect.tap(store.get(rows), ([row]) => Effect.sleep(row && rows[0].table === "keys" ? 4_000 : 0))
    })
  })

  story("ends the activation of an actor that has a subscriber", function*({ host }) {
    const seen = []
    const wake = () => (seen.push("wake"), Effect.addFinalizer(() => Effect.sync(() => seen.push("end"))))
    const Shop = puppet("Shop", { wake, say: (self) => self.publish("again") }, { onWake: () => message("wake") })
    const a = yield* host("a", [Shop])
    yield* a.run(call(Shop, "x", "note one"))
    const events = Stream.flatMap(Stream.fromEffect(DurableActor.ref(Shop, "x")), (ref) => DurableActor.events(ref))
    yield* Effect.forkChild(a.run(Stream.runForEach(events, ({ event }) => Effect.sync(() => seen.push(event)))))
    yield* Effect.delay(operatorAt(a).purge(x), 1_000)
    yield* a.run(call(Shop, "x", "say"))
    yield* Effect.sleep(1_000)
    expect(seen).toEqual(["wake", "end", "wake", "again"])
  })

  story("says whether there was such an actor", function*({ host }) {
    const a = yield* host("a", [Shop])
    yield* a.run(Effect.andThen(call(Shop, "x", "note one"), post(Shop, "y", "fail")))
    expect(yield* Effect.forEach(["x", "y", "z"], (id) => operatorAt(a).purge({ ...x, id }))).toEqual([
      true,
      true,
      false
    ])
  })

  story("ends without its caller and its host, and no number of an event returns", function*({ host, keys }) {
    const a = yield* host("a", [Shop])
    for (const _ of range(4)) yield* a.run(call(Shop, "x", "fill"))
    yield* a.run(post(Shop, "x", "fail"))
    yield* Effect.forkChild(Effect.exit(a.run(purge)))
    while ((yield* keys("events")).length === 1_000) yield* Effect.sleep(1)
    expect(yield* outcomeOf(operatorAt(a).resume(x))).toBe("Conflict")
    yield* a.kill
    expect(yield* keys("dead_letters")).toHaveLength(1)
    const b = yield* host("b", [Shop])
    expect(yield* Effect.delay(b.run(notes(Shop, "x")), 8_000)).toEqual([])
    expect(yield* keys("dead_letters")).toEqual([])
    yield* b.stop
    const c = yield* host("c", [Shop])
    yield* c.run(call(Shop, "x", "fill"))
    const next = (after) =>
      c.run(
        outcomeOf(
          Effect.flatMap(DurableActor.ref(Shop, "x"), (ref) => Stream.runHead(DurableActor.events(ref, { after })))
        )
      )
    expect([yield* next(3), yield* next(1_000)]).toEqual([
      "EventsLost",
      Option.some({ number: 1_001, event: "event 0" })
    ])
  })

  story("gives a way forward for a paused actor whose job has ended", function*({ host, keys }) {
    const Shop = puppet("Shop", { run: (self) => self.run(work("slow")), slow: () => Effect.as(Effect.sleep(500), "") })
    const a = yield* host("a", [Shop])
    const operator = operatorAt(a)
    yield* a.run(call(Shop, "x", "run"))
    yield* Effect.delay(operator.pause(x), 100)
    expect((yield* Effect.flip(Effect.delay(operator.purge(x), 10_000))).message).toMatch(/while it is paused/)
    yield* operator.discard((yield* operator.describe(x)).sends.items[0])
    yield* Effect.delay(operator.purge(x), 10_000)
    expect(yield* keys("actors")).toEqual([])
  })

  story("refuses an actor whose payment is on its way, and leaves it running", function*({ host }) {
    const a = yield* host("a", [Shop])
    yield* operatorAt(a).pause({ ...x, id: "y" })
    for (const words of ["note kept", "pay"]) yield* a.run(call(Shop, "x", words))
    expect((yield* Effect.flip(a.run(purge))).message).toMatch(/unfinished sends/)
    expect(yield* a.run(notes(Shop, "x"))).toEqual(["kept"])
  })
})

story("pages list each actor once, and an index takes its values as a person types them", function*({ host }) {
  const { Shop, swap } = box(Schema.Int, -1, { indexes: { n: (n) => n, day: (n) => ["a", new Date(n * 86_400_000)] } })
  const a = yield* host("a", [Shop])
  const operator = operatorAt(a)
  const ids = ["", "a", "a b", "a/é", ...range(60).map((i) => `n${i}`)]
  yield* a.run(Effect.forEach(ids, swap))
  const all = (name, query, cursor?) =>
    Effect.flatMap(
      operator[name]({ type: "Shop", limit: 7, cursor, ...query }),
      (page) =>
        Effect.map(
          page.cursor === null ? Effect.succeed([]) : all(name, query, page.cursor),
          (rest) => [...page.items.map(({ id }) => id), ...rest]
        )
    )
  expect(yield* all("list", {})).toEqual(ids.toSorted())
  expect(yield* all("list", { prefix: "a" })).toEqual(ids.slice(1, 4))
  expect(yield* all("list", { prefix: "a " })).toEqual(["a b"])
  expect(yield* all("find", { index: "n", from: "9" })).toEqual(ids.slice(9))
  expect(yield* all("find", { index: "day", equals: `["a","1970-01-02"]` })).toEqual(["a"])
  expect(yield* outcomeOf(all("list", { cursor: "other" }))).toBe("Invalid")
  expect(yield* outcomeOf(all("list", { type: "Shops" }))).toBe("NotFound")
})

story("an operator asks with JSON, once for a key", function*({ host }) {
  const Shop = puppet("Shop", { fail: () => Effect.fail("no") })
  const a = yield* host("a", [Shop])
  const send = (tag, script, key?) =>
    operatorAt(a).ask({ ...x, tag, key, json: JSON.stringify({ script, text: "one" }) })
  for (const _ of range(2)) expect(yield* send("Ask", "note", "k")).toEqual({ outcome: "succeeded", json: `"one"` })
  expect(yield* send("Ask", "fail")).toEqual({ outcome: "failed", json: `"no"` })
  expect(yield* outcomeOf(send("Work", "note"))).toBe("NotFound")
  expect(yield* a.run(notes(Shop, "x"))).toEqual(["one"])
})

story("the key of a reminder still discards it after it has fired", function*({ host, keys }) {
  const Shop = puppet("Shop", {
    // more than the row of an actor names
    begin: (self) => range(18).forEach((i) => self.remind(`é/${i}`, { every: 1_000 }, message("note tick")))
  })
  const a = yield* host("a", [Shop])
  yield* a.run(call(Shop, "x", "begin"))
  const { items } = (yield* operatorAt(a).describe(x)).reminders
  yield* Effect.sleep(2_000)
  for (const found of [true, false]) {
    expect(yield* Effect.forEach(items, operatorAt(a).discard)).toEqual(range(18).map(() => found))
  }
  expect(yield* keys("reminders")).toEqual([])
})

story("an actor of a removed type can be seen, paused and purged", function*({ host, keys }) {
  const Shop = puppet(
    "Shop",
    {
      begin: (self) => {
        for (const i of range(18)) self.remind(`${i}`, { every: 5_000 }, message("note tick"))
        self.run(work("hang"))
      },
      hang: () => Effect.never
    },
    { indexes: { first: (all) => all[0] } }
  )
  const Other = puppet("Other", {})
  const a = yield* host("a", [Shop, Other])
  for (const words of ["note kept", "begin"]) yield* a.run(call(Shop, "x", words))
  yield* a.kill
  const operator = operatorAt(yield* host("b", [Other]))
  yield* Effect.sleep(10_000)
  expect((yield* operator.list(x)).items).toEqual([{ id: "x", state: `["kept"]` }])
  const found = yield* operator.describe(x)
  expect(found).toMatchObject({ state: `["kept"]`, jobs: { items: [{}] } })
  expect(yield* operator.discard(found.reminders.items[0])).toBe(true)
  expect(yield* outcomeOf(operator.setState({ ...x, json: "[]", revision: found.revision }))).toBe("NotFound")
  for (const name of ["pause", "resume", "purge"]) expect(yield* operator[name](x)).toBe(true)
  yield* Effect.sleep(5_000)
  for (const table of ["actors", "jobs", "reminders"]) expect(yield* keys(table)).toEqual([])
})

story("a description says that a state has fields of another release", function*({ host }) {
  const { Shop, swap } = box(Schema.Struct({ n: Schema.Int, tier: Schema.optional(Schema.String) }), { n: 0 })
  const Earlier = box(Schema.Struct({ n: Schema.Int }), { n: 0 }).Shop
  yield* (yield* host("first", [Earlier])).stop
  const a = yield* host("a", [Shop])
  yield* a.run(swap("x", { n: 1, tier: "gold" }))
  expect((yield* operatorAt(a).describe(x)).problems).toEqual([])
  yield* a.stop
  expect((yield* operatorAt(yield* host("b", [Earlier])).describe(x)).problems.join()).toContain(`"tier":"gold"`)
})
