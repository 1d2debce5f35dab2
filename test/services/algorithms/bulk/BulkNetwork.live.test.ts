/** The network of large messages, and of many small ones. */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import type { Codec } from "../../../../src/network/Codec.js"
import * as Network from "../../../../src/network/Network.js"
import * as BulkNetwork from "../../../../src/services/algorithms/internal/bulk/network.js"
import { a, b, turn, until } from "../../../network/support.js"

const codec: Codec<Uint8Array> = {
  encode: (bytes, writer) => writer.raw(bytes),
  decode: (reader) => reader.raw(reader.remaining)
}

const pair = Effect.gen(function*() {
  const network = BulkNetwork.make(yield* Network.Network)
  const got: Array<number> = []
  const receiver = yield* network.join({ node: b, codec, receive: (_, { length }) => void got.push(length) })
  const sender = yield* network.join({ node: a, codec, receive: () => {} })
  return { got, receiver, send: (length: number) => sender.send(b, new Uint8Array(length)) }
})

describe("bulkNetwork", () => {
  it.effect("an endpoint learns that another process has displaced its node", () =>
    Effect.gen(function*() {
      const network = yield* Network.Network
      const told: Array<string> = []
      const join: typeof network.join = (options) => {
        options.onDisplaced?.("a twin")
        return network.join(options)
      }
      const onDisplaced = (detail: string) => void told.push(detail)
      yield* BulkNetwork.make({ ...network, join }).join({ node: a, codec, receive: () => {}, onDisplaced })
      assert.deepStrictEqual(told, ["a twin"])
    }).pipe(Effect.provide(Network.layerMemory())))

  it.live("messages of any size arrive in the order in which they were sent", () =>
    Effect.gen(function*() {
      const { got, send } = yield* pair
      const lengths = [1, 2, 3_000_000, 3, 100_000, 4, 5]
      lengths.forEach(send)
      yield* until(() => got.length === lengths.length)
      send(6)
      yield* until(() => got.length > lengths.length)
      assert.deepStrictEqual(got, [...lengths, 6])
    }).pipe(Effect.provide(Network.layerMemory())))

  it.live("a paused endpoint receives nothing until it resumes, and then all messages in order", () =>
    Effect.gen(function*() {
      const { got, receiver, send } = yield* pair
      receiver.pause()
      for (const length of [1, 2, 3]) send(length)
      yield* turn
      assert.deepStrictEqual(got, [])
      receiver.resume()
      send(4)
      yield* until(() => got.length === 4)
      assert.deepStrictEqual(got, [1, 2, 3, 4])
    }).pipe(Effect.provide(Network.layerMemory())))
})
