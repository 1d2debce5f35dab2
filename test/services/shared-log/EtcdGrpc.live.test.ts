/** Transactions over gRPC mean the same as those through the gateway, and a log uses gRPC where it can. */
import { afterAll, beforeAll, describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as Scope from "effect/Scope"
import { Buffer } from "node:buffer"
import * as Net from "node:net"
import * as EtcdLog from "synod/services/EtcdLog"
import { type Log, SharedLog } from "synod/services/SharedLog"
import { parseResult, stringifyTxn } from "../../../src/services/internal/etcd/gateway.js"
import { overGrpc } from "../../../src/services/internal/etcd/grpc.js"
import { decodeResult } from "../../../src/services/internal/etcd/protobuf.js"
import type { Txn, TxnResult } from "../../../src/services/internal/etcd/requests.js"
import { exists, get, is, put, remove, removeAll, scan } from "../../../src/services/internal/etcd/requests.js"
import { type Answer, txnPath } from "../../../src/services/internal/etcd/transport.js"
import { loopback } from "../../network/certificates.js"
import { type EtcdServer, etcdServer, isInstalled } from "./etcdServer.js"
import { readAll } from "./laws.js"

const bytes = (text: string): Uint8Array => Buffer.from(text)

const open = (options: Parameters<typeof EtcdLog.layer>[0], name: string) =>
  Effect.flatMap(Layer.build(EtcdLog.layer(options)), (context) => Context.get(context, SharedLog).open(name))

/** Returns a function that sends a transaction over gRPC, and waits for the connection first. */
const grpcTo = (url: string, tls?: EtcdLog.Tls) =>
  Effect.map(
    overGrpc(tls, (_, __, onDone) => {
      onDone(Exit.fail("not connected"))
      return () => {}
    }),
    (start) => (body: Txn, token?: string) =>
      Effect.async<Answer, unknown>((resume) =>
        void start({ url: url + txnPath, method: "POST", token, body }, 30_000, resume)
      ).pipe(Effect.tapError(() => Effect.sleep(5)), Effect.retry({ while: (error) => error === "not connected" }))
  )

/** A proxy that counts the packets for the gateway. It can drop the answers of gRPC, or break their connection. */
const proxyOf = (target: number) =>
  Effect.gen(function*() {
    const state = { gateway: 0, grpc: 0, answers: "passed" as "broken" | "dropped" | "passed" }
    const server = Net.createServer((client) => {
      const etcd = Net.connect({ host: "127.0.0.1", port: target })
      let kind: "gateway" | "grpc" | undefined
      client.on("error", () => {}).on("close", () => etcd.destroy()).on("data", (request) => {
        state[kind ??= request.toString("latin1").startsWith("PRI ") ? "grpc" : "gateway"]++
        etcd.write(request)
      })
      etcd.on("error", () => {}).on("close", () => client.destroy()).on("data", (answer) => {
        if (kind === "gateway" || state.answers === "passed") client.write(answer)
        else if (state.answers === "broken") client.destroy()
      })
    })
    yield* Effect.acquireRelease(
      Effect.async<void>((resume) => void server.listen(0, "127.0.0.1", () => resume(Effect.void))),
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
    shared = await Effect.runPromise(Scope.extend(etcdServer(), scope))
  })
  afterAll(() => Effect.runPromise(Scope.close(scope, Exit.void)))

  it.scopedLive("law: a transaction has the same result as through the gateway", () =>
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
      const run = (one: (txn: Txn) => Effect.Effect<TxnResult, unknown>) =>
        Effect.map(Effect.forEach(script, one), (results) =>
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
          })))
      const expected = yield* run((txn) =>
        Effect.map(shared.ask(txnPath, JSON.parse(stringifyTxn(txn))), (json) => parseResult(JSON.stringify(json)))
      )
      expect(expected[6]!.found.map(({ count, hasMore }) => [count, hasMore])).toEqual([[8, true], [10, false]])
      expect(yield* run((txn) => Effect.map(send(txn), ({ result }) => result!))).toEqual(expected)
    }))

  it("fields of a later etcd are skipped, and a message that is cut is refused", () => {
    const unknown = [0x78, 0xff, 0x01, 0x7a, 2, 9, 9, 0x7d, 1, 2, 3, 4, 0x79, 1, 2, 3, 4, 5, 6, 7, 8]
    const fields = [...unknown, 0x0a, 4, 0x18, 7, 0x20, 2, 0x10, 1]
    const framed = (body: ReadonlyArray<number>) => Uint8Array.from([0, 0, 0, 0, body.length, ...body])
    expect(decodeResult(framed(fields))).toEqual({ revision: 7, term: 2, succeeded: true, found: [] })
    expect(() => decodeResult(framed(fields).subarray(0, -2))).toThrow("not one gRPC message")
    expect(() => decodeResult(framed(fields.slice(0, -3)))).toThrow("ends early")
  })

  it.scopedLive("refusals have the status and the text of the gateway, also over TLS", () =>
    Effect.gen(function*() {
      const { url } = yield* etcdServer(["--max-request-bytes=100000"], true)
      const secure = yield* grpcTo(url, { ca: loopback.cert })
      expect(yield* secure({ success: [put("a", "1")] })).toMatchObject({ result: { succeeded: true } })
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
    it.scopedLive(`an append whose answer is ${answers} is written once, and the log returns to gRPC`, () =>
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

  it.scopedLive("transactions use the gateway until the connection has answered", () =>
    Effect.gen(function*() {
      let gateway = 0
      const start = yield* overGrpc(undefined, () => {
        gateway++
        return () => {}
      })
      const request = { url: shared.url + txnPath, method: "POST", token: undefined, body: { success: [] } } as const
      for (let i = 0; i < 3; i++) start(request, 30_000, () => {}) // in one turn, so that no answer has arrived
      expect(gateway).toBe(3)
    }))

  it.scopedLive("an endpoint without gRPC is reported once", () =>
    Effect.gen(function*() {
      let attempts = 0
      const server = Net.createServer((socket) => {
        attempts++
        socket.destroy()
      })
      yield* Effect.acquireRelease(
        Effect.async<void>((resume) => void server.listen(0, "127.0.0.1", () => resume(Effect.void))),
        () => Effect.sync(() => void server.close())
      )
      const url = `http://127.0.0.1:${(server.address() as Net.AddressInfo).port}`
      const lines: Array<string> = []
      const logger = Logger.replace(Logger.defaultLogger, Logger.make(({ message }) => lines.push(String(message))))
      const start = yield* Effect.provide(overGrpc(undefined, () => () => {}), logger)
      const request = { url: url + txnPath, method: "POST", token: undefined, body: { success: [] } } as const
      const send = Effect.delay(Effect.sync(() => start(request, 30_000, () => {})), 10)
      yield* Effect.repeat(send, { until: () => attempts >= 3 })
      expect(lines).toEqual([expect.stringContaining(`no gRPC at ${url} (`)])
    }))

  it.scopedLive("no gRPC is tried if it is turned off, or if the endpoint has a user", () =>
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
      expect(Exit.isInterrupted(yield* Effect.exit(closed.append([bytes("1")])))).toBe(true)
      expect(yield* Effect.scoped(Effect.flatMap(open({ endpoints: shared.url }, "closed"), readAll))).toEqual([])
    }))
})
