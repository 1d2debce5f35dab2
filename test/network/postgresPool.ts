import * as PgClient from "@effect/sql-pg/PgClient"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Redacted from "effect/Redacted"

/** A shared client shows another setting than its connections have, so Synod does not use connections of its own. */
export const clientOf = (
  kind: "own" | "shared",
  port: number,
  { database = "postgres", max = 10, username = "synod" } = {}
) => {
  const url = Redacted.make(`postgres://127.0.0.1:${port}?sslmode=disable`)
  const layer = PgClient.layer({ url, database, username, maxConnections: max })
  return Effect.map(Layer.build(layer), (context) => {
    const sql = Context.get(context, PgClient.PgClient)
    const startupParameters = { synchronous_commit: "remote_write" }
    return kind === "own" ? sql : Object.assign(sql, { config: { ...sql.config, startupParameters } })
  })
}

/** Uses the connection of the driver, which is below the one that Synod guards. */
export const commitUnseen = (sql: PgClient.PgClient) =>
  Effect.flatMap(sql.transactionService, ([{ connection }]) => connection.query("COMMIT", []))
