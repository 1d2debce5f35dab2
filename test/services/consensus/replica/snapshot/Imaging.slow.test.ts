/** Images of snapshots, made in slices between other work. */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as TestClock from "effect/testing/TestClock"
import { Buffer } from "node:buffer"
import { PersistentMap } from "synod/core/PersistentMap"
import * as Codec from "synod/network/Codec"
import type { Image, SnapshotMade } from "synod/protocols/replication/Types"
import { allOf, bytesOf, make } from "synod/services/consensus/internal/replica/snapshot/writer"

const text: Codec.Codec<string> = {
  encode: (value, writer) => writer.string(value),
  decode: (reader) => reader.string()
}
const codec = Codec.persistentMap(text)
const mapOf = (size: number) =>
  PersistentMap.from(Array.from({ length: size }, (_, i) => [`key ${i}`, `value ${i} `.repeat(20)]))

/**
 * A processor on which each reading of the clock takes a millisecond, and the messages to the protocol and the node.
 */
const start = (
  answers: Array<"accepted" | "overloaded" | "stopped"> = [],
  steps = codec.steps,
  isLate = () => false
) =>
  Effect.gen(function*() {
    let looks = 0
    const made: Array<SnapshotMade> = []
    const failures: Array<unknown> = []
    const bytes = ({ state }: Image<PersistentMap<string>, never>) => bytesOf((writer) => steps(state, writer))
    const imageWriter = yield* make(bytes, {
      ask: (index, data) => {
        made.push({ _tag: "SnapshotMade", index, data: data! })
        return answers.shift() ?? "accepted"
      },
      fail: (defect) => failures.push(defect),
      isLate,
      now: () => looks++
    })
    const due = (index: number, state: PersistentMap<string>) =>
      imageWriter.heard({ _tag: "SnapshotDue", index, image: { state, sessions: [] } })
    return { due, failures, imageWriter, made }
  })

/** Compares without printing a difference, which would take minutes. */
const same = (a: Uint8Array, b: Uint8Array): boolean => Buffer.compare(a, b) === 0

const small = mapOf(20)
const large = mapOf(20_000)
const medium = mapOf(2_000)

describe("the image of a snapshot", () => {
  it.effect("is made immediately if the state is small", () =>
    Effect.gen(function*() {
      const { due, made } = yield* start()
      due(7, small)
      assert.deepStrictEqual(made.map(({ index }) => index), [7])
      assert.deepStrictEqual(made[0]?.data, Codec.encodeSync(codec, small))
    }))

  it.effect("of a large state is made between other work, and has the content of the state at its index", () =>
    Effect.gen(function*() {
      const { due, made } = yield* start()
      due(7, large)
      let pauses = 0
      for (; made.length === 0; pauses++) yield* TestClock.adjust(8)
      assert.isAbove(pauses, 50)
      assert.deepStrictEqual(made.map(({ index }) => index), [7])
      assert.isTrue(same(made[0]!.data, Codec.encodeSync(codec, large)))
    }))

  it.effect("gives way to commands, unless it is late", () =>
    Effect.gen(function*() {
      const millisOf = (isBusy: boolean, isLate: boolean) =>
        Effect.gen(function*() {
          const { due, imageWriter, made } = yield* start([], codec.steps, () => isLate)
          due(7, medium)
          let millis = 0
          for (; made.length === 0; millis += 8) {
            if (isBusy) imageWriter.applied++
            yield* TestClock.adjust(8)
          }
          return millis
        })
      const alone = yield* millisOf(false, false)
      assert.isAbove(yield* millisOf(true, false), 3 * alone)
      assert.strictEqual(yield* millisOf(true, true), alone)
    }))

  it.effect("works as long as it has paused if it is behind, but only for a part of a long pause", () =>
    Effect.gen(function*() {
      /** The milliseconds of the slice after a pause. Each step takes one. */
      const sliceAfter = (pause: number, isBehind: boolean) =>
        Effect.gen(function*() {
          let now = 0
          function* endless() {
            for (;;) yield void now++
          }
          const port = { ask: () => "accepted" as const, fail: () => {}, isBehind: () => isBehind, now: () => now }
          const imageWriter = yield* make(endless, port)
          imageWriter.heard({ _tag: "SnapshotDue", index: 1, image: { state: 0, sessions: [] } })
          const before = now += pause
          yield* TestClock.adjust(8)
          return now - before
        })
      assert.deepStrictEqual([yield* sliceAfter(12, false), yield* sliceAfter(100, false)], [4, 4])
      assert.deepStrictEqual([yield* sliceAfter(12, true), yield* sliceAfter(100, true)], [12, 16])
    }))

  it.effect("is abandoned if the incarnation that requested it has ended, or if a later image was installed", () =>
    Effect.gen(function*() {
      const { due, imageWriter, made } = yield* start()
      due(7, large)
      imageWriter.forget()
      yield* TestClock.adjust(10_000)
      due(8, large)
      imageWriter.heard({ _tag: "SnapshotInstalled" })
      yield* TestClock.adjust(10_000)
      assert.strictEqual(made.length, 0)
      due(9, small)
      assert.deepStrictEqual(made.map(({ index }) => index), [9])
    }))

  it.effect("is reported again while the node accepts no request, and not after it has stopped", () =>
    Effect.gen(function*() {
      const { due, made } = yield* start(["overloaded", "overloaded", "stopped"])
      due(7, small)
      yield* TestClock.adjust(10_000)
      assert.deepStrictEqual(made.map(({ index }) => index), [7, 7, 7])
    }))

  it.effect("of a state that cannot be encoded is a defect of the node", () =>
    Effect.gen(function*() {
      const { due, failures, made } = yield* start([], () => {
        throw new Error("no such value")
      })
      due(7, small)
      assert.deepStrictEqual([made.length, String(failures[0])], [0, "Error: no such value"])
    }))
})

describe("the steps of a persistent map", () => {
  it("write what the codec writes, in pieces of any size", () => {
    for (const size of [0, 1, 31, 32, 33, 20_000]) {
      const map = mapOf(size)
      assert.isTrue(same(allOf((writer) => codec.steps(map, writer)), Codec.encodeSync(codec, map)))
    }
    const nested = Codec.persistentMap(codec)
    const maps = PersistentMap.from([["a", mapOf(100)], ["b", mapOf(40)]])
    assert.deepStrictEqual(allOf((writer) => nested.steps(maps, writer)), Codec.encodeSync(nested, maps))
  })
})
