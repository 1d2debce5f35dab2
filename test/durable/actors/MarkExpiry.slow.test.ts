/** An operator sees how many marks a store has, and removes the old ones. A purge reads only the keys of its actor. */
import { Clock, Effect, Schedule } from "effect"
import { DurableActor, DurableActors } from "synod"
import { shortNameOf } from "synod/durable/actors/internal/keys/rowNames"
import { actorRow, keyRow } from "synod/durable/actors/internal/rows/records"
import { allRows } from "synod/durable/actors/internal/runtime/Reads"
import { note } from "synod/durable/actors/internal/stores/lineage"
import { expect } from "vitest"
import * as office from "../workflows/office.js"
import { operatorAt } from "./operations/operator.js"
import { call, notes, outcomeOf, post, puppet, range, request, story, together, work } from "./stage.js"

const slow = { lostAfter: "4 hours", timeout: "1 hour" }
const twoDays = Effect.sleep("50 hours")
const Bank = puppet("Bank")

const pay = (id, key) => outcomeOf(call(Bank, id, "note paid", { key }))
const now = Effect.map(Clock.currentTimeMillis, (millis) => new Date(millis))
const expire = (options = {}) => Effect.flatMap(now, (before) => DurableActors.expireMarks({ before, ...options }))

/** The rows of `keys` that the hosts have used. */
const used = { scanned: 0, read: 0, written: 0 }
const isKey = ({ table }) => table === "keys"
const counting = (store) => ({
  ...store,
  get: (keys) => (used.read += keys.filter(isKey).length, store.get(keys)),
  commit: (batches) => (
    used.written += batches.flatMap(({ writes }) => writes).filter(isKey).length, store.commit(batches)
  ),
  scan: (ranges) =>
    Effect.map(store.scan(ranges), (pages) => {
      pages.forEach(({ rows }, i) => used.scanned += isKey(ranges[i]) ? rows.length : 0)
      return pages
    })
})
const useOf = function*(effect) {
  Object.assign(used, { scanned: 0, read: 0, written: 0 })
  yield* effect
  return { ...used }
}

/** Rewrites a store with one partition and no running host as Synod 0.9.0 has left it: with short names, and without dates. */
const makeFormer = function*(store) {
  const writes = [{ table: "counters", key: "~marks", value: undefined }]
  const move = (table, from, key, value) => writes.push({ table, key: from, value: undefined }, { table, key, value })
  for (const [key, value] of yield* allRows(store, "keys", 0, { after: "~" })) {
    move("keys", key, shortNameOf(key), keyRow.encode({ ...keyRow.decode(value), markedAt: undefined }))
  }
  for (const [key, value] of yield* allRows(store, "expiry", 0)) {
    if (key[6] === "~") move("expiry", key, key.slice(0, 6) + shortNameOf(key.slice(6)), value)
  }
  for (const [key, value] of yield* allRows(store, "actors", 0, { after: "%p/", before: "%p0" })) {
    writes.push({ table: "actors", key, value: actorRow.encode({ ...actorRow.decode(value), markedAt: undefined }) })
  }
  const [{ epoch }] = (yield* store.coordinate([note("#format", 3)], [])).partitions
  expect(yield* store.commit([{ partition: 0, epoch, sequence: 1e6, writes }])).toEqual(["Committed"])
}

story("the figures of marks follow each change, outlast a restart, and read no key", function*({ host, store }) {
  const a = yield* host("a", [Bank], slow)
  yield* a.run(together(range(30), (n) => pay(`${n % 3}`, `k${n}`)))
  expect(yield* a.run(DurableActors.marks)).toMatchObject({ count: 0, isComplete: true })
  yield* Effect.all([Effect.sleep("25 hours"), a.stop, a.restart()])
  const rows = (yield* together(range(4), (partition) => allRows(store, "keys", partition))).flat()
  const bytes = rows.reduce((sum, [key, value]) => sum + key.length + value.length, 0)
  expect(yield* useOf(operatorAt(a).overview())).toEqual({ scanned: 0, read: 0, written: 0 })
  const { marks } = yield* operatorAt(a).overview()
  expect(marks).toMatchObject({ count: 30, bytes, undated: 0 })
  expect(marks.countPerDay).toBeGreaterThanOrEqual(28)
  yield* Effect.all([operatorAt(a).purge({ type: "Bank", id: "0" }), twoDays])
  expect(yield* a.run(DurableActors.marks)).toMatchObject({ count: 20, bytes: bytes * 2 / 3, countPerDay: 0 })
}, { wrap: counting })

