/**
 * Tells a table that has lost its rows from one that has none. After a `TRUNCATE`, or a restore that has left a table
 * out, each actor would otherwise count as new, and would begin again with its initial state.
 *
 * Each table has one marker row in a partition that does not exist, where no release reads, scans or deletes. The
 * markers have the same primary key in each store, so a dump that is loaded into a used schema fails for all tables.
 *
 * The first start adds all markers in one transaction, so each of them is the record that the others must exist. Unlike
 * a new version of the tables, this needs no rights of the owner, and lets hosts of earlier releases start. If all markers
 * are missing, `hasLostAll` tells an emptied store from one of an earlier release.
 *
 * The marker of `members` holds the time of that first start, or nothing if 0.5.0 has written it. A dump and a standby keep
 * it, so it tells a store that has gone back from a new one in its place.
 *
 * @internal
 */
import type { SqlClient } from "@effect/sql/SqlClient"
import type { SqlError } from "@effect/sql/SqlError"
import * as Effect from "effect/Effect"
import { boolean, onlyRow, orNull, reading, type Row, type Rows, text } from "../../../../postgres/columns.js"
import { exclusively, type Layout } from "../../../../postgres/schema.js"
import { hiding, identifier, quoted, server, serverWaiting } from "../../../../postgres/sql.js"
import { isIncomplete } from "../../../../protocols/durable-actors/Imports.js"
import { ownedTables, sharedTables, type Table } from "../../../../protocols/durable-actors/Rows.js"
import { ActorStoreError, type ActorStoreService } from "../types.js"

/** The routines of the option `sql` use the partition -1 for the beginning of a copy. */
const marker = { partition: -2, key: "marker" }

const tables: ReadonlyArray<Table> = [...ownedTables, ...sharedTables]

/** The time between two checks of all markers by a running node. */
const checkMillis = 5_000

/** How long a start waits for a locked table in one attempt. */
const startWaitMillis = 5_000

/** The markers of the tables that a read concerns, each as a key and as a range. */
export const markersOf = (reads: ReadonlyArray<{ readonly table: Table }>) =>
  Array.from(
    new Set(reads.map(({ table }) => table)),
    (table) => ({ table, ...marker, after: "", before: undefined, limit: 1 })
  )

/** A statement that names the tables without a marker. `schema` is an identifier. */
export const findUnmarked = (schema: string, waitMillis: number): string =>
  `SELECT standby, ${hiding(tables.map((table) => `${schema}.${table}`))}, array_to_string(ARRAY(
    SELECT names[place] FROM ${schema}.get_rows(
      names, array_fill(${marker.partition}, '{${tables.length}}'), array_fill('${marker.key}'::text, '{${tables.length}}')
    ) WHERE data IS NULL
  ), ' ') AS unmarked FROM ${serverWaiting(waitMillis)}, CAST('{${tables.join()}}' AS text[]) AS names`

export const unmarkedIn = (rows: Rows): ReadonlyArray<Table> => {
  const names = text(onlyRow(rows), "unmarked").split(" ")
  return tables.filter((table) => names.includes(table))
}

/** A statement that any server answers, whatever its timeline. `schema` is an identifier. */
export const findCreation = (schema: string): string =>
  `SELECT standby, (
    SELECT encode(value, 'hex') FROM ${schema}.members WHERE partition = ${marker.partition} AND key = '${marker.key}'
  ) AS creation FROM ${server}`

/** Returns null for a store that has no markers yet. */
export const creationIn = (rows: Rows): string | null => orNull(text, onlyRow(rows), "creation")

const insertion = (schema: string, table: Table, value = "''"): string =>
  `INSERT INTO ${schema}.${table} VALUES (${marker.partition}, '${marker.key}', ${value})`

const emptied = (schema: string, unmarked: ReadonlyArray<Table>): ActorStoreError =>
  new ActorStoreError({
    detail: `PostgreSQL: the store has lost the rows of ${unmarked.map((table) => `${schema}.${table}`).join(", ")}, ` +
      "as after a TRUNCATE or a restore that has left a table out. Stop the hosts, and restore a whole backup into " +
      "an empty schema. In development, drop the schema. " +
      "To accept the loss instead, stop the hosts and run this statement: " +
      unmarked.map((table) => `${insertion(schema, table)};`).join(" ")
  })

/** Refuses a store that lacks a marker. A new store, and one of an earlier release, gets its markers. */
export const establishMarkers = (sql: SqlClient, layout: Layout): Effect.Effect<void, ActorStoreError | SqlError> =>
  Effect.gen(function*() {
    const schema = identifier(layout.schema)
    const find = reading(sql.unsafe<Row>(findUnmarked(schema, startWaitMillis)), unmarkedIn)
    let unmarked = yield* find
    if (unmarked.length === tables.length) {
      const mark = Effect.gen(function*() {
        // another node may have been first
        if ((yield* find).length < tables.length || (yield* hasLostAll(sql, layout))) return
        for (const table of tables) {
          yield* sql.unsafe(insertion(schema, table, table === "members" ? "timestamptz_send(now())" : undefined))
        }
      })
      yield* exclusively(sql, layout, mark)
      unmarked = yield* find
    }
    if (unmarked.length > 0) return yield* emptied(schema, unmarked)
    const { isOwner, isRecorded } = yield* findRecord(sql, layout)
    if (isRecorded || !isOwner) return
    const comment = sql.unsafe(`COMMENT ON COLUMN ${layout.version}.version IS ${quoted(record)}`)
    yield* exclusively(sql, layout, Effect.asVoid(comment))
  })

