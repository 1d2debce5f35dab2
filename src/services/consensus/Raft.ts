/**
 * Raft for replicated state machines, over `Network` and `Storage`.
 *
 * `protocols/raft/Raft` states the guarantees, the model and the source. Each machine is a Raft group of its own, with
 * its own channel and journal.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { KeyValue, Network, Raft, Storage } from "synod"
 *
 * KeyValue.put("colour", "blue").pipe(
 *   Effect.provide(KeyValue.layer),
 *   Effect.provide(Raft.layer({ node: "a", nodes: ["a"] })),
 *   Effect.provide([Storage.layerFile({ directory: "data" }), Network.layerMemory()])
 * )
 * ```
 *
 * @since 0.1.0
 */
import type * as Config from "effect/Config"
import type { ConfigError } from "effect/Config"
import * as Context from "effect/Context"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as ActorSystem from "../../actor/ActorSystem.js"
import { clampedMillis } from "../../fibers/clamping.js"
import { configured } from "../../network/internal/config.js"
import type { Network } from "../../network/Network.js"
import type { Storage } from "../../storage/Storage.js"
import type { Settings } from "./internal/replica/algorithm.js"
import type { RaftSettings } from "./internal/replica/algorithms/raftReplica.js"
import { raft } from "./internal/replica/algorithms/raftReplica.js"
import { listing } from "./internal/replica/members/machines.js"
import { replicate } from "./internal/replica/replica.js"
import type { ReplicaOptions } from "./ReplicaOptions.js"
import { decide } from "./ReplicaOptions.js"
import { Consensus } from "./ReplicatedStateMachine.js"

/**
 * The options of a node in a Raft cluster. All options except `node` and `seed` should be the same at all nodes.
 *
 * @since 0.1.0
 * @category models
 */
export interface Options extends ReplicaOptions {
  /**
   * The voters of a new cluster. They include this node, unless it `joins`. After a restart the data decide who votes.
   * The list must then have all first voters or all present ones, or the start fails with `RecoveryFailed`.
   */
  readonly nodes: ReadonlyArray<string>
  /**
   * Whether the node joins a running cluster, whose members are in `nodes`. With true it waits until `changeMembership`
   * adds it. With "by itself" it asks to be added as a learner, and votes once it has caught up. Defaults to false.
   */
  readonly joins?: boolean | "by itself" | undefined
  /** A leader that is silent for this time is replaced within twice the time. Defaults to 300 ms. */
  readonly electionTimeout?: Duration.Input | undefined
  /** At most a third of `electionTimeout`. Defaults to a fifth of it. */
  readonly heartbeatInterval?: Duration.Input | undefined
  /**
   * The largest difference between the speeds of two clocks, as a fraction: 0.01 is one percent. Enables reads of the
   * level `lease`, which are stale if a clock drifts more. Without this option there are no leases.
   */
  readonly clockDrift?: number | undefined
}

/**
 * Provides Raft. Throws a `RangeError` for invalid options: an invalid node id, a node that is not in `nodes`, or a
 * heartbeat interval that is too long.
 *
 * @example
 * ```ts
 * import { Layer } from "effect"
 * import { Network, Raft, Storage } from "synod"
 *
 * const peers = {
 *   a: { host: "10.0.0.1", port: 7000 },
 *   b: { host: "10.0.0.2", port: 7000 },
 *   c: { host: "10.0.0.3", port: 7000 }
 * }
 * const consensus = (node: keyof typeof peers) =>
 *   Raft.layer({ node, nodes: Object.keys(peers), electionTimeout: "1 second" }).pipe(
 *     Layer.provide([
 *       Network.layerTcp({ cluster: "shop", secret: process.env["SYNOD_SECRET"]!, node, listen: peers[node], peers }),
 *       Storage.layerFile({ directory: "data" })
 *     ])
 *   )
 * ```
 *
 * @since 0.1.0
 * @category layers
 */
export const layer = (options: Options): Layer.Layer<Consensus, never, Network | Storage> => {
  const settings = settingsOf(options)
  return Layer.effect(
    Consensus,
    Effect.map(Effect.context<ActorSystem.ActorSystem | Network | Storage>(), (context) =>
      listing(settings, {
        algorithm: "raft",
        replicate: (machine) =>
          Effect.updateContext(
            replicate(settings, machine, (capacity) => raft(settings, machine, capacity)),
            (scope) => Context.merge(context, scope)
          )
      }))
  ).pipe(Layer.provide(ActorSystem.layerLocal({ node: settings.node })))
}

/**
 * `layer` with options from Effect's `Config`, such as environment variables. An invalid option is a `ConfigError`.
 *
 * @example
 * ```ts
 * import { Config, Schema } from "effect"
 * import { Raft } from "synod"
 *
 * Raft.layerConfig({ node: Config.String("NODE"), nodes: Config.Array(Schema.String, "NODES") })
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layerConfig = (
  options: Config.Wrap<Options>
): Layer.Layer<Consensus, ConfigError, Network | Storage> => configured(options, layer)

const settingsOf = (options: Options): Settings & RaftSettings => {
  const electionTimeout = clampedMillis(options.electionTimeout ?? 300)
  const heartbeatInterval = options.heartbeatInterval === undefined
    ? electionTimeout / 5
    : clampedMillis(options.heartbeatInterval)
  const settings = decide("raft", options, 4 * electionTimeout, Boolean(options.joins))
  if (!(electionTimeout >= 1)) throw new RangeError(`raft: electionTimeout must be at least 1 ms`)
  if (!(heartbeatInterval * 3 <= electionTimeout)) {
    throw new RangeError(`raft: heartbeatInterval (${heartbeatInterval} ms) must be at most a third of electionTimeout`)
  }
  return {
    ...settings,
    electionTimeout,
    heartbeatInterval,
    clockDrift: options.clockDrift,
    isJoining: options.joins === "by itself"
  }
}
