/**
 * The statements of a shared log in PostgreSQL. Each is one round trip and a transaction of its own, so that no lock
 * waits for a client, and any pool may carry them.
 *
 * Names and data are always values of parameters. Only the names of tables are part of the text.
 *
 * @internal
 */
import type * as Effect from "effect/Effect"
import { createHash } from "node:crypto"
import type { Rows } from "../../../../../postgres/columns.js"
import type { Statement } from "../../../../../postgres/runner.js"
import { prepared } from "../../../../../postgres/runner.js"
import { durableCommit, hiding, replicationBarrier, server } from "../../../../../postgres/sql.js"
import type { LogError } from "../../../SharedLogError.js"
import type { Tables } from "./tables.js"

/**
 * The id of a name. It is the same in every database, so that a client which continues after a restore does not find
 * another log.
 */
export const idOf = (name: string): string =>
  createHash("sha256").update(JSON.stringify(name)).digest().readBigInt64BE(0).toString()

/** Bytes of one page, unless one entry has more. */
const pageBytes = 8_388_608

/** Runs a statement, reads its reply, and turns its errors into those of a log. */
export type Run = <A>(
  read: (rows: Rows) => A,
  statement: Statement,
  ...parameters: ReadonlyArray<unknown>
) => Effect.Effect<A, LogError>

/** Reads the reply of a statement that returns nothing. */
export const nothing = (): void => {}

/** `check` is true, or fails on a server whose entries and snapshots this client must not use (`server.ts`). */
export const statementsOf = (tables: Tables, check = "true") => ({
  ...logStatements(tables, check),
  ...snapshotStatements(tables, check)
})

/** Whether the snapshot `kept` has all its pieces. */
const isWhole = (piece: string): string =>
  `kept.pieces = (SELECT count(*) FROM ${piece} AS part WHERE part.log = kept.log AND part.id = kept.id)`

/** Marks that differ only in this number of low bits are of one writer. */
export const markBits = 20

/** The number of writers whose last compacted entry stays in the table. */
const mostWriters = 1_024

/**
 * Whether the row `log` still has the entry that a client saw.
 *
 * For compacted entries, a later entry of the same writer proves this: a writer stops when the log has lost what it saw,
 * and takes other marks after a failure. Nothing is known of positions below the first row.
 */
const hasSeen = (entry: string, position: string, mark: string): string => `CASE WHEN ${position}::bigint > log.floor
    THEN EXISTS (SELECT FROM ${entry} WHERE log = $1 AND position = ${position} AND mark = ${mark}::bigint)
    ELSE coalesce((SELECT min(position) FROM ${entry} WHERE log = $1) > ${position}, true) OR EXISTS (
      SELECT FROM ${entry} WHERE log = $1 AND position BETWEEN ${position} AND log.floor
        AND mark >> ${markBits} = ${mark}::bigint >> ${markBits})
    END`

/**
 * A column that holds the answer back until the synchronous standbys have the entries up to the head. They have those
 * that the client has seen.
 */
const barrier = (log: string, seen: string): string =>
  `(SELECT ${replicationBarrier(`head > ${seen}::bigint`)} FROM ${log} WHERE id = $1) AS barrier`

