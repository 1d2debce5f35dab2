/**
 * Creates the tables of a service in PostgreSQL, and brings them to the version of this release.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type * as SqlClient from "effect/sql/SqlClient"
import { SqlError } from "effect/sql/SqlError"
import { boolean, integer, onlyRow, orNull, reading, type Row, type Rows, text } from "./columns.js"
import { checkDurability } from "./durability.js"
import { checkHabits } from "./habits.js"
import { Refusal } from "./refusal.js"
import { codeOf, hiddenRows, identifier } from "./sql.js"

/** The oldest supported server, as in `server_version_num`. */
const oldest = 130_000

export interface Layout {
  /** The name of the schema as text. */
  readonly schema: string
  /** The table with a row for each version. Like `tables`, it is written as in a statement. */
  readonly version: string
  /** The tables that the service reads and writes. */
  readonly tables: ReadonlyArray<string>
  /** Further tables of the service, on which its role needs no rights. */
  readonly otherTables?: ReadonlyArray<string>
  /** The statements that create each version. Never change a released one. Add another one instead. */
  readonly migrations: ReadonlyArray<ReadonlyArray<string>>
  /** Runs in the transaction of a migration, under its lock, before existing tables of a lower version are changed. */
  readonly beforeMigration?: (sql: SqlClient.SqlClient) => Effect.Effect<void, Refusal | SqlError>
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
    yield* checkServer(sql)
    const [found, newest] = [yield* versionOf(sql, layout), layout.migrations.length]
    if (found > newest) {
      const detail = `the tables in the schema ${identifier(layout.schema)} have version ${found}, ` +
        `and this release knows version ${newest}. A newer release of Synod has migrated them. ` +
        "Start this node with that release, or restore a backup from before the upgrade"
      return yield* new Refusal({ reason: "Version", detail })
    }
    if (found < newest) yield* migrate(sql, layout)
    yield* checkTables(sql, layout)
    yield* checkRights(sql, layout)
  })

const checkServer = (sql: SqlClient.SqlClient) =>
  Effect.gen(function*() {
    const server = yield* reading(
      sql.unsafe<Row>(
        `SELECT current_setting('server_version_num') AS number, current_setting('server_version') AS version`
      ),
      (rows) => ({ isTooOld: integer(onlyRow(rows), "number") < oldest, version: text(onlyRow(rows), "version") })
    )
    if (server.isTooOld) {
      const detail = `the server has version ${server.version}, and ${oldest / 10_000} is the oldest`
      return yield* new Refusal({ reason: "Version", detail })
    }
    yield* checkHabits(sql)
    yield* checkDurability(sql)
  })

/** Refuses tables that a policy hides, or that still follow another server. It precedes each read of their rows. */
const checkSource = (sql: SqlClient.SqlClient, { schema, tables, version }: Layout) =>
  Effect.gen(function*() {
    const found = yield* reading(
      sql.unsafe<Row>(
        `SELECT coalesce(bool_or(row_security_active(c.oid)), false) AS hiding,
          coalesce(bool_or(c.oid IN (SELECT srrelid FROM pg_subscription_rel)), false) AS subscribed
        FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = relnamespace
        WHERE nspname = $1 AND $2::text || relname = ANY($3::text[])`,
        [schema, `${identifier(schema)}.`, [version, ...tables]]
      ),
      (rows) => ({ isHiding: boolean(onlyRow(rows), "hiding"), isSubscribed: boolean(onlyRow(rows), "subscribed") })
    )
    if (found.isHiding) return yield* new Refusal({ reason: "Permission", detail: hiddenRows })
    if (!found.isSubscribed) return
    const detail = `the tables in the schema ${identifier(schema)} are a logical replica, whose source may still ` +
      "serve; close the source, let the replica catch up, and drop the subscription"
    return yield* new Refusal({ reason: "Configuration", detail })
  })

/** What the catalog says about those tables of a layout that exist. */
const findTables = (sql: SqlClient.SqlClient, layout: Layout) =>
  reading(
    sql.unsafe<Row>(
      `SELECT $2::text || relname AS name, relpersistence = 'p' AS logged,
        EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indisprimary) AS keyed
      FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = relnamespace
      WHERE nspname = $1 AND $2::text || relname = ANY($3::text[]) ORDER BY relname`,
      [layout.schema, `${identifier(layout.schema)}.`, allTablesOf(layout)]
    ),
    (rows) =>
      rows.map((row) => ({ name: text(row, "name"), isLogged: boolean(row, "logged"), hasKey: boolean(row, "keyed") }))
  )

const allTablesOf = ({ otherTables = [], tables, version }: Layout) => [version, ...tables, ...otherTables]

const unfinished = ({ schema }: Layout, sign: string): Refusal =>
  new Refusal({
    reason: "Configuration",
    detail: `the restore of the schema ${identifier(schema)} is unfinished: ${sign}. Let the restore finish, or ` +
      "restore a whole dump into an empty schema"
  })

