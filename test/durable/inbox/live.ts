/** An application with its own table in PostgreSQL. The store of its actors is elsewhere, in memory. */
import { Effect, Layer, ManagedRuntime, Redacted } from "effect"
import * as SqlClient from "effect/sql/SqlClient"
import { Client } from "pg"
import { ActorStore, DurableActors } from "synod"
import * as PostgresClient from "synod/durable/PostgresClient"
import * as SqlInbox from "synod/durable/SqlInbox"
import { afterAll, beforeAll, onTestFinished, vi } from "vitest"
import { type Server, start as startPostgres } from "../../../benchmarks/suites/commit/postgres.js"
import { logInto } from "../actors/stage.js"

export const withSql = (use) => Effect.flatMap(SqlClient.SqlClient, use)
export const transaction = (...effects) => withSql((sql) => sql.withTransaction(Effect.all(effects)))
export const rolledBack = (...effects) => Effect.ignore(transaction(...effects, Effect.fail("declined")))

export const increment = withSql((sql) => Effect.asVoid(sql`UPDATE counter SET n = n + 1`))

export const until = (check) => vi.waitFor(check, { timeout: 60_000, interval: 20 })

/** Starts one server for the tests of a file. Returns a function that gives a test a database of its own. */
export const databases = () => {
  let server: Server
  let count = 0
  beforeAll(async () => {
    server = await startPostgres()
  })
  afterAll(() => server.stop())

  const urlOf = (name) => `postgres://${server.username}@127.0.0.1:${server.port}/${name}`
  const connect = async (name) => {
    const client = new Client(urlOf(name)).on("error", () => {})
    await client.connect()
    onTestFinished(() => client.end())
    return client
  }

  return async ({ isMigrated = true } = {}) => {
    const name = `shop${++count}`
    await (await connect("postgres")).query(`CREATE DATABASE ${name}`)
    const client = await connect(name)
    await client.query("CREATE TABLE counter AS SELECT 0 AS n")
    if (isMigrated) await client.query(SqlInbox.migration)
    const log = []
    const sql = (config = {}) => PostgresClient.layer({ url: Redacted.make(urlOf(name)), ...config })
    const start = (layer) => {
      const runtime = ManagedRuntime.make(Layer.provideMerge(layer, logInto(log)))
      onTestFinished(() => runtime.dispose())
      return runtime.runPromise
    }
    const layerOf = (types, workflows = Layer.empty, config = {}) =>
      workflows.pipe(
        Layer.provideMerge(DurableActors.layer(types, { timeout: "1 minute", lostAfter: "1 minute" })),
        Layer.provideMerge(Layer.merge(ActorStore.layerMemoryWith({ partitions: 2 }), sql(config)))
      )
    const number = async (text) => Number(Object.values((await client.query(text)).rows[0])[0])
    return {
      client,
      connect: () => connect(name),
      name,
      server,
      url: urlOf(name),
      layerOf,
      sql,
      start,
      host: (types, workflows?, config?) => start(layerOf(types, workflows, config)),
      logged: (pattern) => log.filter((line) => pattern.test(line)),
      counter: () => number("SELECT n FROM counter"),
      rows: (table) => number(`SELECT count(*) FROM synod_inbox.${table}`)
    }
  }
}
