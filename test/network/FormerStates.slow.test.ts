/** A migration repairs a durable actor whose state only Effect 3 could store. `FormerValues.test.ts` has the recorded bytes. */
import { Effect, HashSet, Schema } from "effect"
import { expect } from "vitest"
import { cart, change, Int, under, visit } from "../durable/actors/deploys/cart.js"
import { story } from "../durable/actors/stage.js"
import { storedAs } from "./codec/containers.js"

const Point = Schema.Struct({ x: Int })

/** It stores the bytes and the description of a release on Effect 3. */
const former = cart(
  { points: storedAs("effect/HashSet", Point), due: Schema.Date.annotate({ identifier: "DateFromSelf" }) },
  { points: [], due: new Date(0) }
)

const ported = cart({ points: Schema.HashSet(Point), due: Schema.Date }, { points: HashSet.empty(), due: new Date(0) })

const repairing = cart(
  { count: Int, due: Schema.NullOr(Schema.Date) },
  { count: 0, due: null },
  {
    version: 2,
    migration: {
      from: former,
      state: ({ due, points }) => ({ count: points.length, due: Number.isNaN(due.getTime()) ? null : due })
    }
  }
)

story("equal keys and an invalid date are refused with their places, and a migration gets them", function*(stage) {
  yield* visit(stage, former, { points: [{ x: 1 }, { x: 1 }] }, "keys")
  yield* visit(stage, former, { due: new Date(NaN) }, "date")

  const refusalAt = (id) => Effect.map(Effect.flip(change(ported, id)), ({ message }) => message)
  expect(yield* under(stage, ported, Effect.forEach(["keys", "date"], refusalAt))).toEqual([
    expect.stringContaining("points: two keys of a HashMap or HashSet are equal"),
    expect.stringContaining("due: not a Date, but an invalid date")
  ])

  const states = yield* under(stage, repairing, Effect.forEach(["keys", "date"], (id) => change(repairing, id)))
  expect(states).toEqual([{ count: 2, due: new Date(0).toJSON() }, { count: 0, due: null }])
})
