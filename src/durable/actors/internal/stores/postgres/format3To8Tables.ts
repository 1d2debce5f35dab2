/**
 * Takes over version 1 of the tables, which 0.3.0 to 0.8.0 have written. All of this runs in the transaction of a migration, so
 * a refusal or a kill changes nothing. Tables of a later version lack nothing, and are only cleared of their hosts.
 *
 * Those releases added objects without raising the version. So a store may lack some of these:
 *
 * ```
 * since 0.4.0   eras, and the comments of `home.ts`
 * since 0.5.0   markers, constraints that allow logical replication, and the exact views
 * since 0.6.0   the routine `commit_foreign`, and the lock of the store in the routines that must exclude it
 * ```
 * Hosts that still run make the migration refuse. One that it does not notice, because it is frozen or just starts, is fenced:
 *
 * - Its calls name no version, so the routines refuse them with the remedy.
 * - A call that has already begun names an epoch, which the migration has ended.
 * - It would install its own routines only if `commit_foreign` were missing, or if a body lacked the text of `storeLock`.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type { SqlClient } from "effect/sql/SqlClient"
import type { SqlError } from "effect/sql/SqlError"
import { boolean, onlyRow, reading, type Row, text } from "../../../../../postgres/columns.js"
import { Refusal } from "../../../../../postgres/refusal.js"
import { checkTables, type Layout, runMigrations } from "../../../../../postgres/schema.js"
import { identifier, quoted } from "../../../../../postgres/sql.js"
import { isIncomplete } from "../../../../../protocols/durable-actors/Imports.js"
import * as Durations from "../../../../../time/Durations.js"
import { addEras, hotTables, uniqueKey } from "./eras.js"
import { recordHome } from "./home.js"
import { layoutOf as jsonLayoutOf } from "./json.js"
import { addMarkers, isMarker, lostRows, markedTables } from "./markers.js"
import { versionParameter } from "./routines.js"

/** A host writes five heartbeats within its `lostAfter`, which defaults to 2.5 seconds. */
const watchMillis = 5_000
const pollMillis = 250

/** Brings existing tables to the form in which the first migration creates new ones. */
export const takeOver = (sql: SqlClient, layout: Layout): Effect.Effect<void, Refusal | SqlError> =>
  Effect.gen(function*() {
    const schema = identifier(layout.schema)
    yield* checkTables(sql, layout)
    const found = yield* examine(sql, layout)
    if (!found.isOwner) return yield* needsOwner(layout.schema, "this role does not own them")
    if (!found.hasRoutines) {
      const detail = `routines of the schema ${schema} are missing; copy a store with pg_dump`
      return yield* new Refusal({ reason: "Configuration", detail })
    }
    yield* lockWithoutHosts(sql, schema)

    if (!found.hasEras) yield* runAll(sql, addEras(schema))
    else if (!found.allowsReplicas) yield* runAll(sql, renewUniqueKeys(schema))
    yield* ensureMarkers(sql, schema, found.hasHadMarkers)
    // this precedes the new routines, because the present ones tell whether a store of 0.3.0 has moved
    const json = jsonLayoutOf(layout.schema)
    yield* recordHome(sql, layout, [json])
    if (found.hasJson) {
      yield* checkTables(sql, json)
      yield* runMigrations(sql, json)
    }
    yield* runAll(sql, dismissHosts(schema))
  })

export const needsOwner = (schema: string, cause: string): Refusal =>
  new Refusal({
    reason: "Permission",
    detail: `the tables in the schema ${identifier(schema)} need a migration for this release (${cause}). ` +
      "Stop all nodes, let the owner of the tables run PostgresActorStore.migrate, and then start them with this release"
  })

/**
 * The statement that drops the procedures of version 1, after the present ones have been created beside them. The successors
 * get their owner and their rights. `commit_foreign` gets those of `commit_batches`, because each host now needs both.
 */
