import { afterAll, assert, beforeAll, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Scope from "effect/Scope"
import { binaries, type Server, start } from "../../benchmarks/suites/commit/postgres.js"
import type { NodeId } from "../../src/core/NodeId.js"
import * as FaultInjection from "../../src/network/FaultInjection.js"
import * as Network from "../../src/network/Network.js"
import * as PostgresNetwork from "../../src/network/PostgresNetwork.js"
import { nats, natsServer } from "./natsServer.js"
import { postgresClient } from "./postgresClient.js"
import { a, b, c, freePort, serviceOf, tcp, text, turn, until } from "./support.js"

/** Builds the networks of a and b. The one of a closes with the given Scope. */
type Pair = (
  first: Scope.Scope
) => Effect.Effect<readonly [Network.NetworkService, Network.NetworkService], unknown, Scope.Scope>

const memory = (options: Network.MemoryOptions = {}) =>
  Effect.map(serviceOf(Network.layerMemory(options)), (network) => [network, network] as const)

const overTcp: Pair = (first) =>
  Effect.gen(function*() {
    const ports = { a: yield* freePort, b: yield* freePort }
    return [yield* Scope.provide(serviceOf(tcp(a, ports)), first), yield* serviceOf(tcp(b, ports))] as const
  })

const overNats: Pair = (first) =>
  Effect.gen(function*() {
    const { url } = yield* natsServer()
    return [yield* Scope.provide(serviceOf(nats(a, url)), first), yield* serviceOf(nats(b, url))] as const
  })

const hasPostgres = binaries() !== undefined
let database: Server
beforeAll(async () => {
  if (hasPostgres) database = await start()
})
afterAll(() => database?.stop())

const overPostgres: Pair = (first) =>
  Effect.gen(function*() {
    const network = (node: NodeId) =>
      serviceOf(Layer.provide(
        PostgresNetwork.layer({ cluster: "test", secret: "secret-0123456789abcdef", node, peers: ["a", "b"] }),
        Layer.orDie(postgresClient(database))
      ))
    return yield* Effect.all([Scope.provide(network(a), first), network(b)], { concurrency: 2 })
  })

const decorated = (pair: Pair): Pair => (scope) =>
  Effect.flatMap(pair(scope), ([one, two]) =>
    Effect.gen(function*() {
      const first = (yield* FaultInjection.make(one)).decorated
      const second = one === two ? first : (yield* FaultInjection.make(two)).decorated
      return [first, second] as const
    }))

const networks: Record<string, Pair> = {
  memory: () => memory(),
  "memory, serialised": () => memory({ serialise: true }),
  tcp: overTcp,
  nats: overNats,
  ...(hasPostgres && { postgres: overPostgres }),
  "memory with benign faults": decorated(() => memory()),
  "tcp with benign faults": decorated(overTcp)
}

describe.each(Object.entries(networks))("Network laws: %s", (name, pairIn) => {
  const pair = Effect.flatMap(Effect.scope, pairIn)
  const isSocket = name.startsWith("tcp")

  it.live("messages between two nodes on one channel arrive in order and at most once, with their sender", () =>
    Effect.gen(function*() {
      const [one, two] = yield* pair
      const got: Array<string> = []
      const senders = new Set<NodeId>()
      yield* two.join({
        node: b,
        codec: text,
        receive: (from, message) => {
          senders.add(from)
          got.push(message)
        }
      })
      const endpoint = yield* one.join({ node: a, codec: text, receive: () => {} })
      yield* until(() => endpoint.reachable(b))
      const sent = Array.from({ length: 20_000 }, (_, i) => `message ${i}`)
      for (const message of sent) endpoint.send(b, message)
      assert.deepStrictEqual(got, [], "never inside send")
      yield* until(() => got.length >= sent.length)
      yield* turn
      assert.deepStrictEqual(got, sent)
      assert.deepStrictEqual([...senders], [a])
    }))

  it.live("a sender that waits while the network is busy loses nothing", () =>
    Effect.gen(function*() {
      const [one, two] = yield* pair
      let received = 0
      yield* two.join({ node: b, codec: text, receive: () => received++ })
      const dropped: Array<string> = []
      const onDrop = (to: NodeId, message: string, reason: string) => dropped.push(`${to} ${message} ${reason}`)
      const endpoint = yield* one.join({ node: a, codec: text, receive: () => {}, onDrop })
      yield* until(() => endpoint.reachable(b))
      let sent = 0
      let waits = 0
      const send = (): void => {
        for (; sent < 70_000; sent++) {
          if (endpoint.isBusy!(b, send)) return void waits++
          endpoint.send(b, "x".repeat(isSocket ? 200 : 40))
        }
      }
      send()
      yield* until(() => received === 70_000)
      endpoint.send(c, "lost")
      assert.deepStrictEqual(dropped, ["c lost unreachable"])
      assert.isTrue(isSocket || waits > 0) // the operating system may take all
    }))

  it.live("messages that were sent before the network closed arrive", () =>
    Effect.gen(function*() {
      const senders = yield* Scope.make()
      const [one, two] = yield* pairIn(senders)
      let received = 0
      yield* two.join({ node: b, codec: text, receive: () => received++ })
      const endpoint = yield* Scope.provide(one.join({ node: a, codec: text, receive: () => {} }), senders)
      yield* until(() => endpoint.reachable(b))
      for (let i = 0; i < 300; i++) endpoint.send(b, "x".repeat(isSocket ? 40_000 : 5_000))
      yield* Scope.close(senders, Exit.void)
      yield* until(() => received === 300)
    }))

  it.live("a message arrives only on its own channel", () =>
    Effect.gen(function*() {
      const [one, two] = yield* pair
      const got: Array<string> = []
      for (const channel of ["x", "y"]) {
        yield* two.join({ node: b, channel, codec: text, receive: (_from, message) => got.push(channel + message) })
      }
      const x = yield* one.join({ node: a, channel: "x", codec: text, receive: () => {} })
      const y = yield* one.join({ node: a, channel: "y", codec: text, receive: () => {} })
      yield* until(() => x.reachable(b))
      x.send(b, "1")
      y.send(b, "2")
      yield* until(() => got.length === 2)
      assert.deepStrictEqual(got, ["x1", "y2"])
    }))

  it.live("a message of a node to itself arrives after `send` has returned", () =>
    Effect.gen(function*() {
      const [one] = yield* pair
      const got: Array<string> = []
      const self = yield* one.join({ node: a, codec: text, receive: (_from, message) => got.push(message) })
      self.send(a, "me")
      assert.deepStrictEqual(got, [])
      yield* until(() => got.length === 1)
      assert.deepStrictEqual(got, ["me"])
    }))

  it.live("a message to an unknown node is counted, and does not throw", () =>
    Effect.gen(function*() {
      const [one] = yield* pair
      const endpoint = yield* one.join({ node: a, codec: text, receive: () => {} })
      endpoint.send(c, "hello")
      assert.isFalse(endpoint.reachable(c))
      assert.strictEqual((yield* one.stats).dropped.unreachable, 1)
    }))

  it.live("a receiver that throws loses only this message", () =>
    Effect.gen(function*() {
      const [one, two] = yield* pair
      const got: Array<string> = []
      yield* two.join({
        node: b,
        codec: text,
        receive: (_from, message) => {
          if (message === "bad") throw new Error("receiver")
          got.push(message)
        }
      })
      const endpoint = yield* one.join({ node: a, codec: text, receive: () => {} })
      yield* until(() => endpoint.reachable(b))
      for (const message of ["1", "bad", "2"]) endpoint.send(b, message)
      yield* until(() => got.length === 2)
      assert.deepStrictEqual(got, ["1", "2"])
      assert.strictEqual((yield* two.stats).dropped["receiver-failed"], 1)
    }))

  it.live("a paused endpoint receives nothing; after `resume` it receives all messages in order", () =>
    Effect.gen(function*() {
      const [one, two] = yield* pair
      const got: Array<string> = []
      const receiver = yield* two.join({ node: b, codec: text, receive: (_from, message) => got.push(message) })
      const endpoint = yield* one.join({ node: a, codec: text, receive: () => {} })
      yield* until(() => endpoint.reachable(b))
      receiver.pause()
      for (let i = 0; i < 500; i++) endpoint.send(b, String(i))
      for (let i = 0; i < 20; i++) yield* turn
      assert.deepStrictEqual(got, [])
      receiver.resume()
      yield* until(() => got.length === 500)
      assert.deepStrictEqual(got, Array.from({ length: 500 }, (_, i) => String(i)))
    }))

  it.live("an id and a channel are in use until their Scope closes, and then receive nothing", () =>
    Effect.gen(function*() {
      const [one] = yield* pair
      const scope = yield* Scope.make()
      const options = { node: a, codec: text, receive: () => {} }
      const endpoint = yield* one.join(options).pipe(Scope.provide(scope))
      const taken = yield* Effect.flip(one.join(options))
      assert.instanceOf(taken, Network.NetworkJoinError)
      assert.strictEqual(taken.reason, "taken")
      yield* Scope.close(scope, Exit.void)
      endpoint.send(a, "late")
      assert.isFalse(endpoint.reachable(a))
      assert.strictEqual((yield* one.stats).dropped.unreachable, 1)
      yield* one.join(options)
    }))
})

describe("Network.layerMemory", () => {
  it.effect("an endpoint's queue is bounded", () =>
    Effect.gen(function*() {
      const [network] = yield* memory({ capacity: 10 })
      const got: Array<string> = []
      yield* network.join({ node: b, codec: text, receive: (_from, message) => got.push(message) })
      const endpoint = yield* network.join({ node: a, codec: text, receive: () => {} })
      for (let i = 0; i < 15; i++) endpoint.send(b, String(i))
      yield* turn
      assert.strictEqual(got.length, 10)
      assert.strictEqual((yield* network.stats).dropped["buffer-full"], 5)
    }))

  it.effect("does not encode messages by default; with `serialise` it does, and counts their bytes", () =>
    Effect.gen(function*() {
      for (const serialise of [false, true]) {
        const [network] = yield* memory({ serialise })
        const got: Array<unknown> = []
        const codec = { encode: () => {}, decode: () => "copy" }
        yield* network.join({ node: b, codec, receive: (_from, message) => got.push(message) })
        const endpoint = yield* network.join({ node: a, codec: text, receive: () => {} })
        endpoint.send(b, "original")
        yield* turn
        // if messages are encoded, the receiver's codec reads no byte, so the message is invalid
        assert.deepStrictEqual(got, serialise ? [] : ["original"])
        assert.strictEqual((yield* network.stats).bytesSent, serialise ? 9 : 0)
      }
    }))

  it.live("two endpoints that answer each other forever do not starve a timer", () =>
    Effect.gen(function*() {
      const [network] = yield* memory()
      let isOver = false
      const pong: Network.Endpoint<string> = yield* network.join({
        node: b,
        codec: text,
        receive: (from, message) => isOver || pong.send(from, message)
      })
      const ping: Network.Endpoint<string> = yield* network.join({
        node: a,
        codec: text,
        receive: (from, message) => isOver || ping.send(from, message)
      })
      ping.send(b, "ball")
      yield* Effect.callback<void>((resume) => {
        setTimeout(() => resume(Effect.void), 5)
      })
      isOver = true
      assert.isAbove((yield* network.stats).received, 0)
    }))
})
