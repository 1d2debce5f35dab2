/** Clients of a PostgreSQL server of the tests. */
import * as PgClient from "@effect/sql-pg/PgClient"
import * as Layer from "effect/Layer"
import * as Redacted from "effect/Redacted"
import * as PostgresLog from "synod/services/PostgresLog"
import type { Server } from "../../../../benchmarks/suites/commit/postgres.js"

export const client = (
  { host, port, username }: Pick<Server, "host" | "port" | "username">,
  options: PgClient.PgPoolConfig = {}
) => PgClient.layer({ host, port, username, database: "postgres", connectTimeout: "5 seconds", ...options })

/** Short timeouts, so that a test does not wait long for lost messages. */
export const postgres = (
  server: Pick<Server, "host" | "port" | "username">,
  options: PostgresLog.Options = {},
  connection: PgClient.PgPoolConfig = {}
) =>
  PostgresLog.layer({ timeout: "1 second", lease: "600 millis", ...options }).pipe(
    Layer.provide(client(server, connection))
  )

export const password = (text: string) => ({ password: Redacted.make(text) })
