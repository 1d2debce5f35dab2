/** A table that has lost its rows, or could lose them, never counts as one that has none. A locked one uses up nothing. */
import * as PgClient from "@effect/sql-pg/PgClient"
import { afterAll, beforeAll, describe, expect, it } from "@effect/vitest"
import { Context, Effect, Layer, Redacted, Schedule, Stream } from "effect"
import { TestClock } from "effect/testing"
import { execFileSync, spawnSync } from "node:child_process"
import { join } from "node:path"
import { Client } from "pg"
import { recoverDatabase } from "synod/durable/actors/internal/actor-node/recovery"
import { ActorStore } from "synod/durable/ActorStore"
import * as PostgresActorStore from "synod/durable/PostgresActorStore"
import * as Network from "synod/network/Network"
import { ownedTables, sharedTables } from "synod/protocols/durable-actors/Rows"
import { SharedLog } from "synod/services/consensus/SharedLog"
import * as PostgresLog from "synod/services/PostgresLog"
import { binaries, type Server, start } from "../../benchmarks/suites/commit/postgres.js"
import { batch, claim, put, read, whole } from "../durable/actors/stores/conformance.js"
import { quiet } from "../services/support.js"
import { startOf, storeOf } from "./support.js"

const tables = [...ownedTables, ...sharedTables]

