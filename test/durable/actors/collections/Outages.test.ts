import { Effect } from "effect"
import { ActorStore } from "synod"
import { describe, expect } from "vitest"
import { deadLetters, story } from "../stage.js"
import { booksOf, run, shelf, step } from "./shelf.js"

describe("the timeout of a step that reads rows", () => {
  const Shelf = shelf({ stepTimeout: 500, order: "relaxed" })
  const down = Effect.fail(new ActorStore.ActorStoreError({ detail: "down" }))
  const withoutCache = { maxAwakeBytes: 1 }
  const healthy = Effect.sleep(20)
  const behind = (gate) => ({
    wrap: (store) => ({ ...store, scan: (ranges) => Effect.flatMap(Effect.suspend(gate), () => store.scan(ranges)) })
  })
  const sending = (body) =>
    step(Shelf, "x", ({ books, self }) => (books.set(1, "one"), self.send(Shelf, "x", run(body))))

  for (
    const [name, fault, guard = (read) => read] of [
      ["an outage", down],
      ["an outage that it cannot interrupt", down, Effect.uninterruptible],
      ["several slow reads", Effect.sleep(90)],
      ["a read that hangs", Effect.sleep(12_000)]
    ]
  ) {
    let gate = healthy
    story(`makes no dead letter of ${name}`, function*({ host }) {
      const node = yield* host("a", [Shelf], withoutCache)
      yield* node.run(sending(function*({ books }) {
        yield* Effect.sleep(300)
        for (let i = 0; i < 3; i++) yield* guard(books.range())
        books.set(2, "two")
      }))
      gate = fault
      yield* Effect.sleep(10_000)
      gate = healthy
      yield* Effect.sleep(5_000)
      expect(yield* node.run(deadLetters)).toEqual([])
      expect(yield* node.run(booksOf(Shelf, "x"))).toEqual([[1, "one"], [2, "two"]])
      // a handler that was left behind dies when its read ends
    }, { ...behind(() => gate), crashes: guard === Effect.uninterruptible })
  }

  story("ends a handler that reads forever", function*({ host }) {
    const node = yield* host("a", [Shelf], withoutCache)
    yield* node.run(sending(function*({ books }) {
      for (;;) yield* books.range()
    }))
    yield* Effect.sleep(10_000)
    expect(yield* node.run(deadLetters)).toHaveLength(1)
  }, behind(() => healthy))
})
