/**
 * The durable storages of Effect Cluster without a database: runners, shard locks and messages are replicated state
 * machines, over any consensus algorithm.
 *
 * Guarantee: no two runners hold a shard at the same time. A shard passes on at the earliest when `shardLockExpiration`
 * has passed since its runner sent the last refresh that was answered, and the runner begins to stop its entities after
 * two thirds of that time. Model: that of the consensus algorithm. The last third must cover the time that the entities
 * need to stop, and the difference between the speeds of two clocks. The time of day does not matter. A process that
 * was paused for longer than the lease runs its entities until its next refresh is answered. If two runners have
 * handled a request, its first reply is stored.
 *
 * Effect marks `effect/cluster` as unstable, so the barrel does not have this module.
 *
 * @example
 * ```ts
 * import { ShardingConfig } from "effect/cluster"
 * import { NodeClusterSocket } from "@effect/platform-node"
 * import { Layer } from "effect"
 * import { Network, Raft, Storage } from "synod"
 * import * as ClusterStorage from "synod/services/ClusterStorage"
 *
 * export const Cluster = NodeClusterSocket.layer({ storage: "byo" }).pipe(
 *   Layer.provideMerge(ClusterStorage.layer()),
 *   Layer.provide(ShardingConfig.layerFromEnv()), // as the runners have it
 *   Layer.provide(Raft.layer({ node: "a", nodes: ["a", "b", "c"] })),
 *   Layer.provide([Storage.layerFile({ directory: "data" }), Network.layerMemory()]) // between processes Network.layerTcp({ ... })
 * )
 * ```
 *
 * @since 0.2.0
 */
import { MessageStorage } from "effect/cluster/MessageStorage"
import { RunnerStorage } from "effect/cluster/RunnerStorage"
import type { ShardingConfig } from "effect/cluster/ShardingConfig"
import * as Snowflake from "effect/cluster/Snowflake"
import type * as Config from "effect/Config"
import type { ConfigError } from "effect/Config"
import * as Duration from "effect/Duration"
import * as Layer from "effect/Layer"
import { clampedMillis } from "../../fibers/clamping.js"
import { configured } from "../../network/internal/config.js"
import type { Consensus, StartError } from "../consensus/ReplicatedStateMachine.js"
import * as Messages from "./internal/messageStorage.js"
import * as Runners from "./internal/runnerStorage.js"

/**
 * @since 0.2.0
 * @category models
 */
export interface Options {
  /**
   * The prefix of the names of both machines. Clusters that share the members of the consensus need different ones.
   * Defaults to "cluster".
   */
  readonly prefix?: string | undefined
  /**
   * Maximum size of the stored messages in bytes. Each node has them in memory. Above half of it the requests that
   * finished first are evicted, unless a workflow still needs them; a request with the same primary key then gets a
   * defect. If unfinished work fills it, new work fails with `PersistenceError`, and what finishes the accepted work may
   * exceed it. Defaults to 64 MiB.
   */
  readonly maxBytes?: number | undefined
  /**
   * For how long the primary key of an evicted request is kept at least. After that it gives way to new keys, and a
   * repeated request or workflow runs again. By default all keys stay, and new ones are refused when they fill an
   * eighth of `maxStateBytes`.
   */
  readonly keyLifetime?: Duration.Input | undefined
  /**
   * Only for data from Effect 3, which gave the executions of `ClusterWorkflowEngine` other ids. Returns the idempotency
   * key of a workflow for its payload as JSON, or undefined if no earlier execution can have that key. It is not needed
   * if each key is one field of its payload.
   */
  readonly workflowKey?: ((workflow: string, payload: Record<string, unknown>) => string | undefined) | undefined
}

