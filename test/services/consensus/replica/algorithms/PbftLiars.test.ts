import { Effect, Layer } from "effect"
import { ClusterNode, KeyValue, Pbft } from "synod"
import { Nodes } from "synod/testing"
import { describe, expect } from "vitest"
import { simulate } from "../../../../lab/testing/nodesSupport.js"
import { it } from "../../../../simulated.js"
import { attacks, toleratesOneLiar } from "./pbftLiars.js"

describe("PBFT beside liars", () => {
  for (const attack of attacks) {
    it.sim(`three honest nodes of four agree and make progress: ${attack}`, { seeds: 1 }, toleratesOneLiar(attack))
  }
})

describe("a new cluster of PBFT that would tolerate no liar", () => {
  const outcomeOf = (layer: Layer.Layer<never, unknown, unknown>) =>
    simulate(Effect.gen(function*() {
      const node = yield* (yield* Nodes.make()).start("a", Layer.empty)
      const built = Effect.scoped(Layer.build(Layer.provide(KeyValue.layer, layer) as Layer.Layer<never, unknown>))
      return yield* node.run(Effect.match(built, { onFailure: String, onSuccess: () => "started" }))
    }))
  const { privateKey, publicKey } = Pbft.generateKeys()
  const bare = (nodes: ReadonlyArray<string>) => {
    const publicKeys = Object.fromEntries(nodes.map((node) => [node, publicKey]))
    return Pbft.layer({ cluster: "c", node: "a", nodes, authentication: { _tag: "Ed25519", privateKey, publicKeys } })
  }

  it.each(["a", "a,b", "a,b,c", "a,b,c,d"])("is refused, unless it has one member: %s", async (list) => {
    const peers = list.split(",")
    const expected = peers.length === 1 || peers.length === 4 ? "started" : "at least 4 members"
    expect(await outcomeOf(ClusterNode.layer({ algorithm: "pbft", peers }))).toContain(expected)
    expect(await outcomeOf(bare(peers))).toContain(expected)
  })
})
