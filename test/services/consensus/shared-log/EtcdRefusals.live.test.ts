/** One member's refusal is not the cluster's, and a log in etcd continues when the cause of a refusal is gone. */
import { afterAll, beforeAll, describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Schedule from "effect/Schedule"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { build } from "esbuild"
import { Buffer } from "node:buffer"
import { execFile } from "node:child_process"
import { generateKeyPairSync } from "node:crypto"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import * as Http from "node:http"
import type * as Net from "node:net"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { promisify } from "node:util"
import * as Choice from "synod/core/Choice"
import { SharedLog } from "synod/services/consensus/SharedLog"
import * as EtcdLog from "synod/services/EtcdLog"
import { authority, loopback, member, stranger } from "../../../network/certificates.js"
import { freePort } from "../../../network/support.js"
import { type EtcdServer, etcdServer, isInstalled } from "./etcdServer.js"
import { readAll } from "./laws.js"

type Options = Parameters<typeof EtcdLog.layer>[0]

const open = (options: Options, name = "log") =>
  Effect.flatMap(
    Layer.build(EtcdLog.layer({ timeout: "30 seconds", ...options })),
    (context) => Context.get(context, SharedLog).open(name)
  )
const refusalOf = (options: Options) => Effect.scoped(Effect.flip(open(options)))
const bytes = (text: string): Uint8Array => Buffer.from(text)

/** Writes files for the options of a server. Returns the path of each. */
const filesOf = (files: { readonly [name: string]: string }) =>
  Effect.map(
    Effect.acquireRelease(
      Effect.sync(() => mkdtempSync(join(tmpdir(), "synod-etcd-"))),
      (folder) => Effect.sync(() => rmSync(folder, { recursive: true }))
    ),
    (folder) => {
      for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text)
      return (name: string) => join(folder, name)
    }
  )

/** The user `me` may use the keys in `own/`, and the user `node`, whose name `member` has, those in `node/`. */
const addUsers = (ask: EtcdServer["ask"]) =>
  Effect.gen(function*() {
    for (const [user, prefix] of [["root", "root"], ["me", "own"], ["node", "node"]]) {
      yield* ask("/v3/auth/user/add", { name: user, password: "right" })
      yield* ask("/v3/auth/role/add", { name: user })
      yield* ask("/v3/auth/user/grant", { user, role: user })
      const perm = { permType: "READWRITE", key: btoa(`${prefix}/`), range_end: btoa(`${prefix}0`) }
      yield* ask("/v3/auth/role/grant", { name: user, perm })
    }
    yield* ask("/v3/auth/enable", {})
  })

const asRoot = ({ ask }: EtcdServer) => (path: string, body: unknown) =>
  Effect.flatMap(
    ask("/v3/auth/authenticate", { name: "root", password: "right" }),
    (answer) => ask(path, body, (answer as { readonly token: string }).token)
  )

/** What an endpoint may answer for a reason of its own. */
const refusals = {
  "a learner of etcd 3.6": [400, { code: 9, message: "etcdserver: rpc not supported for learner" }],
  "a learner of etcd 3.4": [503, { code: 14, error: "etcdserver: rpc not supported for learner" }],
  "a member without a gateway": [404, "404 page not found"],
  "a proxy that wants a password": [401, "Unauthorized"],
  "a proxy that forbids": [403, "Forbidden"],
  "a page of a proxy": [200, "<html>"]
} as const

const refusing = ([status, body]: readonly [number, unknown]) =>
  Effect.map(
    Effect.acquireRelease(
      Effect.callback<Http.Server>((resume) => {
        const server = Http.createServer(({ url }, response) =>
          url === "/version" && typeof body === "object"
            ? response.end(JSON.stringify({ etcdserver: "3.6.6" }))
            : response.writeHead(status).end(typeof body === "string" ? body : JSON.stringify(body))
        ).listen(0, "127.0.0.1", () => resume(Effect.succeed(server)))
      }),
      (server) => Effect.sync(() => void server.close())
    ),
    (server) => `http://127.0.0.1:${(server.address() as Net.AddressInfo).port}`
  )

