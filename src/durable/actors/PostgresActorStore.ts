/**
 * The store of durable actors in PostgreSQL: plain tables, with a row for each actor. Nodes keep no data, and any number
 * of them can run. Needs PostgreSQL 13 or later, and the package `@effect/sql-pg`; so import this module by its path.
 *
 * Guarantee: that of durable actors, as far as the server keeps what it has committed. With a synchronous standby this
 * includes its failure. An asynchronous standby that is promoted may lack confirmed steps.
 *
 * Rights: the first start creates the schema, its tables and its routines, which needs `CREATE` on the database. Later
 * starts need `USAGE` on the schema, `SELECT`, `INSERT`, `UPDATE` and `DELETE` on its tables, and `EXECUTE` on its
 * routines. The first start after a rename or a copy of the schema, or with a new version of the tables, needs the rights
 * of the owner. An administrator can run `migrate` before. The first start of a type with the option `sql` creates further tables, which
 * needs the rights of the owner, or `migrate({ sql: true })`.
 *
 * Connections: the store opens its own, with the configuration of the `PgClient`. Statements run alone, on any of them,
 * also through a proxy that pools transactions. No lock waits for a node, so a paused node blocks nobody.
 *
 * @example
 * ```ts
 * import { Layer, Redacted } from "effect"
 * import { Network } from "synod"
 * import * as PostgresActorStore from "synod/durable/PostgresActorStore"
 *
 * const peers = { a: { host: "10.0.0.1", port: 7000 }, b: { host: "10.0.0.2", port: 7000 } }
 * const store = PostgresActorStore.layerConnect({ url: Redacted.make("postgres://app@db/shop") }, { node: "a" }).pipe(
 *   Layer.provide(Network.layerTcp({ cluster: "shop", secret: process.env["SYNOD_SECRET"]!, node: "a", listen: peers.a, peers }))
 * )
 * ```
 *
 * @since 0.3.0
 */
import * as PgClients from "@effect/sql-pg/PgClient"
import type * as Config from "effect/Config"
import type { ConfigError } from "effect/Config"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Result from "effect/Result"
import type { SqlClient } from "effect/sql/SqlClient"
import { checkUntestedEffect } from "../../actor/internal/untestedEffect.js"
import { defaultSchema } from "../../cluster/internal/settings/plan.js"
import * as NodeId from "../../core/NodeId.js"
import { clampedMillis } from "../../fibers/clamping.js"
import * as ObservedLog from "../../fibers/ObservedLog.js"
import { configured } from "../../network/internal/config.js"
import { beforeJoining } from "../../network/internal/tcp/Admission.js"
import { Network } from "../../network/Network.js"
import { Backlog } from "../../postgres/backlog.js"
import { integer, onlyRow, reading, type Row } from "../../postgres/columns.js"
import { layerClient } from "../../postgres/connect.js"
import { checkClient, driverOf, sharing } from "../../postgres/driver.js"
import { checkSharedClient } from "../../postgres/habits.js"
import { Runner } from "../../postgres/runner.js"
import { checkedSchema } from "../../postgres/schema.js"
import { distrustingAfter, type Sessions, sessionsOf } from "../../postgres/sessions.js"
import { identifier } from "../../postgres/sql.js"
import { awaitDatabase, startMillisOf } from "../../postgres/start.js"
import * as Durations from "../../time/Durations.js"
import { checkPartitions } from "./internal/stores/arguments.js"
import { assertKnown } from "./internal/stores/options.js"
import { prepareJson } from "./internal/stores/postgres/json.js"
import { creationIn, findCreation } from "./internal/stores/postgres/markers.js"
import { callsOf, failure } from "./internal/stores/postgres/store.js"
import { prepare, startFailure } from "./internal/stores/postgres/tables.js"
import type { ActorStoreError } from "./internal/stores/types.js"
import { ActorStore } from "./internal/stores/types.js"

const { PgClient } = PgClients
type PgClient = PgClients.PgClient

/**
 * @since 0.3.0
 * @category models
 */
