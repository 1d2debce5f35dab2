/**
 * The client of a service that is given only the settings of a connection. Effect's clients drop some of them, so its
 * connections come from a `Driver`.
 *
 * @internal
 */
import * as PgClients from "@effect/sql-pg/PgClient"
import type { SqlError } from "@effect/sql/SqlError"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { clientOver, sqlError } from "../edition/Postgres.js"
import { checkTls, makeDriver, ownClients } from "./driver.js"
import { poolOf } from "./sessions.js"

export const layerClient = (connection: PgClients.PgClientConfig): Layer.Layer<PgClients.PgClient, SqlError> =>
  Layer.scoped(
    PgClients.PgClient,
    Effect.gen(function*() {
      const config = { ...connection, connectTimeout: connection.connectTimeout ?? "5 seconds" }
      const driver = "onAcquire" in config ? undefined : yield* makeDriver(config) // only Effect's client has this hook
      if (driver === undefined) {
        yield* checkTls(config)
        return Context.get(yield* Layer.build(PgClients.layer(config)), PgClients.PgClient)
      }
      const { pool } = yield* Effect.acquireRelease(
        Effect.sync(() => poolOf(driver)),
        ({ close }) => Effect.sync(close)
      )
      yield* Effect.timeoutFail(
        Effect.tryPromise({
          try: () => pool.query("SELECT 1"),
          catch: (cause) => sqlError("Failed to connect", cause)
        }),
        { duration: config.connectTimeout, onTimeout: () => sqlError("Connection timed out") }
      )
      const client = yield* clientOver(pool, PgClients)
      ownClients.set(client, driver)
      return client
    })
  )
