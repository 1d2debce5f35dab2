import { Effect } from "effect"
import { ActorStore } from "synod"
import { describe, expect } from "vitest"
import { deadLetters, story } from "../durable-actors/stage.js"
import { booksOf, run, shelf, step } from "./shelf.js"

describe("the timeout of a step that reads rows", () => {
  const Shelf = shelf({ stepTimeout: 500 })
  let isDown = false
  const wrap = (store) => ({
    ...store,
    scan: (ranges) =>
      Effect.suspend(() =>
        isDown ? Effect.fail(new ActorStore.ActorStoreError({ detail: "down" })) : Effect.delay(store.scan(ranges), 20)
      )
  })
  const sending = (body) =>
    step(Shelf, "x", ({ books, self }) => (books.set(1, "one"), self.send(Shelf, "x", run(body))))

  story("makes no dead letter of an outage", function*({ host }) {
    const node = yield* host("a", [Shelf])
    yield* node.run(sending(function*({ books }) {
      yield* Effect.sleep(400)
      books.set(2, `${(yield* books.range()).length}`)
    }))
    isDown = true
    yield* Effect.sleep(10_000)
    isDown = false
    yield* Effect.sleep(5_000)
    expect(yield* node.run(deadLetters)).toEqual([])
    expect(yield* node.run(booksOf(Shelf, "x"))).toEqual([[1, "one"], [2, "1"]])
  }, { wrap })

  story("ends a handler that reads forever", function*({ host }) {
    const node = yield* host("a", [Shelf])
    yield* node.run(sending(function*({ books }) {
      for (;;) yield* books.range()
    }))
    yield* Effect.sleep(10_000)
    expect(yield* node.run(deadLetters)).toHaveLength(1)
  }, { wrap })
})
