import { Effect, Schema } from "effect"
import { DurableActors } from "synod"
import { expect } from "vitest"
import { outcomeOf, range, story } from "../stage.js"
import { all } from "../worker.js"
import { cart, change, ids, Int, optional, served, Text, under } from "./cart.js"

const order = (fields) => cart({ lines: Schema.Array(Schema.Struct({ count: Int, ...fields })) }, { lines: [] })
const [short, noted] = [order({}), order({ note: optional(Text) })]

story("a step that needs a kept state beyond the limit is refused, until one is discarded", function*(stage) {
  const options = { maxKeptStates: 3 }
  const lose = (id) => Effect.delay(Effect.as(change(short, id, { lines: [{ count: 2 }] }), "done"), 100)
  const loseAll = (some) => Effect.forEach(some, (id) => outcomeOf(lose(id)))
  yield* served(stage, short)
  yield* under(stage, noted, Effect.forEach(ids, (id) => change(noted, id, { lines: [{ count: 1, note: "red" }] })))
  expect(yield* under(stage, short, loseAll(ids.slice(0, 2)), options)).toEqual(["done", "done"])
  // the next owner counts what it has inherited
  const a = yield* stage.host("a", [short], options)
  expect(yield* a.run(loseAll(ids.slice(2, 5)))).toEqual(["done", "Full", "Full"])
  expect((yield* a.run(Effect.flip(lose(ids[3])))).detail).toMatch(/lose lines\[\].note.*Discard.*raise maxKeptStates/)
  expect(yield* a.run(change(short, "new", { lines: [{ count: 5 }] }))).toEqual({ lines: [{ count: 5 }] })
  const kept = yield* a.run(all(DurableActors.keptStates(short)))
  expect(kept).toHaveLength(3)
  yield* a.run(DurableActors.discard(kept[0].key))
  expect(yield* a.run(loseAll(ids.slice(3, 5)))).toEqual(["done", "Full"])
  yield* a.stop
  expect(yield* under(stage, noted, change(noted, ids[4]))).toEqual({ lines: [{ count: 1, note: "red" }] })
}, { partitions: 1 })

story("a release with new Schemas does not start beyond the limit, and earlier ones do", function*(stage) {
  const releases = range(4).map((n) => cart({ [`field${n}`]: optional(Int) }, {}))
  const start = (type, maxSchemaRows = 19) => under(stage, type, DurableActors.ready, { maxSchemaRows })
  for (const type of releases.slice(0, 3)) yield* start(type)
  expect(stage.logged(/has 18 rows of Schemas, and the maximum is 19/)).toHaveLength(1)
  const before = yield* stage.keys("schemas")
  expect((yield* Effect.flip(start(releases[3]))).message).toMatch(/"Cart".*more than 19 rows.*raise maxSchemaRows/)
  expect(yield* stage.keys("schemas")).toEqual(before)
  yield* start(releases[0], 1)
  yield* start(releases[3], 100)
}, { partitions: 1 })
