/** The handshake, the frames and the log of the TCP network. */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import { ownVersion } from "synod/network/internal/version"
import * as Codec from "../../src/network/Codec.js"
import { frame, headerBytes } from "../../src/network/internal/tcp/frame.js"
import * as Handshake from "../../src/network/internal/tcp/handshake.js"
import type * as Network from "../../src/network/Network.js"
import { logged } from "./logged.js"
import { a, b, c, freePort, serviceOf, tcp, text, turn, until } from "./support.js"
import {
  damaged,
  fail,
  hello,
  identity,
  impostor,
  listener as listenerWith,
  messages,
  naming,
  quick,
  raw,
  said
} from "./tcpSupport.js"

/** On a busy machine, the time limit could end a handshake before the fault under test does. */
const listener = (options: Partial<Network.TcpOptions> = {}) =>
  listenerWith({ ...options, limits: { handshakeTimeoutMillis: 60_000, ...options.limits } })

describe("law 53: layerTcp handshake", () => {
  const version = hello({}).slice()
  version[6] = ownVersion + 1
  const abuses: Record<string, readonly [Network.DropReason, ReadonlyArray<Uint8Array>]> = {
    "a wrong secret": ["wrong-secret", [frame(hello({ secret: "guess-0123456789abcdef" }))]],
    "a wrong cluster": ["wrong-cluster", [frame(hello({ cluster: "other" }))]],
    "an unknown peer": ["unknown-peer", [frame(hello({ node: c }))]],
    "a peer that means another node": ["unknown-peer", [frame(Handshake.dial(identity, c).hello)]],
    "another version": ["wrong-version", [frame(version)]],
    "garbage": ["malformed", [frame(Buffer.from("GET / HTTP/1.1"))]],
    "an HTTP request": ["oversized", [Buffer.from("GET / HTTP/1.1\r\n\r\n")]],
    "a truncated hello": ["malformed", [frame(hello({}).subarray(0, 30))]],
    "a hello with a changed byte": ["wrong-secret", [frame(hello({}).map((byte, i) => i === 20 ? byte ^ 1 : byte))]],
    "a false proof": ["wrong-secret", [frame(hello({})), frame(new Uint8Array(33).fill(3))]],
    "two hellos": ["malformed", [frame(hello({})), frame(hello({}))]],
    "an empty frame": ["malformed", [new Uint8Array(headerBytes)]],
    "a frame damaged on its way": ["corrupted", [damaged(frame(hello({})))]]
  }
  for (const [name, [reason, writes]] of Object.entries(abuses)) {
    it.live(`${name} is counted as ${reason}, and the connection is closed`, () =>
      Effect.gen(function*() {
        const { network, port } = yield* listener()
        yield* raw(port, ...writes)
        yield* raw(port, ...writes)
        const stats = yield* network.stats
        assert.deepInclude(stats.dropped, { [reason]: 2 })
        assert.strictEqual(stats.connections, 0)
      }))
  }

  it.live("the connection of a silent peer is closed after the time limit", () =>
    Effect.gen(function*() {
      const { network, port } = yield* listener({ limits: { handshakeTimeoutMillis: 20 } })
      yield* raw(port)
      // at least one: a node of another test may still connect to this port, which its peer had before
      assert.isAtLeast((yield* network.stats).dropped["handshake-timeout"] ?? 0, 1)
    }))

  it.live("a dialler does not trust a listener that does not know the secret", () =>
    Effect.gen(function*() {
      const ports = { a: yield* freePort, b: yield* freePort }
      const one = yield* serviceOf(tcp(a, ports, quick))
      const other = yield* serviceOf(tcp(b, ports, { ...quick, secret: "other-0123456789abcdef" }))
      yield* until(() => false).pipe(
        Effect.raceFirst(Effect.repeat(one.stats, {
          until: (s) => s.dropped["wrong-secret"] !== undefined,
          schedule: Schedule.spaced(1)
        })),
        Effect.raceFirst(Effect.repeat(other.stats, {
          until: (s) => s.dropped["wrong-secret"] !== undefined,
          schedule: Schedule.spaced(1)
        }))
      )
      assert.strictEqual((yield* one.stats).connections + (yield* other.stats).connections, 0)
    }))

  it("a proof from one handshake is invalid in another", () => {
    const process = Handshake.makeProcess(0)
    const dialler = Handshake.dial({ ...identity, process }, b)
    const first = Handshake.accept({ ...identity, node: b }, () => true)
    const second = Handshake.accept({ ...identity, node: b }, () => true)
    const challenge = first.onFrame(dialler.hello)
    assert.strictEqual(second.onFrame(dialler.hello)._tag, "Continue")
    assert.isTrue(challenge._tag === "Continue")
    if (challenge._tag !== "Continue") return
    const proof = dialler.onFrame(challenge.reply)
    assert.isTrue(proof._tag === "Done" && proof.reply !== undefined)
    if (proof._tag !== "Done" || proof.reply === undefined) return
    assert.strictEqual(second.onFrame(proof.reply)._tag, "Refused")
    assert.deepStrictEqual(first.onFrame(proof.reply), {
      _tag: "Done",
      process,
      reply: undefined,
      peer: a,
      port: 0
    })
  })
})

