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
import * as Either from "effect/Either"
import type * as Pg from "pg"
import { listen, sqlError } from "../edition/Postgres.js"
import * as Sides from "../edition/Sides.js"
import { ownClients } from "./driver.js"
import type { Runner } from "./runner.js"
import type { Driver } from "./sessions.js"
import { isRefusedLogin, withClient } from "./sessions.js"
import { identifier } from "./sql.js"

/** Calls `hear` with each payload. Fails if it cannot begin to listen, and succeeds when the connection is lost. */
export type Listen = (channel: string, hear: (payload: string) => void) => Effect.Effect<void, SqlError>

/** $1 channel, $2 payload. A notification may be lost, so it does not wait for the disk, on which writes wait too. */
export const notification = "SELECT pg_notify($1, $2) FROM set_config('synchronous_commit', 'off', true)"

/** With a `prober`, it subscribes only after a notification of that runner has arrived. */
export const listenerOf =
  (client: PgClient, driver: Driver | undefined, prober?: Runner): Listen => (channel, hear) => {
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
      if (prober !== undefined) await Promise.race([probe(connection, prober, `${channel} probe`), lost])
      connection.on("notification", ({ payload }) => hear(payload ?? ""))
      await connection.query(`LISTEN ${identifier(channel)}`)
      await lost
    }).pipe(Effect.catchIf((error) => isRefusedLogin(error) && !ownClients.has(client), () => substitute))
  }

/**
 * Waits until a notification reaches the connection while it is idle. That never happens behind a proxy that pools
 * transactions. There a LISTEN stays with a connection of the pool, which no UNLISTEN is sure to reach, and the proxy warns of
 * each notification. So the first LISTEN is for a channel without other traffic.
 */
const probe = async (connection: Pg.Client, prober: Runner, channel: string): Promise<void> => {
  await connection.query(`LISTEN ${identifier(channel)}`)
  await new Promise((resolve, reject) => {
    connection.once("notification", resolve)
    prober.attempt(notification, [channel, ""], (sent) => {
      if (Either.isLeft(sent)) reject(Sides.left(sent))
    })
  })
  await connection.query(`UNLISTEN ${identifier(channel)}`)
}
