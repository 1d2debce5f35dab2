/**
 * The properties of a network through a NATS server that other networks do not have. Network.live.test.ts has the laws
 * of all networks.
 */
import { assert, describe, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Scope from "effect/Scope"
import * as NodeId from "../../src/core/NodeId.js"
import * as Codec from "../../src/network/Codec.js"
import type { NatsOptions } from "../../src/network/NatsNetwork.js"
import * as Raft from "../../src/services/consensus/Raft.js"
import { DistributedLock } from "../../src/services/lock/DistributedLock.js"
import * as Storage from "../../src/storage/Storage.js"
import { loopback } from "./certificates.js"
import { logged } from "./logged.js"
import { configured, nats, natsServer } from "./natsServer.js"
import { proxyTo } from "./proxy.js"
import { a, b, c, freePort, serviceOf, text, until } from "./support.js"

const noPulse = { silenceTimeoutMillis: 600_000 }

const errorOf = (url: string, options: Partial<NatsOptions> = {}) =>
  Effect.map(Effect.flip(Effect.scoped(serviceOf(nats(a, url, options)))), ({ message, reason }) => ({
    reason,
    message
  }))

describe("layerNats", () => {
  it.live("a start fails with the reason, and without the password", () =>
    Effect.gen(function*() {
      const { port, url } = yield* natsServer("--user", "me", "--pass", "right")
      const away = `nats://127.0.0.1:${yield* freePort}`
      const login = { user: "me", password: "wrong" }
      assert.deepStrictEqual(yield* errorOf(url, { login }), {
        reason: "credentials",
        message: `cannot use the server ${url} (credentials): Authorization Violation`
      })
      assert.strictEqual((yield* errorOf(away)).reason, "unreachable")
      assert.notInclude((yield* errorOf(`nats://me:wrong@127.0.0.1:${port}`)).message, "wrong")
      assert.strictEqual((yield* errorOf(url, { secret: " " })).reason, "options")
      assert.strictEqual((yield* errorOf(url, { servers: [] })).reason, "options")
      assert.strictEqual((yield* errorOf(url, { prefix: "a.>" })).reason, "options")
      yield* Effect.scoped(serviceOf(nats(a, url, { login: { ...login, password: "right" } })))
    }))

  it.live("a user with the permission for the subjects of one cluster joins only that one, over TLS", () =>
    Effect.gen(function*() {
      const { port } = yield* configured(
        `tls { cert_file: "FOLDER/cert", key_file: "FOLDER/key" }
         authorization { users = [
           { user: me, password: pw, permissions: { publish: "own.mine.>", subscribe: "own.mine.>" } },
           { user: mute, password: pw, permissions: { publish: "other.>", subscribe: "own.mine.>" } }
         ] }`,
        loopback
      )
      const url = `nats://127.0.0.1:${port}`
      const options = { login: { user: "me", password: "pw" }, prefix: "own", cluster: "mine" }
      const tls = { ca: loopback.cert }
      assert.strictEqual((yield* errorOf(url, options)).reason, "unreachable", "an authority that nobody knows")
      assert.strictEqual((yield* errorOf(url, { ...options, tls, cluster: "other" })).reason, "forbidden")
      const mute = yield* errorOf(url, { ...options, tls, login: { user: "mute", password: "pw" } })
      assert.strictEqual(mute.reason, "forbidden")
      assert.include(mute.message, "Permissions Violation for Publish")
      const one = yield* serviceOf(nats(a, url, { ...options, tls }))
      yield* serviceOf(nats(b, url, { ...options, tls }))
      const endpoint = yield* one.join({ node: a, codec: text, receive: () => {} })
      yield* until(() => endpoint.reachable(b))
    }))

  it.live("names may contain dots, wildcards, spaces and letters of any script", () =>
    Effect.gen(function*() {
      const { url } = yield* natsServer()
      const names = ["x.y", "x.*", ">", "two words", "节点 ✓", "%", "界".repeat(255)].map(NodeId.make)
      const got: Array<string> = []
      const endpoints = yield* Effect.forEach(
        ["north.*", "north.1"],
        (cluster) =>
          Effect.forEach(names, (node) =>
            Effect.gen(function*() {
              const network = yield* serviceOf(nats(node, url, { cluster, peers: names }))
              const receive = (from: NodeId.NodeId, message: string) =>
                void got.push(`${cluster}/${from}/${node}/${message}`)
              return { cluster, ...yield* network.join({ node, channel: "a.> b", codec: text, receive }) }
            }))
      )
      const expected: Array<string> = []
      for (const { cluster, node, reachable, send } of endpoints.flat()) {
        for (const to of names) {
          yield* until(() => reachable(to))
          send(to, "hello")
          expected.push(`${cluster}/${node}/${to}/hello`)
        }
      }
      yield* until(() => got.length >= expected.length)
      assert.sameMembers(got, expected)
    }))

  it.live("a message above the server's maximum payload is split, and one above the network's limit is dropped with a warning", () =>
    Effect.gen(function*() {
      const { url } = yield* configured("max_payload: 1024")
      const lines: Array<string> = []
      const limits = { maxFrameBytes: 200_000 }
      const one = yield* Effect.provide(serviceOf(nats(a, url, { limits })), logged(lines))
      const two = yield* serviceOf(nats(b, url))
      const got: Array<Uint8Array> = []
      yield* two.join({ node: b, codec: Codec.bytes, receive: (_, bytes) => got.push(bytes) })
      const endpoint = yield* one.join({ node: a, codec: Codec.bytes, receive: () => {} })
      yield* until(() => endpoint.reachable(b))
      const message = Uint8Array.from({ length: 150_000 }, (_, i) => i % 251)
      endpoint.send(b, new Uint8Array(200_000))
      endpoint.send(b, message)
      yield* until(() => got.length > 0)
      assert.deepStrictEqual(got, [message])
      assert.strictEqual((yield* one.stats).dropped.oversized, 1)
      assert.deepStrictEqual(lines, ["WARN b oversized: network: oversized (more than 200000 bytes)"])

      const small = yield* configured("max_payload: 100")
      assert.strictEqual((yield* errorOf(small.url)).reason, "payload")
    }))

  it.live("messages for a peer that does not read are refused beyond the limit, and the others arrive in order", () =>
    Effect.gen(function*() {
      const { url } = yield* natsServer()
      const one = yield* serviceOf(nats(a, url, { limits: { maxBufferedBytes: 1_000_000 } }))
      const two = yield* serviceOf(nats(b, url))
      const got: Array<number> = []
      const receive = (_: NodeId.NodeId, bytes: Uint8Array) => void got.push(bytes[0]!)
      const receiver = yield* two.join({ node: b, codec: Codec.bytes, receive })
      const endpoint = yield* one.join({ node: a, codec: Codec.bytes, receive: () => {} })
      yield* until(() => endpoint.reachable(b))
      receiver.pause()
      for (let i = 0; i < 200; i++) endpoint.send(b, new Uint8Array(100_000).fill(i))
      const { dropped, sent } = yield* one.stats
      assert.isAbove(dropped["buffer-full"] ?? 0, 100)
      assert.strictEqual(sent + dropped["buffer-full"]!, 200)
      receiver.resume()
      yield* until(() => got.length === sent)
      assert.deepStrictEqual(got, Array.from({ length: sent }, (_, i) => i))
    }))

  it.live("the network recovers after the server was killed and restarted", () =>
    Effect.gen(function*() {
      const { kill, start, url } = yield* natsServer()
      const got: Array<number> = []
      const one = yield* serviceOf(nats(a, url))
      const two = yield* serviceOf(nats(b, url))
      yield* two.join({ node: b, codec: text, receive: (_, message) => got.push(Number(message)) })
      const endpoint = yield* one.join({ node: a, codec: text, receive: () => {} })
      let next = 0
      for (let round = 0; round < 2; round++) {
        const first = next
        yield* until(() => {
          if (endpoint.reachable(b)) endpoint.send(b, String(next++))
          return got.some((n) => n >= first)
        })
        yield* kill
        yield* until(() => !endpoint.reachable(b))
        yield* start
      }
      assert.deepStrictEqual(got, [...new Set(got)].sort((x, y) => x - y))
    }))

  it.live("a peer is unreachable as soon as it leaves or loses its connection to the server", () =>
    Effect.gen(function*() {
      const { port, url } = yield* natsServer()
      const peers = ["a", "b", "c"]
      const one = yield* serviceOf(nats(a, url, { peers, limits: noPulse }))
      const endpoint = yield* one.join({ node: a, codec: text, receive: () => {} })
      const life = yield* Scope.make()
      yield* Scope.provide(serviceOf(nats(b, url, { peers, limits: noPulse })), life)
      const line = yield* Scope.make()
      const proxy = yield* Scope.provide(proxyTo(port), line)
      yield* serviceOf(nats(c, `nats://127.0.0.1:${proxy.port}`, { peers, limits: noPulse }))
      yield* until(() => endpoint.reachable(b) && endpoint.reachable(c))
      yield* Scope.close(life, Exit.void)
      yield* until(() => !endpoint.reachable(b))
      yield* Scope.close(line, Exit.void)
      // the server answers a message that nobody listens for
      yield* until(() => {
        endpoint.send(c, "hello")
        return !endpoint.reachable(c)
      })
    }))

  it.live("a node that knows one member meets the others", () =>
    Effect.gen(function*() {
      const { url } = yield* natsServer()
      const join = (node: NodeId.NodeId, ...peers: ReadonlyArray<string>) =>
        Effect.flatMap(
          serviceOf(nats(node, url, { peers, meetsStrangers: true })),
          (network) => network.join({ node, codec: text, receive: () => {} })
        )
      const first = yield* join(a)
      const second = yield* join(b, "a")
      const third = yield* join(c, "a")
      yield* until(() => first.reachable(b) && second.reachable(c) && third.reachable(b))
    }))

  it.live("distributed locks work over it", () =>
    Effect.gen(function*() {
      const { url } = yield* natsServer()
      const nodes = ["a", "b", "c"]
      const locks = yield* Effect.forEach(nodes, (node) =>
        DistributedLock.layer().pipe(
          Layer.provide(Raft.layer({ node, nodes })),
          Layer.provide(Storage.layerMemory),
          Layer.provide(nats(NodeId.make(node), url, { peers: nodes })),
          Layer.build,
          Effect.map((context) => Context.get(context, DistributedLock))
        ), { concurrency: 3 })
      let inside = 0
      const tokens = yield* Effect.forEach(
        [...locks, ...locks],
        ({ withLock }) =>
          withLock("x")(({ token }) =>
            Effect.gen(function*() {
              assert.strictEqual(++inside, 1)
              yield* Effect.sleep("5 millis")
              inside--
              return token
            })
          ),
        { concurrency: "unbounded" }
      )
      assert.strictEqual(new Set(tokens).size, 6)
    }))
})
