/** Logical replication copies all tables of Synod, whichever release has created them. */
import * as PgClient from "@effect/sql-pg/PgClient"
import { afterAll, beforeAll, describe, expect, it } from "@effect/vitest"
import { Context, Effect, Layer, Schedule } from "effect"
import { execFileSync } from "node:child_process"
import { mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { ActorStore } from "synod/durable/ActorStore"
import * as PostgresActorStore from "synod/durable/PostgresActorStore"
import * as Network from "synod/network/Network"
import { SharedLog } from "synod/services/consensus/SharedLog"
import * as PostgresLog from "synod/services/PostgresLog"
import { binaries, type Server, start } from "../../benchmarks/suites/commit/postgres.js"
import { identityIn } from "../../src/durable/actors/internal/stores/lineage.js"
import { batch, claim } from "../durable/actors/stores/conformance.js"
import { unpackData } from "../released/support.js"
import { quiet } from "../services/support.js"
import { startOf } from "./support.js"

/** A row of `actors` with a copy for the option `sql`. */
const account = (balance: number) => {
  const json = Buffer.from(JSON.stringify({ type: "Account", id: "ann", generations: [], state: balance }))
  return { table: "actors", key: "Account/ann", value: Uint8Array.of(3, 0, 0, 0, json.length, ...json) } as const
}

/** A store under another name of its database has an identity of its own. */
const setBalance = (store: typeof ActorStore.Service, epoch: number, sequence: number, balance: number) =>
  Effect.gen(function*() {
    const identity = identityIn(yield* store.coordinate([], []))
    expect(yield* store.commit([batch(0, epoch, sequence, account(balance))], identity)).toEqual(["Committed"])
  })

const dumpOf = (version: string, file: string): string => {
  const folder = mkdtempSync(join(tmpdir(), "synod-released-"))
  unpackData(version, folder, "formats.json.br")
  const dump = readFileSync(join(folder, file), "utf8")
  rmSync(folder, { recursive: true })
  return dump
}

describe.skipIf(binaries() === undefined)("a logical replica", { concurrent: false }, () => {
  let server: Server
  beforeAll(async () => {
    const settings = ["wal_level=logical", "wal_retrieve_retry_interval=20ms", "max_logical_replication_workers=6"]
    server = await start({ settings })
  })
  afterAll(() => server?.stop())

  const url = (database: string) => `postgres://synod@127.0.0.1:${server.port}/${database}`
  const run = (program: string, args: Array<string>, input = "") =>
    execFileSync(join(binaries()!, program), args, { input }).toString().trim()
  const psql = (database: string, script: string) =>
    run("psql", ["-XqAt", "-v", "ON_ERROR_STOP=1", url(database)], script)
  const until = (check: () => boolean) =>
    Effect.repeat(Effect.sync(check), { until: (is) => is, schedule: Schedule.spaced(200) })
  const contents = (database: string) =>
    psql(
      database,
      `SELECT format('SELECT t::text FROM %I.%I AS t ORDER BY 1', schemaname, tablename) FROM pg_tables
      WHERE schemaname LIKE 'synod%' ORDER BY 1 \\gexec`
    )
  const servicesIn = (database: string) => {
    const login = { host: server.host, port: server.port, username: "synod", database }
    const store = PostgresActorStore.layer({ node: "a", timeout: "1 minute" })
    return Layer.merge(Layer.provide(store, Network.layerMemory()), PostgresLog.layer({ timeout: "1 minute" })).pipe(
      Layer.provideMerge(PgClient.layer(login))
    )
  }

  it.live.each([["6cd13a3", "actors-postgres.sql"], ["385f6c4", "postgres.sql"]])(
    "follows a store of %s after migrate, and is served only without its subscription",
    ([version, file]) =>
      quiet(Effect.gen(function*() {
        const [from, to] = [`from_${version}`, `to_${version}`]
        psql("postgres", `CREATE DATABASE ${from}; CREATE DATABASE ${to};`)
        psql(from, dumpOf(version!, file!))
        const source = yield* Layer.build(servicesIn(from))
        const store = Context.get(source, ActorStore)
        const log = yield* Context.get(source, SharedLog).open("log")
        const epoch = (yield* store.coordinate([], [])).partitions[0]!.epoch + 1
        yield* store.coordinate([], [claim(0, epoch - 1)])
        yield* Effect.provide(PostgresActorStore.migrate({ sql: true }), source)
        yield* setBalance(store, epoch, 1, 100)

        psql(to, run("pg_dump", ["--schema-only", url(from)]))
        // on one server, a subscription cannot create its slot
        psql(
          from,
          `CREATE PUBLICATION p FOR ALL TABLES; SELECT pg_create_logical_replication_slot('${to}', 'pgoutput')`
        )
        psql(to, `CREATE SUBSCRIPTION ${to} CONNECTION '${url(from)}' PUBLICATION p WITH (create_slot = false)`)
        yield* until(() => psql(to, "SELECT bool_and(srsubstate IN ('r', 's')) FROM pg_subscription_rel") === "t")
        // the next update of these rows begins an era
        psql(from, "UPDATE synod_actors.actors SET page = -1")
        for (const n of [2, 3]) yield* setBalance(store, epoch, n, 100 + n)
        yield* log.append([Uint8Array.of(1)])
        const expected = contents(from)
        yield* until(() => contents(to) === expected)

        expect(yield* startOf(servicesIn(to))).toContain("are a logical replica")
        psql(to, `DROP SUBSCRIPTION ${to}`)
        const target = yield* Layer.build(servicesIn(to))
        const balance = "SELECT state FROM synod_actors.actor_states WHERE type = 'Account' AND id = 'ann'"
        expect(psql(to, balance)).toBe("103")
        yield* setBalance(Context.get(target, ActorStore), epoch, 4, 104)
        expect(psql(to, balance)).toBe("104")
        expect(yield* (yield* Context.get(target, SharedLog).open("log")).head).toBe(1)
      }))
  )
})
