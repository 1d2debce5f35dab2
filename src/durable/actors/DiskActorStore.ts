/**
 * The store of durable actors with its rows on disk, so that they may be larger than the memory. In all else it is
 * `ActorStore.layerConsensus`.
 *
 * It needs a storage with files such as `Storage.layerFile`, and Raft or Multi-Paxos. All replicas
 * of a cluster use the same kind of store. `DiskState` states the guarantees, and `DiskMap` the costs.
 *
 * @example
 * ```ts
 * import { Layer } from "effect"
 * import { Network, Raft, Storage } from "synod"
 * import * as DiskActorStore from "synod/durable/DiskActorStore"
 *
 * const store = DiskActorStore.layer.pipe(
 *   Layer.provide(Raft.layer({ node: "a", nodes: ["a"] })),
 *   Layer.provide([Storage.layerFile({ directory: "data" }), Network.layerMemory()])
 * )
 * ```
 *
 * @since 0.3.0
 */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { onEach } from "../../fibers/Instances.js"
import type { Network } from "../../network/Network.js"
import { replicate } from "../../services/consensus/DiskState.js"
import { Consensus, type StartError } from "../../services/consensus/ReplicatedStateMachine.js"
import { ActorStore, type ActorStoreError, type Options } from "./ActorStore.js"
import { diskMachine } from "./internal/stores/diskMachine.js"
import { machineName } from "./internal/stores/machine.js"
import { partitionsOf } from "./internal/stores/options.js"
import { makeReplicated } from "./internal/stores/replicated.js"

/**
 * `layer` with options.
 *
 * @example
 * ```ts
 * import * as DiskActorStore from "synod/durable/DiskActorStore"
 *
 * const store = DiskActorStore.layerWith({ partitions: 256 })
 * ```
 *
 * @since 0.3.0
 * @category layers
 */
export const layerWith = (
  options: Options
): Layer.Layer<ActorStore, ActorStoreError | StartError, Consensus | Network> =>
  Layer.effect(
    ActorStore,
    makeReplicated(
      Effect.flatMap(Consensus, (consensus) => replicate(consensus, machineName, diskMachine)),
      partitionsOf(options)
    )
  )

/**
 * The store over an algorithm, such as `Raft.layer`.
 *
 * @since 0.3.0
 * @category layers
 */
export const layer: Layer.Layer<ActorStore, ActorStoreError | StartError, Consensus | Network> = onEach(
  Consensus,
  layerWith({})
)
