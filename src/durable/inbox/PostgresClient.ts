/**
 * Effect's `PgClient` for your own statements, with the TLS settings of Synod's connections. Effect's layers ignore or refuse
 * several of those, such as `sslrootcert` and `PGSSLMODE`. With these layers, one URL serves your application and Synod. Tasks,
 * jobs and activities use only half of the pool, so that your requests do not wait behind them.
 *
 * This module needs the package `@effect/sql-pg`, so import it by its path.
 *
 * @since 0.8.0
 */
import * as PgClients from "@effect/sql-pg/PgClient"
import type * as Config from "effect/Config"
import type { ConfigError } from "effect/Config"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type { SqlClient } from "effect/sql/SqlClient"
import type { SqlError } from "effect/sql/SqlError"
import { buildFresh } from "../../fibers/Instances.js"
import { configured } from "../../network/internal/config.js"
import { withTlsInOption } from "../../postgres/driver.js"
import { withSharedClient } from "./internal/sharedClient.js"

const sharedLayer = (config: PgClients.PgPoolConfig) =>
  Layer.effectContext(Effect.flatMap(buildFresh(PgClients.layer(config)), withSharedClient))

/**
 * `PgClient.layer`, with the protection that the URL, the option `ssl` and the variables of libpq ask for. It reads the
 * certificate files once. It fails before it connects if it cannot honour a setting, such as `channel_binding=require`.
 *
 * @since 0.8.0
 * @category layers
 */
export const layer = (config: PgClients.PgPoolConfig): Layer.Layer<PgClients.PgClient | SqlClient, SqlError> =>
  Layer.unwrap(Effect.map(withTlsInOption(config), sharedLayer))

/**
 * `layer` with options from Effect's `Config`, such as environment variables.
 *
 * @since 0.8.0
 * @category layers
 */
export const layerConfig = (
  config: Config.Wrap<PgClients.PgPoolConfig>
): Layer.Layer<PgClients.PgClient | SqlClient, ConfigError | SqlError> => configured(config, layer)
