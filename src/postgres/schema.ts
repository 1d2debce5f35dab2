/**
 * Creates the tables of a service in PostgreSQL, and brings them to the version of this release.
 *
 * @internal
 */
import type * as SqlClient from "@effect/sql/SqlClient"
import { SqlError } from "@effect/sql/SqlError"
import * as Effect from "effect/Effect"
import { Refusal } from "./refusal.js"
import { codeOf, identifier } from "./sql.js"

/** The oldest supported server, as in `server_version_num`. */
const oldest = 130_000

export interface Layout {
  /** The name of the schema as text. */
  readonly schema: string
  /** The table with a row for each version. Like `tables`, it is written as in a statement. */
  readonly version: string
  /** The tables that the service reads and writes. */
  readonly tables: ReadonlyArray<string>
  /** The statements that create each version. Never change a released one. Add another one instead. */
  readonly migrations: ReadonlyArray<ReadonlyArray<string>>
}

/** Throws a `RangeError` if PostgreSQL would refuse or shorten the name. */
export const checkedSchema = (service: string, schema: string): string => {
  const bytes = new TextEncoder().encode(schema).length
  if (bytes >= 1 && bytes <= 63 && !schema.includes("\0")) return schema
  throw new RangeError(`${service}: a schema has a name of 1 to 63 bytes, got ${JSON.stringify(schema)}`)
}

const rights = ["SELECT", "INSERT", "UPDATE", "DELETE"] as const

/** Checks the server, makes the tables or brings them to this version, and checks the rights. */
export const prepare = (sql: SqlClient.SqlClient, layout: Layout): Effect.Effect<void, Refusal | SqlError> =>
  Effect.gen(function*() {
    const [server] = yield* sql.unsafe<
      { readonly number: string; readonly version: string; readonly fsync: string; readonly local: boolean }
    >(
      "SELECT current_setting('server_version_num') AS number, current_setting('server_version') AS version, " +
        "current_setting('fsync') AS fsync, " +
        "current_setting('synchronous_standby_names') <> '' AND current_setting('synchronous_commit') = 'local' AS local"
    )
    if (Number(server?.number) < oldest) {
      const detail = `the server has version ${server?.version}, and ${oldest / 10_000} is the oldest`
      return yield* new Refusal({ reason: "Version", detail })
    }
    if (server?.local === true) {
      yield* Effect.logWarning(
        "PostgreSQL has synchronous standbys, and synchronous_commit = local: a failover loses confirmed entries. Set it to on"
      )
    }
    if (server?.fsync === "off") {
      yield* Effect.logWarning("PostgreSQL runs with fsync = off: a crash of its machine loses confirmed entries")
    }
    const [found, newest] = [yield* versionOf(sql, layout), layout.migrations.length]
    if (found > newest) {
      const detail = `the tables in the schema ${identifier(layout.schema)} have version ${found}, ` +
        `and this release knows version ${newest}`
      return yield* new Refusal({ reason: "Version", detail })
    }
    if (found < newest) yield* migrate(sql, layout)
    const [missing] = yield* sql.unsafe<{ readonly missing: string | null }>(
      `SELECT string_agg(r || ' on ' || t, ', ') AS missing FROM unnest($1::text[]) t, unnest($2::text[]) r
       WHERE NOT has_table_privilege(t, r)`,
      [layout.tables, rights]
    )
    if (typeof missing?.missing === "string") {
      return yield* new Refusal({ reason: "Permission", detail: `the user lacks ${missing.missing}` })
    }
  })

/** The version of the tables, or 0 if they do not exist. */
const versionOf = (sql: SqlClient.SqlClient, { version }: Layout): Effect.Effect<number, SqlError> =>
  sql.unsafe<{ readonly version: number }>(`SELECT max(version) AS version FROM ${version}`).pipe(
    Effect.map(([row]) => Number(row?.version ?? 0)),
    Effect.catchAll((error) =>
      ["3F000", "42P01"].includes(codeOf(error) ?? "") ? Effect.succeed(0) : Effect.fail(error)
    )
  )

/** Brings the tables to the version of this release. Two nodes may do it at the same time. */
const migrate = (sql: SqlClient.SqlClient, layout: Layout) =>
  exclusively(
    sql,
    layout,
    Effect.gen(function*() {
      const schema = identifier(layout.schema)
      const [found] = yield* sql.unsafe("SELECT 1 FROM pg_namespace WHERE nspname = $1", [layout.schema])
      if (found === undefined) yield* sql.unsafe(`CREATE SCHEMA ${schema}`)
      yield* sql.unsafe(`CREATE TABLE IF NOT EXISTS ${layout.version} (version int PRIMARY KEY)`)
      const [row] = yield* sql.unsafe<{ readonly version: number | null }>(
        `SELECT max(version) AS version FROM ${layout.version}`
      )
      for (let version = Number(row?.version ?? 0); version < layout.migrations.length; version++) {
        for (const statement of layout.migrations[version]!) yield* sql.unsafe(statement)
        yield* sql.unsafe(`INSERT INTO ${layout.version} VALUES (${version + 1})`)
      }
    })
  )

/** Changes a schema in one transaction, while no other node does. */
export const exclusively = (
  sql: SqlClient.SqlClient,
  { schema }: Layout,
  change: Effect.Effect<void, SqlError>
): Effect.Effect<void, SqlError> =>
  sql.withTransaction(Effect.gen(function*() {
    // at a higher level, a node that has waited for the lock would not see what the other one did
    yield* sql.unsafe("SET TRANSACTION ISOLATION LEVEL READ COMMITTED")
    // a node that is paused here must not keep the others from starting
    yield* sql.unsafe("SET LOCAL idle_in_transaction_session_timeout = '10s'")
    yield* sql.unsafe("SELECT pg_advisory_xact_lock(hashtext($1))", [`synod ${identifier(schema)}`])
    yield* change
  })).pipe(
    // on a connection that broke, the client cannot roll back either, and takes that for a defect
    Effect.catchAllDefect((defect) => defect instanceof SqlError ? Effect.fail(defect) : Effect.die(defect))
  )
