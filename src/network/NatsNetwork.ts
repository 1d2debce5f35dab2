/**
 * A network whose nodes exchange messages through a NATS server or cluster. It needs the package
 * `@nats-io/transport-node`.
 *
 * The network uses core messaging, without JetStream. It gives the guarantees of `Network.layerTcp`: messages between
 * two nodes arrive in order and at most once, and buffers are bounded. A message that is larger than the server's
 * maximum payload is split. A message above `limits.maxFrameBytes` is dropped and counted as `oversized`.
 *
 * The subjects are `PREFIX.CLUSTER.node.NODE` and `PREFIX.CLUSTER.link.ID`. Characters of names that have a meaning in
 * subjects are encoded. The user needs the permission to publish and subscribe to `PREFIX.CLUSTER.>`. The secret of the
 * cluster proves which nodes are its members, and encrypts their messages.
 *
 * @since 0.2.0
 */
import type * as Config from "effect/Config"
import type { ConfigError } from "effect/Config"
import type * as Layer from "effect/Layer"
import { configured } from "./internal/config.js"
import type { NatsOptions } from "./internal/types.js"
import * as Network from "./Network.js"

export {
  /**
   * @since 0.2.0
   * @category errors
   */
  BrokerError
} from "./NetworkError.js"

/** @since 0.2.0 */
export type { NatsLogin, NatsOptions } from "./internal/types.js"

/**
 * Joins the cluster through a NATS server. Fails with `BrokerError` if no server can be used at the start;
 * `Layer.retry` waits for one. After that, the network reconnects by itself whenever the server comes back. Messages
 * that are sent in between are dropped and counted as `unreachable`.
 *
 * @example
 * ```ts
 * import * as NatsNetwork from "synod/network/NatsNetwork"
 *
 * const network = NatsNetwork.layer({
 *   servers: ["nats://10.0.0.1:4222", "nats://10.0.0.2:4222"],
 *   login: { user: "orders", password: "..." },
 *   cluster: "orders",
 *   secret: process.env["SYNOD_SECRET"]!,
 *   node: "a",
 *   peers: ["a", "b", "c"]
 * })
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layer: (options: NatsOptions) => Layer.Layer<Network.Network, Network.BrokerError> = Network.layerNats

/**
 * `layer` with options from Effect's `Config`, such as environment variables. An invalid option is a `ConfigError`.
 *
 * @example
 * ```ts
 * import { Config, Redacted, Schema } from "effect"
 * import * as NatsNetwork from "synod/network/NatsNetwork"
 *
 * NatsNetwork.layerConfig({
 *   servers: Config.String("NATS_URL"),
 *   cluster: Config.succeed("orders"),
 *   secret: Config.map(Config.Redacted("CLUSTER_SECRET"), Redacted.value),
 *   node: Config.String("NODE"),
 *   peers: Config.Array(Schema.String, "NODES")
 * })
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layerConfig = (
  options: Config.Wrap<NatsOptions>
): Layer.Layer<Network.Network, ConfigError | Network.BrokerError> => configured(options, layer)
