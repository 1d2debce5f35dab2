/** The secret of a cluster encrypts its connections, and nothing else is trusted in its place. */
import { describe, expect, it } from "@effect/vitest"
import { Context, Effect, Layer, Option } from "effect"
import * as Net from "node:net"
import { join } from "node:path"
import * as Tls from "node:tls"
import { ClusterNode, KeyValue } from "synod"
import { vi } from "vitest"
import { frame } from "../../src/network/internal/tcp/frame.js"
import { temporaryFolder } from "../cli/cluster.js"
import { quiet } from "../services/support.js"
import { loopback } from "./certificates.js"
import { logged } from "./logged.js"
import { nats, natsServer } from "./natsServer.js"
import { a, at, b, freePort, serviceOf, tcp, text } from "./support.js"
import { hello, identity, quick } from "./tcpSupport.js"

const listening = (server: Net.Server) =>
  Effect.acquireRelease(
    Effect.callback<number>((resume) => {
      server.listen(at(0), () => resume(Effect.succeed((server.address() as Net.AddressInfo).port)))
    }),
    () => Effect.sync(() => server.close())
  )

const soon = (holds: () => boolean) => Effect.promise(() => vi.waitUntil(holds, 60_000))

/** Forwards connections to a port, and keeps the bytes of both directions. */
const relay = (port: number, seen: Array<Buffer>) =>
  listening(Net.createServer((near) => {
    const far = Net.connect(at(port))
    for (const [from, to] of [[near, far], [far, near]] as const) {
      from.on("data", (chunk) => seen.push(chunk)).on("error", () => {}).on("close", () => to.destroy()).pipe(to)
    }
  }))

describe("a relay between three nodes with a secret", () => {
  const trafficOf = (insecurePlainMessages: boolean | undefined) =>
    quiet(Effect.gen(function*() {
      const root = yield* temporaryFolder
      const seen: Array<Buffer> = []
      const members = yield* Effect.forEach(["a", "b", "c"], (id) =>
        Effect.gen(function*() {
          const port = yield* freePort
          return { id, listen: `127.0.0.1:${port}`, relayed: `127.0.0.1:${yield* relay(port, seen)}` }
        }))
      const peers = Object.fromEntries(members.map(({ id, relayed }) => [id, relayed]))
      const stores = yield* Effect.forEach(members, ({ id, listen }) => {
        const options = { id, listen, peers, data: join(root, id), secret: identity.secret, insecurePlainMessages }
        const layer = Layer.provide(KeyValue.layer, ClusterNode.layer(options))
        return Effect.map(Layer.build(layer), Context.get(KeyValue.KeyValue))
      }, { concurrency: "unbounded" })
      yield* Effect.eventually(stores[0]!.put("card", "4111-1111-1111"))
      for (const store of stores) {
        expect(yield* Effect.eventually(store.get("card"))).toEqual(Option.some("4111-1111-1111"))
      }
      return Buffer.concat(seen)
    }))

  it.live("sees no stored value", () =>
    Effect.map(trafficOf(undefined), (bytes) => {
      expect(bytes.length).toBeGreaterThan(1_000)
      expect(bytes.includes("4111-1111-1111")).toBe(false)
    }))

  it.live("sees it with insecurePlainMessages", () =>
    Effect.map(trafficOf(true), (bytes) => expect(bytes.includes("4111-1111-1111")).toBe(true)))
})

it.live.each([false, true])(
  "a reader of a broker sees messages only with insecurePlainMessages: %s",
  (insecurePlainMessages) =>
    Effect.gen(function*() {
      const seen: Array<Buffer> = []
      const url = `nats://127.0.0.1:${yield* relay((yield* natsServer()).port, seen)}`
      const got: Array<string> = []
      const [sender] = yield* Effect.forEach([a, b], (node) =>
        Effect.flatMap(
          serviceOf(nats(node, url, { insecurePlainMessages })),
          (network) => network.join({ node, codec: text, receive: (_, message) => got.push(message) })
        ))
      yield* soon(() => sender!.reachable(b))
      sender!.send(b, "4111-1111-1111")
      yield* soon(() => got.length > 0)
      expect(Buffer.concat(seen).includes("4111-1111-1111")).toBe(insecurePlainMessages)
    })
)

it.live("a listener with a certificate instead of the key gets nothing, also if the checks of Node.js are off", () =>
  Effect.gen(function*() {
    vi.stubEnv("NODE_TLS_REJECT_UNAUTHORIZED", "0")
    yield* Effect.addFinalizer(() => Effect.sync(() => vi.unstubAllEnvs()))
    let received = 0
    let attempts = 0
    const server = Tls.createServer(loopback, (socket) => {
      socket.on("error", () => {}).on("data", (chunk) => received += chunk.length)
    })
    server.on("connection", (socket: Net.Socket) => socket.once("close", () => attempts++))
    const ports = { a: yield* freePort, b: yield* listening(server) }
    const network = yield* quiet(serviceOf(tcp(a, ports, quick)))
    yield* network.join({ node: a, codec: text, receive: () => {} })
    yield* soon(() => attempts >= 3 || received > 0)
    expect(received).toBe(0)
    expect((yield* network.stats).dropped.untrusted).toBeGreaterThan(0)
  }))

it.live("a node that does not encrypt is refused, and the log names the remedy", () =>
  Effect.gen(function*() {
    const lines: Array<string> = []
    const port = yield* freePort
    const network = yield* Effect.provide(serviceOf(tcp(b, { b: port })), logged(lines))
    Net.connect(at(port)).on("error", () => {}).end(frame(hello({}))).resume()
    yield* soon(() => lines.length > 0)
    expect(lines.join()).toMatch(/earlier version of Synod.*same version.*SYNOD_INSECURE_PLAIN_MESSAGES/)
    expect((yield* network.stats).connections).toBe(0)
  }))

it.live("a short secret is refused with the command that makes a good one", () =>
  Effect.map(
    Effect.flip(serviceOf(tcp(b, { b: 0 }, { secret: "fifteen symbols" }))),
    ({ message }) => expect(message).toMatch(/fewer than 16 characters.*openssl rand -hex 32/)
  ))
