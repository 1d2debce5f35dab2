/** Every client of a log in etcd makes progress, however long its way to etcd is. */
import { afterAll, beforeAll, describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Scope from "effect/Scope"
import { Buffer } from "node:buffer"
import * as Http from "node:http"
import * as Net from "node:net"
import { type Log, SharedLog } from "synod/services/consensus/SharedLog"
import * as EtcdLog from "synod/services/EtcdLog"
import { inSoak } from "../../../scale.js"
import { type EtcdServer, etcdServer, isInstalled } from "./etcdServer.js"
import { readAll } from "./laws.js"

const open = (url: string, name: string, grpc: boolean) =>
  Effect.flatMap(
    Layer.build(EtcdLog.layer({ endpoints: [url], grpc, timeout: "1 minute" })),
    (context) => Context.get(context, SharedLog).open(name)
  )

const append = (log: Log, text: string) =>
  Effect.map(log.append([Buffer.from(text)]), ({ positions }) => [positions[0]!, text] as const)

const base64 = (text: string) => Buffer.from(text).toString("base64")

const listen = (server: Net.Server) =>
  Effect.acquireRelease(
    Effect.callback<string>((resume) => {
      const url = () => `http://127.0.0.1:${(server.address() as Net.AddressInfo).port}`
      server.listen(0, "127.0.0.1", () => resume(Effect.sync(url)))
    }),
    () => Effect.sync(() => void server.close())
  )

/** A way to a port that takes this long in each direction. */
const distant = (port: number, millis: number) =>
  listen(Net.createServer({ noDelay: true }, (near) => {
    const far = Net.connect({ port, host: "127.0.0.1", noDelay: true })
    for (const [from, to] of [[near, far], [far, near]] as const) {
      from.on("error", () => {}).on("close", () => to.destroy())
      from.on("data", (data) => setTimeout(() => to.write(data), millis))
    }
  }))

describe.skipIf(!isInstalled)("turns in etcd", { concurrent: false }, () => {
  let etcd: EtcdServer
  const scope = Effect.runSync(Scope.make())
  beforeAll(async () => {
    etcd = await Effect.runPromise(Scope.provide(etcdServer(), scope))
  })
  afterAll(() => Effect.runPromise(Scope.close(scope, Exit.void)))

  /** Puts a client into the queue that never appends. */
  const enqueue = (log: string, millis: number) =>
    etcd.ask("/v3/kv/put", { key: base64(`synod/${log}/turns/crashed`), value: base64(String(millis)) })

  it.live.each([true, ...inSoak(false)])(
    "law: distant clients append while a near one does (gRPC: %s)",
    (grpc) =>
      Effect.gen(function*() {
        const name = `distances-${grpc}`
        const near = yield* open(etcd.url, name, grpc)
        const others = yield* Effect.forEach([10, 20, 40], (millis) => distant(etcd.port, millis))
        const logs = yield* Effect.forEach(others, (url) => open(url, name, grpc), { concurrency: "unbounded" })
        const confirmed: Array<readonly [number, string]> = []
        let [count, isOver] = [0, false]
        const write = (log: Log) =>
          Effect.suspend(() => Effect.map(append(log, `${count++}`), (one) => confirmed.push(one)))
        const most = 50_000
        const writing = yield* Effect.forkChild(Effect.repeat(write(near), { until: () => isOver || count >= most }))
        yield* Effect.forEach(logs, (log) => Effect.repeat(write(log), { times: 2 }), { concurrency: "unbounded" })
        isOver = true
        yield* Fiber.join(writing)
        expect(count).toBeLessThan(most)
        expect(count).toBeGreaterThan(3 * logs.length + 1)
        expect(yield* readAll(near, 0, 256)).toEqual(confirmed.toSorted(([a], [b]) => a - b))
      })
  )

  it.live("a client that crashed in the queue loses its turn", () =>
    Effect.gen(function*() {
      const log = yield* open(etcd.url, "crash", true)
      yield* enqueue("crash", 100)
      expect(yield* append(log, "a")).toEqual([1, "a"])
      const range = { key: base64("synod/crash/turns/"), range_end: base64("synod/crash/turns0") }
      expect(yield* etcd.ask("/v3/kv/range", range)).not.toHaveProperty("kvs")
    }))

  it.live("an append is not sent anew while a try that the queue did not stop may still arrive", () =>
    Effect.gen(function*() {
      let delayed: string | undefined
      const url = yield* listen(Http.createServer(async (request, response) => {
        const body = Buffer.concat(await request.toArray()).toString()
        if (delayed === undefined && body.includes("request_put")) {
          delayed = body
          await Effect.runPromise(enqueue("delay", 100))
          return response.destroy()
        }
        const answer = await fetch(etcd.url + request.url, { method: request.method, ...(body !== "" && { body }) })
        return response.writeHead(answer.status).end(await answer.text())
      }))
      const log = yield* open(url, "delay", false)
      expect((yield* Effect.flip(append(log, "a")))._tag).toBe("LogOutcomeUnknown")
      yield* etcd.ask("/v3/kv/deleterange", { key: base64("synod/delay/turns/crashed") })
      yield* etcd.ask("/v3/kv/txn", JSON.parse(delayed!))
      expect(yield* readAll(log)).toEqual([[1, "a"]])
    }))
})
