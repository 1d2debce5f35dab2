/** The errors of shared logs in PostgreSQL when the server refuses them or has lost entries. */
import type * as PgClients from "@effect/sql-pg/PgClient"
import { PgClient } from "@effect/sql-pg/PgClient"
import { afterAll, beforeAll, describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { readFileSync, writeFileSync } from "node:fs"
import { SharedLog } from "synod/services/consensus/SharedLog"
import * as PostgresLog from "synod/services/PostgresLog"
import type { Server } from "../../../../benchmarks/suites/commit/postgres.js"
import { binaries, start } from "../../../../benchmarks/suites/commit/postgres.js"
import { freePort } from "../../../network/support.js"
import { requireAbsentStandby } from "../../../postgres/standby.js"
import { quiet } from "../../support.js"
import { client, password, postgres } from "./postgres.js"

const isInstalled = binaries() !== undefined
const bytes = new Uint8Array([1])

describe.skipIf(!isInstalled)("PostgresLog refuses", () => {
  let server: Server
  beforeAll(async () => {
    server = await start()
  })
  afterAll(() => server?.stop())

  const admin = (...statements: ReadonlyArray<string>) =>
    Effect.scoped(Effect.flatMap(Layer.build(client(server)), (context) => {
      const sql = Context.get(context, PgClient)
      return Effect.forEach(statements, (statement) => sql.unsafe<Record<string, string>>(statement))
    }))
  /** The others are trusted. */
  const demandPassword = (user: string) =>
    Effect.gen(function*() {
      const [[hba]] = (yield* admin("SHOW hba_file")) as [[{ readonly hba_file: string }]]
      const rules = readFileSync(hba.hba_file, "utf8")
      writeFileSync(hba.hba_file, `host all ${user} 127.0.0.1/32 scram-sha-256\n${rules}`)
      yield* admin("SELECT pg_reload_conf()")
    })
  const open = (options: PostgresLog.Options = {}, connection: PgClients.PgPoolConfig = {}) =>
    Effect.flatMap(
      Layer.build(postgres(server, { timeout: "10 seconds", ...options }, connection)),
      (context) => Context.get(context, SharedLog).open("log")
    )
  const tables = ["log", "entry", "lease", "snapshot", "piece"].map((name) => `rights.${name}`).join(", ")

  it.live("a user without rights, and names those that it lacks", () =>
    quiet(Effect.gen(function*() {
      yield* admin("CREATE ROLE app LOGIN")
      const refusal = Effect.flip(open({ schema: "rights" }, { username: "app" }))
      const permission = { _tag: "LogRefused", reason: "Permission", cause: { _tag: "SqlError" } }
      expect(yield* refusal).toMatchObject(permission)
      yield* Effect.provide(PostgresLog.migrate({ schema: "rights" }), client(server))
      expect(yield* refusal).toMatchObject(permission)
      yield* admin("GRANT USAGE ON SCHEMA rights TO app", `GRANT SELECT, INSERT, UPDATE ON ${tables} TO app`)
      yield* admin("GRANT SELECT ON rights.version TO app")
      expect((yield* refusal).message).toContain("DELETE on \"rights\".entry")
      yield* admin(`GRANT DELETE ON ${tables} TO app`)
      const log = yield* open({ schema: "rights" }, { username: "app" })
      expect(yield* log.append([bytes])).toEqual({ positions: [1], previous: 0 })
    })))

  it.live("a password that is no longer valid", () =>
    quiet(Effect.gen(function*() {
      yield* admin("CREATE ROLE locked LOGIN SUPERUSER PASSWORD 'old'")
      yield* demandPassword("locked")
      const log = yield* open({}, { username: "locked", ...password("old") })
      yield* log.append([bytes])
      yield* admin("ALTER ROLE locked PASSWORD 'new'")
      // a login that began before the change succeeds, and may be listed only later
      const endSessions = admin("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'locked'")
      const refused = yield* Effect.repeat(
        Effect.andThen(endSessions, Effect.catch(log.append([bytes]), Effect.succeed)),
        {
          until: (outcome) => "_tag" in outcome && outcome._tag === "LogRefused"
        }
      )
      expect(refused).toMatchObject({ reason: "Authentication", detail: expect.stringContaining("locked") as string })
    })))

  it.live(
    "an invalid login, an unknown database, and a missing server",
    () =>
      Effect.gen(function*() {
        const { host, port, username } = server
        // only a missing server makes the start wait, so the others would never end otherwise
        const connect = (change: PgClients.PgPoolConfig, startTimeout = Infinity) =>
          Effect.flip(
            Layer.build(
              PostgresLog.layerConnect({ host, port, username, database: "postgres", ...change }, { startTimeout })
            )
          )
        yield* admin("CREATE ROLE stranger LOGIN PASSWORD 'right'")
        yield* demandPassword("stranger")
        const refused = yield* connect({ username: "stranger", ...password("wrong") })
        expect(refused).toMatchObject({ _tag: "LogRefused", reason: "Authentication", cause: { _tag: "SqlError" } })
        expect(refused.message).toMatch(
          /password authentication failed for user "stranger"; check the user and the pass/
        )
        const missing = yield* connect({ database: "nowhere" })
        expect(missing).toMatchObject({ _tag: "LogRefused", reason: "Configuration" })
        expect(missing.message).toContain("database \"nowhere\" does not exist")
        expect(yield* connect({ port: yield* freePort }, 0)).toMatchObject({ _tag: "LogUnavailable" })
      })
  )

  it.live("a server that is too old, and tables of a later release", () =>
    quiet(Effect.gen(function*() {
      const sql = Context.get(yield* Layer.build(client(server)), PgClient)
      const old = { unsafe: () => Effect.succeed([{ number: "120022", version: "12.22" }]) }
      const aged = { ...sql, withoutTransforms: () => old } as unknown as PgClients.PgClient
      const refused = yield* Effect.flip(Effect.provideService(PostgresLog.migrate(), PgClient, aged))
      expect(refused).toMatchObject({ reason: "Version", detail: "the server has version 12.22, and 13 is the oldest" })
      yield* open({ schema: "later" })
      yield* admin("INSERT INTO later.version VALUES (99)")
      expect(yield* Effect.flip(open({ schema: "later" }))).toMatchObject({ _tag: "LogRefused", reason: "Version" })
    })))

  it.live("to migrate tables on which nodes still run, until their leases have ended", () =>
    quiet(Effect.gen(function*() {
      const running = yield* open({ schema: "earlier" })
      yield* running.append([bytes])
      yield* admin("DELETE FROM earlier.version WHERE version > 1")
      const versions = Effect.map(admin("SELECT version FROM earlier.version"), ([rows]) => rows!.length)
      const refused = yield* Effect.scoped(
        Effect.andThen(running.campaign("a"), Effect.flip(open({ schema: "earlier" })))
      )
      expect(refused).toMatchObject({ _tag: "LogRefused", reason: "Version" })
      expect(refused.message).toMatch(/still run on the schema "earlier" \(a\).*Stop all nodes, then start them all/)
      expect(yield* versions).toBe(1)

      // the lease of a killed node
      yield* admin("UPDATE earlier.lease SET until = clock_timestamp() + interval '1 s'")
      expect(yield* Effect.flatMap(open({ schema: "earlier" }), (log) => log.head)).toBe(1)
      expect(yield* versions).toBe(3)
    })))

  it.live(
    "to continue after the server has lost entries, even if others have written since",
    () =>
      quiet(Effect.gen(function*() {
        const schema = "a \"b\".c; --"
        const [log, other] = yield* Effect.all([open({ schema }), open({ schema })])
        yield* log.append([bytes, bytes, bytes])
        const name = `"a ""b"".c; --"`
        yield* admin(`DELETE FROM ${name}.entry WHERE position > 1`, `UPDATE ${name}.log SET head = 1`)
        expect(yield* Effect.flip(log.head)).toMatchObject({ _tag: "LogWentBack", seen: 3, head: 1 })
        expect(yield* Effect.flip(log.append([bytes]))).toMatchObject({ _tag: "LogWentBack", seen: 3 })
        yield* other.append([bytes, bytes, bytes])
        expect(yield* Effect.flip(log.read(3, 10))).toMatchObject({ _tag: "LogWentBack", seen: 3, head: undefined })
      }))
  )
})

it.live.skipIf(!isInstalled)(
  "an append waits for the synchronous standbys, although the server has synchronous_commit = local",
  () =>
    Effect.gen(function*() {
      const server = yield* Effect.acquireRelease(
        Effect.promise(() => start()),
        (one) => Effect.promise(async () => one.stop())
      )
      const admin = Context.get(yield* Layer.build(client(server)), PgClient)
      yield* admin`CREATE ROLE hasty LOGIN SUPERUSER`
      yield* admin`ALTER ROLE hasty SET synchronous_commit = local`
      const logs = yield* Layer.build(postgres(server, {}, { username: "hasty" }))
      const log = yield* Context.get(logs, SharedLog).open("log")
      yield* requireAbsentStandby(server.port)
      expect(yield* Effect.isSuccess(log.append([bytes]))).toBe(false)
    })
)
