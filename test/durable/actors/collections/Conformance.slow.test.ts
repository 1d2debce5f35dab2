import { Effect, Layer } from "effect"
import { ActorStore, Network, Raft, Storage } from "synod"
import { describe } from "vitest"
import { sized } from "../../../scale.js"
import { it } from "../../../simulated.js"
import { conformance } from "./conformance.js"

const kept = (layer) => Effect.map(Layer.build(Layer.fresh(layer)), Layer.succeedContext)
const ground = Effect.suspend(() => kept(Layer.merge(Network.layerMemory(), Storage.layerMemory)))
const replica = Layer.provide(ActorStore.layerConsensusWith({ partitions: 4 }), Raft.layer({ node: "a", nodes: ["a"] }))

const stores = {
  "in memory": kept(ActorStore.layerMemoryWith({ partitions: 4 })),
  "on consensus": Effect.map(ground, (below) => Layer.provide(replica, below)),
  "on a remote store": Effect.gen(function*() {
    const below = yield* ground
    yield* kept(Layer.provide(replica, below))
    return Layer.provide(ActorStore.layerRemote({ node: "b", replicas: ["a"] }), below)
  })
}

/** These laws make steps crash on purpose, and check how each of them ends. */
const crashingLaws = /fails only its step|through steps in flight, failures/

// The remote store is a client of a store on consensus, so it runs the code of both.
describe.each(Object.entries(stores).slice(sized(-1, 0)))("collections and queries %s", (_, open) => {
  conformance(
    (name, law) => it.sim(name, { seeds: 1, allowsDefect: crashingLaws.test(name) ? () => true : undefined }, law),
    open
  )
})
