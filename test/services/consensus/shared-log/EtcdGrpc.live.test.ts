/** Requests over gRPC mean the same as those through the gateway, and a log uses gRPC where it can. */
import { afterAll, beforeAll, describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Queue from "effect/Queue"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { Buffer } from "node:buffer"
import * as Net from "node:net"
import { type Log, SharedLog } from "synod/services/consensus/SharedLog"
import * as EtcdLog from "synod/services/EtcdLog"
import { overUndici } from "../../../../src/services/consensus/internal/shared-log/etcd/gateway.js"
import { overGrpc } from "../../../../src/services/consensus/internal/shared-log/etcd/grpc.js"
import {
  type Answers,
  resultOf,
  txnMessage
} from "../../../../src/services/consensus/internal/shared-log/etcd/messages.js"
import type { Txn } from "../../../../src/services/consensus/internal/shared-log/etcd/requests.js"
import {
  exists,
  get,
  is,
  put,
  remove,
  removeAll,
  scan
} from "../../../../src/services/consensus/internal/shared-log/etcd/requests.js"
import { direct, type Transport } from "../../../../src/services/consensus/internal/shared-log/etcd/transport.js"
import { loopback } from "../../../network/certificates.js"
import { logged } from "../../../network/logged.js"
import { type EtcdServer, etcdServer, isInstalled } from "./etcdServer.js"
import { readAll } from "./laws.js"

const bytes = (text: string): Uint8Array => Buffer.from(text)

const open = (options: Parameters<typeof EtcdLog.layer>[0], name: string) =>
  Effect.flatMap(Layer.build(EtcdLog.layer(options)), (context) => Context.get(context, SharedLog).open(name))

const sending = (endpoint: string) => (transport: Transport) => (txn: Txn, token?: string) =>
  transport.send({ endpoint, method: "txn", token, messages: (encode) => [txnMessage(txn, encode)] }, 30_000)

const noGateway = direct((_, __, onDone) => {
  onDone(Exit.fail("no gateway"))
  return () => {}
}, () => Stream.empty)

/** Returns a function that sends a transaction over gRPC. */
const grpcTo = (url: string, tls?: EtcdLog.Tls) => Effect.map(overGrpc([url], tls, noGateway), sending(url))

/** A proxy that counts the packets for the gateway. It can drop the answers of gRPC, break their connection, or refuse it. */
const proxyOf = (target: number) =>
  Effect.gen(function*() {
    const state = {
      gateway: 0,
      grpc: 0,
      answers: "passed" as "broken" | "dropped" | "passed",
      connections: 0,
      isRefusing: false
    }
    const server = Net.createServer((client) => {
      const etcd = Net.connect({ host: "127.0.0.1", port: target })
      let kind: "gateway" | "grpc" | undefined
      client.on("error", () => {}).on("close", () => etcd.destroy()).on("data", (request) => {
        state[kind ??= request.toString("latin1").startsWith("PRI ") ? "grpc" : "gateway"]++
        if (kind === "gateway" || !state.isRefusing) return void etcd.write(request)
        state.connections++
        client.end("HTTP/1.1 400 Bad Request\r\n\r\n")
      })
      etcd.on("error", () => {}).on("close", () => client.destroy()).on("data", (answer) => {
        if (kind === "gateway" || state.answers === "passed") client.write(answer)
        else if (state.answers === "broken") client.destroy()
      })
    })
    yield* Effect.acquireRelease(
      Effect.callback<void>((resume) => void server.listen(0, "127.0.0.1", () => resume(Effect.void))),
      () => Effect.sync(() => void server.close())
    )
    const untilGrpc = (log: Log) =>
      Effect.repeat(
        Effect.suspend(() => {
          const before = state.gateway
          return Effect.map(log.head, () => state.gateway === before)
        }),
        { until: (isGrpc) => isGrpc }
      )
    return Object.assign(state, { untilGrpc, url: `http://127.0.0.1:${(server.address() as Net.AddressInfo).port}` })
  })

describe.skipIf(!isInstalled)(`etcd over gRPC${isInstalled ? "" : " (etcd is not installed: skipped)"}`, () => {
  let shared: EtcdServer
  const scope = Effect.runSync(Scope.make())
  beforeAll(async () => {
    shared = await Effect.runPromise(Scope.provide(etcdServer(), scope))
  })
  afterAll(() => Effect.runPromise(Scope.close(scope, Exit.void)))

  it.live("law: a transaction has the same result as through the gateway", () =>
    Effect.gen(function*() {
      const send = yield* grpcTo(shared.url)
      const leases = ["9223372036854775807", "-5"]
      for (const ID of leases) yield* shared.ask("/v3/lease/grant", { ID, TTL: "600" })
      const sizes = [0, 1, 127, 128, 16_383, 16_384, 1_000_000]
      const script: ReadonlyArray<Txn> = [
        { compare: [is("k/ä€😀", undefined)], success: [put("k/ä€😀", "ö")], failure: [put("k/wrong", "")] },
        { compare: [is("k/ä€😀", undefined)], success: [put("k/wrong", "")], failure: [get("k/ä€😀"), get("k/none")] },
        { compare: [is("k/ä€😀", "ö"), is("k/none", undefined)], success: [exists("k/ä€😀"), exists("k/none")] },
        { compare: [is("k/ä€😀", "o")], success: [put("k/wrong", "")] },
        { success: sizes.map((size, i) => put(`k/${i}`, Buffer.alloc(size, 250 - i))) },
        { success: leases.map((lease) => put(`k/lease${lease}`, "", lease)) },
        { success: [scan("k/", "k/2", 2), scan("k/", "k/", 300)] },
        { success: [remove("k/1", "k/3"), scan("k/", "k/", 3)] },
        { success: [removeAll("k/"), scan("k/", "k/", 1)] }
      ]
      /** Revisions count from that of the first write. */
      const run = (send: ReturnType<ReturnType<typeof sending>>) =>
        Effect.map(
          Effect.forEach(script, (txn) => Effect.map(send(txn), ({ message }) => resultOf(message as Answers["txn"]))),
          (results) =>
            results.map(({ found, revision, ...rest }) => ({
              ...rest,
              revision: revision - results[0]!.revision,
              found: found.map(({ pairs, ...rest }) => ({
                ...rest,
                pairs: pairs.map((pair) => ({
                  ...pair,
                  createRevision: pair.createRevision - results[0]!.revision,
                  value: Buffer.from(pair.value).toString("latin1")
                }))
              }))
            }))
        )
      const expected = yield* run(sending(shared.url)(yield* overUndici(undefined)))
      expect(expected[6]!.found.map(({ count, hasMore }) => [count, hasMore])).toEqual([[8, true], [10, false]])
      expect(yield* run(send)).toEqual(expected)
    }))

  it.live("refusals have the status and the text of the gateway, also over TLS", () =>
    Effect.gen(function*() {
      const { url } = yield* etcdServer(["--max-request-bytes=100000"], true)
      const secure = yield* grpcTo(url, { ca: loopback.cert })
      expect(yield* secure({ success: [put("a", "1")] })).toMatchObject({ message: { succeeded: true } })
      expect(yield* secure({ success: [put("a", Buffer.alloc(200_000))] }))
        .toEqual({ status: 400, text: "etcdserver: request is too large" })

      const { ask, url: guarded } = yield* etcdServer(["--bcrypt-cost", "4"])
      for (const name of ["root", "me"]) yield* ask("/v3/auth/user/add", { name, password: "right" })
      yield* ask("/v3/auth/user/grant", { user: "root", role: "root" })
      yield* ask("/v3/auth/enable", {})
      const tokenOf = (name: string) =>
        Effect.map(
          ask("/v3/auth/authenticate", { name, password: "right" }),
          (json) => (json as { token: string }).token
        )
      const send = yield* grpcTo(guarded)
      const write = { success: [put("a", "1")] }
      expect(yield* send(write, yield* tokenOf("root"))).toMatchObject({ status: 200 })
      expect(yield* send(write, yield* tokenOf("me"))).toEqual({ status: 403, text: "etcdserver: permission denied" })
      expect(yield* send(write, "stale.1")).toEqual({ status: 401, text: "etcdserver: invalid auth token" })
      expect(yield* send(write)).toEqual({ status: 400, text: "etcdserver: user name is empty" })
    }))

  for (const answers of ["broken", "dropped"] as const) {
    it.live(`an append whose answer is ${answers} is written once, and the log returns to gRPC`, () =>
      Effect.gen(function*() {
        const proxy = yield* proxyOf(shared.port)
        const log = yield* open({ endpoints: proxy.url, timeout: "12 seconds" }, answers)
        yield* proxy.untilGrpc(log)
        const before = proxy.gateway
        yield* log.append([bytes("1")])
        expect(proxy.gateway).toBe(before)
        proxy.answers = answers
        expect(yield* log.append([bytes("2")])).toEqual({ positions: [2], previous: 1 })
        expect(proxy.gateway).toBeGreaterThan(before)
        proxy.answers = "passed"
        yield* proxy.untilGrpc(log)
        expect(yield* readAll(log)).toEqual([[1, "1"], [2, "2"]])
      }))
  }

  it.live("no request uses the gateway of an endpoint that answers gRPC", () =>
    Effect.gen(function*() {
      const proxy = yield* proxyOf(shared.port)
      const options = { endpoints: proxy.url, timeout: "2 minutes" } as const
      const [log, other] = [yield* open(options, "all"), yield* open(options, "all")]
      yield* other.append([bytes("1")])
      const news = yield* Stream.toQueue(log.news, { capacity: 64 })
      yield* Queue.take(news)
      yield* other.append([bytes("2")])
      yield* Effect.repeat(Queue.take(news), { until: (position) => position === 2 })
      yield* Effect.scoped(log.campaign("a"))
      expect(proxy.gateway).toBe(0)
    }))

  it.live("an endpoint without gRPC is used through its gateway, and reported once", () =>
    Effect.gen(function*() {
      const proxy = yield* proxyOf(shared.port)
      proxy.isRefusing = true
      const lines: Array<string> = []
      const log = yield* Effect.provide(open({ endpoints: proxy.url }, "refused"), logged(lines))
      yield* log.append([bytes("1")])
      const before = proxy.connections
      yield* Effect.repeat(Effect.delay(log.head, 20), { until: () => proxy.connections >= before + 2 })
      expect(lines).toEqual([expect.stringContaining(`no gRPC at ${proxy.url} (`)])
      proxy.isRefusing = false
      yield* proxy.untilGrpc(log)
    }))

  it.live("no gRPC is tried if it is turned off, or if the endpoint has a user", () =>
    Effect.gen(function*() {
      const proxy = yield* proxyOf(shared.port)
      const log = yield* open({ endpoints: proxy.url, grpc: false }, "off")
      // this proxy passes the user on, and etcd takes it for a token
      yield* Effect.flip(open({ endpoints: proxy.url.replace("//", "//shop:secret@") }, "off"))
      yield* log.append([bytes("1")])
      expect(proxy.grpc).toBe(0)
    }))

  it.live("an append after the log was closed is interrupted, and writes nothing", () =>
    Effect.gen(function*() {
      const closed = yield* Effect.scoped(open({ endpoints: shared.url }, "closed"))
      expect(Exit.hasInterrupts(yield* Effect.exit(closed.append([bytes("1")])))).toBe(true)
      expect(yield* Effect.scoped(Effect.flatMap(open({ endpoints: shared.url }, "closed"), readAll))).toEqual([])
    }))
})
