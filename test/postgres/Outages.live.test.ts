/** A server that is not up yet, and a synchronous standby that is away. */
import * as PgClient from "@effect/sql-pg/PgClient"
import { afterAll, beforeAll, describe, expect, it } from "@effect/vitest"
import { Context, Effect, Fiber, Layer, Schedule } from "effect"
import { Client } from "pg"
import { ActorStore } from "synod/durable/ActorStore"
import * as PostgresActorStore from "synod/durable/PostgresActorStore"
import * as Network from "synod/network/Network"
import { SharedLog } from "synod/services/consensus/SharedLog"
import * as PostgresLog from "synod/services/PostgresLog"
import { binaries, type Server, start } from "../../benchmarks/suites/commit/postgres.js"
import { batch, put, read } from "../durable/actors/stores/conformance.js"
import { logged } from "../network/logged.js"
import { clientOf } from "../network/postgresClient.js"
import { quiet } from "../services/support.js"
import { requireAbsentStandby } from "./standby.js"
import { storeOf } from "./support.js"

const often = Schedule.spaced(20)

describe.skipIf(binaries() === undefined)("PostgreSQL", { concurrent: false }, () => {
  let server: Server
  beforeAll(async () => void (server = await start()))
  afterAll(() => server?.stop())

  const login = () => ({ host: server.host, port: server.port, database: "postgres", username: "synod" })
  const query = (text: string) =>
    Effect.promise(async () => {
      const client = new Client({ ...login(), user: "synod" })
      await client.connect()
      return (await client.query(text).finally(() => client.end())).rows
    })
  const withoutStandby = Effect.acquireRelease(
    Effect.suspend(() => Effect.orDie(requireAbsentStandby(server.port))),
    () => Effect.andThen(query("ALTER SYSTEM RESET synchronous_standby_names"), query("SELECT pg_reload_conf()"))
  )
  const detailOf = <A>(call: Effect.Effect<A, Error>) => Effect.map(Effect.flip(call), ({ message }) => message)

  it.live("a store and a log that start before their server wait for it, and say why", () =>
    Effect.gen(function*() {
      server.kill()
      const lines: Array<string> = []
      const layer = Layer.merge(storeOf(login(), "late"), PostgresLog.layerConnect(login()))
      const starting = yield* Effect.forkChild(Effect.provide(Layer.build(layer), logged(lines)))
      const waits = () => lines.filter((line) => /the start waits.*ECONNREFUSED/.test(line)).length
      yield* Effect.repeat(Effect.void, { until: () => waits() > 0, schedule: often })
      yield* Effect.retry(Effect.try(server.restart), { times: 20, schedule: often })
      const store = Context.get(yield* Fiber.join(starting), ActorStore)
      expect(yield* store.commit([batch(0, 0, 1, put("actors", "ann", "1"))])).toEqual(["Committed"])
    }))

  it.live("repeated statements leave no further backends while the standby is away, and succeed after it", () =>
    quiet(Effect.gen(function*() {
      const options = { schema: "away", timeout: 400 }
      const context = yield* Layer.build(Layer.merge(
        Layer.provide(PostgresActorStore.layerConnect(login(), { ...options, node: "a" }), Network.layerMemory()),
        PostgresLog.layerConnect(login(), options)
      ))
      const store = Context.get(context, ActorStore)
      const log = yield* Effect.retry(Context.get(context, SharedLog).open("log"), often)
      const calls: ReadonlyArray<Effect.Effect<unknown, Error>> = [
        store.commit([batch(0, 0, 1, put("actors", "ann", "100"))]),
        read(store, "actors", 0, "ann"),
        log.append([Uint8Array.of(1)])
      ]
      const backends = Effect.map(
        query("SELECT FROM pg_stat_activity WHERE wait_event = 'SyncRep' OR wait_event_type = 'Lock'"),
        (rows) => rows.length
      )
      yield* Effect.scoped(Effect.gen(function*() {
        yield* withoutStandby
        const round = Effect.forEach(calls, detailOf, { concurrency: 3 })
        yield* Effect.repeat(round, {
          until: (all) => all.every((one) => one.includes("synchronous standby")),
          times: 20
        })
        yield* Effect.repeat(round, { times: 3 })
        expect(yield* backends).toBeLessThanOrEqual(calls.length)
        expect(yield* Effect.retry(log.head, often)).toBe(0) // what the standby has stays readable
      }))
      expect((yield* Effect.forEach(calls, (call) => Effect.retry(call, often))).slice(0, 2))
        .toEqual([["Committed"], "100"])
    })))

  it.live("statement_timeout does not make a shared pool confirm a commit that the standby lacks", () =>
    quiet(Effect.gen(function*() {
      yield* Effect.provide(PostgresActorStore.migrate({ schema: "hasty", partitions: 1 }), PgClient.layer(login()))
      yield* query("CREATE USER hasty SUPERUSER; ALTER ROLE hasty SET statement_timeout = '1s'")
      const client = Layer.succeed(PgClient.PgClient, yield* clientOf("shared", server.port, { username: "hasty" }))
      const layer = PostgresActorStore.layer({ node: "a", schema: "hasty", timeout: "1 minute" })
      const store = Context.get(yield* Layer.build(Layer.provide(layer, [client, Network.layerMemory()])), ActorStore)
      yield* withoutStandby
      expect(yield* detailOf(store.commit([batch(0, 0, 1, put("actors", "ann", "1"))]))).toMatch(/statement.timeout/)
    })))
})
