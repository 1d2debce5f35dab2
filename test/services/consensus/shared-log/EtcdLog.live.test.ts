import * as NodeHttpClient from "@effect/platform-node/NodeHttpClient"
import { afterAll, beforeAll, describe, expect, it } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Queue from "effect/Queue"
import * as Result from "effect/Result"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { Buffer } from "node:buffer"
import * as Http from "node:http"
import * as Net from "node:net"
import { SharedLog } from "synod/services/consensus/SharedLog"
import type { LogError } from "synod/services/consensus/SharedLogError"
import * as EtcdLog from "synod/services/EtcdLog"
import * as Clocks from "synod/time/Clocks"
import { loopback } from "../../../network/certificates.js"
import { freePort } from "../../../network/support.js"
import { inSoak, sized } from "../../../scale.js"
import { type EtcdServer, etcdServer, isInstalled } from "./etcdServer.js"
import { laws, readAll } from "./laws.js"
import { everyPhase } from "./phases.js"

type Options = Parameters<typeof EtcdLog.layer>[0]

const connect = (options: Options) =>
  Effect.map(Layer.build(EtcdLog.layer(options)), (context) => Context.get(context, SharedLog))
const open = (options: Options, name = "log") => Effect.flatMap(connect(options), (service) => service.open(name))
const refusalOf = (options: Options) => Effect.scoped(Effect.flip(open(options)))

const bytes = (text: string): Uint8Array => Buffer.from(text)
const dataOf = (entries: ReadonlyArray<readonly [number, string]>) => entries.map(([, data]) => data)

/** Listens until the Scope closes. Succeeds with the port. */
const listen = (server: Net.Server) =>
  Effect.acquireRelease(
    Effect.callback<number>((resume) => {
      server.listen(0, "127.0.0.1", () => resume(Effect.succeed((server.address() as Net.AddressInfo).port)))
    }),
    () => Effect.sync(() => void server.close())
  )

/** Lets requests pass. While `isLosing`, breaks the connection in the place of an answer. */
const losing = (target: number) =>
  Effect.gen(function*() {
    const state = { isLosing: false, lost: 0 }
    const server = Net.createServer((client) => {
      const etcd = Net.connect({ host: "127.0.0.1", port: target })
      client.on("error", () => {}).on("close", () => etcd.destroy()).pipe(etcd)
      etcd.on("error", () => {}).on("close", () => client.destroy()).on("data", (answer) => {
        if (!state.isLosing) return client.write(answer)
        state.lost++
        return client.destroy()
      })
    })
    return Object.assign(state, { url: `http://127.0.0.1:${yield* listen(server)}` })
  })

const forward = async (target: string, request: Http.IncomingMessage) => {
  let body = ""
  for await (const piece of request) body += String(piece)
  const { method = "", url } = request
  const answer = await fetch(`${target}${url}`, { method, ...(method === "POST" && { body }) })
  return { body, status: answer.status, text: await answer.text() }
}

/**
 * Lets requests pass. While `isFull`, answers each write that was executed as etcd does when it has used the last space
 * for it, after `meanwhile`. With `isLast`, nobody listens after that.
 */
const filling = (target: string) =>
  Effect.gen(function*() {
    const state = { isFull: false, isLast: false, meanwhile: Effect.void as Effect.Effect<void, LogError> }
    const server = Http.createServer((request, response) => {
      const answer = async () => {
        const { body, status, text } = await forward(target, request)
        if (!state.isFull || !body.includes("request_put")) return response.writeHead(status).end(text)
        await Effect.runPromise(state.meanwhile)
        if (state.isLast) server.close()
        return response.writeHead(429, { connection: state.isLast ? "close" : "keep-alive" })
          .end("{\"error\":\"etcdserver: mvcc: database space exceeded\"}")
      }
      answer().catch(() => response.destroy())
    })
    return Object.assign(state, { url: `http://127.0.0.1:${yield* listen(server)}` })
  })

/** An address of etcd that seems to be that of a member. Member 2 leads. */
const member = (target: string, id: string) =>
  Effect.gen(function*() {
    const state = { requests: 0 }
    const server = Http.createServer((request, response) => {
      if (request.url === "/v3/maintenance/status") {
        return response.end(JSON.stringify({ header: { member_id: id }, leader: "2" }))
      }
      state.requests++
      return void forward(target, request).then(({ status, text }) => response.writeHead(status).end(text))
    })
    return Object.assign(state, { url: `http://127.0.0.1:${yield* listen(server)}` })
  })

