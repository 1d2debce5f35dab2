import { describe, expect, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import * as Schema from "effect/Schema"
import { ActorStore, DurableActor, DurableActors } from "synod"
import { range } from "../stage.js"
import { booksOf, idsOf, settle, shelf, step } from "./shelf.js"

const books = DurableActor.map(Schema.Int, Schema.String)
const keyed = (key) => ({ collections: { books: DurableActor.map(key, Schema.String) } })
const many = (one) => Object.fromEntries(range(65).map((i) => [`n${i}`, one]))
const migrating = (options) => ({
  version: 2,
  migration: { from: shelf({ collections: { books } }), state: (state) => state, ...options }
})

describe("a declaration is refused", () => {
  it.each([
    ["a struct as a key", keyed(Schema.Struct({ a: Schema.Int })), /the keys of books must be/],
    ["a key that may be null", keyed(Schema.NullOr(Schema.Int)), /the keys of books must be/],
    ["a bigint in a key", keyed(Schema.Tuple([Schema.BigInt])), /the keys of books must be/],
    ["bytes as a key", keyed(Schema.Uint8Array), /the keys of books must be/],
    ["a Schema as a collection", { collections: { books: Schema.Int } }, /must be DurableActor.map/],
    ["a dot in a name", { collections: { "a.b": books } }, /the name of a collection .* got "a.b"/],
    ["65 collections", { collections: many(books) }, /at most 64 collections/],
    ["65 indexes", { indexes: many(() => 1) }, /64 indexes/],
    ["a collection that is also removed", { removed: ["books"] }, /books is declared as removed/],
    ["the name of a field as an index", { indexes: { city: "city" } }, /the index city must be a function/],
    ["an index without its version", { indexes: { city: { value: () => 1 } } }, /\{ version, value \}/],
    ["a text as `sql`", { sql: "yes" }, /`sql` must be a boolean/],
    ["a move into no collection", migrating({ collections: { maps: () => [] } }), /maps` names no collection/],
    ["a move into an old collection", migrating({ collections: { books: () => [] } }), /has already/],
    ["a conversion of a new collection", migrating({ rows: { mixed: () => 1 } }), /that `from` lacks/],
    ["a conversion that is no function", migrating({ rows: { books: "" } }), /books` must be a function/]
  ])("with %s", (_, options, text) => expect(() => shelf(options)).toThrow(text))
})

describe("a declaration works under a TestClock that nobody moves", () => {
  const Shelf = shelf({ indexes: { city: (info) => info.city } })

  it.effect("with a query directly after the start", () =>
    Effect.gen(function*() {
      expect(yield* idsOf(Shelf, "city")).toEqual([])
      yield* settle(Shelf, "a", "lyon")
      yield* step(Shelf, "a", (given) => given.books.set(1, "one"))
      expect(yield* idsOf(Shelf, "city", { equals: "lyon" })).toEqual(["a"])
      expect(yield* booksOf(Shelf, "a")).toEqual([[1, "one"]])
    }).pipe(Effect.provide(Layer.provide(DurableActors.layer([Shelf]), ActorStore.layerMemory))))
})