const logStatements = ({ entry, lease, log, piece, snapshot }: Tables, check: string) => ({
  /** $1 log. `outlived` says that other tables have rows which the row of the log does not account for. */
  find: `SELECT standby, name,
      coalesce((SELECT max(position) FROM ${entry} WHERE log = $1) > coalesce(head, 0), false) OR (head IS NULL AND (
        EXISTS (SELECT FROM ${snapshot} WHERE log = $1) OR EXISTS (SELECT FROM ${lease} WHERE log = $1)
      )) AS outlived
    FROM ${server} LEFT JOIN ${log} ON id = $1`,
  create: `INSERT INTO ${log} (id, name) VALUES ($1, $2) ON CONFLICT DO NOTHING`,

  /**
   * $1 log, $2 number of entries, $3 all data, $4 and $5 where each begins and how long it is, $6 mark, $7 and $8 the
   * position and the mark that were seen. The update locks the head until the entries are committed. A server that
   * confirms before it writes is told to write first.
   */
  append: prepared(`WITH moved AS (
      UPDATE ${log} AS log SET head = head + $2::int WHERE id = $1 AND ${check} AND ${hasSeen(entry, "$7", "$8")}
      RETURNING head - $2::int AS previous,
        ${durableCommit}
    ), added AS (
      INSERT INTO ${entry} (log, position, mark, data)
      SELECT $1, previous + number, $6, substring($3::bytea FROM start + 1 FOR length)
      FROM moved, unnest($4::int[], $5::int[]) WITH ORDINALITY AS part(start, length, number)
    )
    SELECT previous FROM moved`),

  /**
   * The same for one entry, which a busy log mostly has: the server plans it in less time. $1 log, $2 data, $3 mark, $4
   * and $5 what was seen.
   */
  appendOne: prepared(`WITH moved AS (
      UPDATE ${log} AS log SET head = head + 1 WHERE id = $1 AND ${check} AND ${hasSeen(entry, "$4", "$5")}
      RETURNING head, ${durableCommit}
    )
    INSERT INTO ${entry} (log, position, mark, data) SELECT $1, head, $3, $2 FROM moved RETURNING position - 1 AS previous`),

  /** $1 log, $2 and $3 what was seen. */
  head: prepared(
    `SELECT standby, ${hiding([log, entry])}, head, ${hasSeen(entry, "$2", "$3")} AS seen, ${barrier(log, "$2")}
    FROM ${server} LEFT JOIN ${log} AS log ON id = $1 WHERE ${check}`
  ),

  /** $1 log, $2 after, $3 limit, $4 and $5 what was seen. At least one row, all from one moment. */
  read: prepared(
    `SELECT standby, (SELECT ${hiding([log, entry])}), log.head, log.floor,
      ${hasSeen(entry, "$4", "$5")} AS seen, base.mark AS base,
      page.position, page.mark, page.data, page.count, ${barrier(log, "$4")}
    FROM ${server}
    LEFT JOIN ${log} AS log ON log.id = $1
    LEFT JOIN ${entry} AS base ON base.log = log.id AND base.position = $2
    LEFT JOIN LATERAL (
      SELECT * FROM (
        SELECT position, mark, data, count(*) OVER () AS count,
          sum(octet_length(data)) OVER (ORDER BY position) - octet_length(data) AS before
        FROM (SELECT * FROM ${entry} WHERE log = $1 AND position > $2 ORDER BY position LIMIT $3) AS entries
      ) AS sized WHERE before < ${pageBytes}
    ) AS page ON true
    WHERE ${check} ORDER BY page.position`
  ),

  /**
   * $1 log, $2 candidate, $3 milliseconds. The time is that of the server. A client may outlive its database, and `find`
   * would take its lease in the new one for the remains of a lost log.
   */
  acquire: `INSERT INTO ${lease} AS held (log, term, candidate, until)
    SELECT id, 1, $2::text, clock_timestamp() + $3 * interval '1 ms' FROM ${log} WHERE id = $1
    ON CONFLICT (log) DO UPDATE SET term = held.term + 1, candidate = excluded.candidate, until = excluded.until
    WHERE held.until < clock_timestamp() RETURNING term, ${durableCommit}`,
  /** $1 log, $2 term, $3 candidate, $4 milliseconds. Terms begin again in a new database. */
  renew: `UPDATE ${lease} SET until = clock_timestamp() + $4 * interval '1 ms'
    WHERE log = $1 AND term = $2 AND candidate = $3 RETURNING term`,
  release: `UPDATE ${lease} SET until = '-infinity' WHERE log = $1 AND term = $2 AND candidate = $3`,

  /** $1 log, $2 position */
  compact: `UPDATE ${log} SET floor = greatest(floor, $2) WHERE id = $1 AND ${check}
    AND $2 <= coalesce((SELECT position FROM ${snapshot} AS kept WHERE log = $1 AND ${
      isWhole(piece)
    }), 0) RETURNING floor`,
  /**
   * $1 log, $2 floor. The last entry of each recent writer stays without its data, for `hasSeen`. The first row stays
   * too, unless a writer is forgotten.
   */
  remove: [
    `SELECT ${check}`,
    `WITH writer AS (
      SELECT max(position) AS position FROM ${entry} WHERE log = $1 AND position <= $2 GROUP BY mark >> ${markBits}
      ORDER BY 1 DESC LIMIT ${mostWriters}
    )
    DELETE FROM ${entry} WHERE log = $1 AND position <= $2 AND position NOT IN (
      SELECT position FROM writer UNION ALL
      SELECT min(position) FROM ${entry} WHERE log = $1 HAVING (SELECT count(*) FROM writer) < ${mostWriters}
    )`,
    `UPDATE ${entry} SET data = '' WHERE log = $1 AND position <= $2 AND octet_length(data) > 0`
  ]
})

