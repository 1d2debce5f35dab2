/** The table of waiting messages, as the relay uses it. The simulator puts one in memory in its place. */
import type { SqlClient } from "@effect/sql/SqlClient"
import type { SqlError } from "@effect/sql/SqlError"
import * as Effect from "effect/Effect"
import { Buffer } from "node:buffer"
import { hash } from "node:crypto"
import { sqlError } from "../../../edition/Postgres.js"
import { durableCommit, server } from "../../../postgres/sql.js"
import { cannotTell, startTime } from "../../../postgres/timeline.js"
import { inSchema, query, readCommitted, schemaName } from "./schema.js"

/** Rows are named by their random `id` too, because a table that is created again repeats each `seq`. */
export interface Taken {
  readonly seq: string
  readonly id: string
  /** True if it has become a dead letter. */
  readonly isRejected: boolean
}

export interface Row extends Pick<Taken, "id" | "seq"> {
  readonly bytes: number
  /** Null if it has more than `maxBytes`. */
  readonly body: string | null
}

export interface Backlog {
  readonly rows: number
  /** The age of the oldest row. */
  readonly seconds: number
}

/** The rows of one actor: their bodies begin with `prefix`. It has only those whose `seq` is at most `upTo`. */
export interface Selection {
  readonly prefix: string
  readonly upTo: string
}

/** The values of `seq` from `first` to `last`. */
export type Range = readonly [first: string, last: string]

export const maxSeq = String(2n ** 63n - 1n)

export interface Identity {
  /** A hash of the system identifier, and of the OIDs of the database and of the table `owner`. Only a physical copy shares it. */
  readonly number: number
  /** Names the run of the server, if that tells it. */
  readonly started?: number | undefined
  /** The comment on the table `owner`. */
  readonly comment: string | null
}

/** Each read fails on a standby, which may show a row that has been removed. */
export interface Table {
  /** The claim of the cluster that takes the rows, if there is one (`ownership.ts`). */
  readonly owner: Effect.Effect<string | undefined, SqlError>
  readonly identity: Effect.Effect<Identity, SqlError>
  /** Does nothing if the table has another claim than `replaced`. */
  readonly claim: (text: string, replaced?: string) => Effect.Effect<void, SqlError>
  readonly backlog: Effect.Effect<Backlog, SqlError>
  /** Returns the oldest rows in order. It ends with the row at which they reach `maxBytes`. It skips the bodies that begin with one of `except`. */
  readonly oldest: (
    limit: number,
    maxBytes: number,
    only?: Selection,
    except?: ReadonlyArray<string>
  ) => Effect.Effect<ReadonlyArray<Row>, SqlError>
  /** Returns the range of the rows of each actor that has any. Actors are named by the prefixes of their bodies. */
  readonly rangesOf: (prefixes: ReadonlyArray<string>) => Effect.Effect<ReadonlyMap<string, Range>, SqlError>
  readonly hasAnyIn: (ranges: ReadonlyArray<Range>) => Effect.Effect<boolean, SqlError>
  readonly hasAny: (rows: ReadonlyArray<Taken>) => Effect.Effect<boolean, SqlError>
  /** Removes all these rows, or none. */
  readonly remove: (rows: ReadonlyArray<Taken>) => Effect.Effect<void, SqlError>
}

/** The relay may see the row as soon as it has committed, so a crash must not lose its transaction. */
export const insertion = ["INSERT INTO synod_inbox.messages (body) SELECT ", `::text FROM ${durableCommit}`] as const

/** Counting more rows would cost more than relaying them. */
const maxCounted = 100_000

const backlog = `SELECT count(*)::text, coalesce(extract(epoch FROM clock_timestamp() - min(created_at)), 0)::text
  FROM (SELECT created_at FROM synod_inbox.messages ORDER BY seq LIMIT ${maxCounted}) AS m`

const oldest = (condition: string) =>
  `SELECT seq::text, id::text, bytes::text, CASE WHEN bytes <= $2::text::bigint THEN body END
  FROM (
    SELECT *, octet_length(body) AS bytes, sum(octet_length(body)) OVER (ORDER BY seq) AS total
    FROM (SELECT seq, id, body FROM synod_inbox.messages WHERE ${condition} ORDER BY seq LIMIT $1::text::bigint) AS m
  ) AS m
  WHERE total - bytes < $2::text::bigint`

const selected = "starts_with(body, $3::text) AND seq <= $4::text::bigint"

const unexcepted = "NOT EXISTS (SELECT FROM json_array_elements_text($3::text::json) AS p WHERE starts_with(body, p))"

/** Follows the prefix in each body. No prefix contains it, because JSON escapes the quotes in an id. */
const afterPrefix = "\"tag\":"

/** Cutting the prefix out of each body lets one pass over the table serve any number of actors. */
const rangesOf = `SELECT prefix, min(seq)::text, max(seq)::text
  FROM (SELECT seq, split_part(left(body, $2::text::int), '${afterPrefix}', 1) AS prefix FROM synod_inbox.messages) AS m
  WHERE prefix IN (SELECT json_array_elements_text($1::text::json)) GROUP BY prefix`

/** `ORDER BY` makes the planner use the index, which skips the dead rows outside of the ranges. */
const hasAnyIn = `SELECT m.seq::text FROM json_array_elements($1::text::json) AS r, LATERAL (
    SELECT seq FROM synod_inbox.messages WHERE seq BETWEEN (r->>0)::bigint AND (r->>1)::bigint ORDER BY seq LIMIT 1
  ) AS m LIMIT 1`

