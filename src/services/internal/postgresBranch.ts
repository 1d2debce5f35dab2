/**
 * One branch in PostgreSQL: work in a transaction of its own, which is then prepared.
 *
 * @internal
 */
import * as SqlClient from "@effect/sql/SqlClient"
import type { Connection } from "@effect/sql/SqlConnection"
import type { SqlError } from "@effect/sql/SqlError"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import { codeOf, quoted, reasonOf } from "../../network/internal/postgresSql.js"
import { VoteNo } from "../AtomicCommit.js"

/** SQLSTATEs that matter here. @internal */
export const code = { undefinedObject: "42704", deadlock: "40P01", lockNotAvailable: "55P03" }

/**
 * SQL that names a backend during one transaction. The start of the transaction tells it from a later process with the
 * same pid. @internal
 */
export const backendOf = (pid: string, start: string): string =>
  `${pid} || ' ' || (extract(epoch FROM ${start}) * 1000000)::bigint`

const begin = `BEGIN; SELECT ${backendOf("pg_backend_pid()", "now()")} AS backend`

/**
 * Runs the work in a transaction and prepares it under the name. Work that answers "ReadOnly" wrote nothing, so its
 * transaction ends at once. The work can be interrupted, the end of the transaction cannot. `onUnsure`: the connection
 * broke on the way, and this backend may still prepare the transaction.
 *
 * @internal
 */
export const prepare = (
  sql: SqlClient.SqlClient,
  work: Effect.Effect<unknown, unknown>,
  name: string,
  onUnsure: (backend: unknown) => void
): Effect.Effect<"Prepared" | "ReadOnly", VoteNo> =>
  Effect.uninterruptibleMask((restore) =>
    Effect.flatMap(restore(sql.reserve), (connection) => {
      const worked = Effect.provideService(restore(work), SqlClient.TransactionConnection, [connection, 0])
      // a late request to cancel the work can hit the first attempt, and an open transaction must not return to the
      // pool
      const rollback = Effect.ignore(Effect.retry(run(connection, "ROLLBACK"), { times: 2 }))
      return run(connection, begin).pipe(
        Effect.flatMap((rows) => Effect.map(worked, (answer) => [answer, rows.flat()[0]?.["backend"]] as const)),
        Effect.onError(() => rollback),
        Effect.flatMap(([answer, backend]) => {
          if (answer === "ReadOnly") return Effect.as(run(connection, "COMMIT"), "ReadOnly" as const)
          const prepared = Effect.tapError(
            prepareTransaction(connection, name),
            () => Effect.sync(() => onUnsure(backend))
          )
          return Effect.flatMap(
            prepared,
            (isPrepared) => isPrepared ? Effect.succeed("Prepared" as const) : new VoteNo({ reason: rolledBack })
          )
        })
      )
    })
  ).pipe(Effect.scoped, Effect.catchAllCause((cause) => Effect.fail(refused(Cause.squash(cause)))))

const rolledBack =
  "PostgreSQL rolled the transaction back, because one of its statements had failed or had ended it. " +
  "To go on after a statement that fails, run it in sql.withTransaction"

type Rows = ReadonlyArray<Readonly<Record<string, unknown>>>

const run = (connection: Connection, statement: string): Effect.Effect<Rows, SqlError> =>
  connection.executeUnprepared(statement, [], undefined)

/**
 * Whether the transaction is prepared. Where a statement failed before, or no transaction is open, PostgreSQL rolls
 * back and reports no error: only the command tag of its answer tells. With a client that does not give the tag, the
 * transaction is looked up.
 */
const prepareTransaction = (connection: Connection, name: string): Effect.Effect<boolean, SqlError> =>
  Effect.flatMap(connection.executeRaw(`${preparing}${quoted(name)}`, []), (answer) => {
    const tag = typeof answer === "object" && answer !== null && "command" in answer ? answer.command : undefined
    return typeof tag === "string"
      ? Effect.succeed(tag.startsWith("PREPARE"))
      : Effect.map(
        run(connection, `SELECT gid FROM pg_prepared_xacts WHERE gid = ${quoted(name)}`),
        (rows) => rows.length > 0
      )
  })

/** How the statement begins that prepares a transaction. @internal */
export const preparing = "PREPARE TRANSACTION "

const refused = (error: unknown): VoteNo => {
  if (error instanceof VoteNo) return error
  const known = codeOf(error)
  return new VoteNo({
    reason: reasonOf(error),
    ...(known === code.deadlock || known === code.lockNotAvailable ? { deadlock: true } : {})
  })
}