/** The column `log` of pieces that are not published yet. */
const staged = "~($1::bigint)"

/** `snapshots.ts` explains how these work together. */
const snapshotStatements = ({ log, piece, snapshot }: Tables, check: string) => ({
  /** $1 log, $2 id of the snapshot, $3 position. The piece with the number -1 has the position. */
  announce: `INSERT INTO ${piece} (log, id, number, data) VALUES (${staged}, $2, -1, int8send($3::bigint))`,
  /** $1 log, $2 id, $3 number, $4 data */
  stage: `INSERT INTO ${piece} (log, id, number, data) VALUES (${staged}, $2, $3, $4)`,
  /** $1 log, $2 id */
  discard: `DELETE FROM ${piece} WHERE log = ${staged} AND id = $2`,
  /**
   * $1 log, $2 id, $3 position, $4 number of pieces. Nothing is published if there is a newer snapshot, a whole one at
   * the same position, or if a piece is missing. Answers with the position of the newest snapshot.
   */
  publish: [
    `LOCK TABLE ${snapshot} IN SHARE ROW EXCLUSIVE MODE`,
    `SELECT ${check}`,
    `WITH moved AS (UPDATE ${piece} SET log = $1 WHERE log = ${staged} AND id = $2 AND number >= 0 RETURNING 1)
      INSERT INTO ${snapshot} AS kept (log, position, id, pieces)
      SELECT $1, $3, $2, $4::int WHERE (SELECT count(*) FROM moved) = $4::int
      ON CONFLICT (log) DO UPDATE SET position = excluded.position, id = excluded.id, pieces = excluded.pieces
      WHERE kept.position < excluded.position OR (kept.position = excluded.position AND NOT ${isWhole(piece)})`,
    // the winner removes all other published pieces, and a loser its own
    `DELETE FROM ${piece} WHERE log = $1 AND (id = $2) <> EXISTS (SELECT FROM ${snapshot} WHERE log = $1 AND id = $2)`,
    `DELETE FROM ${piece} WHERE log = ${staged} AND (id = $2 OR id NOT IN (
      SELECT id FROM ${piece} WHERE log = ${staged} AND number = -1
        AND data > int8send(coalesce((SELECT position FROM ${snapshot} WHERE log = $1), 0))
    ))`,
    `SELECT (SELECT position FROM ${snapshot} WHERE log = $1),
      ${durableCommit}`
  ],
  load: `SELECT standby, ${hiding([snapshot, piece])}, position, id, pieces, ${isWhole(piece)} AS whole, ${
    replicationBarrier("id IS NOT NULL")
  } AS barrier, coalesce((SELECT floor FROM ${log} WHERE id = $1), 0) AS floor
    FROM ${server} LEFT JOIN ${snapshot} AS kept ON log = $1 WHERE ${check}`,
  /** $1 log, $2 id, $3 number */
  loadPiece: `SELECT standby, data, EXISTS (SELECT FROM ${snapshot} WHERE log = $1 AND id = $2) AS newest
    FROM ${server} LEFT JOIN ${piece} ON log = $1 AND id = $2 AND number = $3`
})

export type Statements = ReturnType<typeof statementsOf>