/** Refuses tables that a restore has not completed, and those that a crash of the server would empty. */
export const checkTables = (sql: SqlClient.SqlClient, layout: Layout): Effect.Effect<void, Refusal | SqlError> =>
  Effect.gen(function*() {
    const found = yield* findTables(sql, layout)
    const missing = allTablesOf(layout).find((table) => found.every(({ name }) => name !== table))
    if (missing !== undefined) return yield* unfinished(layout, `the table ${missing} is missing`)
    const keyless = found.find(({ hasKey }) => !hasKey)
    if (keyless !== undefined) return yield* unfinished(layout, `the table ${keyless.name} has no primary key`)
    const mends = found.filter(({ isLogged }) => !isLogged).map(({ name }) => `ALTER TABLE ${name} SET LOGGED;`)
    if (mends.length === 0) return
    const detail = "a table of Synod is UNLOGGED, so a crash of the server would empty it. Let its owner run this " +
      `statement: ${mends.join(" ")}`
    return yield* new Refusal({ reason: "Configuration", detail })
  })

const checkRights = (sql: SqlClient.SqlClient, { tables }: Layout) =>
  Effect.gen(function*() {
    const missing = yield* reading(
      sql.unsafe<Row>(
        `SELECT string_agg(r || ' on ' || t, ', ') AS missing FROM unnest($1::text[]) t, unnest($2::text[]) r
         WHERE NOT has_table_privilege(t, r)`,
        [tables, rights]
      ),
      (rows) => orNull(text, onlyRow(rows), "missing")
    )
    if (missing !== null) return yield* new Refusal({ reason: "Permission", detail: `the user lacks ${missing}` })
  })

const versionIn = (rows: Rows): number => orNull(integer, onlyRow(rows), "version") ?? 0

/** The version of the tables, or 0 if they do not exist. Refuses tables that were restored without their rows. */
export const versionOf = (sql: SqlClient.SqlClient, layout: Layout): Effect.Effect<number, Refusal | SqlError> =>
  Effect.gen(function*() {
    yield* checkSource(sql, layout)
    // The tables come first. If another node creates them meanwhile, their version is then visible too.
    const found = (yield* findTables(sql, layout)).map(({ name }) => name)
    const version = yield* recordedVersion(sql, layout)
    const [, ...others] = allTablesOf(layout)
    // one table with a name of ours may belong to another program
    const areOurs = found.includes(layout.version) ? found.length > 1 : others.every((name) => found.includes(name))
    if (version > 0 || !areOurs) return version
    return yield* unfinished(layout, `its tables exist, but ${layout.version} records no version`)
  })

const recordedVersion = (sql: SqlClient.SqlClient, { version }: Layout): Effect.Effect<number, SqlError> =>
  reading(sql.unsafe<Row>(`SELECT max(version) AS version FROM ${version}`), versionIn).pipe(
    Effect.catch((error) => ["3F000", "42P01"].includes(codeOf(error) ?? "") ? Effect.succeed(0) : Effect.fail(error))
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
      yield* runMigrations(sql, layout)
    })
  )

/** Runs the migrations that the table of versions does not record. Call it within `exclusively`. */
export const runMigrations = (sql: SqlClient.SqlClient, layout: Layout): Effect.Effect<void, Refusal | SqlError> =>
  Effect.gen(function*() {
    const first = yield* reading(sql.unsafe<Row>(`SELECT max(version) AS version FROM ${layout.version}`), versionIn)
    const isUpgrade = first > 0 && first < layout.migrations.length
    if (isUpgrade && layout.beforeMigration !== undefined) yield* layout.beforeMigration(sql)
    for (let version = first; version < layout.migrations.length; version++) {
      for (const statement of layout.migrations[version]!) yield* sql.unsafe(statement)
      yield* sql.unsafe(`INSERT INTO ${layout.version} VALUES (${version + 1})`)
    }
  })

/** Changes a schema in one transaction, while no other node does. */
export const exclusively = <E>(
  sql: SqlClient.SqlClient,
  { schema }: Layout,
  change: Effect.Effect<void, E>
): Effect.Effect<void, E | SqlError> =>
  sql.withTransaction(Effect.gen(function*() {
    // at a higher level, a node that has waited for the lock would not see what the other one did
    yield* sql.unsafe("SET TRANSACTION ISOLATION LEVEL READ COMMITTED")
    // a node that is paused here must not keep the others from starting
    yield* sql.unsafe("SET LOCAL idle_in_transaction_session_timeout = '10s'")
    // the migration of another node may watch for running nodes, or build indexes
    yield* sql.unsafe("SET LOCAL statement_timeout = 0")
    yield* sql.unsafe("SELECT pg_advisory_xact_lock(hashtext($1))", [`synod ${identifier(schema)}`])
    yield* change
  })).pipe(
    // on a connection that broke, the client cannot roll back either, and takes that for a defect
    Effect.catchDefect((defect) => defect instanceof SqlError ? Effect.fail(defect) : Effect.die(defect))
  )