export interface Options {
  /** The name of this node on the `Network`. */
  readonly node: string
  /** The schema that has the tables. Any name of at most 63 bytes. Defaults to "synod_actors". */
  readonly schema?: string | undefined
  /**
   * The number of partitions, from 1 to 1,024. The first start records it, and another number is refused later.
   * Defaults to the recorded number, and to 64 for a new store.
   */
  readonly partitions?: number | undefined
  /** How long a statement may take. Defaults to 5 seconds. */
  readonly timeout?: Duration.Input | undefined
  /**
   * How long the start waits for a server that cannot be reached, is starting, is a standby or has too many connections.
   * With 0 it makes one attempt. Defaults to 1 minute.
   *
   * @since 0.5.0
   */
  readonly startTimeout?: Duration.Input | undefined
}

/**
 * Provides the store. Creates the tables if they are missing, and brings them to the version of this release. Fails if
 * the server cannot be reached within `startTimeout`, is too old or refuses the login, if the user lacks a right, or if
 * the store has another number of partitions. It also fails if a table is unlogged, incomplete, or has lost its rows,
 * and if the tables need a migration while nodes of an earlier release still use them.
 * Throws a `RangeError` for an invalid option.
 *
 * @example
 * ```ts
 * import { PgClient } from "@effect/sql-pg"
 * import { Layer, Redacted } from "effect"
 * import * as PostgresActorStore from "synod/durable/PostgresActorStore"
 *
 * // with the configuration of the client that the application already uses
 * const client = PgClient.layer({ url: Redacted.make("postgres://app@localhost/shop") })
 * const store = Layer.provide(PostgresActorStore.layer({ node: "a", schema: "carts" }), client)
 * ```
 *
 * @since 0.3.0
 * @category layers
 */
export const layer = (options: Options): Layer.Layer<ActorStore, ActorStoreError, Network | PgClient> => {
  const node = NodeId.make(options.node)
  const { partitions: wanted, schema } = checked(options)
  const timeoutMillis = clampedMillis(options.timeout ?? "5 seconds")
  if (!(timeoutMillis >= 1)) throw new RangeError(`${service}: timeout must be at least 1 ms`)
  const startMillis = startMillisOf(options.startTimeout)
  return Layer.effect(
    ActorStore,
    Effect.gen(function*() {
      yield* checkUntestedEffect
      const [client, network] = [yield* PgClient, yield* Network]
      const { creation, found, partitions, trustedMillis } = yield* Effect.mapError(
        beforeJoining(network, awaitDatabase(open(client, schema, wanted), startMillis)),
        startFailure
      )
      if (Result.isFailure(found)) yield* ObservedLog.warning(`${service}: ${sharing(found.failure)}`)
      const driver = Result.getOrUndefined(found)
      const budget = driver?.budget
      const backlog = new Backlog(identifier(schema), { hasLockTimeout: true })
      const runnerOn = (sessions: Sessions) =>
        new Runner(trustedMillis > 0 ? distrustingAfter(sessions, trustedMillis) : sessions, timeoutMillis, backlog)
      const runner = runnerOn(budget?.common.sessions ?? (yield* sessionsOf(client, driver)))
      const reserved = budget && { heartbeats: runnerOn(budget.heartbeats), views: runnerOn(budget.views) }
      const apart = budget?.backup ?? sessionsOf(client, driver)
      const now = yield* Durations.makeStopwatch
      return {
        node,
        network,
        readsLatest: true,
        takesForeignWrites: () => true,
        prepareJson: prepareJson(client.withoutTransforms(), schema),
        ...callsOf(runner, { creation, partitions, schema, timeoutMillis, now, apart, reserved })
      }
    })
  )
}

/** One attempt to start. `trustedMillis` is the `statement_timeout` of a shared pool, and otherwise 0. */
const open = (client: SqlClient, schema: string, wanted: number | undefined) =>
  Effect.gen(function*() {
    const sql = client.withoutTransforms()
    const found = yield* driverOf(client)
    if (Result.isFailure(found)) yield* checkSharedClient(sql)
    const partitions = yield* prepare(sql, schema, wanted)
    const trustedMillis = Result.isSuccess(found) ? 0 : yield* reading(
      sql.unsafe<Row>("SELECT setting FROM pg_settings WHERE name = 'statement_timeout'"),
      (rows) => integer(onlyRow(rows), "setting")
    )
    const creation = yield* reading(sql.unsafe<Row>(findCreation(identifier(schema))), creationIn)
    return { creation, found, partitions, trustedMillis }
  })

