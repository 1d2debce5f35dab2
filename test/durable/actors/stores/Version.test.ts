/** The version of the machine of a replicated store. */
import { Effect, Layer } from "effect"
import { expect, it } from "vitest"
import * as ActorStore from "../../../../src/durable/actors/ActorStore.js"
import { memoryMachine } from "../../../../src/durable/actors/internal/stores/memoryMachine.js"
import { makeReplicated } from "../../../../src/durable/actors/internal/stores/replicated.js"
import * as Nodes from "../../../../src/lab/testing/Nodes.js"
import * as Raft from "../../../../src/services/consensus/Raft.js"
import { Consensus } from "../../../../src/services/consensus/ReplicatedStateMachine.js"
import { batch, carrying, claim, part, put, read } from "./conformance.js"
import { at, simulated } from "./support.js"

const nodes = ["a", "b", "c"]

const withVersion1 = Layer.effect(
  ActorStore.ActorStore,
  makeReplicated(Effect.flatMap(Consensus, ({ replicate }) => replicate({ ...memoryMachine, version: 1 })), 2)
)

it("a store with version 1 replays its log, takes foreign writes at once, and goes to version 2 within seconds", () =>
  simulated(Effect.gen(function*() {
    const cluster = yield* Nodes.make()
    const on = (node: string, store) => Layer.provide(store, Raft.layer({ node, nodes }))
    const replicas = yield* Effect.forEach(nodes, (node) => cluster.start(node, on(node, withVersion1)))
    const soon = <A, E>(effect: Effect.Effect<A, E>) => Nodes.eventually(effect, { within: "20 seconds" })
    const version = replicas[0]!.run(
      Effect.flatMap(ActorStore.ActorStore, (store) => Effect.map(store.replicas.status, (status) => status.version))
    )
    const store = yield* at(replicas[0]!)
    yield* soon(store.coordinate([], [claim(0, 0), claim(1, 0)]))
    yield* soon(store.commit([batch(0, 1, 1, put("actors", "ann", "1"))]))
    expect(yield* Effect.delay(version, "20 seconds")).toBe(1)

    for (const [i, node] of nodes.entries()) yield* replicas[i]!.restart({ layer: on(node, ActorStore.layerConsensus) })
    yield* soon(store.commit([carrying(batch(0, 1, 2), part(1, 1, put("actors", "bob", "2")))]))
    expect(yield* Effect.delay(version, "20 seconds")).toBe(2)
    expect([yield* read(store, "actors", 0, "ann"), yield* read(store, "actors", 1, "bob")]).toEqual(["1", "2"])
  })))