story("an expiry frees the keys whose marks are older, and no other", function*({ host }) {
  const a = yield* host("a", [Bank], slow)
  const transfer = outcomeOf(DurableActor.transaction([DurableActor.part(Bank, "y", request("pass"))], { key: "t" }))
  yield* Effect.all([a.run(Effect.all([pay("x", "old"), transfer])), twoDays])
  const before = yield* now
  yield* Effect.all([a.run(pay("x", "newer")), twoDays, a.run(pay("x", "live"))])
  expect(yield* a.run(expire({ before }))).toEqual({ removed: 2, undated: 0, inUse: 0 })
  expect(yield* a.run(expire({ before }))).toEqual({ removed: 0, undated: 0, inUse: 0 })
  expect(yield* a.run(Effect.all([pay("x", "old"), pay("x", "newer"), pay("x", "live"), transfer])))
    .toEqual(["paid", "AnswerExpired", "paid", [""]])
  expect([(yield* a.run(notes(Bank, "x"))).length, (yield* a.run(DurableActors.marks)).count]).toEqual([4, 1])
})

story("an expiry refuses a time in the future, and a cursor that it has not given", function*({ host }) {
  const a = yield* host("a", [Bank])
  const { expireMarks } = operatorAt(a)
  const present = yield* Clock.currentTimeMillis
  const wrong = [
    { before: present + 60_000 },
    { before: NaN },
    ...["4/", "0/x", "0/wBank"].map((cursor) => ({ before: 0, cursor }))
  ]
  for (const input of wrong) expect(yield* outcomeOf(expireMarks(input))).toBe("Invalid")
  expect(yield* expireMarks({ before: present })).toMatchObject({ cursor: null })
})

story("an expiry works in batches, and goes on after an interruption", function*({ host, keys }) {
  const a = yield* host("a", [Bank], slow)
  yield* Effect.all([a.run(together(range(60), (n) => pay(`${n}`, "k"))), twoDays])
  const first = yield* operatorAt(a).expireMarks({ before: yield* Clock.currentTimeMillis })
  expect([first.cursor, first.removed > 0, (yield* keys("keys")).length]).toEqual(["8/", true, 60 - first.removed])
  yield* Effect.all([a.stop, a.restart()])
  expect((yield* a.run(expire())).removed).toBe(60 - first.removed)
  expect([yield* keys("keys"), (yield* a.run(DurableActors.marks)).count]).toEqual([[], 0])
}, { partitions: 16 })

story("a job that has met a mark does not repeat its call after an expiry", function*({ host, keys }) {
  let isDown = true
  const outcomes = []
  const Shop = puppet(
    "Shop",
    {
      begin: (self) => void self.run(work("pay")),
      pay: () =>
        Effect.flatMap(pay("x", "k"), (outcome) => (outcomes.push(outcome), isDown ? Effect.die("down") : Effect.void))
    },
    { jobOptions: { Work: { retry: Schedule.spaced("1 hour") } } }
  )
  const a = yield* host("a", [Bank, Shop], slow)
  yield* Effect.all([a.run(pay("x", "k")), twoDays, a.run(post(Shop, "s", "begin")), Effect.sleep(500)])
  expect((yield* a.run(expire())).removed).toBe(1)
  isDown = false
  yield* Effect.sleep("5 days")
  expect([outcomes.length > 1, [...new Set(outcomes)]]).toEqual([true, ["AnswerExpired"]])
  expect([yield* a.run(notes(Bank, "x")), yield* keys("keys")]).toEqual([["paid"], []])
}, { crashes: true })

const crowd = together(range(640), (n) => pay(`other ${n}`, "k"))
const purge = (host) => operatorAt(host).purge({ type: "Bank", id: "x" })

