/** A host that has been taken over reads the rows of its successor, until the store tells it so. */
import { Effect, Latch, Option } from "effect"
import { expect } from "vitest"
import { story } from "../stage.js"
import { shelf, step } from "./shelf.js"

const Shelf = shelf()
const options = { maxAwakeBytes: 1 }

/** The host `a` can only read while it is cut off. */
const link = { isCut: false }
const whenUncut = (call) => Effect.suspend(() => link.isCut ? Effect.delay(whenUncut(call), 100) : call)
const wrap = (store) =>
  store.node !== "a" ? store : {
    ...store,
    commit: (batches) => whenUncut(store.commit(batches)),
    coordinate: (writes, claims) => whenUncut(store.coordinate(writes, claims))
  }

story("a handler that crashes on the rows of a later owner is not reported", function*({ host, logged }) {
  const a = yield* host("a", [Shelf], options)
  yield* a.run(step(Shelf, "x", ({ books }) => (books.set(1, "one"), books.set(2, "two"))))
  const isRemoved = yield* Latch.make()
  const sights = []
  yield* Effect.forkChild(a.run(Effect.ignore(step(Shelf, "x", function*({ books }) {
    yield* isRemoved.await
    const [size, book] = [yield* books.size, yield* books.get(1)]
    sights.push([size, Option.isSome(book)])
    if (size === 2) Option.getOrThrow(book)
  }))))
  yield* Effect.sleep(100)
  link.isCut = true
  const b = yield* host("b", [Shelf], options)
  yield* b.run(step(Shelf, "x", ({ books }) => books.remove(1)))
  yield* Effect.andThen(isRemoved.open, Effect.sleep(100))
  link.isCut = false
  yield* Effect.sleep(10_000)
  expect(sights[0]).toEqual([2, false])
  expect(logged(/crashed/)).toEqual([])

  yield* b.run(Effect.ignore(step(Shelf, "x", () => Option.getOrThrow(Option.none()))))
  expect(logged(/crashed/)).toHaveLength(1)
}, { wrap, crashes: true })