/** This comment survives a `TRUNCATE` and is part of a dump. Only the owner of the tables can write it. */
const record = "Each table of this store has a marker row. Synod reads this comment."

const findRecord = (sql: SqlClient, { version }: Layout) =>
  reading(
    sql.unsafe<Row>(
      `SELECT pg_has_role(relowner, 'USAGE') AS owns, col_description(c.oid, attnum) IS NOT DISTINCT FROM $2::text AS recorded
      FROM pg_class AS c JOIN pg_attribute ON attrelid = c.oid AND attname = 'version' WHERE c.oid = $1::text::regclass`,
      [version, record]
    ),
    (rows) => ({ isOwner: boolean(onlyRow(rows), "owns"), isRecorded: boolean(onlyRow(rows), "recorded") })
  )

/**
 * Whether a store without any marker was emptied. Other rows prove nothing, because the heartbeats and commits of a
 * running host add new ones.
 *
 * Without the record, the claims decide. A host of any release writes its formats or its release to `schemas` before it
 * claims a partition, and never again while it runs. An unfinished import has claims without those rows, but its next
 * attempt replaces all rows anyway. The other stores with such claims have never had an actor type. They cannot be told
 * from an emptied one, so they are refused too.
 */
const hasLostAll = (sql: SqlClient, layout: Layout): Effect.Effect<boolean, SqlError> =>
  Effect.gen(function*() {
    if ((yield* findRecord(sql, layout)).isRecorded) return true
    const schema = identifier(layout.schema)
    const owners = yield* reading(
      sql.unsafe<Row>(
        `SELECT DISTINCT owner FROM ${schema}.partitions WHERE epoch > 0
        AND NOT EXISTS (SELECT FROM ${schema}.schemas WHERE key LIKE 'format/%' OR key LIKE 'release/%')`
      ),
      // the store escapes an owner like a string of JSON
      (rows) => rows.map((row) => JSON.parse(`"${text(row, "owner")}"`) as string)
    )
    return owners.length > 0 && !owners.some(isIncomplete)
  })

type Guarded = Pick<ActorStoreService, "commit" | "coordinate" | "get" | "scan">

/** Makes all calls of a running node fail while a marker is missing. */
export class MarkerWatch {
  private isMissing = false
  private checkedAt: number

  /** `schema` is an identifier, and `find` runs the statement of `findUnmarked`. */
  constructor(
    private readonly schema: string,
    private readonly find: Effect.Effect<ReadonlyArray<Table>, ActorStoreError>,
    private readonly now: () => number
  ) {
    this.checkedAt = now()
  }

  /** Takes the results of a read that began with these markers. Returns the other results, if no marker is missing. */
  after<A>(
    markers: ReadonlyArray<{ readonly table: Table }>,
    results: ReadonlyArray<A>,
    isFound: (result: A | undefined) => boolean
  ): Effect.Effect<ReadonlyArray<A>, ActorStoreError> {
    const unmarked = markers.filter((_, i) => !isFound(results[i])).map(({ table }) => table)
    return unmarked.length === 0 ? Effect.succeed(results.slice(markers.length)) : this.refuse(unmarked)
  }

  guard({ commit, coordinate, get, scan }: Guarded): Guarded {
    const ifWhole = <A>(call: () => Effect.Effect<A, ActorStoreError>) =>
      Effect.suspend(() => this.isMissing ? Effect.flatMap(this.check(), call) : call())
    return {
      commit: (...given) => ifWhole(() => commit(...given)),
      coordinate: (...given) => ifWhole(() => Effect.tap(coordinate(...given), () => this.checkIfDue())),
      get: (keys) => ifWhole(() => get(keys)),
      scan: (ranges) => ifWhole(() => scan(ranges))
    }
  }

  /** A heartbeat does not wait for this check, because a lock on any one table delays it. */
  private checkIfDue(): Effect.Effect<void> {
    if (this.now() - this.checkedAt < checkMillis) return Effect.void
    this.checkedAt = this.now()
    return Effect.asVoid(Effect.forkDaemon(Effect.ignore(this.check())))
  }

  private check(): Effect.Effect<void, ActorStoreError> {
    return Effect.flatMap(this.find, (unmarked): Effect.Effect<void, ActorStoreError> => {
      if (unmarked.length > 0) return this.refuse(unmarked)
      this.isMissing = false
      return Effect.void
    })
  }

  private refuse(unmarked: ReadonlyArray<Table>): Effect.Effect<never, ActorStoreError> {
    this.isMissing = true
    return Effect.fail(emptied(this.schema, unmarked))
  }
}