describe.skipIf(binaries() === undefined)("the tables in PostgreSQL", { concurrent: false }, () => {
  let server: Server
  let admin: Client
  const url = () => `postgres://synod@127.0.0.1:${server.port}/postgres`
  beforeAll(async () => {
    server = await start()
    admin = new Client(url())
    await admin.connect()
  })
  afterAll(() => admin?.end().finally(server.stop))

  const login = (username = "synod") => ({
    host: server.host,
    port: server.port,
    database: "postgres",
    username,
    connectTimeout: 60_000
  })
  const query = (text: string) => Effect.promise(async () => (await admin.query(text)).rows?.flatMap(Object.values))
  const dump = (...args: Array<string>) => execFileSync(join(binaries()!, "pg_dump"), [...args, url()]).toString()
  const load = (input: string) => spawnSync(join(binaries()!, "psql"), ["-Xq", url()], { input }).stderr.toString()
  const logOf = (schema: string, timeout = 60_000) => PostgresLog.layerConnect(login(), { schema, timeout })
  const openStore = (layer: ReturnType<typeof storeOf>) =>
    Effect.map(quiet(Layer.build(layer)), Context.get(ActorStore))
  const openLog = (layer: ReturnType<typeof logOf>) =>
    Effect.flatMap(quiet(Layer.build(layer)), (context) => Context.get(context, SharedLog).open("log"))
  const refusal = <A, R>(call: Effect.Effect<A, Error, R>) =>
    Effect.match(call, { onSuccess: () => "accepted", onFailure: ({ message }) => message })
  const recover = (schema: string) =>
    refusal(quiet(recoverDatabase({ _tag: "Postgres", schema, url: Redacted.make(url()) })))
  const statementIn = (message: string) => /this statement: (.*?;)(:|$)/.exec(message)![1]!
  const migrate = (schema: string) =>
    quiet(Effect.provide(PostgresActorStore.migrate({ schema, partitions: 2, sql: true }), PgClient.layer(login())))

  /** A store in which Ann has this balance. */
  const bank = (schema: string, balance = "100") =>
    Effect.gen(function*() {
      const store = yield* openStore(storeOf(login(), schema))
      yield* store.coordinate([], [claim(0, 0)])
      yield* store.commit([batch(0, 1, 1, put("actors", "ann", balance))])
      return store
    })

  it.live("an unlogged table is refused, with the statement that mends it", () =>
    Effect.gen(function*() {
      const starts = [
        [refusal(migrate("fast")), ["actors", "partitions", "store_version", "json_states"]],
        [startOf(logOf("fast")), ["entry", "version"]]
      ] as const
      for (const [begin, names] of starts) {
        const started = yield* begin
        for (const table of names) {
          yield* query(`ALTER TABLE fast.${table} SET UNLOGGED`)
          const message = yield* begin
          expect(message).toContain(`ALTER TABLE "fast".${table} SET LOGGED`)
          yield* query(statementIn(message))
        }
        expect(yield* begin).toBe(started)
      }
    }))

  it.live("each emptied table fails its reads and a start, until an operator accepts the loss", () =>
    Effect.gen(function*() {
      const store = yield* bank("emptied")
      for (const table of tables) {
        const reads = [
          store.get([{ table, partition: 0, key: "ann" }]),
          store.scan([whole(table, 0)]),
          store.scan([{ ...whole(table, 0), isReversed: true }])
        ]
        for (const call of reads) {
          yield* call
          yield* query(`TRUNCATE emptied.${table}`)
          const message = yield* refusal(call)
          expect(message).toContain(`lost the rows of "emptied".${table},`)
          expect(yield* refusal(store.commit([batch(0, 1, 2, put("actors", "ann", "1"))]))).toBe(message)
          if (call === reads[0]) expect(yield* startOf(storeOf(login(), "emptied"))).toContain(message)
          yield* query(statementIn(message))
        }
      }
      expect(yield* read(store, "actors", 0, "ann")).toBeUndefined()
      yield* query(`TRUNCATE ${tables.map((table) => `emptied.${table}`)}`)
      expect(yield* startOf(storeOf(login(), "emptied"))).toContain("lost the rows")
    }))

  it.effect("a node that reads nothing finds an emptied table by its heartbeats", () =>
    Effect.gen(function*() {
      const store = yield* bank("idle")
      yield* query("TRUNCATE idle.jobs")
      yield* TestClock.adjust("10 seconds")
      const found = yield* Effect.repeat(refusal(store.coordinate([], [])), {
        until: (message) => message !== "accepted",
        times: 2_000
      })
      expect(found).toContain(`lost the rows of "idle".jobs,`)
    }))

  it.live("what running hosts write after a TRUNCATE of all tables does not hide the loss", () =>
    Effect.gen(function*() {
      yield* Effect.scoped(bank("refilled"))
      yield* query(`TRUNCATE ${tables.map((table) => `refilled.${table}`)}`)
      yield* query(`INSERT INTO refilled.members VALUES (0, 'a', ''); INSERT INTO refilled.actors VALUES (0, 'bob', '');
        INSERT INTO refilled.schemas VALUES (0, 'format/1', ''), (0, 'release/1', '')`)
      const message = yield* startOf(storeOf(login(), "refilled"))
      expect(message).toContain(`lost the rows of "refilled".actors,`)
      yield* query(statementIn(message))
      expect(yield* startOf(storeOf(login(), "refilled"))).toBe("started")
    }))

  it.live("an incomplete restore is refused by a start and by recover", () =>
    Effect.gen(function*() {
      yield* Effect.scoped(Effect.andThen(bank("source"), openLog(logOf("source"))))
      const cases = [
        [["--exclude-table-data=source.actors"], /lost the rows of "copy".actors,/],
        [["--schema-only"], /restore of the schema "copy" is unfinished.*records no version/],
        [["--section=pre-data", "--section=data"], /is unfinished.*has no primary key/],
        [["--exclude-table=source.jobs"], /is unfinished.*jobs is missing/],
        [["--exclude-table=source.store_version"], /is unfinished.*records no version/]
      ] as const
      for (const [flags, expected] of cases) {
        expect(load(dump("-n", "source", ...flags).replaceAll("source", "copy"))).toBe("")
        expect(yield* startOf(storeOf(login(), "copy"))).toMatch(expected)
        expect(yield* recover("copy")).toMatch(expected)
        if (!flags[0].startsWith("--exclude")) expect(yield* startOf(logOf("copy"))).toMatch(expected)
        yield* query("DROP SCHEMA copy CASCADE")
      }
    }))

  it.live("a dump that is loaded into a used schema changes none of its tables", () =>
    Effect.gen(function*() {
      yield* (yield* bank("dumped")).commit([batch(0, 1, 2, put("outbox", "credit", "5"), put("answers", "k", "5"))])
      yield* bank("used", "1")
      const rows = query(tables.map((table) => `SELECT key || value FROM used.${table}`).join(" UNION ALL "))
      const before = yield* rows
      load(dump("-n", "dumped").replaceAll(/\bdumped(?=[.;"])/g, "used"))
      expect(yield* rows).toEqual(before)
    }))

  it.live.each(["entry", "log", "snapshot", "log, entry"])(
    "a log does not take an emptied table for absence: %s",
    (names) =>
      Effect.gen(function*() {
        const schema = `without_${names.replace(", ", "_")}`
        const log = yield* openLog(logOf(schema))
        yield* log.append([1, 2, 3].map((n) => Uint8Array.of(n)))
        yield* log.snapshot.save({ position: 1, pieces: Stream.make(Uint8Array.of(1)) })
        yield* log.compact(1)
        yield* query(`TRUNCATE ${names.replaceAll(/\w+/g, `${schema}.$&`)}`)
        const replay = Effect.flatMap(openLog(logOf(schema)), (one) => Effect.zip(one.snapshot.load, one.read(1, 10)))
        expect(yield* refusal(replay)).toContain(`(Damaged): the table ${names.split(",")[0]} lacks`)
      })
  )

  it.live("statements that time out under a lock leave no further backends, and other tables stay readable", () =>
    Effect.gen(function*() {
      const layer = PostgresActorStore.layerConnect(login(), { node: "a", schema: "locked", timeout: 300 })
      const store = yield* openStore(Layer.provide(layer, Network.layerMemory()))
      const patiently = { times: 100, schedule: Schedule.spaced(20) }
      const log = yield* Effect.retry(openLog(logOf("locked", 300)), patiently)
      const calls: ReadonlyArray<Effect.Effect<unknown, Error>> = [
        read(store, "actors", 0, "ann"),
        store.scan([whole("actors", 0)]),
        store.scan([{ ...whole("actors", 0), isReversed: true }]),
        store.sizes,
        log.head
      ]
      const locker = new Client(url())
      yield* Effect.acquireRelease(Effect.promise(() => locker.connect()), () => Effect.promise(() => locker.end()))
      yield* Effect.promise(() => locker.query("BEGIN; LOCK locked.actors, locked.entry"))
      yield* Effect.repeat(Effect.forEach(calls, Effect.flip, { concurrency: "unbounded" }), { times: 3 })
      // the server ends the waits of the store, and the log holds its repetitions back
      const waiting = query("SELECT 1 FROM pg_stat_activity WHERE wait_event_type = 'Lock'")
      yield* Effect.repeat(waiting, { ...patiently, until: (rows) => rows.length <= 1 })
      expect((yield* waiting).length).toBeLessThanOrEqual(1)
      yield* Effect.retry(read(store, "jobs", 0, "mail"), patiently)
      yield* Effect.promise(() => locker.query("COMMIT"))
      for (const call of calls) yield* Effect.retry(call, patiently)
    }))
})
