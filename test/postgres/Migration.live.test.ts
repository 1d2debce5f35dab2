/** The migration of the store from version 1 of its tables, as each release has left them. */
import * as PgClient from "@effect/sql-pg/PgClient"
import { afterAll, beforeAll, describe, expect, it } from "@effect/vitest"
import { Context, Effect, Fiber, Layer, Option, Schedule } from "effect"
import { execFileSync } from "node:child_process"
import { mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Client } from "pg"
import { ActorStore } from "synod/durable/ActorStore"
import * as PostgresActorStore from "synod/durable/PostgresActorStore"
import * as Network from "synod/network/Network"
import { importerOf, moved, rolledBack } from "synod/protocols/durable-actors/Imports"
import { ownedTables, sharedTables } from "synod/protocols/durable-actors/Rows"
import { binaries, type Server, start } from "../../benchmarks/suites/commit/postgres.js"
import { identityIn } from "../../src/durable/actors/internal/stores/lineage.js"
import { printable } from "../../src/postgres/sql.js"
import { batch, carrying, part, put, read } from "../durable/actors/stores/conformance.js"
import { unpackData } from "../released/support.js"
import { quiet } from "../services/support.js"
import { startOf } from "./support.js"

const commits = { "0.3.0": "6cd13a3", "0.4.0": "385f6c4", "0.5.0": "6224560", "0.6.0": "2c06835", "0.7.0": "95b108a" }
type Release = keyof typeof commits

const dumpOf = (release: Release): string => {
  const folder = mkdtempSync(join(tmpdir(), "synod-released-"))
  unpackData(commits[release], folder, "formats.json.br")
  const dump = readFileSync(join(folder, release === "0.3.0" ? "actors-postgres.sql" : "postgres.sql"), "utf8")
  rmSync(folder, { recursive: true })
  return dump
}

const tables = [...ownedTables, ...sharedTables]

/** The calls of a host that knows only version 1. */
const heartbeat = `CALL synod_actors.coordinate(60000, '{members}', '{old}', '{1}', '{8}',
  timestamptz_send(clock_timestamp()), '{}', '{}', '{}', '{}', NULL)`
const claimAt = (epoch: number) =>
  `CALL synod_actors.coordinate(60000, '{}', '{}', '{}', '{}', '', '{0}', '{${epoch}}', '{old}', '{${
    epoch + 1
  }}', NULL)`
const commitAt = (
  epoch: number,
  routine = "commit_batches"
) => `CALL synod_actors.${routine}(60000, '{0}', '{${epoch}}', '{1000000}', '{NULL}', '{0}', '{jobs}', '{}', '{0}', '{jobs}',
    '{late}', '{1}', '{1}', 'x', ${routine === "commit_foreign" ? "'{0}', '{}', '{}', '{}', '{}', " : ""}NULL)`