describe("law 53: layerTcp frames", () => {
  const sessions: Record<string, readonly [Network.DropReason, Uint8Array]> = {
    "an oversized frame": ["oversized", new Uint8Array(headerBytes).fill(255)],
    "an empty frame": ["malformed", new Uint8Array(headerBytes)],
    "a frame damaged on its way": ["corrupted", damaged(messages(naming))],
    "a message longer than its frame": ["malformed", frame(Uint8Array.of(0, 0, 0, 9, 1))],
    "a message without a channel": ["malformed", messages(Uint8Array.of())],
    "a channel without a name": ["malformed", messages(Uint8Array.of(5, 1))],
    "a channel named out of turn": ["malformed", messages(Uint8Array.of(0, 9, 2, 65, 0))],
    "a channel name with bytes behind it": ["malformed", messages(Uint8Array.of(...naming, 0))]
  }
  for (const [name, [reason, bytes]] of Object.entries(sessions)) {
    it.live(`${name} from an authenticated peer closes only its connection`, () =>
      Effect.gen(function*() {
        const { network, port } = yield* listener()
        yield* impostor(port, bytes)
        const { connections, dropped } = yield* network.stats
        assert.deepStrictEqual({ connections, dropped }, { connections: 0, dropped: { [reason]: 1 } })
      }))
  }

  const closing: Record<string, Codec.Codec<string>> = {
    "a message that does not decode": text,
    "a codec of the user that throws": { encode: text.encode, decode: () => fail("not a CodecError") }
  }
  for (const [name, codec] of Object.entries(closing)) {
    it.live(`${name} closes the connection: earlier messages are delivered, and later ones are not`, () =>
      Effect.gen(function*() {
        const { network, port } = yield* listener()
        const got: Array<string> = []
        const receive = (_from: string, message: string) => got.push(message)
        yield* network.join({ node: b, channel: "m", codec: text, receive })
        yield* network.join({ node: b, channel: "n", codec, receive })
        const bad = Uint8Array.of(2, 200, 200)
        yield* impostor(port, messages(naming, Uint8Array.of(0, 2, 2, 110, 0), said("before"), bad, said("same frame")))
        assert.deepStrictEqual(got, ["before"])
        const { connections, dropped, received } = yield* network.stats
        assert.deepStrictEqual(
          { connections, dropped, received },
          { connections: 0, dropped: { malformed: 1 }, received: 1 }
        )
        // the peer is not banned: its next connection is a new start
        yield* impostor(port, messages(naming, said("again")), new Uint8Array(headerBytes))
        assert.deepStrictEqual(got, ["before", "again"])
      }))
  }

  it.live("a message for a channel without an endpoint is counted, and the connection stays", () =>
    Effect.gen(function*() {
      const { network, port } = yield* listener()
      const got: Array<string> = []
      yield* network.join({ node: b, channel: "n", codec: text, receive: (_from, message) => got.push(message) })
      const other = Uint8Array.of(2, ...Codec.encodeSync(text, "heard"))
      yield* impostor(
        port,
        messages(naming, Uint8Array.of(0, 2, 2, 110, 0), said("lost"), other),
        new Uint8Array(headerBytes) // ends the connection
      )
      assert.deepStrictEqual(got, ["heard"])
      assert.deepInclude((yield* network.stats).dropped, { "unknown-channel": 1, malformed: 1 })
    }))

  it.live("messages larger than a buffer and larger than a frame: the first arrives, the second is counted", () =>
    Effect.gen(function*() {
      const ports = { a: yield* freePort, b: yield* freePort }
      const one = yield* serviceOf(tcp(a, ports, { ...quick, limits: { maxFrameBytes: 1_000_000 } }))
      const two = yield* serviceOf(tcp(b, ports, quick))
      const got: Array<number> = []
      yield* two.join({ node: b, codec: Codec.bytes, receive: (_from, bytes) => got.push(bytes.length) })
      const endpoint = yield* one.join({ node: a, codec: Codec.bytes, receive: () => {} })
      yield* until(() => endpoint.reachable(b))
      for (const size of [900_000, 1_000_001, 1]) endpoint.send(b, new Uint8Array(size))
      yield* until(() => got.length === 2)
      assert.deepStrictEqual(got, [900_000, 1])
      assert.strictEqual((yield* one.stats).dropped.oversized, 1)
    }))

  it.live("messages of one turn that exceed a frame together are sent in several frames, in order", () =>
    Effect.gen(function*() {
      const ports = { a: yield* freePort, b: yield* freePort }
      const limits = { maxFrameBytes: 1_000 }
      const one = yield* serviceOf(tcp(a, ports, { ...quick, limits }))
      const two = yield* serviceOf(tcp(b, ports, { ...quick, limits }))
      const got: Array<number> = []
      yield* two.join({ node: b, codec: Codec.bytes, receive: (_from, bytes) => got.push(bytes[0]!) })
      const endpoint = yield* one.join({ node: a, codec: Codec.bytes, receive: () => {} })
      yield* until(() => endpoint.reachable(b))
      const sent = Array.from({ length: 100 }, (_, i) => i)
      for (const i of sent) endpoint.send(b, new Uint8Array(1 + (i * 37) % 900).fill(i))
      yield* until(() => got.length === sent.length)
      assert.deepStrictEqual(got, sent)
      assert.deepStrictEqual([(yield* one.stats).dropped, (yield* two.stats).dropped], [{}, {}])
    }))

  it.live("the buffer for a peer that does not read is bounded by bytes", () =>
    Effect.gen(function*() {
      const ports = { a: yield* freePort, b: yield* freePort }
      const limits = { maxBufferedBytes: 1_000_000 }
      const one = yield* serviceOf(tcp(a, ports, { ...quick, limits }))
      const two = yield* serviceOf(tcp(b, ports, quick))
      const receiver = yield* two.join({ node: b, codec: Codec.bytes, receive: () => {} })
      const endpoint = yield* one.join({ node: a, codec: Codec.bytes, receive: () => {} })
      yield* until(() => endpoint.reachable(b))
      receiver.pause()
      for (let i = 0; i < 300; i++) endpoint.send(b, new Uint8Array(100_000))
      const { dropped, sent } = yield* one.stats
      assert.strictEqual(sent + (dropped["buffer-full"] ?? 0), 300)
      assert.isAbove(dropped["buffer-full"] ?? 0, 200)
    }))

  it.live("small flushes that wait for a slow reader keep their bytes", () =>
    Effect.gen(function*() {
      const ports = { a: yield* freePort, b: yield* freePort }
      const one = yield* serviceOf(tcp(a, ports, quick))
      const two = yield* serviceOf(tcp(b, ports, quick))
      const got: Array<Uint8Array> = []
      const receiver = yield* two.join({ node: b, codec: Codec.bytes, receive: (_from, bytes) => got.push(bytes) })
      const endpoint = yield* one.join({ node: a, codec: Codec.bytes, receive: () => {} })
      yield* until(() => endpoint.reachable(b))
      receiver.pause()
      const count = 5_000 // one in each turn: 15 MB, which is more than the buffers of the system
      for (let i = 0; i < count; i++) {
        endpoint.send(b, new Uint8Array(3_000).fill(i % 251))
        yield* turn
      }
      receiver.resume()
      yield* until(() => got.length === count)
      assert.isTrue(got.every((bytes, i) => bytes.length === 3_000 && bytes.every((byte) => byte === i % 251)))
    }))
})

