/**
 * Finds out whether the configuration of an application's client is enough to open connections to its database.
 *
 * @internal
 */
import type { PgClientConfig } from "@effect/sql-pg/PgClient"
import type { SqlClient } from "@effect/sql/SqlClient"
import type { SqlError } from "@effect/sql/SqlError"
import * as Effect from "effect/Effect"
import * as Either from "effect/Either"
import { hasAddress } from "../edition/Postgres.js"
import * as Sides from "../edition/Sides.js"
import { Runner } from "./runner.js"
import type { Driver, Row } from "./sessions.js"
import { borrowed, withClient } from "./sessions.js"
import { reasonOf, standby } from "./sql.js"

/** What must be equal for two connections, so that one can do the work of the other. */
const identity =
  `SELECT concat_ws(' ', extract(epoch FROM pg_postmaster_start_time()), current_database(), session_user,
  current_user, current_setting('synchronous_commit')) AS identity, ${standby}`

const probeAttempts = 4
const probeMillis = 30_000

/** Returns the driver for a client, or the reason why it has none. Fails if the client itself does not work. */
export const driverOf = (sql: SqlClient): Effect.Effect<Either.Either<Driver, string>, SqlError> =>
  Effect.gen(function*() {
    const { config } = sql as { readonly config?: PgClientConfig } // a `PgClient` has it
    if (config === undefined) return Either.left("the client is not a PgClient")
    if (!hasAddress(config)) return Either.left("the configuration of the client has no host")
    // bundlers accept a missing package before `catch`
    const pg = yield* Effect.promise(() => import("pg").catch(() => undefined))
    if (pg === undefined) return Either.left("the package pg cannot be imported")
    const driver = { pg, config }
    for (let attempt = 1;; attempt++) {
      const [expected] = yield* new Runner(borrowed(sql), probeMillis).run(identity)
      const found = yield* withClient(driver, (client) => client.query<Row>(identity)).pipe(
        Effect.timeoutFail({ duration: probeMillis, onTimeout: () => new Error("timeout expired") }),
        Effect.either
      )
      if (Either.isRight(found) && Sides.right(found).rows[0]?.["identity"] === expected?.["identity"]) {
        return Either.right(driver)
      }
      const reason = Either.isLeft(found) ? reasonOf(Sides.left(found)) : "they reach another server, user or setting"
      if (attempt === probeAttempts || reason.includes("timeout")) return Either.left(reason)
    }
  })

/** The warning for a client without a driver. */
export const sharing = (reason: string): string =>
  `cannot open connections of its own to PostgreSQL (${reason}), and shares the pool of its client`
