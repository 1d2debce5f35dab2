/**
 * Links that fail silently, and return. No test asserts how long that takes. Limits that must not matter are set to a
 * minute or more.
 */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as Net from "node:net"
import { beat } from "../../src/network/internal/tcp/frame.js"
import { proxyTo } from "./proxy.js"
import { a, at, b, c, freePort, serviceOf, tcp, text, until } from "./support.js"
import { impostorListener } from "./tcpSupport.js"

describe("layerTcp after an outage", () => {
  it.live("a broken link is detected, and works again soon after its repair, even if messages were lost meanwhile", () =>
    Effect.gen(function*() {
      const ports = { a: yield* freePort, b: yield* freePort }
      const [toA, toB] = [yield* proxyTo(ports.a), yield* proxyTo(ports.b)]
      const limits = { handshakeTimeoutMillis: 60_000 }
      const heard: Array<string> = []
      const here = yield* serviceOf(tcp(a, ports, { peers: { b: at(toB.port) }, limits }))
      const there = yield* serviceOf(tcp(b, ports, { peers: { a: at(toA.port) }, limits }))
      const one = yield* here.join({ node: a, codec: text, receive: (_from, message) => heard.push(message) })
      const other = yield* there.join({ node: b, codec: text, receive: (_from, message) => heard.push(message) })
      const isWhole = () => one.reachable(b) && other.reachable(a)
      yield* until(isWhole)
      one.send(b, "from a")
      other.send(a, "from b")
      yield* until(() => heard.length === 2)
      for (const link of [toA, toB]) link.cut()
      yield* until(() => !one.reachable(b) && !other.reachable(a))
      yield* until(() => toA.swallowed() > 1 && toB.swallowed() > 1)
      for (const link of [toA, toB]) link.heal()
      yield* until(isWhole)
      one.send(b, "from a again")
      other.send(a, "from b again")
      yield* until(() => heard.length === 4)
      assert.sameMembers(heard.slice(2), ["from a again", "from b again"])
      assert.isUndefined((yield* here.stats).dropped["handshake-timeout"])
    }))

  it.live("a peer that connects is called back immediately, without the remaining delay", () =>
    Effect.gen(function*() {
      const ports = { a: yield* freePort, b: yield* freePort }
      let hasHungUp = false
      const server = Net.createServer((socket) => {
        socket.destroy()
        server.close(() => (hasHungUp = true))
      })
      yield* Effect.callback<void>((resume) => {
        server.listen(at(ports.b), () => resume(Effect.void))
      })
      const here = yield* serviceOf(tcp(a, ports, { reconnect: Schedule.spaced("1 hour") }))
      const endpoint = yield* here.join({ node: a, codec: text, receive: () => {} })
      yield* until(() => hasHungUp)
      yield* serviceOf(tcp(b, ports))
      yield* until(() => endpoint.reachable(b))
    }))

  it.live("a peer that has not sent its heartbeat interval yet may be silent for longer", () =>
    Effect.gen(function*() {
      const ports = { a: yield* freePort, b: yield* freePort, c: yield* freePort }
      const toC = yield* proxyTo(ports.c)
      yield* impostorListener(ports.b, (socket) => socket.write(beat))
      const here = yield* serviceOf(tcp(a, ports, { peers: { b: at(ports.b), c: at(toC.port) } }))
      const endpoint = yield* here.join({ node: a, codec: text, receive: () => {} })
      yield* serviceOf(tcp(c, ports))
      yield* until(() => endpoint.reachable(b) && endpoint.reachable(c))
      toC.cut()
      yield* until(() => !endpoint.reachable(c))
      assert.isTrue(endpoint.reachable(b))
    }))
})
