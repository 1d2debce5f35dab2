/**
 * Puts the shared logs of a schema together.
 *
 * @internal
 */
import * as PgClients from "@effect/sql-pg/PgClient"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import type { SqlClient } from "effect/sql/SqlClient"
import { checkUntestedEffect } from "../../../../../actor/internal/untestedEffect.js"
import { clampedMillis } from "../../../../../fibers/clamping.js"
import * as ObservedLog from "../../../../../fibers/ObservedLog.js"
import { Backlog } from "../../../../../postgres/backlog.js"
import { boolean, onlyRow, reading, type Row } from "../../../../../postgres/columns.js"
import { driverOf, sharing } from "../../../../../postgres/driver.js"
import { checkSharedClient } from "../../../../../postgres/habits.js"
import { listenerOf } from "../../../../../postgres/listen.js"
import { Runner } from "../../../../../postgres/runner.js"
import { checkedSchema } from "../../../../../postgres/schema.js"
import { sessionsOf } from "../../../../../postgres/sessions.js"
import { identifier, mistake, waitsForStandby } from "../../../../../postgres/sql.js"
import { awaitDatabase, startMillisOf } from "../../../../../postgres/start.js"
import { engine, startFailure } from "./errors.js"
import { open } from "./log.js"
import * as Notifications from "./notifications.js"
import { serverOf } from "./server.js"
import { idOf, statementsOf } from "./statements.js"
import { prepare, tablesOf } from "./tables.js"

/** The options of `PostgresLog.layer`. */
interface Options {
  readonly schema?: string | undefined
  readonly timeout?: Duration.Input | undefined
  readonly lease?: Duration.Input | undefined
  readonly startTimeout?: Duration.Input | undefined
}

export const schemaOf = ({ schema = "synod" }: Pick<Options, "schema">): string => checkedSchema("postgres log", schema)

/** Throws a `RangeError` for an invalid option. */
export const logsOf = (options: Options) => {
  const schema = schemaOf(options)
  const tables = tablesOf(schema)
  const timeoutMillis = clampedMillis(options.timeout ?? "5 seconds")
  const leaseMillis = clampedMillis(options.lease ?? "3 seconds")
  if (!(timeoutMillis >= 1)) throw new RangeError("postgres log: timeout must be at least 1 ms")
  if (!(leaseMillis >= 100)) throw new RangeError("postgres log: lease must be at least 100 ms")
  const startMillis = startMillisOf(options.startTimeout)
  return Effect.gen(function*() {
    yield* checkUntestedEffect
    const client = yield* PgClients.PgClient
    const sql = client.withoutTransforms()
    const attempt = driverOf(client).pipe(
      Effect.tap((found) => Result.isFailure(found) ? checkSharedPool(sql, found.failure) : Effect.void),
      Effect.tap(() => prepare(sql, tables))
    )
    const found = yield* Effect.mapError(awaitDatabase(attempt, startMillis), startFailure)
    if (Result.isFailure(found)) yield* ObservedLog.warning(`shared log: ${sharing(found.failure)}`)
    const driver = Result.getOrUndefined(found)
    const backlog = new Backlog(identifier(schema), { hasLockTimeout: false })
    const budget = driver?.budget
    const runner = new Runner(budget?.log ?? (yield* sessionsOf(client, driver)), timeoutMillis, backlog)
    const leases = budget === undefined ? runner : new Runner(budget.heartbeats, timeoutMillis, backlog)
    const news = yield* Notifications.make(
      { run: runner.run, listen: listenerOf(client, driver, runner) },
      `synod ${idOf(schema)}`
    )
    const database = { runner, leases, statements: statementsOf(tables), news, leaseMillis }
    return {
      service: { engine, open: (name: string) => open(database, name) },
      server: serverOf(runner, tables, database.statements)
    }
  })
}

/** A commit whose wait for a standby is cancelled succeeds with a warning, which a shared pool does not pass on. */
const checkSharedPool = (sql: SqlClient, reason: string) =>
  Effect.andThen(
    checkSharedClient(sql),
    reading(sql.unsafe<Row>(`SELECT ${waitsForStandby} AS waits`), (rows) => {
      if (!boolean(onlyRow(rows), "waits")) return
      throw mistake(
        `the shared log cannot open connections of its own (${reason}). It needs them because the server has ` +
          "synchronous standbys: through a shared pool it could confirm a command that no standby has. Give it a " +
          "PgClient with a URL or a host, and leave room in the server's limits on connections"
      )
    })
  )