describe("layerTcp log", () => {
  it.live("failed handshakes are logged once for each peer and reason", () =>
    Effect.gen(function*() {
      const lines: Array<string> = []
      const { port } = yield* Effect.provide(listener(), logged(lines))
      for (let round = 0; round < 5; round++) {
        yield* raw(port, frame(hello({ secret: "guess-0123456789abcdef" })))
        yield* raw(port, frame(hello({ cluster: "other" })))
        yield* raw(port, frame(Buffer.from("garbage")))
        yield* raw(port, Buffer.from("GET / HTTP/1.1\r\n\r\n"))
      }
      assert.deepStrictEqual(lines, [
        "WARN a wrong-secret: network: wrong-secret",
        "WARN unknown wrong-cluster: network: wrong-cluster",
        "WARN unknown malformed: network: malformed",
        "WARN unknown oversized: network: oversized (a frame of 1195725856 bytes)"
      ])
    }))

  it.live("a connection that means another node is logged with its likely cause", () =>
    Effect.gen(function*() {
      const lines: Array<string> = []
      const { port } = yield* Effect.provide(listener(), logged(lines))
      yield* raw(port, frame(Handshake.dial(identity, c).hello))
      assert.match(lines.join(), /network: unknown-peer .*expected another node.*harmless in a deploy/)
    }))

  it.live("undecodable messages of a peer are logged in one line, with the error and its position", () =>
    Effect.gen(function*() {
      const lines: Array<string> = []
      const { network, port } = yield* Effect.provide(listener(), logged(lines))
      yield* network.join({ node: b, channel: "m", codec: text, receive: () => {} })
      for (let round = 0; round < 5; round++) yield* impostor(port, messages(naming, Uint8Array.of(1, 200, 200)))
      assert.strictEqual((yield* network.stats).dropped.malformed, 5)
      assert.deepStrictEqual(lines, [
        "WARN a malformed: network: malformed (channel m: the frame ends early at byte 2)"
      ])
    }))

  it.live("messages that are lost without a connection, or with a full buffer, are counted and not logged", () =>
    Effect.gen(function*() {
      const lines: Array<string> = []
      const { network } = yield* Effect.provide(listener(), logged(lines))
      const endpoint = yield* network.join({ node: b, codec: text, receive: () => {} })
      for (let i = 0; i < 10; i++) endpoint.send(a, "lost")
      assert.strictEqual((yield* network.stats).dropped.unreachable, 10)
      assert.deepStrictEqual(lines, [])
    }))
})
