/**
 * The tables of shared logs in PostgreSQL, and their migrations.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type * as SqlClient from "effect/sql/SqlClient"
import type { SqlError } from "effect/sql/SqlError"
import { reading, type Row, text } from "../../../../../postgres/columns.js"
import { Refusal } from "../../../../../postgres/refusal.js"
import * as Schema from "../../../../../postgres/schema.js"
import { identifier } from "../../../../../postgres/sql.js"
import * as Durations from "../../../../../time/Durations.js"

/** The names of the tables, as they appear in a statement. */
export interface Tables {
  /** The name of the schema as text. */
  readonly name: string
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
  return { name: schema, version, log, entry, lease, snapshot, piece }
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
  ],
  // only the numbers, at which the nodes of a lower protocol refuse to start
  () => [],
  () => []
]

/** A lease that outlasts this time counts as held. It is shorter than the least time that a start has. */
const patienceMillis = 8_000
const lookMillis = 100

/**
 * Refuses a migration while nodes run on the tables. Each holds the lease of its name. That of a killed node ends by
 * itself, and only a running node extends it.
 */
const assertUnused = (sql: SqlClient.SqlClient, { lease, name }: Tables): Effect.Effect<void, Refusal | SqlError> =>
  Effect.gen(function*() {
    const held = reading(
      sql.unsafe<Row>(`SELECT candidate, until::text FROM ${lease} WHERE until > clock_timestamp() ORDER BY 1`),
      (rows) => rows.map((row) => ({ node: text(row, "candidate"), until: text(row, "until") }))
    )
    let leases = yield* held
    const ends = new Set(leases.map(({ until }) => until))
    for (let waited = 0; leases.length > 0; waited += lookMillis) {
      if (waited >= patienceMillis || leases.some(({ until }) => !ends.has(until))) {
        const nodes = [...new Set(leases.map(({ node }) => node))].join(", ")
        const detail = `nodes of an earlier version of Synod still run on the schema ${identifier(name)} (${nodes}). ` +
          "Nothing was changed. Stop all nodes, then start them all with this version"
        return yield* new Refusal({ reason: "Version", detail })
      }
      yield* Durations.sleep(lookMillis)
      leases = yield* held
    }
  })

/** Checks the server, makes the tables or brings them to this version, and checks the rights. */
export const prepare = (sql: SqlClient.SqlClient, tables: Tables) =>
  Schema.prepare(sql, {
    schema: tables.name,
    version: tables.version,
    tables: [tables.log, tables.entry, tables.lease, tables.snapshot, tables.piece],
    migrations: migrations.map((statementsOf) => statementsOf(tables)),
    beforeMigration: (client) => assertUnused(client, tables)
  })
