/** The stores of a run: a replica at each member, or one store in memory that all members reach like a database. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import { NodeParts } from "../../../../src/cluster/internal/foundation.js"
import * as NodeId from "../../../../src/core/NodeId.js"
import * as ActorStore from "../../../../src/durable/actors/ActorStore.js"
import * as DiskActorStore from "../../../../src/durable/actors/DiskActorStore.js"
import { makeMemory } from "../../../../src/durable/actors/internal/stores/memory.js"
import { serve } from "../../../../src/durable/actors/internal/stores/server.js"
import type { ActorStoreService } from "../../../../src/durable/actors/internal/stores/types.js"
import { Network } from "../../../../src/network/Network.js"
import type { Consensus } from "../../../../src/services/consensus/ReplicatedStateMachine.js"
import type { Storage } from "../../../../src/storage/Storage.js"
import type { Run } from "../../Workload.js"

type Store = Layer.Layer<ActorStore.ActorStore, unknown, Consensus | Network | Storage>

/** Returns the store of each member. */
export const drawStore = (run: Run): (node: string) => Store => {
  const partitions = run.draws.between(1, 4)
  if (run.allows("memory store") && run.draws.chance(0.4)) return inMemory(run, partitions)
  const layerWith = run.configuration.state === "disk" ? DiskActorStore.layerWith : ActorStore.layerConsensusWith
  return () => layerWith({ partitions })
}

export const inMemory = (run: Run, partitions: number) => {
  const { configuration: { options, tempo }, draws } = run
  const [slowest, loss] = [draws.size(1, tempo / 4), draws.pick([0, 0.02, 0.1])]
  const former = new Set<string>()
  let shared: ActorStoreService | undefined
  run.used("memory store")
  /** A request or its reply. A member that has been removed has no access. */
  const travel = (node: string) =>
    Effect.flatMap(Effect.suspend(() => Effect.sleep(draws.size(1, slowest))), () => {
      if (run.members().includes(node)) former.add(node)
      else if (former.has(node)) return new ActorStore.ActorStoreError({ detail: "this node has no access" })
      const isLost = !run.isHealed() && draws.chance(loss)
      return isLost ? new ActorStore.ActorStoreError({ detail: "the connection has ended" }) : Effect.void
    })
  return (name: string) =>
    Layer.effect(
      ActorStore.ActorStore,
      Effect.gen(function*() {
        const [node, network] = [NodeId.make(name), yield* Network]
        const made = yield* makeMemory({ node, network, partitions, maxBytes: options.maxStateBytes })
        const memory = shared ??= made
        const far = <A, E>(call: Effect.Effect<A, E>) => Effect.tap(Effect.andThen(travel(name), call), travel(name))
        const store: ActorStoreService = {
          ...made,
          coordinate: (writes, claims) => far(memory.coordinate(writes, claims)),
          commit: (batches) => far(memory.commit(batches)),
          get: (keys) => far(memory.get(keys)),
          scan: (ranges) => far(memory.scan(ranges)),
          snapshot: memory.snapshot
        }
        yield* serve(store)
        // a `ClusterNode` cannot see this stand-in for a database, and would wait for its first service
        Option.getOrUndefined(yield* Effect.serviceOption(NodeParts))?.services.settle()
        return store
      })
    )
}
