/**
 * The client of a service that is given only the settings of a connection. Effect's client drops some of them, so its
 * connections come from a `Driver`.
 *
 * @internal
 */
import * as PgClients from "@effect/sql-pg/PgClient"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Reactivity from "effect/reactivity/Reactivity"
import * as SqlClient from "effect/sql/SqlClient"
import type { Connection } from "effect/sql/SqlConnection"
import type { SqlError } from "effect/sql/SqlError"
import { buildFresh } from "../fibers/Instances.js"
import * as Microtask from "../fibers/Microtask.js"
import { budgetOf, type Demand } from "./budget.js"
import { checkTls, makeDriver, ownClients } from "./driver.js"
import type { Link } from "./Link.js"
import type { Login } from "./login.js"
import type { Pool } from "./Pool.js"
import { Runner } from "./runner.js"
import { borrowed, openPool } from "./sessions.js"
import { standby } from "./sql.js"
import { awaitDatabase, startMillisOf } from "./start.js"

/** Waits up to `startMillis` until the server answers as a primary. With a `demand`, it is the client of a whole node. */
export const layerClient = (
  config: PgClients.PgPoolConfig,
  startMillis = startMillisOf(),
  demand?: Demand
): Layer.Layer<PgClients.PgClient, SqlError> =>
  Layer.effect(
    PgClients.PgClient,
    Effect.gen(function*() {
      // only Effect's client has this hook
      if ("onAcquire" in config) {
        yield* checkTls(config)
        return Context.get(yield* awaitDatabase(buildFresh(PgClients.layer(config)), startMillis), PgClients.PgClient)
      }

      const driver = yield* makeDriver(config)
      const budget = demand && (yield* budgetOf(driver, demand))
      const { pool } = budget?.common ?? (yield* openPool(driver, undefined))
      const client = yield* clientOver(pool, driver.login)
      const runner = new Runner(borrowed(client), driver.login.connectMillis)
      yield* awaitDatabase(runner.run(`SELECT ${standby}`), startMillis)
      ownClients.set(client, budget === undefined ? driver : { ...driver, budget })
      return client
    })
  )

/** No application sees this client, so it has only what Synod calls: statements that return rows, and transactions. */
const clientOver = (pool: Pool, { host, port }: Login): Effect.Effect<PgClients.PgClient & SqlClient.SqlClient> => {
  const taken = Effect.acquireRelease(
    Microtask.callback<Link, SqlError>((resume) => pool.take((result) => resume(Effect.fromResult(result)))),
    (link, exit) => Effect.sync(() => Exit.hasInterrupts(exit) ? link.end() : pool.release(link))
  )
  const acquirer = Effect.map(taken, (link) => {
    const run: Connection["execute"] = (text, values) => link.run(text, values)
    return { execute: run, executeUnprepared: run } as Connection
  })
  return SqlClient.make({ acquirer, compiler: PgClients.makeCompiler(), driver: "pg", spanAttributes: [] }).pipe(
    Effect.map((client) =>
      Object.assign(client, { config: { host, port } }) as PgClients.PgClient & SqlClient.SqlClient
    ),
    Effect.provide(Reactivity.layer)
  )
}
