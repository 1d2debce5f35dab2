/**
 * The store of durable actors: their states, their waiting messages and reminders, and the owner of each partition. An
 * application chooses one of the layers, and gives it to `DurableActors.layer`.
 *
 * @since 0.3.0
 */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Replicas from "../../cluster/internal/members.js"
import * as NodeId from "../../core/NodeId.js"
import { onEach } from "../../fibers/Instances.js"
import * as Network from "../../network/Network.js"
import { Consensus, type StartError } from "../../services/consensus/ReplicatedStateMachine.js"
import { makeMemory } from "./internal/stores/memory.js"
import { memoryMachine, tablesOf } from "./internal/stores/memoryMachine.js"
import { partitionsOf } from "./internal/stores/options.js"
import { makeRemote } from "./internal/stores/remote.js"
import { makeReplicated } from "./internal/stores/replicated.js"
import { ActorStore, ActorStoreError } from "./internal/stores/types.js"

/** @since 0.3.0 */
export { ActorStore, ActorStoreError } from "./internal/stores/types.js"
/** @since 0.4.0 */
export { type Member, MemberChangeFailed } from "../../cluster/internal/members.js"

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
  Layer.effect(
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
  Layer.effect(ActorStore, makeRemote(node, replicas))

/**
 * Lists the nodes that have a replica of the store. Without a majority, this node lists those that it knows. The list is
 * empty at a node without a replica, as on PostgreSQL.
 *
 * @since 0.4.0
 * @category members
 */
export const members: Effect.Effect<ReadonlyArray<Replicas.Member>, ActorStoreError, ActorStore> = Effect.flatMap(
  ActorStore,
  (store) => Effect.mapError(Replicas.list(store), ({ detail }) => new ActorStoreError({ detail }))
)

/**
 * Adds a node to the store, and to each other machine that runs on the same `Consensus` at this node. The node votes
 * when it has caught up. Returns false if it was a member already.
 *
 * @since 0.4.0
 * @category members
 */
export const addMember = (node: string): Effect.Effect<boolean, Replicas.MemberChangeFailed, ActorStore> =>
  Effect.flatMap(ActorStore, (store) => Replicas.add(store, node))

/**
 * Removes a node from the same machines, whether it runs or not. Returns false if it was no member. The change is refused
 * unless a majority of the remaining voters answers. `force` skips that check, and the store then waits until they run.
 *
 * @since 0.4.0
 * @category members
 */
export const removeMember = (
  node: string,
  options?: { readonly force?: boolean | undefined }
): Effect.Effect<boolean, Replicas.MemberChangeFailed, ActorStore> =>
  Effect.flatMap(ActorStore, (store) => Replicas.remove(store, node, options?.force === true))

/**
 * Adds the node `by`, waits up to 20 seconds until it votes, and then removes `node`. Returns false if both were done.
 *
 * @since 0.4.0
 * @category members
 */
export const replaceMember = (
  node: string,
  by: string
): Effect.Effect<boolean, Replicas.MemberChangeFailed, ActorStore> =>
  Effect.flatMap(ActorStore, (store) => Replicas.replace(store, node, by))
