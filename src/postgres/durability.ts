/**
 * Refuses a server that can lose confirmed commits for a reason that no connection can change. `durableCommit` in `sql.ts`
 * corrects the one setting that a connection can.
 *
 * The way out is a setting of PostgreSQL and not of Synod, so it stays with the database that it describes.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type { SqlClient } from "effect/sql/SqlClient"
import type { SqlError } from "effect/sql/SqlError"
import { boolean, onlyRow, reading, type Row } from "./columns.js"
import { Refusal } from "./refusal.js"
import { codeOf, mistake, reasonOf } from "./sql.js"
import { cannotTell, lookup } from "./timeline.js"

const wayOut = "For a database whose data you can afford to lose, as in a test, give its server the setting " +
  "synod.may_lose_commits = on, or add options=-c%20synod.may_lose_commits%3Don to the URL"

/** Neon runs with `fsync = off`, because other machines store its commits. */
const settings =
  `SELECT current_setting('fsync') = 'on' OR current_setting('neon.timeline_id', true) IS NOT NULL AS syncs,
  coalesce(lower(current_setting('synod.may_lose_commits', true)) IN ('on', 'true'), false) AS may_lose`

/** Fails with `fsync = off`. Returns whether the server was allowed to lose commits. */
export const checkFsync = (sql: SqlClient): Effect.Effect<boolean, SqlError> =>
  reading(sql.unsafe<Row>(settings), (rows) => {
    const mayLose = boolean(onlyRow(rows), "may_lose")
    if (mayLose || boolean(onlyRow(rows), "syncs")) return mayLose
    throw mistake(
      `the server runs with fsync = off, so a crash of its machine loses confirmed commits. Set fsync = on. ${wayOut}`
    )
  })

const notAllowed = "42501"

/**
 * Also fails if the role may not read the timeline, without which nodes can commit on both sides of a failover. A server that
 * lacks the functions starts, because nobody can mend that. `TimelineWatch` warns of it.
 */
export const checkDurability = (sql: SqlClient): Effect.Effect<void, Refusal | SqlError> =>
  Effect.gen(function*() {
    if (yield* checkFsync(sql)) return
    yield* Effect.catchIf(
      sql.unsafe(lookup),
      cannotTell,
      (error) =>
        codeOf(error) !== notAllowed ? Effect.void : new Refusal({
          reason: "Permission",
          detail: `the server does not tell its timeline (${reasonOf(error)}), so a node could go on committing on ` +
            "a former primary. Grant EXECUTE on pg_control_system, pg_current_wal_lsn, pg_walfile_name and " +
            `pg_postmaster_start_time to the role. ${wayOut}`
        })
    )
  })