/**
 * Stores runners, their health, machine ids and shard locks.
 *
 * @example
 * ```ts
 * import { MessageStorage } from "effect/cluster"
 * import { Layer } from "effect"
 * import * as ClusterStorage from "synod/services/ClusterStorage"
 *
 * // for entities whose messages need not be stored
 * const storage = Layer.merge(ClusterStorage.layerRunners(), MessageStorage.layerNoop)
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layerRunners = (
  { prefix = "cluster" }: Options = {}
): Layer.Layer<RunnerStorage, StartError, Consensus | ShardingConfig> =>
  Layer.effect(RunnerStorage, Runners.make(`${prefix}-runners`))

/**
 * `layerRunners` with options from Effect's `Config`, such as environment variables. An invalid option is a `ConfigError`.
 *
 * @example
 * ```ts
 * import { MessageStorage } from "effect/cluster"
 * import { Config, Layer } from "effect"
 * import * as ClusterStorage from "synod/services/ClusterStorage"
 *
 * const runners = ClusterStorage.layerRunnersConfig({ prefix: Config.String("CLUSTER") })
 * const storage = Layer.merge(runners, MessageStorage.layerNoop)
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layerRunnersConfig = (
  options: Config.Wrap<Options>
): Layer.Layer<RunnerStorage, ConfigError | StartError, Consensus | ShardingConfig> => configured(options, layerRunners)

/**
 * Stores persisted requests, their replies, acknowledgements and interruptions.
 *
 * @example
 * ```ts
 * import { RunnerStorage } from "effect/cluster"
 * import { Layer } from "effect"
 * import * as ClusterStorage from "synod/services/ClusterStorage"
 *
 * // a single runner keeps its list of runners in memory, and its messages in the cluster
 * const storage = Layer.merge(ClusterStorage.layerMessages({ maxBytes: 268_435_456 }), RunnerStorage.layerMemory)
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layerMessages = (
  { keyLifetime = Duration.infinity, maxBytes = 67_108_864, prefix = "cluster", workflowKey }: Options = {}
): Layer.Layer<MessageStorage, StartError, Consensus> => {
  if (!(maxBytes > 0)) throw new RangeError(`ClusterStorage: maxBytes must be a positive number, got ${maxBytes}`)
  const keyMinutes = Math.ceil(clampedMillis(keyLifetime) / 60_000)
  return Layer.effect(MessageStorage, Messages.make(`${prefix}-messages`, maxBytes, keyMinutes, workflowKey)).pipe(
    Layer.provide(Snowflake.layerGenerator)
  )
}

/**
 * `layerMessages` with options from Effect's `Config`, such as environment variables. An invalid option is a `ConfigError`.
 *
 * @example
 * ```ts
 * import { RunnerStorage } from "effect/cluster"
 * import { Config, Layer } from "effect"
 * import * as ClusterStorage from "synod/services/ClusterStorage"
 *
 * const messages = ClusterStorage.layerMessagesConfig({ maxBytes: Config.Int("MESSAGE_BYTES") })
 * const storage = Layer.merge(messages, RunnerStorage.layerMemory)
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layerMessagesConfig = (
  options: Config.Wrap<Options>
): Layer.Layer<MessageStorage, ConfigError | StartError, Consensus> => configured(options, layerMessages)

/**
 * Provides both storages. The options should be the same at all nodes.
 *
 * @example
 * ```ts
 * import { ShardingConfig } from "effect/cluster"
 * import { Layer } from "effect"
 * import * as ClusterStorage from "synod/services/ClusterStorage"
 *
 * // two clusters on the same members of the consensus
 * const orders = ClusterStorage.layer({ prefix: "orders" }).pipe(Layer.provide(ShardingConfig.layerDefaults))
 * const stock = ClusterStorage.layer({ prefix: "stock" }).pipe(Layer.provide(ShardingConfig.layerDefaults))
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layer = (
  options: Options = {}
): Layer.Layer<MessageStorage | RunnerStorage, StartError, Consensus | ShardingConfig> =>
  Layer.merge(layerMessages(options), layerRunners(options))

/**
 * `layer` with options from Effect's `Config`, such as environment variables. An invalid option is a `ConfigError`.
 *
 * @example
 * ```ts
 * import { ShardingConfig } from "effect/cluster"
 * import { Config, Layer } from "effect"
 * import * as ClusterStorage from "synod/services/ClusterStorage"
 *
 * const storage = ClusterStorage.layerConfig({
 *   prefix: Config.String("CLUSTER"),
 *   maxBytes: Config.withDefault(Config.Int("MESSAGE_BYTES"), 268_435_456)
 * }).pipe(Layer.provide(ShardingConfig.layerFromEnv()))
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layerConfig = (
  options: Config.Wrap<Options>
): Layer.Layer<MessageStorage | RunnerStorage, ConfigError | StartError, Consensus | ShardingConfig> =>
  configured(options, layer)
