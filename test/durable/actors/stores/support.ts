/** Stores on simulated nodes. */
import { Effect, Layer, type Scope } from "effect"
import { ActorStore } from "../../../../src/durable/actors/ActorStore.js"
import { makeMemory, type MemorySettings } from "../../../../src/durable/actors/internal/stores/memory.js"
import { serve } from "../../../../src/durable/actors/internal/stores/server.js"
import { ActorStoreError, type ActorStoreService } from "../../../../src/durable/actors/internal/stores/types.js"
import * as Deterministic from "../../../../src/lab/testing/Deterministic.js"
import type * as Nodes from "../../../../src/lab/testing/Nodes.js"
import { Network } from "../../../../src/network/Network.js"

export const simulated = <A, E>(program: Effect.Effect<A, E, Scope.Scope>, seed = 1): Promise<A> =>
  Effect.runPromise(Effect.flatMap(Deterministic.run(program, { seed }), ({ exit }) => exit))

/** Returns a service whose calls run in the process of a node, also after its restart. */
export const at = (node: Nodes.Node<ActorStore>) =>
  Effect.map(node.run(ActorStore), (first): ActorStoreService => {
    const call = <A>(f: (store: ActorStoreService) => Effect.Effect<A, ActorStoreError>) =>
      Effect.catchTag(
        node.run(Effect.flatMap(ActorStore, f)),
        "NodeDown",
        () => new ActorStoreError({ detail: "down" })
      )
    return {
      ...first,
      coordinate: (writes, claims) => call((store) => store.coordinate(writes, claims)),
      commit: (batches, identity) => call((store) => store.commit(batches, identity)),
      get: (keys) => call((store) => store.get(keys)),
      scan: (ranges) => call((store) => store.scan(ranges)),
      usage: call((store) => store.usage ?? Effect.succeed(undefined))
    }
  })

/** A node that serves a store in its memory. */
export const served = (settings: Omit<MemorySettings, "network">) =>
  Layer.effect(
    ActorStore,
    Effect.tap(Effect.flatMap(Network, (network) => makeMemory({ ...settings, network })), serve)
  )
