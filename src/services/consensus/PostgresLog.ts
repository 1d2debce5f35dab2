/**
 * Shared logs in PostgreSQL, for `LogConsensus`. Needs PostgreSQL 13 or later, and the package
 * `@effect/sql-pg`; so import this module by its path.
 *
 * Guarantee: that of `SharedLog`, as far as the server keeps what it has committed. With a synchronous standby this
 * includes its failure, and reads return only what the standby has. An asynchronous standby that is promoted may lack
 * confirmed commands: nodes that have seen them stop with `LogWentBack`.
 *
 * Rights: the first start creates the schema and its tables, which needs `CREATE` on the database. Later starts need
 * `USAGE` on the schema, and `SELECT`, `INSERT`, `UPDATE` and `DELETE` on its tables. An administrator can create them
 * before with `migrate`.
 *
 * Connections: the log opens its own, with the configuration of the `PgClient`. Statements run alone, on any of them,
 * also through a proxy that pools transactions. Such a proxy does not forward notifications, so that commands of other
 * nodes arrive up to a second later.
 *
 * @example
 * ```ts
 * import { Effect, Layer, Redacted } from "effect"
 * import { KeyValue, LogConsensus } from "synod"
 * import * as PostgresLog from "synod/services/PostgresLog"
 *
 * const program = Effect.flatMap(KeyValue.KeyValue, (store) => store.put("a", "1"))
 *
 * const engine = PostgresLog.layerConnect({ url: Redacted.make("postgres://app@localhost/shop") })
 * const consensus = LogConsensus.layer({ node: "a", cluster: "shop" }).pipe(Layer.provide(engine))
 * program.pipe(Effect.provide(Layer.provide(KeyValue.KeyValue.layer, consensus)))
 * ```
 *
 * @since 0.2.0
 */
import * as PgClients from "@effect/sql-pg/PgClient"
import type * as Config from "effect/Config"
import type { ConfigError } from "effect/Config"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { configured } from "../../network/internal/config.js"
import { layerClient } from "../../postgres/connect.js"
import { checkClient } from "../../postgres/driver.js"
import { startMillisOf } from "../../postgres/start.js"
import { failure, startFailure } from "./internal/shared-log/postgres/errors.js"
import { logsOf, schemaOf } from "./internal/shared-log/postgres/service.js"
import type { Tables } from "./internal/shared-log/postgres/tables.js"
import { prepare, tablesOf } from "./internal/shared-log/postgres/tables.js"
import { unguarded } from "./internal/timelines/servers.js"
import { SharedLog } from "./SharedLog.js"
import type { LogError } from "./SharedLogError.js"

const { PgClient } = PgClients
type PgClient = PgClients.PgClient

/**
 * @since 0.2.0
 * @category models
 */
export interface Options {
  /** The schema that has the tables. Any name of at most 63 bytes. Defaults to "synod". */
  readonly schema?: string | undefined
  /** How long a statement may take. Defaults to 5 seconds. */
  readonly timeout?: Duration.Input | undefined
  /**
   * How long the leadership and the name of a node outlast its last sign of life, by the clock of the server. At least
   * 100 ms. Defaults to 3 seconds.
   */
  readonly lease?: Duration.Input | undefined
  /**
   * How long the start waits for a server that cannot be reached, is starting, is a standby or has too many connections.
   * With 0 it makes one attempt. Defaults to 1 minute.
   *
   * @since 0.5.0
   */
  readonly startTimeout?: Duration.Input | undefined
}

