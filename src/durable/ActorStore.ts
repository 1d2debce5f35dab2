/**
 * The store of durable actors: their states, their waiting messages and reminders, and the owner of each partition. An
 * application chooses one of the layers, and gives it to `DurableActors.layer`.
 *
 * @since 0.3.0
 */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as NodeId from "../core/NodeId.js"
import { onEach } from "../edition/Instances.js"
import * as Network from "../network/Network.js"
import { Consensus, type StartError } from "../services/ReplicatedStateMachine.js"
import { makeMemory } from "./internal/stores/memory.js"
import { memoryMachine, tablesOf } from "./internal/stores/memoryMachine.js"
import { partitionsOf } from "./internal/stores/options.js"
import { makeRemote } from "./internal/stores/remote.js"
import { makeReplicated } from "./internal/stores/replicated.js"
import { ActorStore, type ActorStoreError } from "./internal/stores/types.js"

/** @since 0.3.0 */
export { ActorStore, ActorStoreError } from "./internal/stores/types.js"

/**
 * @since 0.3.0
 * @category models
 */
export interface Options {
  /**
   * The number of partitions of a new store, from 1 to 1,024. At most this many nodes host actors. The store records
   * the number, and refuses a node that names another one. Defaults to the recorded number, or to 64.
   */
  readonly partitions?: number | undefined
}

/**
 * `layerMemory` with options.
 *
 * @example
 * ```ts
 * import { ActorStore } from "synod"
 *
 * const store = ActorStore.layerMemoryWith({ partitions: 4 })
 * ```
 *
 * @since 0.3.0
 * @category layers
 */
export const layerMemoryWith = (options: Options): Layer.Layer<ActorStore, ActorStoreError> => {
  const partitions = partitionsOf(options)
  return Layer.effect(
    ActorStore,
    Network.Network.pipe(
      Effect.flatMap((network) => makeMemory({ node: NodeId.make("local"), network, partitions })),
      Effect.map((store) => ({ ...store, isExclusive: true })) // no other node is on this network
    )
  ).pipe(Layer.provide(Network.layerMemory()))
}

/**
 * A store for tests, in the memory of this process. It has one node, whose name is "local". Its data end with the layer.
 *
 * @since 0.3.0
 * @category layers
 */
export const layerMemory: Layer.Layer<ActorStore> = Layer.orDie(layerMemoryWith({}))

/**
 * `layerConsensus` with options.
 *
 * @example
 * ```ts
 * import { ActorStore } from "synod"
 *
 * const store = ActorStore.layerConsensusWith({ partitions: 256 })
 * ```
 *
 * @since 0.3.0
 * @category layers
 */
export const layerConsensusWith = (
  options: Options
): Layer.Layer<ActorStore, ActorStoreError | StartError, Consensus | Network.Network> =>
  Layer.scoped(
    ActorStore,
    makeReplicated(
      Effect.flatMap(Consensus, (consensus) => consensus.replicate(memoryMachine)),
      partitionsOf(options),
      tablesOf
    )
  )

/**
 * A store that is replicated by an algorithm, such as `Raft.layer`. Each replica has all rows in memory, and serves
 * them to the nodes that use `layerRemote`. `DiskActorStore.layer` keeps the rows on disk.
 *
 * @example
 * ```ts
 * import { Layer } from "effect"
 * import { ActorStore, Network, Raft, Storage } from "synod"
 *
 * const store = ActorStore.layerConsensus.pipe(
 *   Layer.provide(Raft.layer({ node: "a", nodes: ["a"] })),
 *   Layer.provide([Storage.layerFile({ directory: "data" }), Network.layerMemory()])
 * )
 * ```
 *
 * @since 0.3.0
 * @category layers
 */
export const layerConsensus: Layer.Layer<ActorStore, ActorStoreError | StartError, Consensus | Network.Network> =
  onEach(Consensus, layerConsensusWith({}))

/**
 * @since 0.3.0
 * @category models
 */
export interface RemoteOptions {
  /** The name of this node on the network. */
  readonly node: string
  /** Nodes that run `layerConsensus` or `DiskActorStore.layer` for the same store. One of them must be reachable. */
  readonly replicas: ReadonlyArray<string>
}

/**
 * The store at a node that keeps no data. The node calls one of the replicas, and changes to another one if that fails
 * or stays silent. The layer waits until a replica has answered, and logs a warning every 10 seconds meanwhile.
 *
 * @example
 * ```ts
 * import { ActorStore } from "synod"
 *
 * const store = ActorStore.layerRemote({ node: "worker-1", replicas: ["a", "b", "c"] })
 * ```
 *
 * @since 0.3.0
 * @category layers
 */
export const layerRemote = (
  { node, replicas }: RemoteOptions
): Layer.Layer<ActorStore, ActorStoreError | Network.NetworkJoinError, Network.Network> =>
  Layer.scoped(ActorStore, makeRemote(node, replicas))