describe.skipIf(!isInstalled)(`refusals of etcd${isInstalled ? "" : " (etcd is not installed: skipped)"}`, () => {
  let shared: EtcdServer
  const scope = Effect.runSync(Scope.make())
  beforeAll(async () => {
    shared = await Effect.runPromise(Scope.provide(etcdServer(), scope))
  })
  afterAll(() => Effect.runPromise(Scope.close(scope, Exit.void)))

  it.live("law: one member that serves is enough, whatever the others answer", () =>
    Effect.gen(function*() {
      const others = yield* Effect.forEach(Object.values(refusals), refusing)
      for (const [seed, first] of others.entries()) {
        const choice = Choice.random(seed)
        const endpoints = [first, ...others.filter((other) => other !== first && choice.below(3, "listed") === 0)]
        endpoints.splice(1 + choice.below(endpoints.length, "place"), 0, shared.url)
        const engine = EtcdLog.layer({ endpoints, grpc: seed % 2 === 0, timeout: "30 seconds" })
        const service = Context.get(yield* Layer.build(engine), SharedLog)
        // as many at once as there are endpoints
        const logs = yield* Effect.forEach(endpoints, () => service.open(`seed ${seed}`), { concurrency: "unbounded" })
        yield* Effect.scoped(Effect.andThen(logs[0]!.campaign("a"), logs[0]!.append([bytes("1")])))
        expect(yield* readAll(logs[1]!)).toEqual([[1, "1"]])
      }
    }))

  it.live("a cluster is unavailable, and does not refuse, while its other members are away", () =>
    Effect.gen(function*() {
      const away = `http://127.0.0.1:${yield* freePort}`
      const [learner, forbidding] = yield* Effect.forEach(
        [refusals["a learner of etcd 3.6"], refusals["a proxy that forbids"]],
        refusing
      )
      expect(yield* refusalOf({ endpoints: learner! })).toMatchObject({ _tag: "LogUnavailable" })
      const mixed = yield* refusalOf({ endpoints: [forbidding!, away] })
      expect(mixed).toMatchObject({ _tag: "LogUnavailable", detail: expect.stringMatching(/Forbidden.*ECONNREFUSED/) })
      expect(yield* refusalOf({ endpoints: forbidding! })).toMatchObject({ _tag: "LogRefused", reason: "Permission" })
    }))

  it.live("a log continues after an alarm for space was cleared", () =>
    Effect.gen(function*() {
      const { ask, url } = yield* etcdServer()
      const logs = [yield* open({ endpoints: url }), yield* open({ endpoints: url, grpc: false })]
      const { header } = (yield* ask("/v3/maintenance/status", {})) as { header: { member_id: string } }
      const alarm = (action: string) =>
        ask("/v3/maintenance/alarm", { action, memberID: header.member_id, alarm: "NOSPACE" })
      yield* alarm("ACTIVATE")
      const leading = yield* Effect.forkChild(Effect.scoped(logs[0]!.campaign("a")))
      for (const log of logs) {
        expect(yield* Effect.flip(log.append([bytes("lost")]))).toMatchObject({ _tag: "LogUnavailable" })
      }
      yield* alarm("DEACTIVATE")
      for (const log of logs) yield* log.append([bytes("kept")])
      yield* Fiber.join(leading)
      expect(yield* readAll(logs[0]!)).toEqual([[1, "kept"], [2, "kept"]])
    }))

  it.live("a log continues after its password and its role were restored, also with a JWT", () =>
    Effect.gen(function*() {
      const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2_048 })
      const path = yield* filesOf({ key: String(privateKey.export({ type: "pkcs1", format: "pem" })) })
      const server = yield* etcdServer([
        "--bcrypt-cost=4",
        `--auth-token=jwt,priv-key=${path("key")},sign-method=RS256`
      ])
      const options = { endpoints: server.url, login: { user: "me", password: "right" }, prefix: "own" }
      const logs = [yield* open(options), yield* open({ ...options, grpc: false })]
      const all = (text: string) => Effect.forEach(logs, (log) => log.append([bytes(text)]))
      const refused = (reason: string) =>
        Effect.forEach(
          logs,
          (log) =>
            Effect.map(Effect.flip(log.append([bytes("lost")])), (error) => expect(error).toMatchObject({ reason }))
        )
      yield* all("without users")
      yield* addUsers(server.ask)
      yield* all("with users")
      const ask = asRoot(server)
      yield* ask("/v3/auth/user/changepw", { name: "me", password: "other" })
      yield* refused("Authentication")
      yield* ask("/v3/auth/user/changepw", { name: "me", password: "right" })
      yield* ask("/v3/auth/user/revoke", { name: "me", role: "me" })
      yield* refused("Permission")
      const heard = yield* Effect.forEach(
        logs,
        (log) => Effect.forkChild(Stream.runHead(Stream.filter(log.news, (position) => position > 4)))
      )
      yield* ask("/v3/auth/user/grant", { user: "me", role: "me" })
      yield* all("again")
      yield* Fiber.joinAll(heard)
      for (const log of logs) yield* Effect.scoped(log.campaign("me"))
      expect(yield* readAll(logs[0]!)).toHaveLength(6)
    }))

  it.live("a cluster with users and client certificates works, also after its restart", () =>
    Effect.gen(function*() {
      const path = yield* filesOf({ ...loopback, authority })
      const [plain, secure] = [`http://127.0.0.1:${yield* freePort}`, `https://127.0.0.1:${yield* freePort}`]
      const server = yield* etcdServer([
        "--bcrypt-cost=4",
        `--listen-client-urls=${plain},${secure}`,
        `--cert-file=${path("cert")}`,
        `--key-file=${path("key")}`,
        `--trusted-ca-file=${path("authority")}`,
        "--client-cert-auth"
      ])
      const ask = (route: string, body: unknown) =>
        Effect.promise(() =>
          fetch(plain + route, { method: "POST", body: JSON.stringify(body) }).then((answer) => answer.json())
        )
      yield* addUsers(ask)
      const options = { endpoints: secure, tls: { ca: loopback.cert, ...member }, lease: "2 seconds" } as const
      const login = { user: "me", password: "right" }
      const refused = (reason: string, detail = "") => ({ reason, detail: expect.stringContaining(detail) })
      expect(yield* refusalOf({ ...options, prefix: "own" })).toMatchObject(refused("Permission"))
      expect(yield* refusalOf({ ...options, prefix: "node", login })).toMatchObject(refused("Permission"))
      expect(yield* refusalOf({ ...options, grpc: false })).toMatchObject(refused("Configuration", "@grpc/grpc-js"))
      expect(yield* refusalOf({ ...options, tls: member })).toMatchObject(refused("Configuration", "not trusted"))
      expect(yield* refusalOf({ ...options, tls: { ca: loopback.cert, ...stranger }, timeout: "3 seconds" }))
        .toMatchObject({ engine: "etcd" })
      const logs = [yield* open({ ...options, prefix: "node" }), yield* open({ ...options, prefix: "own", login })]
      for (const log of logs) yield* log.append([bytes("1")])
      yield* server.kill
      expect(yield* Effect.flip(logs[0]!.append([bytes("lost")]))).toMatchObject({ engine: "etcd" })
      yield* server.start
      for (const log of logs) {
        yield* Effect.retry(log.head, { while: ({ _tag }) => _tag === "LogUnavailable", schedule: Schedule.spaced(50) })
        yield* log.append([bytes("2")])
        expect(yield* Stream.runHead(log.news)).toEqual(Option.some(2))
      }
      // the lease is renewed
      const leaders = yield* Effect.forEach(logs, (log) => log.campaign("a"))
      const lost = Effect.raceAll(leaders.map(({ lost }) => lost))
      expect(yield* Effect.timeoutOption(lost, "2200 millis")).toEqual(Option.none())
    }))

  it.live("a snapshot that lacks a piece is reported by name", () =>
    Effect.gen(function*() {
      const log = yield* open({ endpoints: shared.url }, "damaged")
      yield* log.snapshot.save({ position: 7, pieces: Stream.make(bytes("1")) })
      yield* shared.ask("/v3/kv/deleterange", {
        key: btoa("synod/damaged/pieces/"),
        range_end: btoa("synod/damaged/pieces0")
      })
      const { pieces } = Option.getOrThrow(yield* log.snapshot.load)
      expect(yield* Effect.flip(Stream.runDrain(pieces)))
        .toMatchObject({ reason: "Damaged", detail: expect.stringContaining(`position 7 of the log "damaged"`) })
    }))

  it.live("a program without the packages for gRPC is bundled, and uses the gateway", () =>
    Effect.gen(function*() {
      const outfile = (yield* filesOf({}))("program.cjs")
      const contents = `
        import * as Effect from "effect/Effect"
        import { layer } from "./src/services/consensus/EtcdLog.js"
        import { SharedLog } from "./src/services/consensus/SharedLog.js"
        Effect.flatMap(SharedLog, ({ open }) => open("bundled")).pipe(
          Effect.flatMap((log) => log.append([new Uint8Array([49])])),
          Effect.scoped,
          Effect.provide(layer({ endpoints: "${shared.url}", timeout: "30 seconds" })),
          Effect.runPromise
        )`
      const alias = { "@grpc/grpc-js": "not-installed", "@grpc/proto-loader": "not-installed" }
      const stdin = { contents, resolveDir: process.cwd() }
      yield* Effect.promise(() => build({ stdin, alias, outfile, bundle: true, platform: "node", logLevel: "silent" }))
      const { stdout } = yield* Effect.promise(() => promisify(execFile)(process.execPath, [outfile]))
      expect(stdout).toContain("requests use etcd's gateway")
      expect(yield* readAll(yield* open({ endpoints: shared.url }, "bundled"))).toEqual([[1, "1"]])
    }))
})
