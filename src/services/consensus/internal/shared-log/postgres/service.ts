/**
 * Puts the shared logs of a schema together.
 *
 * @internal
 */
import * as PgClients from "@effect/sql-pg/PgClient"
import type { SqlClient } from "@effect/sql/SqlClient"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Either from "effect/Either"
import { checkUntestedEffect } from "../../../../../actor/internal/untestedEffect.js"
import * as Sides from "../../../../../edition/Sides.js"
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
  readonly timeout?: Duration.DurationInput | undefined
  readonly lease?: Duration.DurationInput | undefined
  readonly startTimeout?: Duration.DurationInput | undefined
}

export const schemaOf = ({ schema = "synod" }: Pick<Options, "schema">): string => checkedSchema("postgres log", schema)

/** Throws a `RangeError` for an invalid option. */
export const logsOf = (options: Options) => {
  const schema = schemaOf(options)
  const tables = tablesOf(schema)
  const timeoutMillis = Duration.toMillis(options.timeout ?? "5 seconds")
  const leaseMillis = Duration.toMillis(options.lease ?? "3 seconds")
  if (!(timeoutMillis >= 1)) throw new RangeError("postgres log: timeout must be at least 1 ms")
  if (!(leaseMillis >= 100)) throw new RangeError("postgres log: lease must be at least 100 ms")
  const startMillis = startMillisOf(options.startTimeout)
  return Effect.gen(function*() {
    yield* checkUntestedEffect
    const client = yield* PgClients.PgClient
    const sql = client.withoutTransforms()
    const attempt = driverOf(client).pipe(
      Effect.tap((found) => Either.isLeft(found) ? checkSharedPool(sql, Sides.left(found)) : Effect.void),
      Effect.tap(() => prepare(sql, tables))
    )
    const found = yield* Effect.mapError(awaitDatabase(attempt, startMillis), startFailure)
    if (Either.isLeft(found)) yield* Effect.logWarning(`shared log: ${sharing(Sides.left(found))}`)
    const driver = Either.getOrUndefined(found)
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
  Effect.zipRight(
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
