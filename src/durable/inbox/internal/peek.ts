/** Reads the inbox inside an open transaction of the application, whose pool may have no connection left for the relay. */
import * as Effect from "effect/Effect"
import type { SqlClient } from "effect/sql/SqlClient"
import type { Peeked } from "../../actors/internal/calls/Inbox.js"
import { query, schemaName } from "./schema.js"
import { isOfReceiver } from "./Table.js"

/** Returns a row if this transaction may read the table. It asks the catalog, because a statement that fails aborts the transaction. */
const readable = `SELECT relname::text FROM pg_catalog.pg_class AS c
  JOIN pg_catalog.pg_namespace AS n ON n.oid = relnamespace
  WHERE nspname = $1::text AND relname = 'messages'
    AND has_schema_privilege(n.oid, 'USAGE') AND has_table_privilege(c.oid, 'SELECT')
    AND NOT pg_is_in_recovery()`

/**
 * Returns a committed row of an actor. A transaction also sees its own rows, whose `xmin` is its id or the later one of a
 * savepoint. `xmin` has only the low 32 bits of such an id, so `later` is counted modulo 2^32.
 */
const committed = `SELECT seq::text FROM synod_inbox.messages AS m,
    LATERAL (SELECT pg_current_xact_id_if_assigned()::text::bigint AS own) AS o,
    LATERAL (SELECT (m.xmin::text::bigint - own) & ${2 ** 32 - 1} AS later) AS l
  WHERE ${isOfReceiver("prefix")} AND starts_with(body, prefix)
    AND CASE WHEN later < ${2 ** 31} THEN pg_xact_status((own + later)::text::xid8) = 'committed' ELSE true END
  LIMIT 1`

/** Above READ COMMITTED the snapshot may be old, and a read can cause serialization failures. */
const peek = `SELECT CASE WHEN current_setting('transaction_isolation') <> 'read committed' THEN 'unknown'
  WHEN EXISTS (SELECT FROM json_array_elements_text($1::text::json) AS prefix, LATERAL (${committed}) AS m) THEN 'some' ELSE 'none' END`

export const peekAt = (sql: SqlClient, prefixes: ReadonlyArray<string>, isReadable: boolean): Effect.Effect<Peeked> =>
  Effect.gen(function*() {
    if (!isReadable && (yield* query(sql, readable, [yield* schemaName])).length === 0) return "unknown"
    const [row] = yield* query<[Peeked]>(sql, peek, [JSON.stringify(prefixes)], "fresh")
    return row![0]
  }).pipe(Effect.orElseSucceed(() => "unknown" as const))
