import { Effect, Option, Schema } from "effect"
import { DurableActors } from "synod"
import { describe, expect } from "vitest"
import { outcomeOf, range, story, together } from "../stage.js"
import { all } from "../worker.js"
import { booksOf, Ring, run, shelf, step } from "./shelf.js"

const Shelf = shelf()

const fill = (id, count, text = "book") =>
  Effect.forEach(
    range(count / 100),
    (page) => step(Shelf, id, ({ books }) => range(100).forEach((i) => books.set(100 * page + i, text)))
  )

/** Counts the rows of collections that are read, and the bytes that are written. */
const meter = () => {
  const seen = { rows: 0, bytes: 0, calls: 0 }
  const count = (keys) => {
    seen.rows += keys.filter((key) => key.startsWith("%r/")).length
    seen.calls++
  }
  const wrap = (store) => ({
    ...store,
    get: (keys) => Effect.tap(store.get(keys), () => Effect.sync(() => count(keys.map(({ key }) => key)))),
    scan: (ranges) =>
      Effect.tap(
        store.scan(ranges),
        (pages) => Effect.sync(() => count(pages.flatMap(({ rows }) => rows.map(([key]) => key))))
      ),
    commit: (batches) => {
      for (const { key, value } of batches.flatMap(({ writes }) => writes)) {
        seen.bytes += key.length + (value?.length ?? 0)
      }
      return store.commit(batches)
    }
  })
  const cost = (effect) =>
    Effect.suspend(
      () => (Object.assign(seen, { rows: 0, bytes: 0, calls: 0 }), Effect.map(effect, () => ({ ...seen })))
    )
  return { wrap, cost }
}

const rowsIn = (keys) => Effect.map(keys("actors"), (found) => found.filter((key) => key.startsWith("%r/")).length)

