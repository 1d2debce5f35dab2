/**
 * The client of a service that is given only the settings of a connection. Effect's clients drop some of them, so its
 * connections come from a `Driver`.
 *
 * @internal
 */
import * as PgClients from "@effect/sql-pg/PgClient"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type { SqlError } from "effect/sql/SqlError"
import { clampedMillis } from "../fibers/clamping.js"
import { buildFresh } from "../fibers/Instances.js"
import { budgetOf, type Demand } from "./budget.js"
import { clientOver } from "./client.js"
import { checkTls, makeDriver, ownClients } from "./driver.js"
import { Runner } from "./runner.js"
import { borrowed, poolOf } from "./sessions.js"
import { standby } from "./sql.js"
import { awaitDatabase, startMillisOf } from "./start.js"

/** Waits up to `startMillis` until the server answers as a primary. With a `demand`, it is the client of a whole node. */
export const layerClient = (
  connection: PgClients.PgPoolConfig,
  startMillis = startMillisOf(),
  demand?: Demand
): Layer.Layer<PgClients.PgClient, SqlError> =>
  Layer.effect(
    PgClients.PgClient,
    Effect.gen(function*() {
      const config = { ...connection, connectTimeout: connection.connectTimeout ?? "5 seconds" }
      const driver = "onAcquire" in config ? undefined : yield* makeDriver(config) // only Effect's client has this hook
      if (driver === undefined) {
        yield* checkTls(config)
        // the log and the network then each listen on a connection outside of the pool
        const layer = PgClients.layer(demand ? { ...config, maxConnections: demand.connections - 2 } : config)
        return Context.get(yield* awaitDatabase(buildFresh(layer), startMillis), PgClients.PgClient)
      }
      const budget = demand && (yield* budgetOf(driver, demand))
      const { pool } = budget?.common ?? (yield* Effect.acquireRelease(
        Effect.sync(() => poolOf(driver)),
        ({ close }) => Effect.sync(close)
      ))
      const client = yield* clientOver(pool, PgClients)
      const runner = new Runner(borrowed(client), clampedMillis(config.connectTimeout))
      yield* awaitDatabase(runner.run(`SELECT ${standby}`), startMillis)
      ownClients.set(client, budget === undefined ? driver : { ...driver, budget })
      return client
    })
  )
