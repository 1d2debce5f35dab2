/**
 * Receives the notifications of a PostgreSQL channel on a connection of its own.
 *
 * Effect's client is only the substitute for a driver. In Effect 3 it has no error handler while its connection opens,
 * so an error at that moment ends the process. It also does not report a lost connection.
 *
 * @internal
 */
import type { PgClient } from "@effect/sql-pg/PgClient"
import type { SqlError } from "@effect/sql/SqlError"
import * as Effect from "effect/Effect"
import { listen, sqlError } from "../edition/Postgres.js"
import { ownClients } from "./driver.js"
import type { Driver } from "./sessions.js"
import { isRefusedLogin, withClient } from "./sessions.js"
import { identifier } from "./sql.js"

/** Calls `hear` with each payload. Fails if it cannot begin to listen, and succeeds when the connection is lost. */
export type Listen = (channel: string, hear: (payload: string) => void) => Effect.Effect<void, SqlError>

export const listenerOf = (client: PgClient, driver: Driver | undefined): Listen => (channel, hear) => {
  const substitute = Effect.suspend(() => {
    let isWanted = true
    return listen(client, channel, (payload) => isWanted && hear(payload)).pipe(
      Effect.catchAllDefect((cause) => Effect.fail(sqlError("Failed to listen", cause))),
      Effect.disconnect, // its end waits for the server
      Effect.ensuring(Effect.sync(() => isWanted = false))
    )
  })
  if (driver === undefined) return substitute
  return withClient(driver, async (connection, lost) => {
    connection.on("notification", ({ payload }) => hear(payload ?? ""))
    await connection.query(`LISTEN ${identifier(channel)}`)
    await lost
  }).pipe(Effect.catchIf((error) => isRefusedLogin(error) && !ownClients.has(client), () => substitute))
}
