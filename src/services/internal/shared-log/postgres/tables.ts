/**
 * The tables of shared logs in PostgreSQL, and their migrations.
 *
 * @internal
 */
import type * as SqlClient from "@effect/sql/SqlClient"
import { SqlError } from "@effect/sql/SqlError"
import * as Effect from "effect/Effect"
import { codeOf, identifier } from "../../../../postgres/sql.js"
import { LogRefused } from "../../../SharedLogError.js"
import { engine, failure } from "./errors.js"

/** The oldest supported server, as in `server_version_num`. */
const oldest = 130_000

/** The names of the tables, as they appear in a statement. */
export interface Tables {
  /** The name of the schema as text. */
  readonly name: string
  readonly schema: string
  readonly version: string
  readonly log: string
  readonly entry: string
  readonly lease: string
  readonly snapshot: string
  readonly piece: string
}

const names = ["version", "log", "entry", "lease", "snapshot", "piece"] as const

export const tablesOf = (schema: string): Tables => {
  const own = identifier(schema)
  const [version, log, entry, lease, snapshot, piece] = names.map((name) => `${own}.${name}`) as [
    string,
    string,
    string,
    string,
    string,
    string
  ]
  return { name: schema, schema: own, version, log, entry, lease, snapshot, piece }
}

/**
 * Each function creates the next version of the tables. Never change a released one. Add another one instead.
 *
 * `log` has a row for each log. Its `head` orders the entries: an append updates it first, and so has its lock until
 * the entries are committed. The row is short and has free space after it, so an update leaves no dead row behind.
 */
const migrations: ReadonlyArray<(tables: Tables) => ReadonlyArray<string>> = [
  ({ entry, lease, log, piece, snapshot }) => [
    `CREATE TABLE ${log} (
       id bigint PRIMARY KEY,
       name text NOT NULL,
       head bigint NOT NULL DEFAULT 0,
       floor bigint NOT NULL DEFAULT 0
     ) WITH (fillfactor = 20)`,
    `CREATE TABLE ${entry} (
       log bigint NOT NULL,
       position bigint NOT NULL,
       mark bigint NOT NULL,
       data bytea NOT NULL,
       PRIMARY KEY (log, position)
     ) WITH (autovacuum_vacuum_scale_factor = 0.05)`,
    `ALTER TABLE ${entry} ALTER data SET STORAGE EXTERNAL`,
    `CREATE TABLE ${lease} (
       log bigint PRIMARY KEY,
       term bigint NOT NULL,
       candidate text NOT NULL,
       until timestamptz NOT NULL
     ) WITH (fillfactor = 20)`,
    `CREATE TABLE ${snapshot} (
       log bigint PRIMARY KEY,
       position bigint NOT NULL,
       id bigint NOT NULL,
       pieces int NOT NULL
     )`,
    `CREATE TABLE ${piece} (
       log bigint NOT NULL,
       id bigint NOT NULL,
       number int NOT NULL,
       data bytea NOT NULL,
       PRIMARY KEY (log, id, number)
     )`,
    `ALTER TABLE ${piece} ALTER data SET STORAGE EXTERNAL`
  ]
]

const newest = migrations.length

const refuse = (reason: LogRefused["reason"], detail: string, cause?: unknown) =>
  new LogRefused({ engine, reason, detail, cause })

/** The version of the tables; 0 if there are none. */
const versionOf = (sql: SqlClient.SqlClient, { version }: Tables): Effect.Effect<number, SqlError> =>
  sql.unsafe<{ readonly version: number }>(`SELECT max(version) AS version FROM ${version}`).pipe(
    Effect.map(([row]) => Number(row?.version ?? 0)),
    Effect.catchAll((error) =>
      ["3F000", "42P01"].includes(codeOf(error) ?? "") ? Effect.succeed(0) : Effect.fail(error)
    )
  )

/** Brings the tables to the version of this release. Two nodes may do it at the same time. */
const migrate = (sql: SqlClient.SqlClient, tables: Tables) =>
  sql.withTransaction(Effect.gen(function*() {
    // at a higher level, a node that has waited for the lock would not see what the other one did
    yield* sql.unsafe("SET TRANSACTION ISOLATION LEVEL READ COMMITTED")
    yield* sql.unsafe("SELECT pg_advisory_xact_lock(hashtext($1))", [`synod ${tables.schema}`])
    const [found] = yield* sql.unsafe("SELECT 1 FROM pg_namespace WHERE nspname = $1", [tables.name])
    if (found === undefined) yield* sql.unsafe(`CREATE SCHEMA ${tables.schema}`)
    yield* sql.unsafe(`CREATE TABLE IF NOT EXISTS ${tables.version} (version int PRIMARY KEY)`)
    const [row] = yield* sql.unsafe<{ readonly version: number | null }>(
      `SELECT max(version) AS version FROM ${tables.version}`
    )
    for (let version = Number(row?.version ?? 0); version < newest; version++) {
      for (const statement of migrations[version]!(tables)) yield* sql.unsafe(statement)
      yield* sql.unsafe(`INSERT INTO ${tables.version} VALUES (${version + 1})`)
    }
  })).pipe(
    // on a connection that broke, the client cannot roll back either, and takes that for a defect
    Effect.catchAllDefect((defect) => defect instanceof SqlError ? Effect.fail(defect) : Effect.die(defect))
  )

const rights = ["SELECT", "INSERT", "UPDATE", "DELETE"] as const

/** Checks the server, makes the tables or brings them to this version, and checks the rights. */
export const prepare = (sql: SqlClient.SqlClient, tables: Tables) =>
  Effect.gen(function*() {
    const [server] = yield* sql.unsafe<{ readonly number: string; readonly version: string; readonly fsync: string }>(
      "SELECT current_setting('server_version_num') AS number, current_setting('server_version') AS version, " +
        "current_setting('fsync') AS fsync"
    )
    if (Number(server?.number) < oldest) {
      return yield* refuse("Version", `the server has version ${server?.version}, and ${oldest / 10_000} is the oldest`)
    }
    if (server?.fsync === "off") {
      yield* Effect.logWarning("PostgreSQL runs with fsync = off: a crash of its machine loses confirmed entries")
    }
    const found = yield* versionOf(sql, tables)
    if (found > newest) {
      return yield* refuse(
        "Version",
        `the tables in the schema ${tables.schema} have version ${found}, and this release knows version ${newest}`
      )
    }
    if (found < newest) yield* migrate(sql, tables)
    const [missing] = yield* sql.unsafe<{ readonly missing: string | null }>(
      `SELECT string_agg(r || ' on ' || t, ', ') AS missing FROM unnest($1::text[]) t, unnest($2::text[]) r
       WHERE NOT has_table_privilege(t, r)`,
      [[tables.log, tables.entry, tables.lease, tables.snapshot, tables.piece], rights]
    )
    if (typeof missing?.missing === "string") {
      return yield* refuse("Permission", `the user lacks ${missing.missing}`)
    }
  }).pipe(Effect.catchTag("SqlError", (error) => Effect.fail(failure(error))))
