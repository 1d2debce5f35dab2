/**
 * Multi-Paxos for replicated state machines, over `Network` and `Storage`.
 *
 * `protocols/multi-paxos/MultiPaxos` states the guarantees, the model and the source. Each machine is a group of its
 * own, with its own channel and journal.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { KeyValue, MultiPaxos, Network, Storage } from "synod"
 *
 * KeyValue.put("colour", "blue").pipe(
 *   Effect.provide(KeyValue.layer),
 *   Effect.provide(MultiPaxos.layer({ node: "a", nodes: ["a"] })),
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
import * as Quorum from "../../core/Quorum.js"
import { clampedMillis } from "../../fibers/clamping.js"
import { configured } from "../../network/internal/config.js"
import type { Network } from "../../network/Network.js"
import type { Storage } from "../../storage/Storage.js"
import type { Settings } from "./internal/replica/algorithm.js"
import type { MultiPaxosSettings } from "./internal/replica/algorithms/multiPaxosReplica.js"
import { multiPaxos } from "./internal/replica/algorithms/multiPaxosReplica.js"
import { listing } from "./internal/replica/members/machines.js"
import { replicate } from "./internal/replica/replica.js"
import type { ReplicaOptions } from "./ReplicaOptions.js"
import { decide } from "./ReplicaOptions.js"
import { Consensus } from "./ReplicatedStateMachine.js"

/**
 * The options of a node in a Multi-Paxos cluster. All options except `node` and `seed` should be the same at all nodes.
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
   * Whether the node joins a running cluster, whose members are in `nodes`. It waits until `changeMembership` adds it.
   * Defaults to false.
   */
  readonly joins?: boolean | undefined
  /** The time between two heartbeats. It should be longer than a round trip. Defaults to 50 ms. */
  readonly beatInterval?: Duration.Input | undefined
  /** The number of unanswered heartbeats after which a node counts as down. Defaults to 4. */
  readonly patience?: number | undefined
  /**
   * The number of nodes that elect a leader, and the number that decide a command. Together they must be more than all
   * nodes. A smaller `commit` makes commands faster, and needs more nodes to replace a leader. If a change of the
   * membership leaves a number of voters for which these quorums do not intersect, majorities are used. Defaults to
   * majorities.
   */
  readonly quorums?: { readonly elect: number; readonly commit: number } | undefined
}

/**
 * Provides Multi-Paxos. Throws a `RangeError` for invalid options: an invalid node id, a node that is not in `nodes`,
 * or quorums that do not intersect.
 *
 * @example
 * ```ts
 * import { MultiPaxos } from "synod"
 *
 * // two of five nodes decide a command, and four elect a leader
 * MultiPaxos.layer({ node: "a", nodes: ["a", "b", "c", "d", "e"], quorums: { elect: 4, commit: 2 } })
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
        algorithm: "multi-paxos",
        replicate: (machine) =>
          Effect.updateContext(
            replicate(settings, machine, (capacity) => multiPaxos(settings, machine, capacity)),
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
 * import { MultiPaxos } from "synod"
 *
 * MultiPaxos.layerConfig({ node: Config.String("NODE"), nodes: Config.Array(Schema.String, "NODES") })
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layerConfig = (
  options: Config.Wrap<Options>
): Layer.Layer<Consensus, ConfigError, Network | Storage> => configured(options, layer)

const settingsOf = (options: Options): Settings & MultiPaxosSettings => {
  const beatInterval = clampedMillis(options.beatInterval ?? 50)
  const patience = options.patience ?? 4
  const settings = decide("multi-paxos", options, 4 * beatInterval * (patience + 2), options.joins)
  if (!(beatInterval >= 1)) throw new RangeError("multi-paxos: beatInterval must be at least 1 ms")
  if (!(patience >= 1)) throw new RangeError("multi-paxos: patience must be at least 1 beat")
  const { quorums } = options
  if (quorums !== undefined) Quorum.flexible(settings.nodes, quorums.elect, quorums.commit)
  return { ...settings, beatInterval, patience, quorums }
}
