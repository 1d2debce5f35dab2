/**
 * Tells a table that has lost its rows from one that has none. After a `TRUNCATE`, or a restore that has left a table
 * out, each actor would otherwise count as new, and would begin again with its initial state.
 *
 * Each table has one marker row in a partition that does not exist, where no host reads, scans or deletes. The
 * markers have the same primary key in each store, so a dump that is loaded into a used schema fails for all tables.
 *
 * The markers are created with the tables. That of `members` holds the time of the creation, or no bytes. A dump and a
 * standby keep it, so it tells a store that has gone back from a new one in its place.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type { SqlClient } from "effect/sql/SqlClient"
import type { SqlError } from "effect/sql/SqlError"
import * as Microtask from "../../../../../fibers/Microtask.js"
import { onlyRow, orNull, reading, type Row, type Rows, text } from "../../../../../postgres/columns.js"
import { hiding, server, serverWaiting } from "../../../../../postgres/sql.js"
import { ownedTables, sharedTables, type Table } from "../../../../../protocols/durable-actors/Rows.js"
import { ActorStoreError, type ActorStoreService } from "../types.js"

/** The routines of the option `sql` use the partition -1 for the beginning of a copy. */
const marker = { partition: -2, key: "marker" }

export const isMarker = `partition = ${marker.partition} AND key = '${marker.key}'`

export const markedTables: ReadonlyArray<Table> = [...ownedTables, ...sharedTables]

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
export const findUnmarked = (
  schema: string,
  waitMillis: number
): string => `SELECT standby, ${hiding(markedTables.map((table) => `${schema}.${table}`))}, array_to_string(ARRAY(
    SELECT names[place] FROM ${schema}.get_rows(
      names, array_fill(${marker.partition}, '{${markedTables.length}}'), array_fill('${marker.key}'::text, '{${markedTables.length}}')
    ) WHERE data IS NULL
  ), ' ') AS unmarked FROM ${serverWaiting(waitMillis)}, CAST('{${markedTables.join()}}' AS text[]) AS names`

export const unmarkedIn = (rows: Rows): ReadonlyArray<Table> => {
  const names = text(onlyRow(rows), "unmarked").split(" ")
  return markedTables.filter((table) => names.includes(table))
}

/** A statement that any server answers, whatever its timeline. `schema` is an identifier. */
export const findCreation = (schema: string): string => `SELECT standby, (
    SELECT encode(value, 'hex') FROM ${schema}.members WHERE ${isMarker}
  ) AS creation FROM ${server}`

/** Returns null for a store that has lost that marker. */
export const creationIn = (rows: Rows): string | null => orNull(text, onlyRow(rows), "creation")

const insertion = (schema: string, table: Table, value = "''"): string =>
  `INSERT INTO ${schema}.${table} VALUES (${marker.partition}, '${marker.key}', ${value})`

export const addMarkers = (schema: string): ReadonlyArray<string> =>
  markedTables.map((table) => insertion(schema, table, table === "members" ? "timestamptz_send(now())" : undefined))

/** The cause and the remedies for tables without a marker. */
export const lostRows = (schema: string, unmarked: ReadonlyArray<Table>): string =>
  `the store has lost the rows of ${unmarked.map((table) => `${schema}.${table}`).join(", ")}, ` +
  "as after a TRUNCATE or a restore that has left a table out. Stop the hosts, and restore a whole backup into " +
  "an empty schema. In development, drop the schema. " +
  "To accept the loss instead, stop the hosts and run this statement: " +
  unmarked.map((table) => `${insertion(schema, table)};`).join(" ")

const emptied = (schema: string, unmarked: ReadonlyArray<Table>): ActorStoreError =>
  new ActorStoreError({ detail: `PostgreSQL: ${lostRows(schema, unmarked)}` })

/** Refuses a store that lacks a marker. `schema` is an identifier. */
export const checkMarkers = (sql: SqlClient, schema: string): Effect.Effect<void, ActorStoreError | SqlError> =>
  Effect.flatMap(
    reading(sql.unsafe<Row>(findUnmarked(schema, startWaitMillis)), unmarkedIn),
    (unmarked) => unmarked.length > 0 ? emptied(schema, unmarked) : Effect.void
  )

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
    return Effect.asVoid(Microtask.forkDetach(Effect.ignore(this.check())))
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
