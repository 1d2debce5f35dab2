import { Effect, Layer, Stream } from "effect"
import { KeyValue, MultiPaxos } from "synod"
import { Nodes } from "synod/testing"
import { expect, it } from "vitest"
import { simulate } from "../../../../lab/testing/nodesSupport.js"
import { seedsTo } from "../../../../scale.js"

it("law: no two nodes of Multi-Paxos stand or lead in one term, although all start at once", async () => {
  for (const seed of seedsTo(1, 3)) {
    const owners = new Map<number, Set<string>>()
    const follow = Effect.flatMap(
      KeyValue.KeyValue,
      ({ replica }) =>
        Stream.runForEach(
          replica.statusChanges,
          ({ node, role, term }) =>
            Effect.sync(() => role === "follower" || owners.set(term, (owners.get(term) ?? new Set()).add(node)))
        )
    )
    const nodes = ["a", "b", "c", "d", "e"]
    const layerOf = (node: string) =>
      Layer.effectDiscard(Effect.forkScoped(follow)).pipe(
        Layer.provide(KeyValue.layer),
        Layer.provide(MultiPaxos.layer({ node, nodes, beatInterval: 50 }))
      )
    await simulate(
      Effect.gen(function*() {
        const cluster = yield* Nodes.make({ links: { delay: { _tag: "Uniform", min: 10, max: 20 } } })
        yield* Effect.forEach(nodes, (node) => cluster.start(node, layerOf(node)))
        yield* Effect.sleep(600)
      }),
      seed
    )
    expect(owners.size).toBeGreaterThan(0)
    expect([...owners].filter(([, { size }]) => size > 1)).toEqual([])
  }
})
