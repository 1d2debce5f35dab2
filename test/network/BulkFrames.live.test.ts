import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as TestClock from "effect/testing/TestClock"
import * as Choice from "../../src/core/Choice.js"
import type { NodeId } from "../../src/core/NodeId.js"
import * as BulkFrames from "../../src/network/BulkFrames.js"
import * as Codec from "../../src/network/Codec.js"
import * as FaultInjection from "../../src/network/FaultInjection.js"
import * as Network from "../../src/network/Network.js"
import { a, b, freePort, serviceOf, tcp, turn, until } from "./support.js"

const header = Codec.fromSchema(Schema.Number)
const ignore = () => Effect.void

/** Joins a node, and records the received frames. */
const collecting = (node: NodeId, options: Partial<BulkFrames.BulkOptions<number>> = {}) => {
  const got: Array<readonly [number, Codec.Elements]> = []
  const receive = (_: NodeId, about: number, data: Codec.Elements) =>
    Effect.sync(() => {
      got.push([about, data])
    })
  return Effect.map(BulkFrames.join({ node, header, receive, ...options }), (bulk) => ({ bulk, got }))
}

/** Lets time pass until the effect ends. */
const inTime = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.gen(function*() {
    const fiber = yield* Effect.forkChild(effect)
    while (fiber.pollUnsafe() === undefined) {
      yield* TestClock.adjust("50 millis")
    }
    return yield* Fiber.join(fiber)
  })

describe("BulkFrames", () => {
  it.effect("each frame arrives once and in order on a network that loses, repeats and reorders messages", () =>
    Effect.gen(function*() {
      const sender = yield* BulkFrames.join({ node: a, header, receive: ignore, windowBytes: 240 })
      const { got } = yield* collecting(b)
      const numbers = Array.from({ length: 30 }, (_, i) => i)
      yield* inTime(Effect.gen(function*() {
        for (const i of numbers) yield* sender.send(b, i, Float64Array.of(i, -0, Number.NaN))
        yield* sender.flush(b)
      }))
      assert.deepStrictEqual(got, numbers.map((i) => [i, Float64Array.of(i, -0, Number.NaN)]))
    }).pipe(Effect.provide(Layer.provide(
      FaultInjection.layer({
        choice: Choice.random(7),
        faults: {
          loss: 0.2,
          duplication: 0.2,
          reordering: { probability: 0.2, within: 30 },
          delay: { _tag: "Uniform", min: 0, max: 10 }
        }
      }),
      Network.layerMemory({ serialise: true })
    ))))

  it.effect("a sender waits for a slow consumer", () =>
    Effect.gen(function*() {
      const latch = yield* Latch.make(false)
      yield* BulkFrames.join({ node: b, header, receive: () => latch.await })
      const sender = yield* BulkFrames.join({ node: a, header, receive: ignore, windowBytes: 16, patience: "1 second" })
      let sent = 0
      const sending = yield* Effect.forkChild(
        Effect.forEach(
          [1, 2, 3, 4],
          (i) => Effect.tap(sender.send(b, i, Float64Array.of(i)), () => Effect.sync(() => sent++))
        )
      )
      yield* TestClock.adjust("2 seconds") // the receiver is slow, but it answers
      assert.strictEqual(sent, 2)
      yield* latch.open
      yield* Fiber.join(sending)
      yield* sender.flush(b)
      assert.strictEqual(sent, 4)
    }).pipe(Effect.provide(Network.layerMemory())))

  it.effect("a frame that fits does not overtake the frames that wait", () =>
    Effect.gen(function*() {
      const latch = yield* Latch.make(false)
      const got: Array<number> = []
      yield* BulkFrames.join({
        node: b,
        header,
        accept: (_, about) => about !== 1 && got.push(about) > 0,
        receive: (_, about) => Effect.map(latch.await, () => void got.push(about))
      })
      const sender = yield* BulkFrames.join({ node: a, header, receive: ignore, windowBytes: 24 })
      const offer = (about: number) => sender.offer(b, about, Float64Array.of(about))
      assert.isTrue(offer(0))
      yield* sender.flush(b)
      assert.deepStrictEqual([1, 2, 3, 4].map(offer), [true, true, true, false])
      yield* TestClock.adjust("1 second")
      assert.deepStrictEqual(got, [0])
      yield* latch.open
      yield* sender.flush(b)
      assert.deepStrictEqual(got, [0, 1, 2, 3])
    }).pipe(Effect.provide(Network.layerMemory())))

  it.effect("a peer that never answers is an error", () =>
    Effect.gen(function*() {
      const sender = yield* BulkFrames.join({ node: a, header, receive: ignore, patience: "1 second" })
      yield* sender.send(b, 1, Uint8Array.of(1))
      const error = yield* inTime(Effect.flip(sender.flush(b)))
      assert.deepStrictEqual([error.peer, error.millis], [b, 1_000])
    }).pipe(Effect.provide(Network.layerMemory())))

  it.effect("a peer that restarts receives what it had not consumed", () =>
    Effect.gen(function*() {
      const sender = yield* BulkFrames.join({ node: a, header, receive: ignore })
      const life = yield* Scope.make()
      const former = yield* Scope.provide(collecting(b), life)
      yield* sender.send(b, 1, Uint8Array.of(1))
      yield* sender.flush(b)
      yield* Scope.close(life, Exit.void)
      yield* sender.send(b, 2, Uint8Array.of(2))
      const next = yield* collecting(b)
      yield* sender.send(b, 3, Uint8Array.of(3))
      yield* inTime(sender.flush(b))
      assert.deepStrictEqual(former.got.map(([about]) => about), [1])
      assert.deepStrictEqual(next.got.map(([about]) => about), [2, 3])
    }).pipe(Effect.provide(Network.layerMemory())))

  it.live("arrays of every class cross real sockets", () =>
    Effect.gen(function*() {
      const ports = { a: yield* freePort, b: yield* freePort }
      const arrays = [
        new Uint8Array(3_001).fill(7),
        Int32Array.of(-1, 2),
        Uint32Array.of(4_294_967_295),
        new Float64Array(300_000).fill(Math.PI),
        BigInt64Array.of(-5n),
        new BigUint64Array(0)
      ]
      const [one, other] = [yield* serviceOf(tcp(a, ports)), yield* serviceOf(tcp(b, ports))]
      const { got } = yield* Effect.provideService(collecting(b), Network.Network, other)
      const sender = yield* Effect.provideService(
        BulkFrames.join({ node: a, header, receive: ignore }),
        Network.Network,
        one
      )
      yield* Effect.forEach(arrays, (data, i) => sender.send(b, i, data))
      yield* sender.flush(b)
      yield* until(() => got.length === arrays.length)
      yield* turn
      assert.deepStrictEqual(got, arrays.map((data, i) => [i, data]))
    }))

  it("pieces cut an array into views, in order", () => {
    const data = Float64Array.from({ length: 10 }, (_, i) => i)
    const cut = BulkFrames.pieces(data, 32)
    assert.deepStrictEqual(cut.map(({ length }) => length), [4, 4, 2])
    assert.deepStrictEqual(cut.flatMap((piece) => [...piece]), [...data])
    assert.strictEqual(cut[0]!.buffer, data.buffer)
  })
})
