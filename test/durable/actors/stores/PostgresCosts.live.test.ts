/** What durable actors cost in PostgreSQL, in round trips and in buffers. */
import * as PgClient from "@effect/sql-pg/PgClient"
import { afterAll, beforeAll, describe, expect, it } from "@effect/vitest"
import { Cause, Effect, Layer, Schedule, Schema } from "effect"
import { execFileSync } from "node:child_process"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Client } from "pg"
import { Actor, DurableActor, DurableActors, Network } from "synod"
import { ActorStore } from "synod/durable/ActorStore"
import * as PostgresActorStore from "synod/durable/PostgresActorStore"
import { binaries, type Server, start } from "../../../../benchmarks/suites/commit/postgres.js"
import { countingProxy } from "../../../../benchmarks/suites/durable/postgres/proxy.js"
import { identityIn } from "../../../../src/durable/actors/internal/stores/lineage.js"
import { storeOf } from "../../../postgres/support.js"
import { unpackData } from "../../../released/support.js"
import { quiet } from "../../../services/support.js"
import { batch, claim, put, read } from "./conformance.js"

class Add extends Actor.Request("Add", { success: Schema.Int }) {}

const Counter = DurableActor.make("Counter", { messages: [Add], state: Schema.Int, initial: () => 0 }).on({
  Add: (count) => Actor.reply(count + 1, count + 1)
})