export const dropProceduresOfVersion1 = (schema: string): string => {
  const procedures = `pg_proc WHERE pronamespace = ${quoted(schema)}::regnamespace AND prokind = 'p'
    AND proname IN ('coordinate', 'commit_batches', 'commit_foreign')`
  const isNew = `'${versionParameter}' = ANY(proargnames)`
  return `DO ${
    quoted(`DECLARE pair record; holder oid; dropped regprocedure;
    BEGIN
      FOR pair IN SELECT successor, proowner, coalesce(proacl, acldefault('f', proowner)) AS rights
        FROM (SELECT oid::regprocedure AS successor, proname AS name FROM ${procedures} AND ${isNew}) AS s,
          ${procedures} AND NOT ${isNew} AND proname = replace(name, 'commit_foreign', 'commit_batches')
      LOOP
        EXECUTE format('ALTER PROCEDURE %s OWNER TO %s', pair.successor, pair.proowner::regrole);
        EXECUTE format('REVOKE ALL ON PROCEDURE %s FROM PUBLIC', pair.successor);
        FOR holder IN SELECT grantee FROM aclexplode(pair.rights) LOOP
          EXECUTE format('GRANT EXECUTE ON PROCEDURE %s TO %s', pair.successor,
            CASE holder WHEN 0 THEN 'PUBLIC' ELSE holder::regrole::text END);
        END LOOP;
      END LOOP;
      FOR dropped IN SELECT oid FROM ${procedures} AND NOT ${isNew} LOOP
        EXECUTE format('DROP PROCEDURE %s', dropped);
      END LOOP;
    END`)
  }`
}

/** Since 0.5.0, the owner of the tables has written this comment on the column of versions. It survives a `TRUNCATE`. */
const markersComment = "Each table of this store has a marker row. Synod reads this comment."

const examine = (sql: SqlClient, { schema, version }: Layout) =>
  reading(
    sql.unsafe<Row>(
      `SELECT pg_has_role(relowner, 'USAGE') AS owns,
        (SELECT count(DISTINCT proname) FROM pg_proc WHERE pronamespace = relnamespace
          AND proname IN ('coordinate', 'commit_batches', 'get_rows', 'scan_rows')) = 4 AS routines,
        EXISTS (SELECT FROM pg_attribute WHERE attrelid = $2::text::regclass AND attname = 'era') AS eras,
        NOT EXISTS (SELECT FROM pg_constraint AS k WHERE connamespace = relnamespace AND conname = 'unique_key'
          AND strpos(pg_get_constraintdef(k.oid), 'current_query') = 0) AS replicas,
        col_description(c.oid, 1) IS NOT DISTINCT FROM $3::text AS markers,
        to_regclass($4::text) IS NOT NULL AS json
      FROM pg_class AS c WHERE c.oid = $1::text::regclass`,
      [version, `${identifier(schema)}.partitions`, markersComment, jsonLayoutOf(schema).version]
    ),
    (rows) => {
      const row = onlyRow(rows)
      return {
        isOwner: boolean(row, "owns"),
        hasRoutines: boolean(row, "routines"),
        hasEras: boolean(row, "eras"),
        allowsReplicas: boolean(row, "replicas"),
        hasHadMarkers: boolean(row, "markers"),
        hasJson: boolean(row, "json")
      }
    }
  )

const isOfHost = "partition = 0 AND NOT starts_with(key, '#')"

/**
 * Locks the tables of claims and heartbeats, unless a host runs. The row of a host that was killed stays, but does not change.
 * The watch takes no lock that a host would wait for.
 */
