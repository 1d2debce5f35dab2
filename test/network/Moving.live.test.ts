/** Addresses behind host names, and certificates, that change while a node runs. */
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Queue from "effect/Queue"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import dns from "node:dns"
import * as Net from "node:net"
import type * as Network from "../../src/network/Network.js"
import { authority, member, stranger } from "./certificates.js"
import { a, b, freePort, serviceOf, tcp, text, turn, until } from "./support.js"
import { quick } from "./tcpSupport.js"

type Done = (...answer: ReadonlyArray<unknown>) => void

/** Host names that only this process knows. Each query is counted. */
const hosts = (names: Map<string, string>) =>
  Effect.acquireRelease(
    Effect.sync(() => {
      const { lookup } = dns
      const asked: Array<string> = []
      const resolve = (name: string, options: dns.LookupOptions | Done, then?: Done) => {
        const done = typeof options === "function" ? options : then!
        const address = Net.isIP(name) ? name : names.get(name)
        asked.push(name)
        setImmediate(() => {
          if (address === undefined) return done(Object.assign(new Error(`no ${name}`), { code: "ENOTFOUND" }))
          if (typeof options === "object" && options.all === true) done(null, [{ address, family: 4 }])
          else done(null, address, 4)
        })
      }
      dns.lookup = resolve as typeof dns.lookup
      return { asked, lookup }
    }),
    ({ lookup }) =>
      Effect.sync(() => {
        dns.lookup = lookup
      })
  )

it.live("a host name is resolved at each connection attempt, so a member that has moved is found", () =>
  Effect.gen(function*() {
    const names = new Map<string, string>()
    const { asked } = yield* hosts(names)
    const ports = { a: yield* freePort, b: yield* freePort }
    const peers = { a: { host: "127.0.0.1", port: ports.a }, b: { host: "b.members.test", port: ports.b } }
    const here = yield* serviceOf(tcp(a, ports, { ...quick, peers }))
    const endpoint = yield* here.join({ node: a, codec: text, receive: () => {} })
    // the name exists only after the member has started
    yield* until(() => asked.length > 2)
    for (const address of ["127.0.0.2", "127.0.0.3"]) {
      const scope = yield* Scope.make()
      yield* Effect.addFinalizer(() => Scope.close(scope, Exit.void))
      const got: Array<string> = []
      // it does not connect by itself, so it can only be found by its name
      const listen = { host: address, port: ports.b }
      const there = yield* Scope.provide(
        serviceOf(tcp(b, ports, { ...quick, listen, peers: { b: listen }, meetsStrangers: true })),
        scope
      )
      yield* Scope.provide(there.join({ node: b, codec: text, receive: (_from, message) => got.push(message) }), scope)
      names.set("b.members.test", address)
      yield* until(() => endpoint.reachable(b))
      endpoint.send(b, address)
      yield* until(() => got.length === 1)
      assert.deepStrictEqual(got, [address])
      yield* Scope.close(scope, Exit.void)
      yield* until(() => !endpoint.reachable(b))
    }
  }))

it.live("new connections use the new certificates, on both sides", () =>
  Effect.gen(function*() {
    const ports = { a: yield* freePort, b: yield* freePort }
    const good = { ...member, ca: authority }
    const renewed = yield* Queue.unbounded<Network.TlsOptions>()
    const newTls = Stream.fromQueue(renewed)
    const here = yield* serviceOf(tcp(a, ports, { ...quick, tls: good }))
    const there = yield* serviceOf(tcp(b, ports, { ...quick, tls: { ...stranger, ca: authority }, newTls }))
    const got: Array<string> = []
    const one = yield* here.join({ node: a, codec: text, receive: (_from, message) => got.push(message) })
    const other = yield* there.join({ node: b, codec: text, receive: (_from, message) => got.push(message) })
    yield* Effect.repeat(Effect.andThen(turn, here.stats), { until: ({ dropped }) => (dropped.untrusted ?? 0) > 1 })
    assert.isFalse(one.reachable(b) || other.reachable(a))
    yield* Queue.offer(renewed, { ...good, cert: "not a certificate" }) // refused; the next is accepted
    yield* Queue.offer(renewed, good)
    yield* until(() => one.reachable(b) && other.reachable(a))
    one.send(b, "to b")
    other.send(a, "to a")
    yield* until(() => got.length === 2)
    assert.sameMembers(got, ["to a", "to b"])
  }))
