import { Effect } from "effect"
import { DurableActor, DurableActors } from "synod"
import { describe, expect } from "vitest"
import { Int, Text, under } from "../deploys/cart.js"
import { range, story } from "../stage.js"
import { booksOf, idsOf, settle, shelf, step } from "./shelf.js"

const withJson = (store) => ({ ...store, prepareJson: Effect.void })
const fill = (type, count, text) => step(type, "x", ({ books }) => range(count).forEach((i) => books.set(i, text)))

describe("the option sql", () => {
  story("lowers no limit of a state, a row or a step", function*(stage) {
    const Shelf = shelf({ sql: true })
    const steps = [settle(Shelf, "y", "x".repeat(15_000)), fill(Shelf, 1, "x".repeat(8_000)), fill(Shelf, 120, "")]
    yield* under(stage, Shelf, Effect.all(steps), { maxStepBytes: 16_384 })
  }, { wrap: withJson })

  story("fails no step whose JSON exceeds a commit", function*(stage) {
    const Shelf = shelf({ sql: true })
    yield* under(stage, Shelf, fill(Shelf, 9, "x".repeat(stage.store.maxCommitBytes / 10)))
    expect(yield* under(stage, Shelf, booksOf(Shelf, "x"))).toHaveLength(9)
  }, { wrap: withJson })

  let pages = 0
  const wrap = (store) => ({
    ...withJson(store),
    scan: (ranges) =>
      ranges[0].after.startsWith("%r/") ? (pages++, Effect.delay(store.scan(ranges), 5_000)) : store.scan(ranges)
  })

  story("lets no index wait for rows, and reads them once while it waits for migrate", function*(stage) {
    const [books, options] = [DurableActor.map(Int, Text), { sql: true, indexes: { city: (info) => info.city } }]
    const First = shelf({ ...options, collections: { books } })
    const migration = { from: First, state: (info) => info, collections: { more: (info) => [[0, info.city]] } }
    const Next = shelf({ ...options, collections: { books, more: books }, version: 2, migration })
    yield* under(stage, First, Effect.delay(fill(First, 3, ""), 1_000))
    const query = Effect.delay(idsOf(Next, "city"), 500)
    const node = yield* stage.host("b", [Next])
    expect(yield* node.run(Effect.andThen(DurableActors.ready, query))).toEqual(["x"])
    pages = 0
    yield* Effect.sleep(20_000)
    expect(pages).toBe(0)
  }, { wrap })
})