describe("a step costs what it touches", () => {
  const { cost, wrap } = meter()

  story("a wake reads no row, a row is read once, and an append reads none", function*({ host }) {
    const first = yield* host("a", [Shelf])
    yield* first.run(fill("x", 2_000))
    yield* first.stop
    const node = yield* host("b", [Shelf])
    const costOf = (body) => cost(node.run(step(Shelf, "x", body)))
    const change = function*({ books }) {
      books.set(7, `${Option.getOrThrow(yield* books.get(7))}!`)
    }
    expect(
      (yield* costOf(function*({ books }) {
        expect(yield* books.size).toBe(2_000)
      })).rows
    ).toBe(0)
    const once = yield* costOf(change)
    expect(once.rows).toBe(1)
    expect(once.bytes).toBeLessThan(300)
    expect((yield* costOf(change)).rows).toBe(0)
    expect((yield* costOf(({ books }) => books.set(5_000, "new"))).rows).toBe(0)
    expect((yield* cost(node.run(booksOf(Shelf, "x", { reverse: true, limit: 3 })))).rows).toBe(3)
  }, { wrap })

  story("a step that empties a queue reads each row a few times", function*({ host }) {
    const node = yield* host("a", [Shelf])
    yield* node.run(fill("x", 300))
    const { rows } = yield* cost(node.run(step(Shelf, "x", function*({ books }) {
      for (const i of range(200)) {
        const [[key]] = yield* books.range({ limit: 1, reverse: i % 2 === 1 })
        expect(key).toBe(i % 2 === 1 ? 299 - (i >> 1) : i >> 1)
        books.remove(key)
      }
      books.set(3, "back")
      expect(yield* books.range({ limit: 2 })).toEqual([[3, "back"], [100, "book"]])
    })))
    expect(rows).toBeLessThan(2_000)
  }, { wrap })

  for (const reverse of [false, true]) {
    story(`so do steps in flight that each take the ${reverse ? "last" : "first"} row`, function*({ host }) {
      const node = yield* host("a", [Shelf])
      yield* node.run(fill("x", 200))
      const taken = []
      const take = step(Shelf, "x", function*({ books }) {
        const [[key]] = yield* books.range({ limit: 1, reverse })
        books.remove(key)
        if (taken.push(key) === 100) books.set(taken[98], "back")
      })
      const { rows } = yield* cost(node.run(together(range(201), () => take)))
      const order = reverse ? range(200).toReversed() : range(200)
      expect(taken).toEqual(order.toSpliced(100, 0, order[98]))
      expect(rows).toBeLessThan(2_500)
    }, { wrap: (store) => wrap({ ...store, commit: (batches) => Effect.delay(store.commit(batches), 20) }) })
  }

  story("the cache stays within maxAwakeBytes", function*({ host }) {
    const node = yield* host("a", [Shelf], { maxAwakeBytes: 20_000 })
    yield* node.run(fill("x", 200))
    const { rows } = yield* cost(node.run(step(Shelf, "x", function*({ books }) {
      for (const i of range(200)) yield* books.get(199 - i)
    })))
    expect(rows).toBeGreaterThan(160)
    expect(rows).toBeLessThan(200)
  }, { wrap })

  for (
    const [how, end] of Object.entries({
      clear: ({ books }) => books.clear(),
      delete: ({ self }) => self.delete()
    })
  ) {
    story(`${how} is one short step, and the next owner finishes the deletion`, function*({ host, keys }) {
      const first = yield* host("a", [Shelf])
      yield* first.run(fill("x", 3_000))
      yield* first.run(step(Shelf, "x", end))
      yield* first.kill
      expect(yield* rowsIn(keys)).toBeGreaterThan(1_000)
      const node = yield* host("b", [Shelf])
      yield* node.run(step(Shelf, "x", ({ books }) => books.set(1, "again")))
      yield* Effect.sleep(1_000)
      expect(yield* node.run(booksOf(Shelf, "x"))).toEqual([[1, "again"]])
      expect(yield* rowsIn(keys)).toBe(1)
      expect((yield* keys("counters")).filter((key) => key.startsWith("~garbage"))).toEqual([])
    })
  }

  story("an actor that clears without end waits for its own deletions", function*({ host, keys }) {
    const node = yield* host("a", [Shelf])
    yield* node.run(together(range(1_000), (i) => step(Shelf, "x", ({ books }) => (books.clear(), books.set(i, "")))))
    expect(yield* rowsIn(keys)).toBeLessThan(400)
  })

  story("a full store refuses a new row, and accepts reads, removals and clear", function*({ host }) {
    const node = yield* host("a", [Shelf])
    expect(yield* node.run(outcomeOf(fill("x", 2_000, "x".repeat(100))))).toBe("Full")
    yield* node.run(step(Shelf, "x", ({ books }) => books.remove(0)))
    expect((yield* node.run(booksOf(Shelf, "x", { limit: 1 })))[0][0]).toBe(1)
    yield* node.run(step(Shelf, "x", ({ books }) => books.clear()))
    yield* Effect.sleep(15_000)
    yield* node.run(fill("x", 200, "x".repeat(100)))
  }, { maxBytes: 100_000 })

  story("a full store accepts a step that clears more than it adds", function*({ host }) {
    const Loud = shelf({ events: Schema.String, indexes: { city: (info) => info.city || undefined } })
    const node = yield* host("a", [Loud])
    let count = 0
    const add = step(Loud, "x", ({ books }) => books.set(count++, "x".repeat(500)))
    yield* node.run(Effect.repeat(outcomeOf(add), { until: (outcome) => outcome === "Full" }))
    yield* node.run(step(Loud, "x", (given) => {
      given.books.clear()
      given.books.set(0, "summary".repeat(200))
      given.self.publish("cleared")
      given.state = { ...given.state, city: "lyon" }
    }, { key: "once" }))
    expect(yield* node.run(booksOf(Loud, "x"))).toHaveLength(1)
  }, { maxBytes: 30_000 })

  describe("with many reminders", () => {
    const remind = (count, when, number = 1) => ({ self }) =>
      range(count).forEach((i) => self.remind(`r${i}`, when, new Ring({ number })))
    const rings = step(Shelf, "x", ({ state }) => state.rings)

    story("each can be replaced and cancelled, and fires once", function*({ host, keys }) {
      const first = yield* host("a", [Shelf])
      yield* first.run(step(Shelf, "x", remind(1_500, { after: 60_000 })))
      yield* first.stop
      const node = yield* host("b", [Shelf], { maxAwakeBytes: 1 })
      const { bytes, rows } = yield* cost(node.run(step(Shelf, "x", ({ self }) => self.cancel("r1400"))))
      expect([rows, bytes < 2_000]).toEqual([1, true])
      yield* node.run(step(Shelf, "x", remind(100, { after: 30_000 }, 10_000)))
      expect(yield* keys("reminders")).toHaveLength(1_499)
      yield* Effect.sleep(70_000)
      expect(yield* node.run(rings)).toBe(1_001_399)
      expect([yield* keys("reminders"), yield* rowsIn(keys)]).toEqual([[], 0])
    }, { wrap })

    story("the next owner reads their names together", function*({ host }) {
      const first = yield* host("a", [Shelf])
      yield* first.run(step(Shelf, "x", remind(500, { after: 10_000 })))
      yield* first.stop
      const node = yield* host("b", [Shelf])
      expect((yield* cost(Effect.sleep(15_000))).calls).toBeLessThan(50)
      expect(yield* node.run(rings)).toBe(500)
    }, { wrap })

    story("a call does not wait for all that are due", function*({ host }) {
      const node = yield* host("a", [Shelf])
      const slow = run(function*() {
        yield* Effect.sleep(100)
      })
      yield* node.run(
        step(Shelf, "x", ({ self }) => range(500).forEach((i) => self.remind(`r${i}`, { after: 1 }, slow)))
      )
      yield* Effect.sleep(2_000)
      expect(yield* node.run(outcomeOf(rings))).toBe(0)
    })

    story("those of a deleted actor do not wake it", function*({ host, keys }) {
      const Waker = shelf({ onWake: () => new Ring({ number: 1 }) })
      const first = yield* host("a", [Waker])
      yield* first.run(step(Waker, "x", remind(30, { after: 1_000 })))
      yield* first.run(step(Waker, "x", ({ self }) => self.delete()))
      yield* first.kill
      expect(yield* keys("reminders")).toHaveLength(14)
      const node = yield* host("b", [Waker])
      yield* Effect.sleep(20_000)
      expect(yield* node.run(all(DurableActors.ids(Waker)))).toEqual([])
    }, {
      wrap: (store) => ({
        ...store,
        scan: (ranges) => Effect.delay(store.scan(ranges), ranges[0]?.table === "actors" ? 3_000 : 0)
      })
    })

    story("delete ends those so far", function*({ host, keys }) {
      const node = yield* host("a", [Shelf])
      yield* node.run(step(Shelf, "x", remind(100, { after: 60_000 })))
      yield* node.run(step(Shelf, "x", (given) => {
        remind(50, { after: 60_000 })(given)
        given.self.delete()
        remind(30, { after: 60_000 }, 1_000)(given)
      }))
      yield* Effect.sleep(1_000)
      expect(yield* node.run(all(DurableActors.reminders))).toHaveLength(30)
      yield* Effect.sleep(70_000)
      expect([yield* node.run(rings), yield* rowsIn(keys)]).toEqual([30_000, 0])
    })

    story("onWake keeps their times", function*({ host }) {
      const wake = run(remind(40, { every: 10_000 }))
      const Waker = shelf({ onWake: () => wake })
      const node = yield* host("a", [Waker], { sleepAfter: 500, maxAwakeBytes: 1 })
      const read = node.run(step(Waker, "x", ({ state }) => state.rings))
      for (const _ of range(11)) yield* Effect.andThen(read, Effect.sleep(3_000))
      expect(yield* read).toBe(120)
    })
  })
})