describe.skipIf(!isInstalled)(`EtcdLog${isInstalled ? "" : " (etcd is not installed: skipped)"}`, () => {
  let shared: EtcdServer
  const scope = Effect.runSync(Scope.make())
  beforeAll(async () => {
    shared = await Effect.runPromise(Scope.provide(etcdServer(), scope))
  })
  afterAll(() => Effect.runPromise(Scope.close(scope, Exit.void)))

  for (const grpc of [true, ...inSoak(false)]) {
    laws(
      grpc ? "etcd" : "etcd's gateway",
      (law, test) =>
        it.live(law, () =>
          Effect.suspend(() =>
            test({
              connect: connect({ endpoints: shared.url, grpc }),
              name: (test) => `${test} ${grpc}`
            })
          ))
    )
  }

  it.live("works with the HttpClient of the application", () =>
    Effect.gen(function*() {
      const engine = Layer.provide(EtcdLog.layerWithoutClient({ endpoints: shared.url }), NodeHttpClient.layerUndici)
      const log = yield* Context.get(yield* Layer.build(engine), SharedLog).open("own client")
      const other = yield* open({ endpoints: shared.url }, "own client")
      const heard = yield* Effect.forkChild(Stream.runHead(Stream.filter(log.news, (position) => position === 2)))
      yield* log.append([bytes("1")])
      yield* other.append([bytes("2")])
      expect(yield* Fiber.join(heard)).toEqual(Option.some(2))
      expect(yield* readAll(log)).toHaveLength(2)
    }))

  it.live("a proxy receives the path, the user and the password of the endpoint", () =>
    Effect.gen(function*() {
      const seen: Array<unknown> = []
      const proxy = Http.createServer(({ headers, url }, response) => {
        seen.push([url, headers.authorization])
        response.end("{\"etcdserver\":\"3.5.0\"}")
      })
      yield* connect({ endpoints: `http://shop:p%40ss@127.0.0.1:${yield* listen(proxy)}/etcd/` })
      expect(seen).toEqual([["/etcd/version", `Basic ${btoa("shop:p@ss")}`]])
    }))

  it.live("a busy writer leaves out news, and reports its last batch afterwards", () =>
    Effect.gen(function*() {
      const real = Clock.Clock.defaultValue()
      // so every append comes shortly after the first one
      const stopped = Clocks.make(() => real.currentTimeMillisUnsafe(), () => 0n, (time) => real.sleep(time))
      const log = yield* Effect.provideService(open({ endpoints: shared.url }, "busy"), Clock.Clock, stopped)
      const other = yield* open({ endpoints: shared.url }, "busy")
      yield* log.append([bytes("1")])
      const news = yield* Stream.toQueue(other.news, { capacity: 64 })
      // the keys before and after its own are two watches, and each begins with the head
      expect([yield* Queue.take(news), yield* Queue.take(news)]).toEqual([1, 1])
      const revisionOf = (name: string) =>
        Effect.promise(async () => {
          const body = JSON.stringify({ key: btoa(`synod/busy/${name}`), range_end: btoa(`synod/busy/${name}~`) })
          const answer = await fetch(`${shared.url}/v3/kv/range`, { method: "POST", body })
          const { kvs } = await answer.json() as { readonly kvs: ReadonlyArray<{ readonly mod_revision: string }> }
          return Number(kvs[0]!.mod_revision)
        })
      yield* log.append([bytes("2")])
      expect(yield* Queue.take(news)).toBe(2)
      expect(yield* revisionOf("news")).toBeGreaterThan(yield* revisionOf("head"))
    }))

  it.live("requests go to the member that leads", () =>
    Effect.gen(function*() {
      const [follower, leader] = [yield* member(shared.url, "1"), yield* member(shared.url, "2")]
      const log = yield* open({ endpoints: [follower.url, leader.url] }, "led")
      yield* Effect.repeat(log.append([bytes("1")]), { until: () => leader.requests > 0 })
      const before = follower.requests
      yield* log.append([bytes("2")])
      expect(follower.requests).toBe(before)
    }))

  it.live("an append whose answer is lost is repeated at another member, and written once", () =>
    Effect.gen(function*() {
      const proxy = yield* losing(shared.port)
      const log = yield* open({ endpoints: [proxy.url, shared.url] }, "lost answers")
      yield* log.append([bytes("1")])
      proxy.isLosing = true
      const { positions, previous } = yield* log.append([bytes("2"), bytes("3")])
      expect(proxy.lost).toBeGreaterThan(0)
      expect([previous, positions]).toEqual([1, [2, 3]])
      expect(dataOf(yield* readAll(log))).toEqual(["1", "2", "3"])
    }))

  it.live("an append without an answer fails with LogOutcomeUnknown, and an unreachable server gives LogUnavailable", () =>
    Effect.gen(function*() {
      const proxy = yield* losing(shared.port)
      const log = yield* open({ endpoints: proxy.url, timeout: "1 second" }, "no answers")
      proxy.isLosing = true
      expect(yield* Effect.flip(log.append([bytes("perhaps")]))).toMatchObject({ _tag: "LogOutcomeUnknown" })
      proxy.isLosing = false
      yield* log.append([bytes("surely")])
      expect(dataOf(yield* readAll(log))).toEqual(["perhaps", "surely"])
      const away = `http://127.0.0.1:${yield* freePort}`
      expect(yield* refusalOf({ endpoints: away })).toMatchObject({ _tag: "LogUnavailable" })
    }))

  it.live("an append has an unknown outcome if only its repetition is answered, which finds another head", () =>
    Effect.gen(function*() {
      const proxy = yield* losing(shared.port)
      const log = yield* open({ endpoints: proxy.url, grpc: false }, "one answer") // one packet an answer
      yield* log.append([bytes("1")])
      let answers = 0
      Object.defineProperty(proxy, "isLosing", { get: () => ++answers !== 2 })
      expect(yield* Effect.flip(log.append([bytes("2")]))).toMatchObject({ _tag: "LogOutcomeUnknown" })
      expect(dataOf(yield* readAll(yield* open({ endpoints: shared.url }, "one answer")))).toEqual(["1", "2"])
    }))

  it.live("an append that used the last space of etcd is written once", () =>
    Effect.gen(function*() {
      const proxy = yield* filling(shared.url)
      const log = yield* open({ endpoints: [proxy.url, shared.url] }, "repeated when full")
      proxy.isFull = true
      yield* log.append([bytes("1")])
      expect(dataOf(yield* readAll(log))).toEqual(["1"])
      proxy.isFull = false
      const alone = yield* open({ endpoints: proxy.url, timeout: "1 second" }, "sent once when full")
      proxy.isFull = true
      yield* alone.append([bytes("1")])
      const compacted = yield* open({ endpoints: proxy.url, timeout: "1 second" }, "compacted when full")
      const other = yield* open({ endpoints: shared.url }, "compacted when full")
      proxy.meanwhile = Effect.flatMap(
        other.head,
        (position) => Effect.andThen(other.snapshot.save({ position, pieces: Stream.empty }), other.compact(position))
      )
      expect(yield* Effect.flip(compacted.append([bytes("1")]))).toMatchObject({ _tag: "LogOutcomeUnknown" })
      proxy.meanwhile = Effect.void
      proxy.isLast = true
      expect(yield* Effect.flip(alone.append([bytes("2")]))).toMatchObject({ _tag: "LogOutcomeUnknown" })
    }))

  for (const grpc of [...inSoak(true), false]) {
    const prefix = grpc ? "gRPC" : "the gateway"
    it.live(`a connection to ${prefix} that breaks in any phase loses nothing, and writes nothing twice`, () =>
      Effect.suspend(() =>
        everyPhase(
          shared.port,
          (port) => EtcdLog.layer({ endpoints: `http://127.0.0.1:${port}`, lease: "1 second", grpc, prefix })
        )
      ))
  }

  it.live("confirmed entries survive SIGKILL, in order and without duplicates, and clients reconnect by themselves", () =>
    Effect.gen(function*() {
      const { kill, start, url } = yield* etcdServer()
      const log = yield* open({ endpoints: url })
      const confirmed: Array<string> = []
      const possible = new Set<string>()
      let isDone = false
      const writer = (name: string) =>
        Effect.gen(function*() {
          for (let i = 0;; i++) {
            if (isDone) return
            const data = `${name}${i}`
            const answer = yield* Effect.result(log.append([bytes(data)]))
            if (Result.isSuccess(answer)) confirmed.push(data)
            else if (Result.merge(answer)._tag === "LogOutcomeUnknown") possible.add(data)
            else yield* Effect.sleep(20)
          }
        })
      const progress = Effect.suspend(() => {
        const before = confirmed.length
        return Effect.repeat(Effect.sleep(5), { until: () => confirmed.length > before + 20 })
      })
      const killer = Effect.gen(function*() {
        for (let round = 0; round < sized(1, 2); round++) {
          yield* progress
          yield* kill
          yield* start
        }
        yield* progress
        isDone = true
      })
      yield* Effect.all([killer, writer("a"), writer("b"), writer("c")], { concurrency: "unbounded" })
      const found = dataOf(yield* readAll(log, 0, 100))
      expect(new Set(found).size).toBe(found.length)
      expect(found.filter((data) => !possible.has(data))).toEqual(expect.arrayContaining(confirmed))
      expect(found.filter((data) => !possible.has(data))).toHaveLength(confirmed.length)
      for (const name of ["a", "b", "c"]) {
        const own = found.filter((data) => data.startsWith(name)).map((data) => Number(data.slice(1)))
        expect(own).toEqual([...own].sort((x, y) => x - y))
      }
    }))

  it.live("a reader detects that etcd has lost confirmed entries", () =>
    Effect.gen(function*() {
      const { kill, start, url, wipe } = yield* etcdServer()
      const [writer, reader] = [yield* open({ endpoints: url }), yield* open({ endpoints: url })]
      yield* writer.append([bytes("1"), bytes("2")])
      yield* reader.read(0, 10)
      yield* kill
      yield* wipe
      yield* start
      const failures = yield* Effect.all([
        Effect.flip(reader.head),
        Effect.flip(reader.read(2, 10)),
        Effect.flip(writer.append([bytes("3")]))
      ])
      for (const failure of failures) expect(failure).toMatchObject({ _tag: "LogWentBack", seen: 2, head: 0 })
    }))

  it.live("the rights of users apply, and tokens are renewed", () =>
    Effect.gen(function*() {
      const { ask, url } = yield* etcdServer(["--bcrypt-cost", "4"])
      const key = Buffer.from("own/").toString("base64")
      const end = Buffer.from("own0").toString("base64")
      for (const user of ["root", "me"]) {
        yield* ask("/v3/auth/user/add", { name: user, password: "right" })
        yield* ask("/v3/auth/role/add", { name: user })
        yield* ask("/v3/auth/user/grant", { user, role: user })
      }
      yield* ask("/v3/auth/role/grant", { name: "me", perm: { permType: "READWRITE", key, range_end: end } })
      yield* ask("/v3/auth/enable", {})
      const login = { user: "me", password: "right" }
      const refused = (reason: string) => ({ _tag: "LogRefused", reason })
      expect(yield* refusalOf({ endpoints: url })).toMatchObject(refused("Authentication"))
      expect(yield* refusalOf({ endpoints: url, login: { ...login, password: "wrong" } }))
        .toMatchObject(refused("Authentication"))
      expect(yield* refusalOf({ endpoints: url, login })).toMatchObject(refused("Permission"))
      const log = yield* open({ endpoints: url, login, prefix: "own" })
      yield* log.append([bytes("1")])
      const root = yield* ask("/v3/auth/authenticate", { name: "root", password: "right" })
      const { token } = root as { readonly token: string }
      yield* ask("/v3/auth/user/changepw", { name: "me", password: "right" }, token) // invalidates the user's tokens
      yield* Effect.all(["2", "3"].map((data) => log.append([bytes(data)])), { concurrency: 2 })
      yield* Effect.scoped(log.campaign("me"))
      expect(yield* readAll(log)).toHaveLength(3)
    }))

  it.live("the server's certificate must be trusted", () =>
    Effect.gen(function*() {
      const { url } = yield* etcdServer([], true)
      expect(yield* refusalOf({ endpoints: url })).toMatchObject({ _tag: "LogRefused", reason: "Configuration" })
      const log = yield* open({ endpoints: url, tls: { ca: loopback.cert } })
      yield* log.append([bytes("1")])
    }))

  it.live("a server that is too old, or is not etcd, is refused", () =>
    Effect.gen(function*() {
      const answer = (status: number, body: string) =>
        Effect.map(
          listen(Http.createServer((_, response) => response.writeHead(status).end(body))),
          (port) => ({ endpoints: `http://127.0.0.1:${port}` })
        )
      const refused = (reason: string) => ({ _tag: "LogRefused", reason })
      const old = "{\"etcdserver\":\"3.3.27\",\"etcdcluster\":\"3.3.0\"}"
      expect(yield* refusalOf(yield* answer(200, old))).toMatchObject(refused("Version"))
      expect(yield* refusalOf(yield* answer(200, "<html>"))).toMatchObject(refused("Configuration"))
      expect(yield* refusalOf(yield* answer(404, "not here"))).toMatchObject(refused("Version"))
    }))
})
