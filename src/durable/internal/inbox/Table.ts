/** The table of waiting messages, as the relay uses it. The simulator puts one in memory in its place. */
import type { SqlClient } from "@effect/sql/SqlClient"
import type { SqlError } from "@effect/sql/SqlError"
import * as Effect from "effect/Effect"
import { query } from "./schema.js"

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

export interface Table {
  /** The token of the cluster that takes the rows, if one has claimed them. */
  readonly owner: Effect.Effect<string | undefined, SqlError>
  /** Does nothing if the table has an owner. */
  readonly claim: (token: string) => Effect.Effect<void, SqlError>
  readonly backlog: Effect.Effect<Backlog, SqlError>
  /** Returns the oldest rows in order. It ends with the row at which they reach `maxBytes`. */
  readonly oldest: (limit: number, maxBytes: number) => Effect.Effect<ReadonlyArray<Row>, SqlError>
  readonly hasAny: (rows: ReadonlyArray<Taken>) => Effect.Effect<boolean, SqlError>
  /** Removes all these rows, or none. */
  readonly remove: (rows: ReadonlyArray<Taken>) => Effect.Effect<void, SqlError>
}

export const insertion = ["INSERT INTO synod_inbox.messages (body) VALUES (", "::text)"] as const

/** Counting more rows would cost more than relaying them. */
const maxCounted = 100_000

const backlog = `SELECT count(*)::text, coalesce(extract(epoch FROM clock_timestamp() - min(created_at)), 0)::text
  FROM (SELECT created_at FROM synod_inbox.messages ORDER BY seq LIMIT ${maxCounted}) AS m`

const oldest = `SELECT seq::text, id::text, bytes::text, CASE WHEN bytes <= $2::text::bigint THEN body END
  FROM (
    SELECT *, octet_length(body) AS bytes, sum(octet_length(body)) OVER (ORDER BY seq) AS total
    FROM (SELECT seq, id, body FROM synod_inbox.messages ORDER BY seq LIMIT $1::text::bigint) AS m
  ) AS m
  WHERE total - bytes < $2::text::bigint ORDER BY m.seq`

const listed = `json_to_recordset($1::text::json) AS t(seq bigint, id uuid, "isRejected" boolean)`

const hasAny = `SELECT m.seq::text FROM synod_inbox.messages m JOIN ${listed} USING (seq, id) LIMIT 1`

/** A dead letter cannot hold a row of any size, so a rejected row moves to another table. */
const remove = `WITH removed AS (
    DELETE FROM synod_inbox.messages m USING ${listed} WHERE m.seq = t.seq AND m.id = t.id RETURNING m.*, t."isRejected"
  )
  INSERT INTO synod_inbox.rejected (seq, id, created_at, body)
  SELECT seq, id, created_at, body FROM removed WHERE "isRejected"`

const claim = "INSERT INTO synod_inbox.owner (token) VALUES ($1::text) ON CONFLICT DO NOTHING"

export const tableOf = (sql: SqlClient): Table => ({
  owner: Effect.map(query<[string]>(sql, "SELECT token FROM synod_inbox.owner"), ([row]) => row?.[0]),
  claim: (token) => Effect.asVoid(query(sql, claim, [token])),
  backlog: Effect.map(
    query<[string, string]>(sql, backlog),
    ([row]) => ({ rows: Number(row![0]), seconds: Math.max(0, Number(row![1])) })
  ),
  oldest: (limit, maxBytes) =>
    Effect.map(
      query<[string, string, string, string | null]>(sql, oldest, [String(limit), String(maxBytes)]),
      (rows) => rows.map(([seq, id, bytes, body]) => ({ seq, id, bytes: Number(bytes), body }))
    ),
  hasAny: (rows) => Effect.map(query(sql, hasAny, [JSON.stringify(rows)]), (found) => found.length > 0),
  remove: (rows) => Effect.asVoid(query(sql, remove, [JSON.stringify(rows)]))
})
