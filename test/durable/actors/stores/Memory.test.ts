import { Effect } from "effect"
import { describe, expect, it } from "vitest"
import * as ActorStore from "../../../../src/durable/actors/ActorStore.js"
import { makeMemory } from "../../../../src/durable/actors/internal/stores/memory.js"
import type { Table } from "../../../../src/protocols/durable-actors/Rows.js"
import { batch, claim, conformance, fullness, put, scanAll, whole } from "./conformance.js"

const memory = Effect.provide(ActorStore.ActorStore, ActorStore.layerMemory)

describe("the store in memory", () => {
  conformance({
    open: (partitions) =>
      Effect.all([Effect.provide(ActorStore.ActorStore, ActorStore.layerMemoryWith({ partitions }))])
  })
  fullness(Effect.flatMap(memory, (store) => makeMemory({ ...store, maxBytes: 40_000 })))

  it("is exclusive only on a network of its own, and has no usage without a maximum", () =>
    Effect.runPromise(Effect.gen(function*() {
      const store = yield* memory
      expect([store.isExclusive, store.usage, (yield* makeMemory(store)).isExclusive])
        .toEqual([true, undefined, undefined])
    })))

  it("estimates its tables, also if one partition has most rows, and is not full for refusing a huge batch", () =>
    Effect.runPromise(Effect.gen(function*() {
      const store = yield* makeMemory({ ...yield* memory, maxBytes: 1_200_000 })
      const rows = (table: Table, count: number, bytes: number) =>
        Array.from({ length: count }, (_, i) => put(table, String(i).padStart(20, "0"), "x".repeat(bytes + i % 11)))
      yield* store.commit([batch(7, 0, 1, ...rows("outbox", 6_000, 47))])
      for (let i = 0; i < 64; i++) yield* store.commit([batch(i, 0, 2, ...rows("keys", 50, 47))])
      expect(yield* store.commit([batch(0, 0, 3, ...rows("actors", 1, 500_000))])).toEqual(["Full"])
      const { bytes, isFull, tables } = (yield* store.usage!)!
      expect([isFull, Object.keys(tables)]).toEqual([false, ["keys", "outbox"]])
      expect(Math.abs(tables.outbox! / 600_000 - 1)).toBeLessThan(0.25)
      expect(Math.abs(tables.keys! / 320_000 - 1)).toBeLessThan(0.25)
      expect(bytes / 920_000).toBeCloseTo(1.05, 1)
    })))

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
