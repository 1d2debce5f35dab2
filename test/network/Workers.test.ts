import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Scope from "effect/Scope"
import type { NodeId } from "../../src/core/NodeId.js"
import * as Network from "../../src/network/Network.js"
import { a, b, c, serviceOf, text, until } from "./support.js"

/** Two nodes in this thread, with the same channels as nodes in two threads. */
const pair = Effect.gen(function*() {
  const ends = Network.mesh([a, b])
  const life = yield* Scope.make()
  const one = yield* serviceOf(Network.layerWorkers({ node: a, peers: ends.get(a)! }))
  const other = yield* Scope.provide(serviceOf(Network.layerWorkers({ node: b, peers: ends.get(b)! })), life)
  const got: Array<string> = []
  const receive = (from: NodeId, message: string) => void got.push(`${from}:${message}`)
  const sender = yield* one.join({ node: a, codec: text, receive })
  const receiver = yield* Scope.provide(other.join({ node: b, codec: text, receive }), life)
  return { got, life, one, receiver, sender }
})

describe("layerWorkers", () => {
  it.live("messages arrive in order, also those of a thread to itself", () =>
    Effect.gen(function*() {
      const { got, one, receiver, sender } = yield* pair
      const words = Array.from({ length: 200 }, (_, i) => String(i))
      for (const word of words) sender.send(b, word)
      yield* until(() => got.length === 200)
      assert.deepStrictEqual(got, words.map((word) => `a:${word}`))
      receiver.send(b, "own")
      receiver.send(a, "back")
      yield* until(() => got.length === 202)
      assert.sameMembers(got.slice(200), ["b:own", "b:back"])
      assert.deepInclude(yield* one.stats, { sent: 200, received: 1, connections: 1, dropped: {} })
      assert.isAbove((yield* one.stats).bytesSent, 400)
    }))

  it.live("a thread that has ended or never existed is unreachable", () =>
    Effect.gen(function*() {
      const { life, one, sender } = yield* pair
      assert.isTrue(sender.reachable(b))
      yield* Scope.close(life, Exit.void)
      yield* until(() => !sender.reachable(b))
      sender.send(b, "late")
      sender.send(c, "nobody")
      assert.deepInclude(yield* one.stats, { connections: 0, dropped: { unreachable: 2 } })
    }))

  it.live("a node joins only in its own thread, and each channel only once", () =>
    Effect.gen(function*() {
      const { one } = yield* pair
      const reasonOf = (node: NodeId, channel?: string) =>
        Effect.map(Effect.flip(one.join({ node, channel, codec: text, receive: () => {} })), ({ reason }) => reason)
      assert.strictEqual(yield* reasonOf(b), "not-hosted")
      assert.strictEqual(yield* reasonOf(a), "taken")
      assert.strictEqual(yield* reasonOf(a, "\n"), "bad-channel")
    }))
})
