/**
 * The tables of durable actors in PostgreSQL, and their migrations.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type { SqlClient } from "effect/sql/SqlClient"
import type { SqlError } from "effect/sql/SqlError"
import { purpose } from "../../../../../cluster/internal/purpose.js"
import { boolean, integer, onlyRow, orNull, reading, type Row, text } from "../../../../../postgres/columns.js"
import type { Refusal } from "../../../../../postgres/refusal.js"
import * as Schema from "../../../../../postgres/schema.js"
import { codeOf, identifier, reasonOf } from "../../../../../postgres/sql.js"
import type { Table } from "../../../../../protocols/durable-actors/Rows.js"
import { checkRecorded, defaultPartitions } from "../arguments.js"
import { ActorStoreError } from "../types.js"
import { addEras } from "./eras.js"
import { dropProceduresOfVersion1, needsOwner, takeOver } from "./format3To8Tables.js"
import { routinesIn, settle } from "./home.js"
import { layoutOf as jsonLayoutOf } from "./json.js"
import { addMarkers, checkMarkers } from "./markers.js"
import { routinesOf } from "./routines.js"
import { failure } from "./store.js"

/**
 * Rows come and go all the time. Vacuum begins after a few dead rows whatever the size of the table, never rests, always
 * cleans the index, and does not take the lock that shortening the file needs.
 */
const queue = "autovacuum_vacuum_scale_factor = 0.01, autovacuum_vacuum_threshold = 1000, " +
  "autovacuum_vacuum_cost_delay = 0, vacuum_index_cleanup = on, vacuum_truncate = false"

/** Rows are updated. With free space in its page, an update changes no index and needs no vacuum. */
const updated = (fillfactor: number): string => `fillfactor = ${fillfactor}, vacuum_truncate = false`

/** The tables, with their storage parameters. Another table needs another migration. */
const storage: { readonly [table in Table]: string } = {
  actors: `${updated(80)}, autovacuum_vacuum_scale_factor = 0.05`,
  answers: queue,
  counters: updated(50),
  dead_letters: queue,
  events: queue,
  expiry: queue,
  jobs: queue,
  keys: queue,
  outbox: queue,
  reminders: queue,
  members: updated(20),
  schemas: updated(100)
}

/** `partitions` is the number of partitions that a new store gets. */
const layoutOf = (name: string, partitions: number): Schema.Layout => {
  const schema = identifier(name)
  const tables = Object.keys(storage)
  const layout: Schema.Layout = {
    schema: name,
    version: `${schema}.store_version`, // a shared log in the same schema has the table `version`
    tables: ["partitions", ...tables].map((table) => `${schema}.${table}`),
    migrations: [
      [
        `CREATE TABLE ${schema}.partitions (
        partition int PRIMARY KEY,
        owner text NOT NULL DEFAULT '',
        epoch bigint NOT NULL DEFAULT 0,
        sequence bigint NOT NULL DEFAULT 0
      ) WITH (${updated(10)})`,
        `INSERT INTO ${schema}.partitions (partition) SELECT generate_series(0, ${partitions - 1})`,
        ...Object.entries(storage).map(([table, parameters]) => `CREATE TABLE ${schema}.${table} (
          partition int NOT NULL,
          key text COLLATE "C" NOT NULL,
          value bytea NOT NULL,
          PRIMARY KEY (partition, key)
        ) WITH (${parameters})`),
        ...addEras(schema),
        ...addMarkers(schema)
      ],
      [
        // version 2 had the same routines as version 3, apart from the number that they check
      ],
      [...routinesOf(schema, tables), dropProceduresOfVersion1(schema)]
    ],
    beforeMigration: (sql) => takeOver(sql, layout)
  }
  return layout
}

type StartError = ActorStoreError | Refusal | SqlError

export const startFailure = (error: StartError): ActorStoreError =>
  error._tag === "SqlError"
    ? failure(error)
    : error._tag === "Refusal"
    ? new ActorStoreError({ detail: `PostgreSQL: ${error.detail}` })
    : error

