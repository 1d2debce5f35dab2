/**
 * The key-value store with its data on disk, which may be larger than the memory. The service is that of `KeyValue`,
 * with the same answers.
 *
 * It needs a storage with files such as `Storage.layerFile`, and Raft or Multi-Paxos. All members
 * of a cluster use the same kind of store. A key has at most 1,800 bytes. `DiskState` states the guarantees, and
 * `DiskMap` the costs.
 *
 * @example
 * ```ts
 * import { Effect, Layer } from "effect"
 * import { KeyValue, Network, Raft, Storage } from "synod"
 * import * as DiskKeyValue from "synod/services/DiskKeyValue"
 *
 * const program = Effect.gen(function*() {
 *   yield* KeyValue.put("colour", "blue")
 *   return yield* KeyValue.get("colour")
 * })
 *
 * const store = DiskKeyValue.layer.pipe( // instead of KeyValue.layer
 *   Layer.provide(Raft.layer({ node: "a", nodes: ["a"] })),
 *   Layer.provide([Storage.layerFile({ directory: "data" }), Network.layerMemory()])
 * )
 * program.pipe(Effect.provide(store))
 * ```
 *
 * @since 0.2.0
 */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { onEach } from "../../fibers/Instances.js"
import * as Microtask from "../../fibers/Microtask.js"
import type { StartError } from "../consensus/ReplicatedStateMachine.js"
import { Consensus } from "../consensus/ReplicatedStateMachine.js"
import { onDisk } from "./internal/diskMachine.js"
import { expire } from "./internal/leases.js"
import { KeyValue, make } from "./KeyValue.js"

/**
 * The store over an algorithm, such as `Raft.layer`.
 *
 * @since 0.2.0
 * @category layers
 */
export const layer: Layer.Layer<KeyValue, StartError, Consensus> = onEach(
  Consensus,
  Layer.effect(
    KeyValue,
    Effect.gen(function*() {
      const { list, replica } = yield* onDisk(yield* Consensus, KeyValue.machine.name)
      yield* Microtask.forkScoped(expire(replica))
      return { ...make(replica), list }
    })
  )
)
