/**
 * Receives the notifications of a PostgreSQL channel on a connection of its own.
 *
 * `PgClient.listen` has no error handler while its connection opens or closes. If the server ends the connection at
 * that moment, the error ends the process. It also does not report a lost connection.
 *
 * @internal
 */
import type { PgClient } from "@effect/sql-pg/PgClient"
import { SqlError } from "@effect/sql/SqlError"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type { EventEmitter } from "node:events"
import type { Duplex } from "node:stream"

/** The client of the package `pg` that is below each connection of the pool. */
interface Driver extends EventEmitter {
  readonly constructor: new(config: object) => Driver
  readonly connectionParameters: object
  readonly connection: { readonly stream: Duplex }
  readonly connect: () => Promise<unknown>
  readonly query: (text: string) => Promise<unknown>
  readonly escapeIdentifier: (name: string) => string
  readonly end: () => Promise<unknown>
}

/** Returns an unconnected client with the address and the login of the pool. */
const driverOf = ({ config, reserve }: PgClient): Effect.Effect<Driver, SqlError> =>
  Effect.scoped(Effect.map(reserve, (connection) => {
    const { pg } = connection as unknown as { readonly pg: Driver }
    // the parameters are inherited because a copy would lack the password
    return new pg.constructor(Object.assign(Object.create(pg.connectionParameters) as object, {
      stream: config.stream,
      connectionTimeoutMillis: Duration.toMillis(config.connectTimeout ?? 0)
    }))
  })).pipe(
    // these fields are not public, so another version of `pg` may lack them
    Effect.catchAllDefect((cause) => new SqlError({ cause, message: "Failed to create a listening connection" })),
    // the pool would lose a connection whose taker was interrupted
    Effect.uninterruptible,
    Effect.disconnect
  )

/** Calls `hear` with each payload. Fails if it cannot begin to listen, and succeeds when the connection is lost. */
export const listen = (
  client: PgClient,
  channel: string,
  hear: (payload: string) => void
): Effect.Effect<void, SqlError> =>
  Effect.flatMap(driverOf(client), (driver) =>
    Effect.async<void, SqlError>((resume) => {
      const lost = new Promise((resolve) => driver.on("error", resolve))
      driver.on("notification", ({ payload }: { readonly payload?: string }) => hear(payload ?? ""))
      driver.connect()
        .then(() => driver.query(`LISTEN ${driver.escapeIdentifier(channel)}`))
        .then(() => lost)
        .then(
          () => resume(Effect.void),
          (cause: unknown) => resume(new SqlError({ cause, message: "Failed to listen" }))
        )
    }).pipe(Effect.ensuring(Effect.sync(() => {
      driver.removeAllListeners("notification")
      void driver.end()
      // the server may not answer, so the socket does not wait for it
      const { stream } = driver.connection
      setImmediate(() => stream.destroy())
    }))))
