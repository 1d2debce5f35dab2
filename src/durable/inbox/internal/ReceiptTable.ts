/** The table of receipts, as `once` and the sweep use it. The simulator puts one in memory in its place. */
import * as Effect from "effect/Effect"
import { hasProperty } from "effect/Predicate"
import type { SqlClient } from "effect/sql/SqlClient"
import type { SqlError } from "effect/sql/SqlError"
import { isOpenOn } from "../../../fibers/OpenTransactions.js"
import { codeOf, durableCommit } from "../../../postgres/sql.js"
import { PoolShare } from "./PoolShare.js"
import { query, readCommitted } from "./schema.js"

export const isolationLevels = ["read committed", "repeatable read", "serializable"] as const
export type Isolation = typeof isolationLevels[number]

/** A receipt whose transaction is still open. */
export interface Inserted {
  /** Stores the result. It fails if the transaction is aborted, whose COMMIT would roll back without an error. */
  readonly complete: (result: string) => Effect.Effect<void, SqlError>
}

export interface Verdict {
  readonly key: string
  readonly hasEnded: boolean
}

export interface ReceiptTable {
  /** Limits the transactions of changes, which use the pool of the application. */
  readonly share: PoolShare
  /** Whether the running fiber is in a transaction, in which a further one is only a savepoint. */
  readonly isInTransaction: Effect.Effect<boolean>
  /** Without `isolation`, it has the default level of the database. */
  readonly transaction: <A, E, R>(
    body: Effect.Effect<A, E, R>,
    isolation?: Isolation
  ) => Effect.Effect<A, E | SqlError, R>
  /** Fails if the open transaction has lost its connection. */
  readonly checkConnection: Effect.Effect<void, SqlError>
  /** Returns undefined if this key has a receipt, or if another open transaction has inserted one. */
  readonly insert: (key: string, work: string, idleMillis: number) => Effect.Effect<Inserted | undefined, SqlError>
  /** Returns the result in a receipt. */
  readonly read: (key: string) => Effect.Effect<string | undefined, SqlError>
  /** Replaces the result in a receipt. */
  readonly overwrite: (key: string, result: string) => Effect.Effect<void, SqlError>
  /** Returns receipts that are due for a review. */
  readonly due: (limit: number) => Effect.Effect<ReadonlyArray<readonly [key: string, work: string]>, SqlError>
  /** Deletes the receipts whose work has ended, and postpones the review of the others. */
  readonly review: (verdicts: ReadonlyArray<Verdict>) => Effect.Effect<void, SqlError>
}

/**
 * It does not wait for another attempt with the same key, because a frozen host would then occupy the pools of all others. If the
 * database has no limit for idle transactions, it sets one, which frees the locks of such a host.
 */
const insert = `INSERT INTO synod_inbox.receipts (key, work, result)
  SELECT $1::text, $2::text, '' WHERE pg_try_advisory_xact_lock(hashtextextended($1::text, 0))
  ON CONFLICT (key) DO NOTHING
  RETURNING current_setting('role'), CASE WHEN current_setting('idle_in_transaction_session_timeout') = '0'
    THEN set_config('idle_in_transaction_session_timeout', $3::text, true) END`
const select = "SELECT result FROM synod_inbox.receipts WHERE key = $1::text"

/** An UPDATE would read the index, and so make serializable transactions conflict that share no row. */
const store = `INSERT INTO synod_inbox.receipts (key, work) VALUES ($1::text, '')
  ON CONFLICT (key) DO UPDATE SET result = $2::text`

const overwrite = `UPDATE synod_inbox.receipts SET result = $2::text WHERE key = $1::text RETURNING ${durableCommit}`

const setRole = "SELECT set_config('role', $1::text, true)"

const due =
  "SELECT key, work FROM synod_inbox.receipts WHERE review_at <= now() ORDER BY review_at LIMIT $1::text::bigint"

/** The time until the next review grows with the age of a receipt, up to a day. */
const review = `WITH page AS (SELECT * FROM json_to_recordset($1::text::json) AS t(key text, "hasEnded" boolean)),
  removed AS (DELETE FROM synod_inbox.receipts r USING page WHERE r.key = page.key AND page."hasEnded")
  UPDATE synod_inbox.receipts r
  SET review_at = now() + least(greatest(now() - created_at, interval '1 minute'), interval '1 day')
  FROM page WHERE r.key = page.key AND NOT page."hasEnded"`

const abortedTransaction = "25P02"

/**
 * The change may have taken a role that has no right to the receipts. So the result is stored with `role`, which has inserted the
 * receipt. The role of the change then returns, for its deferred triggers and for the rest of a surrounding transaction.
 */
const complete = Effect.fnUntraced(function*(sql: SqlClient, key: string, role: string, result: string) {
  // this fails in an aborted transaction, so it is also needed without a result
  const [row] = yield* query<[string, string]>(sql, `SELECT current_setting('role'), ${durableCommit}`)
  if (result === "") return
  const [roleOfChange] = row!
  if (roleOfChange !== role) yield* query(sql, setRole, [role])
  yield* query(sql, store, [key, result])
  if (roleOfChange !== role) yield* query(sql, setRole, [roleOfChange])
})

/** The default of a `PgClient`. */
const defaultPoolSize = 10

const poolSizeOf = (sql: SqlClient): number => {
  const size = hasProperty(sql, "config") && hasProperty(sql.config, "maxConnections") ? sql.config.maxConnections : 0
  return typeof size === "number" && size >= 1 ? size : defaultPoolSize
}

const tableOn = (sql: SqlClient): ReceiptTable => {
  const transaction: ReceiptTable["transaction"] = (body, isolation) =>
    sql.withTransaction(
      isolation === undefined ? body : Effect.andThen(query(sql, `SET TRANSACTION ISOLATION LEVEL ${isolation}`), body)
    )
  return {
    share: new PoolShare(poolSizeOf(sql)),
    isInTransaction: Effect.map(Effect.context<never>(), (context) => isOpenOn(sql, context)),
    transaction,
    checkConnection: Effect.matchEffect(query(sql, "SELECT 1"), {
      onSuccess: () => Effect.void,
      onFailure: (error) => codeOf(error) === abortedTransaction ? Effect.void : Effect.fail(error)
    }),
    insert: (key, work, idleMillis) =>
      Effect.map(
        query<[string, string | null]>(sql, insert, [key, work, String(idleMillis)]),
        ([row]) => row && { complete: (result: string) => complete(sql, key, row[0], result) }
      ),
    read: (key) => Effect.map(query<[string]>(sql, select, [key]), ([row]) => row?.[0]),
    overwrite: (key, result) => Effect.asVoid(query(sql, overwrite, [key, result])),
    // at a higher level, the sweep and the changes could make each other fail
    due: (limit) => readCommitted(sql, query<[string, string]>(sql, due, [String(limit)])),
    review: (verdicts) => Effect.asVoid(readCommitted(sql, query(sql, review, [JSON.stringify(verdicts)])))
  }
}

/** All nodes that use one client share one table, and so one part of its pool. */
export const receiptTables = new WeakMap<SqlClient, ReceiptTable>()

export const receiptTableOf = (sql: SqlClient): ReceiptTable =>
  receiptTables.getOrInsertComputed(sql, () => tableOn(sql))
