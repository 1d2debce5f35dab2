/**
 * The store of durable actors: their states, their waiting messages and reminders, and the owner of each partition. An
 * application chooses one of the layers, and gives it to `DurableActors.layer`.
 *
 * @since 0.3.0
 */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as NodeId from "../core/NodeId.js"
import * as Network from "../network/Network.js"
import { makeMemory } from "./internal/actor-store/memory.js"
import { ActorStore, type ActorStoreError } from "./internal/actor-store/types.js"

/** @since 0.3.0 */
export { ActorStore, ActorStoreError } from "./internal/actor-store/types.js"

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
export const layerMemoryWith = ({ partitions }: Options): Layer.Layer<ActorStore, ActorStoreError> =>
  Layer.effect(
    ActorStore,
    Effect.flatMap(Network.Network, (network) => makeMemory({ node: NodeId.make("local"), network, partitions }))
  ).pipe(Layer.provide(Network.layerMemory()))

/**
 * A store for tests, in the memory of this process. It has one node, whose name is "local". Its data end with the layer.
 *
 * @since 0.3.0
 * @category layers
 */
export const layerMemory: Layer.Layer<ActorStore> = Layer.orDie(layerMemoryWith({}))