const lockWithoutHosts = (sql: SqlClient, schema: string) =>
  Effect.gen(function*() {
    const activity = reading(
      sql.unsafe<Row>(
        `SELECT ARRAY(SELECT (key, value) FROM ${schema}.members WHERE ${isOfHost} ORDER BY key)::text AS hosts,
          ARRAY(SELECT (epoch, sequence) FROM ${schema}.partitions ORDER BY partition)::text AS commits`
      ),
      (rows) => ({ hosts: text(onlyRow(rows), "hosts"), commits: text(onlyRow(rows), "commits") })
    )
    const first = yield* activity
    const expectSilence = Effect.flatMap(
      activity,
      ({ commits, hosts }) => hosts === first.hosts && commits === first.commits ? Effect.void : hostsRun(schema)
    )
    for (let waited = 0; first.hosts !== "{}" && waited < watchMillis; waited += pollMillis) {
      yield* Durations.sleep(pollMillis)
      yield* expectSilence
    }

    // the lock waits for a dump, and other statements would queue behind it
    yield* sql.unsafe("SET LOCAL lock_timeout = '2s'")
    yield* sql.unsafe(`LOCK ${schema}.members, ${schema}.partitions IN EXCLUSIVE MODE`)
    yield* expectSilence
  })

const hostsRun = (schema: string): Refusal =>
  new Refusal({
    reason: "Version",
    detail:
      `nodes of an earlier release of Synod still use the store in the schema ${schema}, so nothing was changed. ` +
      "Stop all nodes, and then start them with this release"
  })

const runAll = (sql: SqlClient, statements: ReadonlyArray<string>) =>
  Effect.forEach(statements, (statement) => sql.unsafe(statement), { discard: true })

/** It reads no rows. */
const renewUniqueKeys = (schema: string): ReadonlyArray<string> =>
  hotTables.map((table) =>
    `ALTER TABLE ${schema}.${table} DROP CONSTRAINT IF EXISTS unique_key, ADD ${uniqueKey(table)}`
  )

/** Adds the markers to a store that never had them, and refuses one that has lost some. */
const ensureMarkers = (sql: SqlClient, schema: string, hasHadMarkers: boolean) =>
  Effect.gen(function*() {
    const unmarked = yield* Effect.filter(
      markedTables,
      (table) =>
        Effect.map(sql.unsafe(`SELECT 1 FROM ${schema}.${table} WHERE ${isMarker}`), (rows) => rows.length === 0)
    )
    if (unmarked.length === 0) return
    if (unmarked.length < markedTables.length || hasHadMarkers || (yield* wasEmptied(sql, schema))) {
      return yield* new Refusal({ reason: "Configuration", detail: lostRows(schema, unmarked) })
    }
    yield* runAll(sql, addMarkers(schema))
  })

/**
 * Whether a store without any marker was emptied. Most rows prove nothing, because the heartbeats and commits of a running host
 * add new ones.
 *
 * So the claims decide. A host writes its formats or its release to `schemas` before it claims a partition, and never again
 * while it runs. An unfinished import has claims without those rows, but its next attempt replaces all rows anyway. The other
 * stores with such claims have never had an actor type. They cannot be told from an emptied one, so they are refused too.
 */
const wasEmptied = (sql: SqlClient, schema: string): Effect.Effect<boolean, SqlError> =>
  reading(
    sql.unsafe<Row>(
      `SELECT DISTINCT owner FROM ${schema}.partitions WHERE epoch > 0
      AND NOT EXISTS (SELECT FROM ${schema}.schemas WHERE key LIKE 'format/%' OR key LIKE 'release/%')`
    ),
    (rows) => {
      // the store escapes an owner like a string of JSON
      const owners = rows.map((row) => JSON.parse(`"${text(row, "owner")}"`) as string)
      return owners.length > 0 && !owners.some(isIncomplete)
    }
  )

/** Ends the epochs, but keeps the owners, which may be seals. The new hosts would wait for the rows of the silent ones. */
const dismissHosts = (schema: string): ReadonlyArray<string> => [
  `UPDATE ${schema}.partitions SET epoch = epoch + 1, sequence = 0
  WHERE epoch > 0 OR EXISTS (SELECT FROM ${schema}.members WHERE ${isOfHost})`,
  `DELETE FROM ${schema}.members WHERE ${isOfHost}`
]
