import { Effect, Exit, Layer, Scope } from "effect"
import { KeyValue, Raft } from "synod"
import { Nodes } from "synod/testing"
import { expect, it } from "vitest"
import { Consensus } from "../../src/services/consensus/ReplicatedStateMachine.js"
import { simulate } from "../lab/testing/nodesSupport.js"
import { health } from "./convergence.js"
import { Deployment } from "./Deployment.js"

it("a node is not healthy while one of its replicas is closed", () =>
  simulate(
    Effect.gen(function*() {
      const start = { node: "a", nodes: ["a"], joins: false }
      const run = { configuration: { nodes: ["a"], tempo: 100 }, tell: () => {} }
      const parts = {
        ground: { layer: () => Raft.layer(start) },
        plans: [{ layer: () => Layer.effect(Consensus, Consensus) }]
      }
      const deployment = new Deployment(run as never, yield* Nodes.make(), parts as never)
      yield* deployment.add(start as never)
      for (let lifetimes = 0; lifetimes < 2; lifetimes++) {
        const scope = yield* Scope.make()
        yield* deployment.at("a", Layer.buildWithScope(Layer.fresh(KeyValue.layer), scope) as never)
        expect(yield* health(deployment, "a")).toBeUndefined()
        yield* deployment.at("a", Scope.close(scope, Exit.void))
        expect(yield* health(deployment, "a")).toMatch(/^a, .*: is closed$/)
      }
    }),
    1
  ))