story("a purge reads the keys of its actor, and a call reads and writes one", function*({ host }) {
  const a = yield* host("a", [Bank], slow)
  // until it has seen that the store has no key of 0.3.0, a host also looks for those
  yield* Effect.sleep("5 hours")
  expect(yield* useOf(a.run(crowd))).toEqual({ scanned: 0, read: 640, written: 640 })
  yield* Effect.all([a.run(pay("x", "old")), twoDays, a.run(pay("x", "new"))])
  expect(yield* useOf(purge(a))).toEqual({ scanned: 2, read: 2, written: 2 })
}, { partitions: 1, wrap: counting })

story("the keys of 0.9.0 are found, counted and purged, and expire only on request", function*({ host, keys, store }) {
  const a = yield* host("a", [Bank], slow)
  yield* Effect.all([a.run(Effect.all([crowd, pay("x", "old")])), twoDays, a.run(pay("x", "new")), a.stop])
  yield* makeFormer(store)
  const b = yield* host("b", [Bank], slow)
  const repeated = Effect.all([pay("x", "old"), pay("x", "new")])
  expect(yield* b.run(repeated)).toEqual(["AnswerExpired", "paid"])
  yield* Effect.sleep("5 hours")
  expect(yield* b.run(DurableActors.marks)).toMatchObject({ count: 641, undated: 641, isComplete: true })
  expect(yield* useOf(b.run(pay("y", "k")))).toEqual({ scanned: 0, read: 2, written: 1 })
  expect([yield* b.run(repeated), yield* b.run(notes(Bank, "x"))]).toEqual([
    ["AnswerExpired", "paid"],
    ["paid", "paid"]
  ])

  expect(yield* useOf(purge(b))).toMatchObject({ scanned: 2, read: 2 })
  expect(yield* b.run(pay("x", "new"))).toBe("KeyReused")
  yield* twoDays
  expect(yield* b.run(expire())).toEqual({ removed: 1, undated: 640, inUse: 0 })
  expect(yield* b.run(expire({ undated: true }))).toEqual({ removed: 640, undated: 0, inUse: 0 })
  expect([yield* keys("keys"), yield* b.run(DurableActors.marks)]).toMatchObject([[], {
    count: 0,
    bytes: 0,
    undated: 0
  }])
}, { partitions: 1, wrap: counting })

story("a purge finds the keys of 0.9.0 before the hosts have gone through them", function*({ host, keys, store }) {
  const a = yield* host("a", [Bank], slow)
  yield* Effect.all([a.run(pay("x", "old")), twoDays, a.stop])
  yield* makeFormer(store)
  const b = yield* host("b", [Bank], slow)
  yield* purge(b)
  expect([yield* keys("keys"), yield* b.run(DurableActors.marks)]).toMatchObject([[], { isComplete: false }])
}, {
  partitions: 1,
  wrap: (store) => ({
    ...store,
    scan: (ranges) => ranges[0].table === "keys" && ranges[0].before === "~" ? Effect.never : store.scan(ranges)
  })
})

office.story("the marks of executions are counted, and an expiry lets their keys run again", function*(stage) {
  const runs = []
  const layer = office.body(function*(id) {
    runs.push(id)
    return yield* Effect.succeed(id)
  })
  const eightDays = Effect.sleep("8 days")
  const a = yield* stage.host("a", layer, slow)
  yield* Effect.all([a.run(office.finish("former")), eightDays, a.stop])
  yield* makeFormer(stage.store)
  const b = yield* stage.host("b", layer, slow)
  yield* Effect.all([b.run(office.finish("old")), eightDays])
  const before = yield* now
  yield* Effect.all([b.run(office.finish("new")), eightDays])
  expect(yield* b.run(DurableActors.marks)).toMatchObject({ count: 3, undated: 1 })

  const again = Effect.andThen(
    b.run(Effect.forEach(["former", "old", "new"], (id) => office.start(id))),
    Effect.sleep(1_000)
  )
  yield* again
  expect(yield* b.run(expire({ before }))).toEqual({ removed: 1, undated: 1, inUse: 0 })
  yield* again
  expect(runs).toEqual(["former", "old", "new", "old"])
  expect(yield* b.run(office.finish("old"))).toEqual(yield* b.run(office.finish("old")))
  expect((yield* b.run(expire({ before, undated: true }))).removed).toBe(1)
  expect(yield* b.run(DurableActors.marks)).toMatchObject({ count: 1, undated: 0 })
}, { partitions: 1 })
