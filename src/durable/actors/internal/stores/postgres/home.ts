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
 * A row of `members` records the server and the OIDs, by which `postgres/place.ts` tells a copy under any name. Stores of version 1
 * have only the OIDs, in a comment on the table `schemas`. Without either, a store that has moved counts as a copy.
 *
 * A copy of the server's files keeps its identity. Its hosts then still compare it with its source, and make way for that.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import type { SqlClient } from "effect/sql/SqlClient"
import type { SqlError } from "effect/sql/SqlError"
import { Buffer } from "node:buffer"
import * as ObservedLog from "../../../../../fibers/ObservedLog.js"
import { boolean, onlyRow, orNull, reading, type Row, text } from "../../../../../postgres/columns.js"
import { copyAt, followMillis, Place, placeOf, pollMillis, runsIn, siteOf } from "../../../../../postgres/place.js"
import { Refusal } from "../../../../../postgres/refusal.js"
import type { Layout } from "../../../../../postgres/schema.js"
import { exclusively } from "../../../../../postgres/schema.js"
import { codeOf, identifier, quoted, reasonOf } from "../../../../../postgres/sql.js"
import { isNote, type Write } from "../../../../../protocols/durable-actors/Rows.js"
import * as Durations from "../../../../../time/Durations.js"
import { markRow } from "../../rows/records.js"
import { pauseKey } from "../../rows/rowKeys.js"
import { eventOffsetKey, identityKey, markCopied, note, noteIn, successorOf } from "../lineage.js"

const pausedCopy = "It begins paused, because its source may run the same waiting work. " +
  "`synod actors due` lists that work, and `synod actors resume-store` starts it. " +
  "If it replaces a source that went on after the copy, first stop its hosts and run `synod actors recover`"

/** The partition of the row with the place. No host reads it, and no backup has it. */
const placePartition = -3

const decodePlace = Schema.decodeUnknownOption(Place)

/** `extensions` are the layouts that a store may have in addition. */
export const settle = (
  sql: SqlClient,
  layout: Layout,
  extensions: ReadonlyArray<Layout>
): Effect.Effect<void, Refusal | SqlError> =>
  Effect.gen(function*() {
    let found = yield* examine(sql, layout, extensions)
    for (let waited = 0; found.awaitsHosts && waited < followMillis; waited += pollMillis) {
      yield* Durations.sleep(pollMillis)
      found = yield* examine(sql, layout, extensions)
    }
    if (!found.isDue) return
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
    const { copy, hasMoved, home, members, needsComment, place, stale } = yield* examine(sql, layout, extensions)
    if (needsComment) yield* sql.unsafe(`COMMENT ON TABLE ${layout.version} IS ${quoted(home)}`)
    for (const statement of stale) yield* sql.unsafe(statement)
    yield* write(sql, schema, placePartition, { key: "place", value: Buffer.from(JSON.stringify(place)) })
    if (!hasMoved && copy === undefined) return

    for (const key of hasMoved || copy?.isPhysical === false ? [eventOffsetKey, identityKey] : [eventOffsetKey]) {
      yield* write(sql, schema, 0, note(key, yield* successorOf(noteIn({ members }, key))))
    }
    if (copy === undefined) {
      return yield* ObservedLog.warning(`PostgreSQL: the schema ${schema} was renamed, and is now a store of its own`)
    }

    for (const row of yield* markCopied({ members })) yield* write(sql, schema, 0, row)
    const news = `PostgreSQL: the store in the schema ${schema} is a copy, because ${copy.sentence}`
    yield* ObservedLog.warning((yield* pause(sql, schema)) ? `${news}. ${pausedCopy}` : news)
  })

/** The statements that create routines, by the names of these. */
export const routinesIn = ({ migrations }: Layout): ReadonlyArray<readonly [string, string]> =>
  migrations.flat().flatMap((statement) => {
    const name = /^CREATE OR REPLACE (?:FUNCTION|PROCEDURE) (?:"[^"]*")+\.(\w+)/.exec(statement)?.[1]
    return name === undefined ? [] : [[name, statement] as const]
  })

const examine = (sql: SqlClient, layout: Layout, extensions: ReadonlyArray<Layout>) =>
  Effect.gen(function*() {
    const { formerOids, hasMoved, home, needsComment, oids, stale } = yield* examineNames(sql, layout, extensions)
    const members = yield* membersIn(sql, layout, 0)
    const [row] = yield* membersIn(sql, layout, placePartition)
    const recorded = row && Option.getOrUndefined(decodePlace(JSON.parse(new TextDecoder().decode(row[1]))))
    const accepted = members.flatMap(([key]) => runsIn(key))
    const site = yield* siteOf(sql, oids, `${identifier(layout.schema)}.members`)

    const timeline = accepted.length === 0 ? null : Math.max(...accepted.map((run) => run.timeline))
    const former = {
      oids: formerOids ?? (hasMoved ? "" : oids),
      system: null,
      timeline,
      directory: null,
      addresses: []
    }
    const last = recorded ?? former
    const copy = copyAt(last, site, accepted)
    const place = placeOf(site, copy === undefined ? last : undefined, accepted)
    const isDue = needsComment || copy !== undefined || JSON.stringify(place) !== JSON.stringify(recorded)
    const awaitsHosts = copy?.isPhysical === true && members.some(([key]) => !isNote(key))
    return { awaitsHosts, copy, hasMoved, home, isDue, members, needsComment, place, stale }
  })

const membersIn = (sql: SqlClient, { schema }: Layout, partition: number) =>
  reading(
    sql.unsafe<Row>(
      `SELECT key, encode(value, 'hex') AS hex FROM ${identifier(schema)}.members WHERE partition = ${partition}`
    ),
    (rows) => rows.map((row) => [text(row, "key"), Buffer.from(text(row, "hex"), "hex")] as const)
  )

/** A body names no schema or only one, and that at least once after a space. */
const examineNames = (sql: SqlClient, layout: Layout, extensions: ReadonlyArray<Layout>) =>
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
      const needsComment = hasMoved || (owns && !isRecorded)
      const formerOids = /^\d+\/\d+$/.exec(orNull(text, row, "recorded_oids") ?? "")?.[0]
      return { formerOids, hasMoved, home, needsComment, oids: text(row, "oids"), stale }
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

/** Writes or deletes a row of `members`. It is no update, which would count as a heartbeat even if its transaction failed. */
const write = (sql: SqlClient, schema: string, partition: number, { key, value }: Omit<Write<Uint8Array>, "table">) =>
  Effect.gen(function*() {
    yield* sql.unsafe(`DELETE FROM ${schema}.members WHERE partition = ${partition} AND key = $1`, [key])
    if (value === undefined) return
    const hex = Buffer.from(value).toString("hex")
    yield* sql.unsafe(`INSERT INTO ${schema}.members VALUES (${partition}, $1, decode($2, 'hex'))`, [key, hex])
  })
