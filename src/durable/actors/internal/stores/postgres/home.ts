/**
 * Makes a renamed or copied schema a store of its own. Three things tie it to its source:
 *
 * - PostgreSQL keeps the body of a routine as text, with the former name of the schema. Views and triggers follow a rename.
 * - A copy has the identity of its source and the addresses of its hosts, which would answer its calls.
 * - A copy has the waiting work of its source, which would run twice. So it begins paused, as a recovered store does.
 *
 * A comment on the table of versions records where the store was opened. It is a hash, so that it survives when somebody
 * replaces the name in a dump. A dump without comments gets it again when its owner opens the store.
 *
 * A comment on the table `schemas` records the OIDs of the database and of the table of versions. A rename keeps them, and
 * a copy does not. Without that comment, a store that has moved counts as a copy.
 *
 * @internal
 */
import type { SqlClient } from "@effect/sql/SqlClient"
import type { SqlError } from "@effect/sql/SqlError"
import * as Effect from "effect/Effect"
import { Buffer } from "node:buffer"
import { boolean, onlyRow, optionalRow, orNull, reading, type Row, text } from "../../../../../postgres/columns.js"
import { Refusal } from "../../../../../postgres/refusal.js"
import type { Layout } from "../../../../../postgres/schema.js"
import { exclusively } from "../../../../../postgres/schema.js"
import { codeOf, identifier, quoted, reasonOf } from "../../../../../postgres/sql.js"
import { markRow } from "../../rows/records.js"
import { pauseKey } from "../../rows/rowKeys.js"
import { eventOffsetKey, identityKey, note, numberOf, successorOf } from "../lineage.js"

const pausedCopy = "It begins paused, because its source may run the same waiting work. " +
  "`synod actors due` lists that work, and `synod actors resume-store` starts it"

/** `extensions` are the layouts that a store may have in addition. */
export const settle = (
  sql: SqlClient,
  layout: Layout,
  extensions: ReadonlyArray<Layout>
): Effect.Effect<void, Refusal | SqlError> =>
  Effect.gen(function*() {
    if (!(yield* examine(sql, layout, extensions)).isDue) return
    yield* Effect.mapError(
      exclusively(sql, layout, recordHome(sql, layout, extensions)),
      (error) =>
        codeOf(error) !== "42501" ? error : new Refusal({
          reason: "Permission",
          detail: `the schema ${identifier(layout.schema)} was renamed or copied, and still refers to its source ` +
            `(${reasonOf(error)}); let the owner of its tables run PostgresActorStore.migrate`
        })
    )
  })

/** Records where the store is, and cuts its ties if it has moved. Call it within `exclusively`. */
export const recordHome = (
  sql: SqlClient,
  layout: Layout,
  extensions: ReadonlyArray<Layout>
): Effect.Effect<void, SqlError> =>
  Effect.gen(function*() {
    const schema = identifier(layout.schema)
    const { hasMoved, home, isCopy, oids, stale } = yield* examine(sql, layout, extensions)
    yield* sql.unsafe(`COMMENT ON TABLE ${layout.version} IS ${quoted(home)}`)
    yield* sql.unsafe(`COMMENT ON TABLE ${schema}.schemas IS ${quoted(oids)}`)
    if (!hasMoved) return
    for (const statement of stale) yield* sql.unsafe(statement)
    yield* renewIdentity(sql, schema)
    const isPaused = isCopy && (yield* pause(sql, schema))
    const news = `PostgreSQL: the schema ${schema} was renamed or copied, and is now a store of its own`
    yield* Effect.logWarning(isPaused ? `${news}. ${pausedCopy}` : news)
  })

/** The statements that create routines, by the names of these. */
export const routinesIn = ({ migrations }: Layout): ReadonlyArray<readonly [string, string]> =>
  migrations.flat().flatMap((statement) => {
    const name = /^CREATE OR REPLACE (?:FUNCTION|PROCEDURE) (?:"[^"]*")+\.(\w+)/.exec(statement)?.[1]
    return name === undefined ? [] : [[name, statement] as const]
  })

/** A body names no schema or only one, and that at least once after a space. */
const examine = (sql: SqlClient, layout: Layout, extensions: ReadonlyArray<Layout>) =>
  reading(
    sql.unsafe<Row>(
      `SELECT encode(sha256(convert_to(current_database() || $2::text, 'UTF8')), 'hex') AS home,
        obj_description(c.oid, 'pg_class') AS recorded, pg_has_role(relowner, 'USAGE') AS owns,
        (SELECT oid FROM pg_database WHERE datname = current_database()) || '/' || c.oid AS oids,
        obj_description($3::text::regclass, 'pg_class') AS recorded_oids,
        array_to_string(ARRAY(SELECT proname FROM pg_proc WHERE pronamespace = relnamespace
          AND strpos(prosrc, '".') > 0 AND strpos(prosrc, $2::text) = 0), ' ') AS strangers
      FROM pg_class AS c WHERE c.oid = $1::text::regclass`,
      [layout.version, ` ${identifier(layout.schema)}.`, `${identifier(layout.schema)}.schemas`]
    ),
    (rows) => {
      const row = onlyRow(rows)
      const [home, owns, recorded] = [text(row, "home"), boolean(row, "owns"), orNull(text, row, "recorded")]
      const routines = new Map([layout, ...extensions].flatMap(routinesIn))
      const stale = text(row, "strangers").split(" ").flatMap((name) => routines.get(name) ?? [])
      const isRecorded = /^[0-9a-f]{64}$/.test(recorded ?? "")
      const hasMoved = stale.length > 0 || (isRecorded && recorded !== home)
      const oids = text(row, "oids")
      const isCopy = orNull(text, row, "recorded_oids") !== oids
      return { home, oids, stale, hasMoved, isCopy, isDue: hasMoved || (owns && (!isRecorded || isCopy)) }
    }
  )

/** Returns false if it paused nothing. A store that was never served has no work, and may be the template of a test. */
const pause = (sql: SqlClient, schema: string) =>
  Effect.map(
    sql.unsafe(
      `INSERT INTO ${schema}.counters SELECT partition, $1::text, decode($2, 'hex') FROM ${schema}.partitions AS p
      WHERE EXISTS (SELECT FROM ${schema}.partitions WHERE epoch > 0)
        AND NOT EXISTS (SELECT FROM ${schema}.counters WHERE partition = p.partition AND key = $1::text)
      RETURNING partition`,
      [pauseKey, Buffer.from(markRow.encode({})).toString("hex")]
    ),
    (rows) => rows.length > 0
  )

/** The store continues as a restored one does. */
const renewIdentity = (sql: SqlClient, schema: string) =>
  Effect.gen(function*() {
    for (const key of [eventOffsetKey, identityKey]) {
      const previous = yield* reading(
        sql.unsafe<Row>(`SELECT encode(value, 'hex') AS hex FROM ${schema}.members WHERE key = $1`, [key]),
        (rows) => {
          const row = optionalRow(rows)
          return numberOf(row && Buffer.from(text(row, "hex"), "hex"))
        }
      )
      const next = yield* successorOf(previous)
      yield* sql.unsafe(
        `INSERT INTO ${schema}.members VALUES (0, $1, decode($2, 'hex'))
        ON CONFLICT (partition, key) DO UPDATE SET value = excluded.value`,
        [key, Buffer.from(note(key, next).value!).toString("hex")]
      )
    }
  })
