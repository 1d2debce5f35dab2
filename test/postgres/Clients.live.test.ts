/** The log and the store work with a pool of one connection, and with each form of configuration. */
import { PgClient } from "@effect/sql-pg"
import { afterAll, beforeAll, describe, expect, it } from "@effect/vitest"
import { Context, Effect, Layer, Logger, Redacted } from "effect"
import * as Net from "node:net"
import { Duplex } from "node:stream"
import { ActorStore } from "synod/durable/ActorStore"
import * as PostgresActorStore from "synod/durable/PostgresActorStore"
import * as Network from "synod/network/Network"
import { SharedLog } from "synod/services/consensus/SharedLog"
import * as PostgresLog from "synod/services/PostgresLog"
import { binaries, type Server, start } from "../../benchmarks/suites/commit/postgres.js"
import { layerClient } from "../../src/postgres/connect.js"
import { ownClients } from "../../src/postgres/driver.js"
import { conformance } from "../durable/actors/stores/conformance.js"
import { clientOf, kinds } from "../network/postgresClient.js"
import { laws } from "../services/consensus/shared-log/laws.js"
import { quiet } from "../services/support.js"

const serviceOf = <I, S, E>(key: Context.Key<I, S>, layer: Layer.Layer<I, E>) =>
  quiet(Effect.map(Layer.build(layer), Context.get(key)))

describe.skipIf(binaries() === undefined)("PostgreSQL", { concurrent: false }, () => {
  let server: Server
  beforeAll(async () => void (server = await start()))
  afterAll(() => server?.stop())

  const given = (kind: typeof kinds[number]) =>
    Layer.effect(PgClient.PgClient, Effect.suspend(() => clientOf(kind, server.port, { max: 1 })))

  // the clients of each law take turns with connections of their own and those of the application
  let clients = 0
  const log = PostgresLog.layer({ timeout: "1 minute" })
  const connect = Effect.suspend(() => serviceOf(SharedLog, Layer.provide(log, given(kinds[clients++ % 2]!))))
  laws("PostgreSQL", (law, test) => it.live(law, () => quiet(test({ connect, name: (test) => test }))))

  let schemas = 0
  conformance({
    seeds: 1,
    open: (partitions) =>
      Effect.suspend(() => {
        const store = PostgresActorStore.layer({ node: "a", schema: `s${schemas++}`, partitions, timeout: "1 minute" })
        return Effect.forEach(
          kinds,
          (kind) => serviceOf(ActorStore, Layer.provide(store, [given(kind), Network.layerMemory()]))
        )
      })
  })

  it.live.each([
    { query: "", connectTimeout: undefined, millis: 5_000 },
    { query: "connect_timeout=30", connectTimeout: undefined, millis: 30_000 },
    { query: "connect_timeout=0", connectTimeout: undefined, millis: Infinity },
    { query: "connect_timeout=30", connectTimeout: 20_000, millis: 20_000 }
  ])(
    "a login has $millis ms with $query and the option $connectTimeout",
    ({ connectTimeout, millis, query }) =>
      Effect.gen(function*() {
        const url = Redacted.make(`postgres://synod@${server.host}:${server.port}/postgres?${query}`)
        const client = yield* serviceOf(PgClient.PgClient, layerClient({ url, connectTimeout }))
        expect(ownClients.get(client)?.login.connectMillis).toBe(millis)
      })
  )

  it.live("Synod's own connections reach what each form of configuration reaches", () =>
    Effect.gen(function*() {
      const { host, port } = server
      const admin = yield* clientOf("own", port)
      yield* admin`CREATE ROLE "a b" SUPERUSER LOGIN`
      const login = { host, port, username: "synod", database: "postgres" }
      const forms: ReadonlyArray<PgClient.PgPoolConfig> = [
        { url: Redacted.make(`postgres://a%20b@${host}:${port}/postgres?sslmode=disable`) },
        { url: Redacted.make(`postgres://nobody@${host}/missing?port=${port}`), ...login, ssl: false },
        { ...login, password: Effect.succeed(Redacted.make("computed")) },
        { ...login, startupParameters: { role: "a b" }, startupOptions: "-c synchronous_commit=local" },
        {
          ...login,
          stream: () => {
            const socket = Net.connect(port, host)
            return Duplex.from({ readable: socket, writable: socket } as never)
          }
        }
      ]
      for (const form of forms) {
        const warnings: Array<string> = []
        yield* Effect.scoped(Layer.build(PostgresLog.layerConnect(form))).pipe(
          Effect.provide(Logger.layer([Logger.make(({ message }) => warnings.push(String(message)))]))
        )
        expect(warnings.filter((warning) => warning.includes("shares the pool"))).toEqual([])
      }
      const refusals = [{ username: "nobody" }, { database: "missing" }, { ssl: true }]
      const errors = yield* Effect.forEach(
        refusals,
        (wrong) => Effect.flip(Layer.build(PostgresLog.layerConnect({ ...login, ...wrong })))
      )
      expect(errors).toMatchObject(["Authentication", "Configuration", "Configuration"].map((reason) => ({ reason })))
    }))
})