describe.skipIf(binaries() === undefined)("the costs of PostgreSQL", { concurrent: false }, () => {
  let server: Server
  beforeAll(async () => void (server = await start()))
  afterAll(() => server?.stop())

  const url = () => `postgres://synod@127.0.0.1:${server.port}/postgres`
  const at = (port: number) => ({
    host: server.host,
    port,
    database: "postgres",
    username: "synod",
    applicationName: "store",
    connectTimeout: 60_000
  })
  const connect = Effect.gen(function*() {
    const client = new Client(url())
    yield* Effect.acquireRelease(Effect.promise(() => client.connect()), () => Effect.promise(() => client.end()))
    return (text: string) => Effect.promise(async () => (await client.query(text)).rows?.flatMap(Object.values))
  })

  it.live("a keyed ask of a sleeping actor takes two round trips, also after a purge", () =>
    quiet(Effect.gen(function*() {
      const proxy = yield* Effect.acquireRelease(
        Effect.promise(() => countingProxy(server.port)),
        ({ close }) => Effect.sync(close)
      )
      const host = Layer.provide(DurableActors.layer([Counter]), storeOf(at(proxy.port), "trips"))
      const ids = [..."abcdefghijkl"]
      const ask = (id: string, key: string, expected: number) =>
        Effect.gen(function*() {
          const before = proxy.count()
          expect(yield* DurableActor.ask(yield* DurableActor.ref(Counter, id), new Add(), { key })).toBe(expected)
          return proxy.count() - before
        })
      // a heartbeat may fall into some of the asks
      const trips = (key: string, expected: number) =>
        Effect.map(Effect.provide(Effect.forEach(ids, (id) => ask(id, key, expected)), host), (all) => Math.min(...all))
      expect([yield* trips("first", 1), yield* trips("second", 2), yield* trips("first", 1)]).toEqual([2, 2, 2])
      yield* Effect.provide(
        Effect.forEach(ids, (id) => Effect.flatMap(DurableActor.ref(Counter, id), DurableActors.purge), {
          concurrency: "unbounded"
        }),
        host
      )
      expect(yield* trips("third", 1)).toBe(2)
    })))

  const tables = ["actors", "answers", "counters"] as const

  /** Overwrites the same rows in a new epoch. Returns a sum of the statistics of each table, for each commit. */
  const overwrite = (schema: string, commits: number, statistic: string) =>
    Effect.gen(function*() {
      const query = yield* connect
      const sums = Effect.andThen(
        // a connection reports its statistics when it ends
        Effect.repeat(query("SELECT 1 FROM pg_stat_activity WHERE application_name = 'store'"), {
          until: (rows) => rows.length === 0,
          schedule: Schedule.spaced(10)
        }),
        Effect.delay(
          query(`SELECT (${statistic})::int FROM pg_stat_user_tables AS t JOIN pg_statio_user_tables USING (relid)
            WHERE t.schemaname = '${schema}' AND t.relname = ANY('{${tables},partitions}') ORDER BY t.relname`),
          100
        )
      )
      const before = yield* sums
      const layer = PostgresActorStore.layerConnect(at(server.port), { node: "a", schema, timeout: "1 minute" })
      yield* Effect.gen(function*() {
        const store = yield* ActorStore
        const view = yield* store.coordinate([], [])
        const { epoch } = view.partitions[0]!
        const commit = (inEpoch: number, n: number, text: string) =>
          store.commit(
            [batch(0, inEpoch, n, ...tables.map((table) => put(table, "hot", text.padEnd(300))))],
            identityIn(view)
          )
        yield* store.coordinate([], [claim(0, epoch, "a".repeat(300))]) // long rows fill their pages sooner
        for (let n = 1; n <= commits; n++) {
          yield* commit(epoch + 1, n, `${n}`)
          if (n % 5 > 0) continue
          expect([...yield* commit(epoch + 1, n, "repeated"), ...yield* commit(epoch, n + 1, "late")])
            .toEqual(["Committed", "Fenced"])
          expect(Number(yield* read(store, "actors", 0, "hot"))).toBe(n)
          yield* store.coordinate([], [claim(0, epoch, "late")])
        }
      }).pipe(Effect.provide(Layer.provide(layer, Network.layerMemory())), quiet)
      return (yield* sums).map((sum, i) => (sum - before[i]) / commits)
    }).pipe(Effect.scoped)

  /** The largest factor by which the buffers of a table for each commit grow, while a snapshot is open. */
  const growthIn = (schema: string) =>
    Effect.scoped(Effect.gen(function*() {
      const dump = yield* connect
      for (const table of [...tables, "partitions"]) {
        yield* dump(`ALTER TABLE ${schema}.${table} SET (autovacuum_enabled = off)`) // its buffers would count
      }
      yield* dump("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
      const buffers = overwrite(schema, 200, "heap_blks_hit + heap_blks_read + idx_blks_hit + idx_blks_read")
      const [early, late] = [yield* buffers, yield* buffers]
      return Math.max(...late.map((count, i) => count / early[i]!))
    }))

  const migrate = (options: Parameters<typeof PostgresActorStore.migrate>[0]) =>
    quiet(Effect.provide(PostgresActorStore.migrate(options), PgClient.layer(at(server.port))))

  it.live("an update changes no index, and the buffers of a commit stay level during a dump", () =>
    Effect.gen(function*() {
      yield* migrate({ schema: "level", partitions: 2 })
      expect(Math.min(...yield* overwrite("level", 100, "n_tup_hot_upd"))).toBeGreaterThan(0.85)
      expect(yield* growthIn("level")).toBeLessThan(1.2)
    }))

  it.live("a restore cannot add a row that the store has in another era", () =>
    Effect.gen(function*() {
      const query = yield* connect
      yield* Effect.andThen(migrate({ schema: "twice", partitions: 2 }), overwrite("twice", 1, "0"))
      yield* query("ALTER SCHEMA twice RENAME TO moved")
      yield* query("SET session_replication_role = replica") // without triggers, as in many restores
      const insert = (table: string, row: string) => query(`INSERT INTO moved.${table} VALUES (${row}, -1)`)
      for (const table of [...tables, "partitions"]) {
        const exit = yield* Effect.exit(insert(table, table === "partitions" ? "0, '', 0, 0" : "0, 'hot', ''"))
        expect(exit._tag === "Failure" && String(Cause.squash(exit.cause))).toContain("unique_key")
      }
      yield* insert("actors", "0, 'other', ''")
      expect(yield* query("UPDATE moved.actors SET value = 'edited' WHERE partition = 0 RETURNING 1")).toEqual([1, 1])
    }))

  it.live("a store of 0.3.0 is migrated under another name once no dump runs, and is then level", () =>
    Effect.gen(function*() {
      const query = yield* connect
      const folder = mkdtempSync(join(tmpdir(), "synod-released-"))
      yield* Effect.addFinalizer(() => Effect.sync(() => rmSync(folder, { recursive: true })))
      unpackData("6cd13a3", folder, "formats.json.br")
      execFileSync(join(binaries()!, "psql"), ["-Xq1", "-f", join(folder, "actors-postgres.sql"), url()])
      yield* query("ALTER SCHEMA synod_actors RENAME TO released")

      const rows = query("SELECT partition, key, value FROM released.actors WHERE partition >= 0 ORDER BY 1, 2")
      const migration = migrate({ schema: "released" })
      yield* query("BEGIN")
      const before = yield* rows
      expect((yield* Effect.flip(migration)).detail).toContain("has locked the tables")
      yield* query("COMMIT")
      yield* Effect.all([migration, migration], { concurrency: 2 })
      expect(yield* rows).toEqual(before)
      expect(yield* growthIn("released")).toBeLessThan(1.2)
    }))
})
