/** How the TCP network starts, reconnects and ends. */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Queue from "effect/Queue"
import * as Schedule from "effect/Schedule"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import * as TestClock from "effect/testing/TestClock"
import type * as Net from "node:net"
import type { NodeId } from "../../src/core/NodeId.js"
import { frame, FrameParser } from "../../src/network/internal/tcp/frame.js"
import * as Handshake from "../../src/network/internal/tcp/handshake.js"
import * as Network from "../../src/network/Network.js"
import { a, at, b, c, freePort, serviceOf, tcp, text, turn, until } from "./support.js"
import { createServer, identity, listener, quick } from "./tcpSupport.js"

describe("the lifetime of layerTcp", () => {
  it.live("a port in use is a typed error that names host and port", () =>
    Effect.gen(function*() {
      const { port } = yield* listener()
      const error = yield* Effect.flip(serviceOf(tcp(a, { a: port })))
      assert.instanceOf(error, Network.NetworkListenError)
      assert.strictEqual(error.message, `cannot listen on 127.0.0.1:${port}: EADDRINUSE`)
    }))

  it.live("a network hosts its own node only", () =>
    Effect.gen(function*() {
      const { network } = yield* listener()
      const error = yield* Effect.flip(network.join({ node: c, codec: text, receive: () => {} }))
      assert.strictEqual(error.reason, "not-hosted")
    }))

  it.live("port 0 takes a free port, and reports it", () =>
    Effect.gen(function*() {
      let bound = 0
      yield* serviceOf(tcp(a, { a: 0 }, { onListen: ({ port }) => (bound = port) }))
      assert.isAbove(bound, 0)
    }))

  it.live("a dialler reconnects after the listener restarted, and messages arrive again", () =>
    Effect.gen(function*() {
      const ports = { a: yield* freePort, b: yield* freePort }
      const one = yield* serviceOf(tcp(a, ports, quick))
      const endpoint = yield* one.join({ node: a, codec: text, receive: () => {} })
      for (const life of ["first", "second", "third"]) {
        const scope = yield* Scope.make()
        const two = yield* serviceOf(tcp(b, ports, quick)).pipe(Scope.provide(scope))
        const got: Array<string> = []
        yield* two.join({ node: b, codec: text, receive: (_from, message) => got.push(message) }).pipe(
          Scope.provide(scope)
        )
        yield* until(() => endpoint.reachable(b))
        endpoint.send(b, life)
        yield* until(() => got.length === 1)
        assert.deepStrictEqual(got, [life])
        yield* Scope.close(scope, Exit.void)
        yield* until(() => !endpoint.reachable(b))
      }
    }))

  it.live("a peer that becomes known later is connected in both directions, also after its address changed", () =>
    Effect.gen(function*() {
      const ports = { a: yield* freePort, b: yield* freePort }
      const later = yield* Queue.unbounded<readonly [NodeId, Network.Address]>()
      const one = yield* serviceOf(tcp(a, { a: ports.a }, { ...quick, newPeers: Stream.fromQueue(later) }))
      const heard: Array<string> = []
      const endpoint = yield* one.join({ node: a, codec: text, receive: (_from, message) => heard.push(message) })
      for (const port of [ports.b, yield* freePort]) {
        const scope = yield* Scope.make()
        const two = yield* Scope.provide(serviceOf(tcp(b, { a: ports.a, b: port }, quick)), scope)
        const other = yield* Scope.provide(two.join({ node: b, codec: text, receive: () => {} }), scope)
        assert.isFalse(endpoint.reachable(b))
        yield* Queue.offer(later, [b, at(port)])
        yield* until(() => endpoint.reachable(b) && other.reachable(a))
        other.send(a, String(port))
        yield* until(() => heard.includes(String(port)))
        yield* Scope.close(scope, Exit.void)
        yield* until(() => !endpoint.reachable(b))
      }
    }))

  it.live("an unlisted node that knows the secret is connected in both directions, also after its address changed", () =>
    Effect.gen(function*() {
      const port = yield* freePort
      const one = yield* serviceOf(tcp(a, { a: port }, { ...quick, meetsStrangers: true }))
      const endpoint = yield* one.join({ node: a, codec: text, receive: () => {} })
      for (const life of ["first", "second"]) {
        const scope = yield* Scope.make()
        const stranger = tcp(b, { a: port, b: yield* freePort }, quick)
        const two = yield* Scope.provide(serviceOf(stranger), scope)
        const heard: Array<string> = []
        yield* Scope.provide(
          two.join({ node: b, codec: text, receive: (_from, message) => heard.push(message) }),
          scope
        )
        yield* until(() => endpoint.reachable(b))
        endpoint.send(b, life)
        yield* until(() => heard.includes(life))
        yield* Scope.close(scope, Exit.void)
        yield* until(() => !endpoint.reachable(b))
      }
    }))

  it.effect("a peer that closes the connection after the handshake is called at growing intervals, and one that stayed connected is called again immediately", () =>
    Effect.gen(function*() {
      const ports = { a: yield* freePort, b: yield* freePort }
      const dials: Array<Net.Socket> = []
      let established = 0
      const server = createServer((socket) => {
        dials.push(socket)
        socket.on("error", () => {})
        const { onFrame } = Handshake.accept({ ...identity, node: b }, () => true)
        const parser = new FrameParser(10_000)
        socket.on("data", (chunk) =>
          parser.push(chunk, (data, start, end) => {
            const step = onFrame(data.subarray(start, end))
            if (step._tag === "Continue") socket.write(frame(step.reply))
            if (step._tag === "Done") established++
            return true
          }))
      })
      yield* Effect.callback<void>((resume) => {
        server.listen(ports.b, "127.0.0.1", () => resume(Effect.void))
      })
      yield* Effect.addFinalizer(() => Effect.sync(() => void server.close()))
      const one = yield* serviceOf(tcp(a, ports, { reconnect: Schedule.exponential("1 second") }))
      const endpoint = yield* one.join({ node: a, codec: text, receive: () => {} })
      const connected = (count: number) => until(() => established === count && endpoint.reachable(b))
      const closed = Effect.suspend(() => {
        dials.at(-1)!.destroy()
        return Effect.andThen(until(() => !endpoint.reachable(b)), Effect.repeat(turn, { times: 20 }))
      })
      const quiet = Effect.map(Effect.repeat(turn, { times: 20 }), () => dials.length)

      yield* connected(1)
      yield* closed
      yield* TestClock.adjust("1 second")
      yield* connected(2)
      yield* closed
      yield* TestClock.adjust("1 second")
      assert.strictEqual(yield* quiet, 2)
      yield* TestClock.adjust("1 second")
      yield* connected(3)
      yield* TestClock.adjust("10 seconds")
      yield* closed
      yield* TestClock.adjust("1 second")
      yield* connected(4)
    }))

  it.live("after the Scope has closed there is no listener and no connection", () =>
    Effect.gen(function*() {
      const ports = { a: yield* freePort, b: yield* freePort }
      const scope = yield* Scope.make()
      const one = yield* serviceOf(tcp(a, ports, quick)).pipe(Scope.provide(scope))
      const two = yield* serviceOf(tcp(b, ports, quick)).pipe(Scope.provide(scope))
      const endpoint = yield* one.join({ node: a, codec: text, receive: () => {} }).pipe(Scope.provide(scope))
      yield* until(() => endpoint.reachable(b))
      yield* Scope.close(scope, Exit.void)
      assert.strictEqual((yield* one.stats).connections, 0)
      yield* until(() => false).pipe(
        Effect.raceFirst(Effect.repeat(two.stats, { until: (s) => s.connections === 0, schedule: Schedule.spaced(1) }))
      )
      for (const port of [ports.a, ports.b]) {
        // the same port can be listened on again: no listener and no lingering accept is left
        yield* Effect.scoped(serviceOf(tcp(c, { c: port })))
      }
    }))
})