/**
 * `layer` with options from Effect's `Config`, such as environment variables. An invalid option is a `ConfigError`.
 *
 * @example
 * ```ts
 * import { PgClient } from "@effect/sql-pg"
 * import { Config, Layer } from "effect"
 * import * as PostgresActorStore from "synod/durable/PostgresActorStore"
 *
 * const store = PostgresActorStore.layerConfig({ node: Config.String("NODE") }).pipe(
 *   Layer.provide(PgClient.layerConfig({ url: Config.Redacted("DATABASE_URL") }))
 * )
 * ```
 *
 * @since 0.3.0
 * @category layers
 */
export const layerConfig = (
  options: Config.Wrap<Options>
): Layer.Layer<ActorStore, ActorStoreError | ConfigError, Network | PgClient> => configured(options, layer)

/**
 * `layer` with a client of its own, so that a refused login or an unknown database is an `ActorStoreError` that says
 * what to do. An attempt to connect ends after `connectTimeout`, which defaults to 5 seconds.
 *
 * @example
 * ```ts
 * import { Redacted } from "effect"
 * import * as PostgresActorStore from "synod/durable/PostgresActorStore"
 *
 * const store = PostgresActorStore.layerConnect({ url: Redacted.make("postgres://app@localhost/shop") }, { node: "a" })
 * ```
 *
 * @since 0.3.0
 * @category layers
 */
export const layerConnect = (
  connection: PgClients.PgPoolConfig,
  options: Options
): Layer.Layer<ActorStore, ActorStoreError, Network> =>
  Layer.provide(
    layer(options),
    Layer.catch(
      layerClient(connection, startMillisOf(options.startTimeout)),
      (error) => Layer.effect(PgClients.PgClient, Effect.fail(failure(error)))
    )
  )

/**
 * `layerConnect` with options from Effect's `Config`, such as environment variables. An invalid option is a `ConfigError`.
 *
 * @example
 * ```ts
 * import { Config } from "effect"
 * import * as PostgresActorStore from "synod/durable/PostgresActorStore"
 *
 * const store = PostgresActorStore.layerConnectConfig({ url: Config.Redacted("DATABASE_URL") }, { node: Config.String("NODE") })
 * ```
 *
 * @since 0.3.0
 * @category layers
 */
export const layerConnectConfig = (
  connection: Config.Wrap<PgClients.PgPoolConfig>,
  options: Config.Wrap<Options>
): Layer.Layer<ActorStore, ActorStoreError | ConfigError, Network> =>
  configured(connection, (client) => configured(options, (values) => layerConnect(client, values)))

/**
 * Creates the tables, or brings them to the version of this release, and does nothing else. For an administrator whose
 * applications must not create tables. `sql: true` adds the tables and views for types with the option `sql`.
 * It fails without a change while nodes of an earlier release use the tables.
 *
 * @example
 * ```ts
 * import { PgClient } from "@effect/sql-pg"
 * import { Effect, Redacted } from "effect"
 * import * as PostgresActorStore from "synod/durable/PostgresActorStore"
 *
 * const owner = PgClient.layer({ url: Redacted.make("postgres://owner@localhost/shop") })
 * const deploy = PostgresActorStore.migrate({ schema: "carts" }).pipe(Effect.provide(owner))
 * ```
 *
 * @since 0.3.0
 * @category effects
 */
export const migrate = (
  options: Pick<Options, "partitions" | "schema"> & { readonly sql?: boolean | undefined } = {}
): Effect.Effect<void, ActorStoreError, PgClient> => {
  const { partitions, schema } = checked(options, "sql")
  return Effect.gen(function*() {
    yield* Effect.mapError(checkClient(yield* PgClient), failure)
    const client = (yield* PgClient).withoutTransforms()
    yield* Effect.mapError(prepare(client, schema, partitions), startFailure)
    if (options.sql === true) yield* prepareJson(client, schema)
  })
}

const service = "postgres actor store"

const checked = (options: Pick<Options, "partitions" | "schema">, ...others: ReadonlyArray<string>) => {
  assertKnown(service, options, ["node", "partitions", "schema", "startTimeout", "timeout", ...others])
  const { partitions, schema = defaultSchema } = options
  const refusal = checkPartitions(partitions)
  if (refusal !== undefined) throw new RangeError(`${service}: ${refusal.detail}`)
  return { partitions, schema: checkedSchema(service, schema) }
}