/**
 * Provides shared logs. Creates the tables if they are missing, and brings them to the version of this release. Fails
 * with `LogRefused` if the server is too old, refuses the login, or the user lacks a right, and with `LogUnavailable`
 * if the server cannot be reached within `startTimeout`. Throws a `RangeError` for an invalid option.
 *
 * @example
 * ```ts
 * import { PgClient } from "@effect/sql-pg"
 * import { Layer, Redacted } from "effect"
 * import * as PostgresLog from "synod/services/PostgresLog"
 *
 * // with the configuration of the client that the application already uses
 * const client = PgClient.layer({ url: Redacted.make("postgres://app@localhost/shop") })
 * const engine = Layer.provide(PostgresLog.layer({ schema: "orders", lease: "5 seconds" }), client)
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layer = (options: Options = {}): Layer.Layer<SharedLog, LogError, PgClient> =>
  Layer.effect(
    SharedLog,
    Effect.map(logsOf(options), ({ server, service }) => {
      unguarded.set(service, server)
      return service
    })
  )

/**
 * `layer` with options from Effect's `Config`, such as environment variables. An invalid option is a `ConfigError`.
 *
 * @example
 * ```ts
 * import { PgClient } from "@effect/sql-pg"
 * import { Config, Layer } from "effect"
 * import * as PostgresLog from "synod/services/PostgresLog"
 *
 * const engine = PostgresLog.layerConfig({ schema: Config.String("SCHEMA"), lease: Config.Duration("LEASE") }).pipe(
 *   Layer.provide(PgClient.layerConfig({ url: Config.Redacted("DATABASE_URL") }))
 * )
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layerConfig = (
  options: Config.Wrap<Options>
): Layer.Layer<SharedLog, ConfigError | LogError, PgClient> => configured(options, layer)

/**
 * `layer` with a client of its own, so that a refused login or an unknown database is a `LogRefused` that says what to
 * do. An attempt to connect ends after `connectTimeout`, which defaults to 5 seconds.
 *
 * @example
 * ```ts
 * import { Redacted } from "effect"
 * import * as PostgresLog from "synod/services/PostgresLog"
 *
 * const engine = PostgresLog.layerConnect({ url: Redacted.make("postgres://app@localhost/shop") }, { schema: "orders"
 * })
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layerConnect = (
  connection: PgClients.PgPoolConfig,
  options: Options = {}
): Layer.Layer<SharedLog, LogError> =>
  Layer.provide(
    layer(options),
    Layer.catch(
      layerClient(connection, startMillisOf(options.startTimeout)),
      (error) => Layer.unwrap(Effect.fail(failure(error)))
    )
  )

/**
 * `layerConnect` with options from Effect's `Config`, such as environment variables. An invalid option is a `ConfigError`.
 *
 * @example
 * ```ts
 * import { Config } from "effect"
 * import * as PostgresLog from "synod/services/PostgresLog"
 *
 * const engine = PostgresLog.layerConnectConfig({ url: Config.Redacted("DATABASE_URL") }, { schema: Config.String("SCHEMA") })
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layerConnectConfig = (
  connection: Config.Wrap<PgClients.PgPoolConfig>,
  options: Config.Wrap<Options> = {}
): Layer.Layer<SharedLog, ConfigError | LogError> =>
  configured(connection, (client) => configured(options, (values) => layerConnect(client, values)))

/**
 * Creates the tables, or brings them to the version of this release, and does nothing else. For an administrator whose
 * applications must not create tables.
 *
 * @example
 * ```ts
 * import { PgClient } from "@effect/sql-pg"
 * import { Effect, Redacted } from "effect"
 * import * as PostgresLog from "synod/services/PostgresLog"
 *
 * const owner = PgClient.layer({ url: Redacted.make("postgres://owner@localhost/shop") })
 * const deploy = PostgresLog.migrate({ schema: "orders" }).pipe(Effect.provide(owner))
 * ```
 *
 * @since 0.2.0
 * @category effects
 */
export const migrate = (options: Pick<Options, "schema"> = {}): Effect.Effect<void, LogError, PgClient> => {
  const tables: Tables = tablesOf(schemaOf(options))
  return Effect.flatMap(
    PgClient,
    (client) =>
      Effect.mapError(Effect.andThen(checkClient(client), prepare(client.withoutTransforms(), tables)), startFailure)
  )
}