/** Whether the schema has a store. This creates nothing. */
export const exists = (sql: SqlClient, schema: string): Effect.Effect<boolean, StartError> =>
  Effect.map(Schema.versionOf(sql, layoutOf(schema, defaultPartitions)), (version) => version > 0)

/** Makes the tables or brings them to this version. Returns the recorded number of partitions. */
export const prepare = (
  sql: SqlClient,
  schema: string,
  wanted: number | undefined
): Effect.Effect<number, StartError> =>
  Effect.gen(function*() {
    const layout = layoutOf(schema, wanted ?? defaultPartitions)
    if ((yield* purpose) === "deploy check") yield* refuseMigration(sql, layout)
    yield* Effect.catch(Schema.prepare(sql, layout), (error) => withRemedy(sql, layout, error))
    yield* checkRoutines(sql, layout)
    yield* settle(sql, layout, [jsonLayoutOf(schema)])
    const [count, last] = yield* reading(
      sql.unsafe<Row>(`SELECT count(*)::int AS count, max(partition) AS last FROM ${identifier(schema)}.partitions`),
      (rows) => [integer(onlyRow(rows), "count"), orNull(integer, onlyRow(rows), "last")] as const
    )
    const store = `the store in the schema ${identifier(schema)}`
    if (last !== count - 1) {
      return yield* new ActorStoreError({
        detail: `${store} lacks rows of its table partitions; restore the database, or in development drop the schema`
      })
    }
    yield* checkMarkers(sql, identifier(schema))
    return yield* checkRecorded(wanted, count) ?? Effect.succeed(count)
  })

/** The check of a deploy changes nothing, and a migration would lock the deployed release out. */
const refuseMigration = (sql: SqlClient, layout: Schema.Layout): Effect.Effect<void, StartError> =>
  Effect.gen(function*() {
    const found = yield* Schema.versionOf(sql, layout)
    if (found === 0 || found >= layout.migrations.length) return
    return yield* new ActorStoreError({
      detail: `PostgreSQL: the tables in the schema ${identifier(layout.schema)} are those of an earlier version of ` +
        "Synod, and a check does not migrate them. Take a backup with that version, restore it with this one into " +
        "an empty folder or schema, and check that copy"
    })
  })

/** A role that lacks a right for the migration of existing tables is sent to their owner. */
const withRemedy = (sql: SqlClient, layout: Schema.Layout, error: Refusal | SqlError) =>
  Effect.gen(function*() {
    if (codeOf(error) !== "42501") return yield* Effect.fail(error)
    const found = yield* Effect.mapError(Schema.versionOf(sql, layout), () => error)
    const isUpgrade = found > 0 && found < layout.migrations.length
    return yield* Effect.fail(isUpgrade ? needsOwner(layout.schema, reasonOf(error)) : error)
  })

const checkRoutines = (sql: SqlClient, layout: Schema.Layout) =>
  Effect.gen(function*() {
    const found = yield* reading(
      sql.unsafe<Row>(
        `SELECT proname::text AS name, has_function_privilege(oid, 'EXECUTE') AS allowed
        FROM pg_proc WHERE pronamespace = $1::text::regnamespace`,
        [identifier(layout.schema)]
      ),
      (rows) => rows.map((row) => ({ name: text(row, "name"), allowed: boolean(row, "allowed") }))
    )
    const problems = routinesIn(layout).flatMap(([name]) => {
      const [routine, allowed] = [
        `${identifier(layout.schema)}.${name}`,
        found.find((one) => one.name === name)?.allowed
      ]
      if (allowed === undefined) return [`the routine ${routine} is missing; copy a store with pg_dump`]
      return allowed ? [] : [`the user lacks EXECUTE on ${routine}`]
    })
    if (problems.length > 0) return yield* new ActorStoreError({ detail: `PostgreSQL: ${problems.join("; ")}` })
  })
