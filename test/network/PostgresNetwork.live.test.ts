/**
 * The properties of a network through PostgreSQL that other networks do not have. Network.live.test.ts has the laws of
 * all networks.
 */
import * as PgClient from "@effect/sql-pg/PgClient"
import { afterAll, beforeAll, describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Redacted from "effect/Redacted"
import { Buffer } from "node:buffer"
import { readFileSync, writeFileSync } from "node:fs"
import { binaries, type Server, start } from "../../benchmarks/suites/commit/postgres.js"
import * as Codec from "../../src/network/Codec.js"
import type { BrokerOptions } from "../../src/network/Network.js"
import * as PostgresNetwork from "../../src/network/PostgresNetwork.js"
import * as Raft from "../../src/services/consensus/Raft.js"
import { DistributedLock } from "../../src/services/lock/DistributedLock.js"
import * as Storage from "../../src/storage/Storage.js"
import { endingLogins, postgresClient, runScript } from "./postgresClient.js"
import { a, b, c, serviceOf, text, until } from "./support.js"

const isInstalled = binaries() !== undefined

describe.skipIf(!isInstalled)(`PostgresNetwork${isInstalled ? "" : " (PostgreSQL is not installed: skipped)"}`, () => {
  let server: Server
  beforeAll(async () => {
    server = await start()
  })
  afterAll(() => server?.stop())

  const network = (node: string, options: Partial<BrokerOptions> = {}) =>
    PostgresNetwork.layer({
      cluster: "it's \"$1\" %",
      secret: "secret-0123456789abcdef",
      node,
      peers: ["a", "b", "c"],
      ...options
    })
      .pipe(
        Layer.provide(Layer.orDie(postgresClient(server)))
      )

  it.live("a large message is split, and the network recovers after the server was killed and restarted", () =>
    Effect.gen(function*() {
      const one = yield* serviceOf(network(a))
      const two = yield* serviceOf(network(b))
      const got: Array<Uint8Array> = []
      yield* two.join({ node: b, codec: Codec.bytes, receive: (_, bytes) => got.push(bytes) })
      const endpoint = yield* one.join({ node: a, codec: Codec.bytes, receive: () => {} })
      const message = Uint8Array.from({ length: 300_000 }, (_, i) => i % 251)
      yield* until(() => endpoint.reachable(b))
      endpoint.send(b, message)
      yield* until(() => got.length === 1)
      server.kill()
      yield* until(() => !endpoint.reachable(b))
      server.restart()
      yield* until(() => endpoint.reachable(b))
      endpoint.send(b, message)
      yield* until(() => got.length === 2)
      expect(got.every((bytes) => Buffer.from(message).equals(bytes))).toBe(true)
    }))

  // the first connection is that of the pool
  it.live("a node listens again if the server ends its connection together with the login", () =>
    Effect.gen(function*() {
      const uncaught: Array<Error> = []
      const note = (error: Error) => void uncaught.push(error)
      process.on("uncaughtException", note)
      yield* Effect.addFinalizer(() => Effect.sync(() => process.off("uncaughtException", note)))
      const { ended, port } = yield* endingLogins(server.port, [2, 3])
      const layer = PostgresNetwork.layer({ cluster: "ended", secret: "secret-0123456789abcdef", node: a, peers: [a] })
      yield* serviceOf(Layer.provide(layer, Layer.orDie(postgresClient({ ...server, port }))))
      expect(ended()).toBeGreaterThan(0)
      expect(uncaught).toEqual([])
    }))

  it.live("nodes of another cluster are unreachable, and an empty secret is refused", () =>
    Effect.gen(function*() {
      yield* serviceOf(network(b, { cluster: "another" }))
      yield* serviceOf(network(c))
      const endpoint = yield* Effect.flatMap(
        serviceOf(network(a)),
        (service) => service.join({ node: a, codec: text, receive: () => {} })
      )
      yield* until(() => endpoint.reachable(c))
      expect(endpoint.reachable(b)).toBe(false)
      const refused = yield* Effect.flip(serviceOf(network(a, { secret: " " })))
      expect(refused).toMatchObject({ _tag: "BrokerError", reason: "options" })
    }))

  it.live("a start fails with the reason of the server", () =>
    Effect.gen(function*() {
      const { host, port } = server
      const setUp = "CREATE ROLE mute LOGIN; REVOKE EXECUTE ON FUNCTION pg_notify FROM PUBLIC"
      yield* Effect.provide(Effect.flatMap(PgClient.PgClient, (sql) => runScript(sql, setUp)), postgresClient(server))
      const mute = Layer.orDie(PgClient.layer({ host, port, username: "mute", database: "postgres" }))
      const options = { cluster: "one", secret: "secret-0123456789abcdef", node: a, peers: ["b"] }
      expect(yield* Effect.flip(serviceOf(Layer.provide(PostgresNetwork.layer(options), mute)))).toMatchObject({
        reason: "forbidden",
        detail: "permission denied for function pg_notify"
      })
    }))

  it.live("a node listens with the user and the password of its client", () =>
    Effect.gen(function*() {
      const sql = Context.get(yield* Layer.build(postgresClient(server)), PgClient.PgClient)
      yield* sql.unsafe("CREATE ROLE guarded LOGIN SUPERUSER PASSWORD 'p@ss'")
      const [{ hba_file: rules }] = (yield* sql.unsafe("SHOW hba_file")) as [{ readonly hba_file: string }]
      writeFileSync(rules, `host all guarded 127.0.0.1/32 scram-sha-256\n${readFileSync(rules, "utf8")}`)
      yield* sql.unsafe("SELECT pg_reload_conf()")
      const client = (login: string) =>
        PgClient.layer({ url: Redacted.make(`postgres://${login}@${server.host}:${server.port}/postgres`) })
      const query = Effect.flatMap(PgClient.PgClient, (wrong) => wrong`SELECT 1`)
      yield* Effect.eventually(Effect.flip(Effect.provide(query, client("guarded:wrong")))) // the rule applies
      const layer = PostgresNetwork.layer({
        cluster: "guarded",
        secret: "secret-0123456789abcdef",
        node: a,
        peers: [a]
      })
      yield* serviceOf(Layer.provide(layer, Layer.orDie(client("guarded:p%40ss"))))
      const listeners = "SELECT 1 FROM pg_stat_activity WHERE usename = 'guarded' AND query LIKE 'LISTEN %'"
      expect(yield* sql.unsafe(listeners)).toHaveLength(1)
    }))

  it.live("distributed locks work over it", () =>
    Effect.gen(function*() {
      const nodes = ["a", "b", "c"]
      const locks = yield* Effect.forEach(nodes, (node) =>
        DistributedLock.layer().pipe(
          Layer.provide(Raft.layer({ node, nodes })),
          Layer.provide(Storage.layerMemory),
          Layer.provide(network(node)),
          Layer.build,
          Effect.map((context) => Context.get(context, DistributedLock))
        ), { concurrency: 3 })
      let inside = 0
      const tokens = yield* Effect.forEach(
        [...locks, ...locks],
        ({ withLock }) =>
          withLock("x")(({ token }) =>
            Effect.gen(function*() {
              expect(++inside).toBe(1)
              yield* Effect.sleep("5 millis")
              inside--
              return token
            })
          ),
        { concurrency: "unbounded" }
      )
      expect(new Set(tokens).size).toBe(6)
    }))
})
