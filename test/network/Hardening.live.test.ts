/** The TCP network with TLS, and with peers that are silent or numerous. */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Net from "node:net"
import process from "node:process"
import * as Tls from "node:tls"
import { beat, frame } from "../../src/network/internal/tcp/frame.js"
import type * as Network from "../../src/network/Network.js"
import { authority, member, stranger } from "./certificates.js"
import { a, at, b, freePort, serviceOf, tcp, text, turn, until } from "./support.js"
import { hello, impostor, impostorListener, listener, messages, naming, quick } from "./tcpSupport.js"

/** Node.js accepts any certificate if this is 0. */
const trustsAll = "NODE_TLS_REJECT_UNAUTHORIZED"
const tls = { ...member, ca: authority }

/** Waits until the counters satisfy a condition. */
const counted = (network: Network.NetworkService, holds: (stats: Network.NetworkStats) => boolean) =>
  Effect.repeat(Effect.andThen(turn, network.stats), { until: (stats) => holds(stats) })

const two = (one: Partial<Network.TcpOptions>, other: Partial<Network.TcpOptions> = one) =>
  Effect.gen(function*() {
    const ports = { a: yield* freePort, b: yield* freePort }
    const here = yield* serviceOf(tcp(a, ports, { ...quick, ...one }))
    const there = yield* serviceOf(tcp(b, ports, { ...quick, ...other }))
    const got: Array<string> = []
    const receiver = yield* there.join({ node: b, codec: text, receive: (_from, message) => got.push(message) })
    const endpoint = yield* here.join({ node: a, codec: text, receive: () => {} })
    return { here, there, got, receiver, endpoint }
  })

describe("layerTcp with TLS", () => {
  it.live("members exchange messages, whose text is not readable on the wire", () =>
    Effect.gen(function*() {
      const { endpoint, got, here } = yield* two({ tls })
      yield* until(() => endpoint.reachable(b))
      endpoint.send(b, "secret words")
      yield* until(() => got.length === 1)
      assert.deepStrictEqual(got, ["secret words"])
      assert.deepStrictEqual((yield* here.stats).dropped["untrusted"], undefined)
    }))

  it.live("both sides refuse a certificate of another authority, whatever NODE_TLS_REJECT_UNAUTHORIZED says", () =>
    Effect.gen(function*() {
      yield* Effect.acquireRelease(
        Effect.sync(() => {
          process.env[trustsAll] = "0"
        }),
        () => Effect.sync(() => delete process.env[trustsAll])
      )
      const { endpoint, here, there } = yield* two({ tls }, { tls: { ...stranger, ca: authority } })
      yield* counted(here, ({ dropped }) => (dropped.untrusted ?? 0) > 1)
      yield* counted(there, ({ dropped }) => (dropped.untrusted ?? 0) > 0)
      assert.isFalse(endpoint.reachable(b))
      assert.strictEqual((yield* here.stats).connections + (yield* there.stats).connections, 0)
    }))

  it.live("a node that dials sends small messages at once, and keeps idle connections alive", () =>
    Effect.gen(function*() {
      const settings: Array<string> = []
      const { setKeepAlive, setNoDelay } = Tls.TLSSocket.prototype
      yield* Effect.acquireRelease(
        Effect.sync(() => {
          Tls.TLSSocket.prototype.setNoDelay = function(isOn) {
            settings.push(`no delay: ${isOn}`)
            return setNoDelay.call(this, isOn)
          }
          Tls.TLSSocket.prototype.setKeepAlive = function(isOn, delay) {
            settings.push(`keep-alive: ${isOn}`)
            return setKeepAlive.call(this, isOn, delay)
          }
        }),
        () => Effect.sync(() => Object.assign(Tls.TLSSocket.prototype, { setKeepAlive, setNoDelay }))
      )
      const { endpoint } = yield* two({ tls })
      yield* until(() => endpoint.reachable(b))
      assert.includeMembers(settings, ["no delay: true", "keep-alive: true"])
    }))

  it.live("a peer without TLS is refused", () =>
    Effect.gen(function*() {
      const { network, port } = yield* listener({ tls })
      Net.connect(at(port)).on("error", () => {}).end(frame(hello({}))).resume()
      yield* counted(network, ({ dropped }) => dropped.untrusted !== undefined)
      const { connections, dropped } = yield* network.stats
      assert.deepStrictEqual({ connections, dropped }, { connections: 0, dropped: { untrusted: 1 } })
    }))
})

describe("layerTcp without a secret", () => {
  it.live("does not start", () =>
    Effect.gen(function*() {
      for (const secret of ["", " \n", "\0\0"]) {
        const error = yield* Effect.flip(serviceOf(tcp(a, { a: 0 }, { secret })))
        assert.match(error.message, /^cannot listen on 127.0.0.1:0: the secret of the cluster is empty: /)
      }
    }))
})

describe("layerTcp with hosts that are lost, silent or numerous", () => {
  const limits = { silenceTimeoutMillis: 30 }

  it.live("the connection to a silent member is closed, by the listener and by the dialler", () =>
    Effect.gen(function*() {
      const { network, port } = yield* listener({ limits })
      yield* impostor(port, messages(naming))
      assert.deepStrictEqual((yield* network.stats).dropped, { silent: 1 })
      const ports = { a: yield* freePort, b: yield* freePort }
      yield* impostorListener(ports.b, () => {})
      const dialler = yield* serviceOf(tcp(a, ports, { ...quick, limits }))
      yield* counted(dialler, ({ dropped }) => (dropped.silent ?? 0) > 1) // it connects again
    }))

  it.live("members that send no messages stay connected, also while one of them does not read", () =>
    Effect.gen(function*() {
      const { endpoint, got, here, receiver, there } = yield* two({ limits })
      yield* until(() => endpoint.reachable(b))
      const beats = (n: number) =>
        Effect.flatMap(
          here.stats,
          (before) => counted(here, ({ bytesReceived }) => bytesReceived >= before.bytesReceived + n * beat.length)
        )
      yield* beats(10)
      receiver.pause()
      endpoint.send(b, "late")
      yield* beats(10)
      receiver.resume()
      yield* until(() => got.length === 1)
      assert.deepStrictEqual(
        [(yield* here.stats).dropped.silent, (yield* there.stats).dropped.silent],
        [undefined, undefined]
      )
    }))

  it.live("silent connections do not prevent members from connecting", () =>
    Effect.gen(function*() {
      const ports = { a: yield* freePort, b: yield* freePort }
      const there = yield* serviceOf(tcp(b, ports, { ...quick, limits: { maxHandshakes: 4 } }))
      let open = 0
      const idle = Array.from(
        { length: 20 },
        () => Net.connect(at(ports.b)).on("connect", () => open++).on("error", () => {}).on("close", () => open--)
      )
      yield* Effect.addFinalizer(() => Effect.sync(() => idle.forEach((socket) => socket.destroy())))
      yield* counted(there, ({ dropped }) => dropped["too-many-connections"] === 16)
      const here = yield* serviceOf(tcp(a, ports, quick))
      const endpoint = yield* here.join({ node: a, codec: text, receive: () => {} })
      yield* until(() => endpoint.reachable(b) && open <= 4)
    }))
})
