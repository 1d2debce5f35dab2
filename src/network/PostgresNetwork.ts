/**
 * A network whose nodes exchange messages through a PostgreSQL server, by `LISTEN` and `NOTIFY`. It suits locks,
 * elections and other small messages, for nodes that have a database and no ports between them. It needs the package
 * `@effect/sql-pg`.
 *
 * The network gives the guarantees of `Network.layerTcp`: messages between two nodes arrive in order and at most once,
 * and buffers are bounded. A notification holds less than 8,000 bytes, so larger messages are split. Each node keeps
 * one connection that listens, and one or two that send. It opens them with the configuration of the `PgClient`, and
 * creates no tables.
 *
 * The channels have names such as `synod_node_6c1f...`, which are hashes of the cluster and the node. The secret of the
 * cluster proves which nodes are its members, and encrypts their messages. A proxy that pools transactions, such as PgBouncer,
 * does not forward notifications.
 *
 * @since 0.2.0
 */
import { type PgClient, PgClient as PgClientTag } from "@effect/sql-pg/PgClient"
import type * as Config from "effect/Config"
import type { ConfigError } from "effect/Config"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { make as makeId } from "../core/NodeId.js"
import { makePostgres } from "./internal/brokers/postgres.js"
import { configured } from "./internal/config.js"
import { type BrokerError, type BrokerOptions, Network } from "./Network.js"

export {
  /**
   * @since 0.2.0
   * @category errors
   */
  BrokerError
} from "./NetworkError.js"

/**
 * Joins the cluster through the database of the `PgClient`. Fails with `BrokerError` if no notifications arrive at the
 * start. After that, the network recovers by itself whenever the server comes back. Messages that are sent in between
 * are dropped and counted as `unreachable`.
 *
 * @example
 * ```ts
 * import { PgClient } from "@effect/sql-pg"
 * import { Layer, Redacted } from "effect"
 * import * as PostgresNetwork from "synod/network/PostgresNetwork"
 *
 * const secret = process.env["SYNOD_SECRET"]!
 * const network = PostgresNetwork.layer({ cluster: "shop", secret, node: "a", peers: ["a", "b", "c"] }).pipe(
 *   Layer.provide(PgClient.layer({ url: Redacted.make("postgres://app@localhost/shop") }))
 * )
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layer = (options: BrokerOptions): Layer.Layer<Network, BrokerError, PgClient> => {
  const checked = { ...options, node: makeId(options.node) }
  return Layer.effect(Network, Effect.flatMap(PgClientTag, (client) => makePostgres(checked, client)))
}

/**
 * `layer` with options from Effect's `Config`, such as environment variables. An invalid option is a `ConfigError`.
 *
 * @example
 * ```ts
 * import { PgClient } from "@effect/sql-pg"
 * import { Config, Layer, Redacted, Schema } from "effect"
 * import * as PostgresNetwork from "synod/network/PostgresNetwork"
 *
 * const network = PostgresNetwork.layerConfig({
 *   cluster: Config.succeed("shop"),
 *   secret: Config.map(Config.Redacted("CLUSTER_SECRET"), Redacted.value),
 *   node: Config.String("NODE"),
 *   peers: Config.Array(Schema.String, "NODES")
 * }).pipe(Layer.provide(PgClient.layerConfig({ url: Config.Redacted("DATABASE_URL") })))
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layerConfig = (
  options: Config.Wrap<BrokerOptions>
): Layer.Layer<Network, BrokerError | ConfigError, PgClient> => configured(options, layer)
