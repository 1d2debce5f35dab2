/**
 * Tells whether the shared logs of a schema are a copy, by the rules of `postgres/place.ts`. A store of durable actors keeps
 * its own record, but it opens later than the logs, and a cluster need not have one.
 *
 * The record is a row of the table `piece`, under a number that no log has.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import type { SqlClient } from "effect/sql/SqlClient"
import type { SqlError } from "effect/sql/SqlError"
import { integer, onlyRow, orNull, reading, type Row, text } from "../../../postgres/columns.js"
import { copyAt, followMillis, Place, placeOf, pollMillis, runsIn, siteOf } from "../../../postgres/place.js"
import { durableCommit, identifier } from "../../../postgres/sql.js"
import * as Durations from "../../../time/Durations.js"

const noLog = Number.MIN_SAFE_INTEGER + 1

/** `copiedAt` is when the logs were last copied or recovered, in milliseconds, or 0. */
const Record = Schema.Struct({ place: Place, copiedAt: Schema.Number })

/** Records where the logs are, and returns their `copiedAt`. All nodes that start there get the same. */
export const settleLogs = (sql: SqlClient, schema: string): Effect.Effect<number, SqlError> =>
  Effect.gen(function*() {
    for (let waited = 0;;) {
      const found = yield* examine(sql, schema)
      if (found.copy?.isPhysical === true && found.hasNodes && waited < followMillis) {
        yield* Durations.sleep(pollMillis)
        waited += pollMillis
        continue
      }

      const record = found.copy === undefined ? found.continued : found.copied
      if (JSON.stringify(record) === found.stored) return record.copiedAt
      if (yield* replace(sql, schema, found.stored, record)) return record.copiedAt
    }
  })

/** Records that the logs have gone back in time. No node may run. */
export const markLogsCopied = (sql: SqlClient, schema: string): Effect.Effect<void, SqlError> =>
  Effect.flatMap(examine(sql, schema), ({ copied, stored }) => Effect.asVoid(replace(sql, schema, stored, copied)))

const examine = Effect.fnUntraced(function*(sql: SqlClient, schema: string) {
  const piece = `${identifier(schema)}.piece`
  const statement = `SELECT (SELECT convert_from(data, 'UTF8') FROM ${piece} WHERE log = ${noLog}) AS stored,
    (SELECT oid FROM pg_database WHERE datname = current_database()) || '/' || $1::text::regclass::oid AS oids,
    (SELECT string_agg(convert_from(data, 'UTF8'), ' ') FROM ${piece} WHERE log = 0) AS notes,
    (SELECT count(*) FROM ${identifier(schema)}.lease WHERE until > '-infinity')::text AS leases,
    (extract(epoch FROM now()) * 1000)::bigint::text AS now`
  const { accepted, hasNodes, now, oids, stored } = yield* reading(sql.unsafe<Row>(statement, [piece]), (rows) => {
    const row = onlyRow(rows)
    return {
      stored: orNull(text, row, "stored") ?? "",
      oids: text(row, "oids"),
      accepted: (orNull(text, row, "notes") ?? "").split(" ").flatMap(runsIn),
      hasNodes: integer(row, "leases") > 0,
      now: integer(row, "now")
    }
  })
  const site = yield* siteOf(sql, oids, `${identifier(schema)}.lease`)
  const last = Option.getOrUndefined(Schema.decodeUnknownOption(Record)(JSON.parse(stored || "null")))
  const copiedAt = last?.copiedAt ?? 0
  return {
    stored,
    hasNodes,
    copy: last && copyAt(last.place, site, accepted),
    continued: { place: placeOf(site, last?.place, accepted), copiedAt },
    copied: { place: placeOf(site, undefined, accepted), copiedAt: Math.max(now, copiedAt + 1) }
  }
})

/** Returns false if another node has changed the record first. */
const replace = (sql: SqlClient, schema: string, stored: string, record: typeof Record.Type) =>
  Effect.map(
    sql.unsafe(
      `INSERT INTO ${identifier(schema)}.piece AS found (log, id, number, data)
      SELECT ${noLog}, 0, 0, convert_to($1::text, 'UTF8') FROM ${durableCommit}
      ON CONFLICT (log, id, number) DO UPDATE SET data = excluded.data WHERE found.data = convert_to($2::text, 'UTF8')
      RETURNING number`,
      [JSON.stringify(record), stored]
    ),
    (rows) => rows.length > 0
  )
