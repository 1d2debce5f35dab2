import * as PgClient from "@effect/sql-pg/PgClient"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"

/** The configuration that a shared client shows does not lead to its database. */
export const clientOf = (
  kind: "own" | "shared",
  port: number,
  { database = "postgres", max = 10, username = "synod" } = {}
) =>
  Effect.map(
    Layer.build(PgClient.layer({ host: "127.0.0.1", port, database, username, maxConnections: max })),
    (services) =>
      Object.assign(
        Context.get(services, PgClient.PgClient),
        kind === "shared" && { config: { host: "127.0.0.1", port, username, database: "missing" } }
      )
  )
