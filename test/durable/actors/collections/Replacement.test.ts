import { Effect, Schema } from "effect"
import { DurableActor } from "synod"
import { describe, expect } from "vitest"
import { story } from "../stage.js"
import { booksOf, shelf, step } from "./shelf.js"

const withFields = (fields) =>
  shelf({ collections: { books: DurableActor.map(Schema.Int, Schema.Struct({ title: Schema.String, ...fields })) } })

const [Old, New] = [withFields({}), withFields({ note: Schema.optional(Schema.String) })]

describe("a row that one step removes and sets", () => {
  story("inherits no field of another release, whether or not it was cached", function*({ host }) {
    const alone = (name, type, body) =>
      Effect.flatMap(host(name, [type]), (node) => Effect.tap(node.run(body), node.stop))
    const fill = ({ books }) => [1, 2, 3].forEach((key) => books.set(key, { title: "first", note: "torn" }))
    const replace = function*({ books }) {
      yield* books.get(1)
      books.remove(1)
      books.remove(2)
      for (const key of [1, 2, 2, 3, 3]) books.set(key, { title: "second" })
    }
    yield* alone("first", Old, Effect.void)
    yield* alone("a", New, step(New, "s", fill))
    yield* alone("b", Old, step(Old, "s", replace))
    const books = yield* alone("c", New, booksOf(New, "s"))
    expect(books.map(([, { note }]) => note)).toEqual([undefined, undefined, "torn"])
  })
})
