import { Effect } from "effect"
import { describe, expect, it } from "vitest"
import * as ActorStore from "../../src/durable/ActorStore.js"
import { makeMemory } from "../../src/durable/internal/stores/memory.js"
import { batch, claim, conformance, fullness, put, scanAll, whole } from "./conformance.js"

const memory = Effect.provide(ActorStore.ActorStore, ActorStore.layerMemory)

describe("the store in memory", () => {
  conformance({
    open: (partitions) =>
      Effect.all([Effect.provide(ActorStore.ActorStore, ActorStore.layerMemoryWith({ partitions }))])
  })
  fullness(Effect.flatMap(memory, (store) => makeMemory({ ...store, maxBytes: 40_000 })))

  it("refuses an unknown option", () => {
    expect(() => ActorStore.layerMemoryWith({ partition: 4 })).toThrow(/no option "partition"/)
    expect(() => ActorStore.layerConsensusWith({ partition: 4 })).toThrow(/no option "partition"/)
  })

  it("keeps the rows of a store that is large enough to be packed", () =>
    Effect.runPromise(Effect.gen(function*() {
      const store = yield* memory
      const keys = Array.from({ length: 8_000 }, (_, i) => String(10_000 + i))
      yield* store.commit([batch(0, 0, 1, ...keys.map((key) => put("actors", key, "first")))])
      yield* store.commit([
        batch(0, 0, 2, ...keys.map((key, i) => put("actors", key, i % 4 === 0 ? undefined : `é${key}`)))
      ])
      const rows = yield* scanAll(store, whole("actors", 0))
      expect(rows.map(([key, value]) => key + Buffer.from(value).toString()).join())
        .toBe(keys.filter((_, i) => i % 4 > 0).map((key) => `${key}é${key}`).join())
    })))

  it("refuses a call with invalid arguments whole, and says why", () =>
    Effect.runPromise(Effect.gen(function*() {
      const store = yield* memory
      const valid = batch(0, 0, 1, put("actors", "ann", "1"))
      const calls = [
        [store.commit([valid, batch(64, 0, 1)]), /none has the number 64/],
        [store.commit([valid, batch(1, 0, -1)]), /-1 is not an epoch or a sequence number/],
        [store.commit([valid, batch(1, 0, 1, put("members", "a"))]), /cannot write the table members/],
        [store.commit([valid, batch(1, 0, 1, put("actors", "a\nb", ""))]), /printable ASCII/],
        [store.commit([valid, batch(1, 0, 1, put("actors", "", ""))]), /printable ASCII/],
        [store.commit([valid, batch(1, 0, 1, put("actors", "a", "x".repeat(store.maxCommitBytes)))]), /the limit is/],
        [store.coordinate([put("actors", "ann", "1")], []), /cannot write the table actors/],
        [store.coordinate([], [claim(-1, 0)]), /none has the number -1/]
      ] as const
      for (const [call, cause] of calls) expect((yield* Effect.flip(call)).message).toMatch(cause)
      expect(yield* scanAll(store, whole("actors", 0))).toEqual([])
    })))
})