describe.skipIf(binaries() === undefined)("a store with version 1 of the tables", { concurrent: false }, () => {
  let server: Server
  beforeAll(async () => void (server = await start()))
  afterAll(() => server?.stop())

  const url = (database: string) => `postgres://synod@127.0.0.1:${server.port}/${database}`
  const run = (program: string, args: Array<string>, input = "") =>
    execFileSync(join(binaries()!, program), args, { input, maxBuffer: Infinity }).toString()
  let count = 0

  const restore = (release: Release) =>
    Effect.gen(function*() {
      const database = `store${++count}`
      run("psql", ["-Xq", url("postgres")], `CREATE DATABASE ${database}`)
      run("psql", ["-Xq1", "-v", "ON_ERROR_STOP=1", url(database)], dumpOf(release))
      const connect = Effect.gen(function*() {
        const client = new Client(url(database))
        yield* Effect.acquireRelease(Effect.promise(() => client.connect()), () => Effect.promise(() => client.end()))
        const rowsOf = async (text: string) => (await client.query(text)).rows?.flatMap(Object.values)
        return (text: string) => Effect.tryPromise({ try: () => rowsOf(text), catch: String })
      })
      const query = yield* connect
      yield* query("DELETE FROM synod_actors.members WHERE partition = 0 AND key NOT LIKE '#%'")
      const login = (username: string) => ({ host: server.host, port: server.port, database, username })
      const layer = (username = "synod") =>
        Layer.provide(
          PostgresActorStore.layerConnect(login(username), { node: "a", timeout: "1 minute" }),
          Network.layerMemory()
        )
      return {
        connect,
        query,
        layer,
        open: (username?: string) => Effect.map(quiet(Layer.build(layer(username))), Context.get(ActorStore)),
        migrate: quiet(Effect.provide(PostgresActorStore.migrate(), PgClient.layer(login("synod")))),
        version: Effect.map(query("SELECT max(version) FROM synod_actors.store_version"), ([one]) => one),
        epoch: Effect.map(
          query("SELECT epoch FROM synod_actors.partitions WHERE partition = 0"),
          ([one]) => Number(one)
        ),
        dump: (...flags: Array<string>) =>
          run("pg_dump", [...flags, url(database)]).replaceAll(/^\\.*restrict .*$/gm, ""),
        truncate: query(`TRUNCATE ${tables.map((table) => `synod_actors.${table}`)}`),
        untilWaiting: (sessions: number) =>
          Effect.repeat(query("SELECT 1 FROM pg_stat_activity WHERE wait_event_type = 'Lock'"), {
            until: (rows) => rows.length === sessions,
            schedule: Schedule.spaced(5)
          })
      }
    })

  it.live.each(Object.keys(commits) as Array<Release>)(
    "keeps the rows of %s, and gets all that a new store has",
    (release) =>
      Effect.gen(function*() {
        const { epoch, open, query, version } = yield* restore(release)
        // a dump under another name of its database begins paused
        const rows = query(
          [...ownedTables, "schemas"].map((
            table
          ) => `SELECT ('${table}', partition, key, value)::text FROM synod_actors.${table}
            WHERE partition >= 0 AND key <> '~paused'`).join(" UNION ALL ") + " ORDER BY 1"
        )
        const before = yield* rows
        const [store] = yield* Effect.all([open(), open(), open()], { concurrency: 3 })
        expect([yield* version, yield* rows]).toEqual([3, before])
        expect(before.length).toBeGreaterThan(10)

        const view = yield* store.coordinate([], [])
        const foreign = carrying(batch(0, yield* epoch, 1), part(1, view.partitions[1]!.epoch, put("jobs", "k", "x")))
        expect(yield* store.commit([foreign], identityIn(view))).toEqual(["Committed"])
        expect(yield* read(store, "jobs", 1, "k")).toBe("x")
        expect(
          yield* query(`SELECT count(*)::int FROM pg_constraint
            WHERE conname = 'unique_key' AND pg_get_constraintdef(oid) LIKE '%current_query%'`)
        ).toEqual([4])
        // an earlier release installs its routines if one of these lacks this lock
        const lockers = yield* query(`SELECT prosrc FROM pg_proc
          WHERE proname IN ('coordinate', 'commit_foreign', 'backfill_json', 'retry_json')`)
        expect(lockers).toHaveLength(release < "0.5.0" ? 2 : 4) // the earlier stores have no option sql
        for (const body of lockers) {
          expect(body).toContain(`hashtext('synod store'), '"synod_actors".partitions'::regclass::oid::int`)
        }
      })
  )

  it.live("gets the exact views if it has the option sql, for the owner of the copy", () =>
    Effect.gen(function*() {
      const { migrate, query } = yield* restore("0.5.0")
      yield* query(`DROP VIEW synod_actors.actor_states_exact, synod_actors.actor_rows_exact;
        CREATE USER analyst; ALTER TABLE synod_actors.json_states OWNER TO analyst`)
      yield* migrate
      expect(yield* query("SELECT viewowner FROM pg_views WHERE viewname LIKE '%exact'")).toEqual([
        "analyst",
        "analyst"
      ])
    }))

  it.live("is refused and unchanged while a host runs, and migrated when only its row is left", () =>
    Effect.gen(function*() {
      const { connect, dump, layer, migrate, query, version } = yield* restore("0.7.0")
      const old = yield* connect
      yield* old(heartbeat)
      const before = dump("--schema-only")
      const host = yield* Effect.forkChild(Effect.forever(Effect.delay(old(heartbeat), 500)))
      const remedy = /earlier release of Synod still use.*Stop all nodes/
      expect(yield* startOf(layer())).toMatch(remedy)
      expect((yield* Effect.flip(migrate)).detail).toMatch(remedy)
      expect([yield* version, yield* Effect.sync(() => Option.fromUndefinedOr(host.pollUnsafe()))]).toMatchObject([1, {
        _tag: "None"
      }])
      yield* Fiber.interrupt(host)
      expect(dump("--schema-only")).toBe(before)

      const starts = Effect.all([1, 2, 3].map(() => startOf(layer())), { concurrency: 3 })
      expect(yield* starts).toEqual(["started", "started", "started"])
      expect(yield* query("SELECT key FROM synod_actors.members WHERE key = 'old'")).toEqual([])
    }))

  it.live.each(["0.3.0", "0.7.0"] as const)(
    "fences a host of %s, also in a call that has begun",
    (release) =>
      Effect.gen(function*() {
        const { connect, epoch, migrate, query, untilWaiting } = yield* restore(release)
        const [blocker, claimer, committer] = [yield* connect, yield* connect, yield* connect]
        const before = yield* epoch
        yield* blocker("BEGIN; INSERT INTO synod_actors.store_version VALUES (2)")
        const migration = yield* Effect.forkChild(migrate)
        yield* untilWaiting(1)
        const calls = [claimer(claimAt(before)), committer(commitAt(before))]
        const begun = yield* Effect.forkChild(Effect.all(calls.map((call) => Effect.ignore(call)), { concurrency: 2 }))
        yield* untilWaiting(3)
        yield* blocker("ROLLBACK")
        yield* Fiber.join(migration)
        yield* Fiber.join(begun)

        const after = yield* epoch
        for (const call of [heartbeat, claimAt(after), commitAt(after), commitAt(after, "commit_foreign")]) {
          expect(yield* Effect.flip(query(call))).toContain("Stop this node, and start it with that release")
        }
        expect(yield* query("SELECT 1 FROM synod_actors.partitions WHERE owner = 'old'")).toEqual([])
        expect(yield* query("SELECT 1 FROM synod_actors.jobs WHERE key = 'late'")).toEqual([])
      })
  )

  it.live.each(["0.3.0", "0.4.0"] as const)(
    "is left as %s wrote it by a migration that is cut off before its last statement",
    (release) =>
      Effect.gen(function*() {
        const { connect, dump, migrate, query, untilWaiting, version } = yield* restore(release)
        const before = dump()
        const blocker = yield* connect
        yield* blocker("BEGIN; INSERT INTO synod_actors.store_version VALUES (2)")
        const migration = yield* Effect.forkChild(Effect.flip(migrate))
        yield* untilWaiting(1)
        yield* query("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE wait_event_type = 'Lock'")
        yield* Fiber.join(migration)
        yield* blocker("ROLLBACK")
        expect(dump()).toBe(before)
        expect(yield* Effect.andThen(migrate, version)).toBe(3)
      })
  )

  it.live("needs its owner, and keeps the owner and the rights of its routines", () =>
    Effect.gen(function*() {
      const { layer, migrate, query, version } = yield* restore("0.5.0")
      yield* query(`CREATE USER app; CREATE USER stranger; CREATE USER keeper;
        GRANT USAGE ON SCHEMA synod_actors TO app, stranger; GRANT ALL ON ALL TABLES IN SCHEMA synod_actors TO app, stranger;
        ALTER PROCEDURE synod_actors.commit_batches OWNER TO keeper;
        REVOKE ALL ON ALL ROUTINES IN SCHEMA synod_actors FROM PUBLIC;
        GRANT EXECUTE ON ALL ROUTINES IN SCHEMA synod_actors TO app`)
      const remedy = "let the owner of the tables run PostgresActorStore.migrate"
      expect(yield* startOf(layer("app"))).toContain(remedy)
      yield* query("GRANT CREATE ON SCHEMA synod_actors TO app")
      expect(yield* startOf(layer("app"))).toContain(remedy)
      expect(yield* version).toBe(1)

      yield* migrate
      expect(yield* startOf(layer("app"))).toBe("started")
      expect(yield* startOf(layer("stranger"))).toMatch(/denied|lacks EXECUTE.*commit_foreign/)
      expect(yield* query("SELECT proowner::regrole::text FROM pg_proc WHERE proname LIKE 'commit\\_%'"))
        .toEqual(["keeper", "keeper"])
    }))

  it.live("is not completed by the migration if its restore is unfinished", () =>
    Effect.gen(function*() {
      const { layer, query, version } = yield* restore("0.3.0")
      yield* query("ALTER TABLE synod_actors.jobs DROP CONSTRAINT jobs_pkey")
      expect(yield* startOf(layer())).toMatch(/is unfinished.*has no primary key/)
      expect(yield* version).toBe(1)
    }))

  const lost = `lost the rows of "synod_actors".actors,`

  it.live("what running hosts have written after a TRUNCATE of all tables does not hide the loss", () =>
    Effect.gen(function*() {
      const { layer, query, truncate } = yield* restore("0.4.0")
      yield* truncate
      yield* query(`INSERT INTO synod_actors.actors VALUES (0, 'bob', '');
        INSERT INTO synod_actors.schemas VALUES (0, 'served/Account/1', '')`)
      const message = yield* startOf(layer())
      expect(message).toContain(lost)
      yield* query(/this statement: (.*?;)(:|$)/.exec(message)![1]!)
      expect(yield* startOf(layer())).toBe("started")
    }))

  it.live("nor does a host that has started after it, if the store has had markers", () =>
    Effect.gen(function*() {
      const { layer, query, truncate } = yield* restore("0.7.0")
      yield* truncate
      yield* query("INSERT INTO synod_actors.schemas VALUES (0, 'format/1', ''), (0, 'release/1', '')")
      expect(yield* startOf(layer())).toContain(lost)
    }))

  it.live("an unfinished import is no loss, but a seal hides none", () =>
    Effect.gen(function*() {
      const { layer, query, truncate } = yield* restore("0.4.0")
      yield* truncate
      const startWith = (owner: string) =>
        Effect.andThen(
          query(`UPDATE synod_actors.partitions SET epoch = 2, owner = '${printable(owner)}'`),
          startOf(layer())
        )
      for (const seal of [moved, rolledBack]) expect(yield* startWith(seal)).toContain(lost)
      expect(yield* startWith(importerOf(7))).toBe("started")
    }))
})