const listed = `json_to_recordset($1::text::json) AS t(seq bigint, id uuid, "isRejected" boolean)`

const hasAny = `SELECT m.seq::text FROM synod_inbox.messages m JOIN ${listed} USING (seq, id) LIMIT 1`

/** A dead letter cannot hold a row of any size, so a rejected row moves to another table. */
const remove = `WITH removed AS (
    DELETE FROM synod_inbox.messages m USING ${listed}, ${durableCommit}
    WHERE m.seq = t.seq AND m.id = t.id RETURNING m.*, t."isRejected"
  )
  INSERT INTO synod_inbox.rejected (seq, id, created_at, body)
  SELECT seq, id, created_at, body FROM removed WHERE "isRejected"`

const claim = `INSERT INTO synod_inbox.owner (token) SELECT $1::text FROM ${durableCommit} ON CONFLICT DO NOTHING`

const reclaim = "UPDATE synod_inbox.owner SET token = $1::text WHERE token = $2::text"

const identity = (system: string, started: string) =>
  `SELECT concat_ws('/', ${system}, d.oid, c.oid), obj_description(c.oid, 'pg_class'), ${started}::text
  FROM pg_catalog.pg_database AS d, pg_catalog.pg_class AS c
  WHERE datname = current_database() AND c.oid = $1::text::regclass`

/** The default isolation level of each client, as its last read has found it. */
const levels = new WeakMap<SqlClient, string>()

const defaultLevel = "current_setting('default_transaction_isolation')"

/** Pays for an explicit transaction only if the default level is not READ COMMITTED. */
const execute = Effect.fnUntraced(
  function*<Row extends ReadonlyArray<string | null>>(sql: SqlClient, text: string, values: ReadonlyArray<string>) {
    if (!levels.has(sql)) levels.set(sql, (yield* query<[string]>(sql, `SELECT ${defaultLevel}`))[0]![0])
    const statement = query<Row>(sql, text, values)
    return yield* levels.get(sql) === "read committed" ? statement : readCommitted(sql, statement)
  }
)

/** Returns the rows of a query whose first column is not null, in any order. The same statement asks whether the server is a standby. */
const read = Effect.fnUntraced(function*<Row extends readonly [string, ...Array<string | null>]>(
  sql: SqlClient,
  text: string,
  values: ReadonlyArray<string> = []
) {
  const joined = `SELECT standby::text, ${defaultLevel}, found.* FROM ${server} LEFT JOIN (${text}) AS found ON true`
  const rows = yield* execute<readonly [string, string, ...Row]>(sql, joined, values)
  const [standby, level] = rows[0]!
  levels.set(sql, level)
  if (standby === "true") {
    return yield* Effect.fail(sqlError("the SqlClient is connected to a standby, and the inbox needs the primary"))
  }
  return rows.map(([, , ...columns]) => columns).filter(([first]) => first !== null)
})

/** Only the OIDs remain if the server does not tell its system identifier. */
const identityAt = Effect.fnUntraced(function*(sql: SqlClient) {
  const table = inSchema(yield* schemaName, "synod_inbox.owner")
  const ask = (text: string) => read<[string, string | null, string | null]>(sql, text, [table])
  const rows = yield* Effect.catchIf(
    ask(identity("(pg_control_system()).system_identifier", startTime)),
    cannotTell,
    () => ask(identity("NULL", "NULL"))
  )
  const [place, comment, started] = rows[0]!
  const number = Number.parseInt(hash("sha256", place).slice(0, 12), 16)
  return { number, comment, started: started === null ? undefined : Number(started) }
})

const bySeq = (a: Row, b: Row): number => Number(BigInt(a.seq) - BigInt(b.seq))

export const tableOf = (sql: SqlClient): Table => ({
  owner: Effect.map(read<[string]>(sql, "SELECT token FROM synod_inbox.owner"), ([row]) => row?.[0]),
  identity: identityAt(sql),
  claim: (text, replaced) =>
    Effect.asVoid(replaced === undefined ? execute(sql, claim, [text]) : execute(sql, reclaim, [text, replaced])),
  backlog: Effect.map(
    read<[string, string]>(sql, backlog),
    ([row]) => ({ rows: Number(row![0]), seconds: Math.max(0, Number(row![1])) })
  ),
  oldest: (limit, maxBytes, only, except = []) => {
    const text = oldest(only !== undefined ? selected : except.length > 0 ? unexcepted : "true")
    const selection = only !== undefined ? [only.prefix, only.upTo] : except.length > 0 ? [JSON.stringify(except)] : []
    return Effect.map(
      read<[string, string, string, string | null]>(sql, text, [String(limit), String(maxBytes), ...selection]),
      (rows) => rows.map(([seq, id, bytes, body]) => ({ seq, id, bytes: Number(bytes), body })).sort(bySeq)
    )
  },
  rangesOf: (prefixes) => {
    const length = Math.max(0, ...prefixes.map((prefix) => Buffer.byteLength(prefix))) + afterPrefix.length
    return Effect.map(
      read<[string, string, string]>(sql, rangesOf, [JSON.stringify(prefixes), String(length)]),
      (rows) => new Map(rows.map(([prefix, first, last]) => [prefix, [first, last]]))
    )
  },
  hasAnyIn: (ranges) => Effect.map(read(sql, hasAnyIn, [JSON.stringify(ranges)]), (found) => found.length > 0),
  hasAny: (rows) => Effect.map(read(sql, hasAny, [JSON.stringify(rows)]), (found) => found.length > 0),
  remove: (rows) => Effect.asVoid(execute(sql, remove, [JSON.stringify(rows)]))
})
