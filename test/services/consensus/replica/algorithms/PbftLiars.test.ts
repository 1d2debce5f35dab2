import { Effect, Layer } from "effect"
import { ClusterNode, KeyValue, Pbft } from "synod"
import { Deterministic, Nodes } from "synod/testing"
import { describe, expect } from "vitest"
import { simulate } from "../../../../lab/testing/nodesSupport.js"
import { it } from "../../../../simulated.js"
import { attacks, forksWithTwins, toleratesOneLiar } from "./pbftLiars.js"

describe("PBFT beside liars", () => {
  for (const attack of attacks) {
    it.sim(`three honest nodes of four agree and make progress: ${attack}`, { seeds: 1 }, toleratesOneLiar(attack))
  }

  it("one twin forks three nodes", async () => {
    expect(await simulate(forksWithTwins(["a", "b", "c"]))).toBe(true)
  })
})

describe("the warning that PBFT tolerates no liar", () => {
  const warningsOf = async (layer: Layer.Layer<never, unknown, unknown>) => {
    const program = Effect.gen(function*() {
      const node = yield* (yield* Nodes.make()).start("a", layer as Layer.Layer<never>)
      yield* node.run(Effect.sleep(100))
    })
    const { exit, trace } = await Effect.runPromise(Deterministic.run(program, { seed: 1, trace: true }))
    expect(exit._tag).toBe("Success")
    return trace.filter(({ text }) => /tolerates no liar.*3f\+1 members/.test(text))
  }

  it("is logged once by a ClusterNode with three members, and not with four", async () => {
    const main = (peers: ReadonlyArray<string>) =>
      Layer.provide(KeyValue.layer, ClusterNode.layer({ algorithm: "pbft", peers }))
    expect(await warningsOf(main(["a", "b", "c"]))).toHaveLength(1)
    expect(await warningsOf(main(["a", "b", "c", "d"]))).toHaveLength(0)
  })

  it("is logged once by the layer", async () => {
    const { privateKey, publicKey } = Pbft.generateKeys()
    const authentication = { _tag: "Ed25519", privateKey, publicKeys: { a: publicKey } } as const
    expect(await warningsOf(Pbft.layer({ node: "a", nodes: ["a"], authentication }))).toHaveLength(1)
  })
})
