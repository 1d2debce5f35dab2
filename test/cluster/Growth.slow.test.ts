/** A cluster grows, shrinks and gets a blank disk by the same steps for all its services. */
import { describe, expect } from "@effect/vitest"
import { Effect, Fiber, Layer, Stream } from "effect"
import { ClusterNode, Datasets, DistributedGraph, DistributedSort, GraphProtocol, MutualExclusion } from "synod/cluster"
import { SimulatedNode } from "synod/cluster/internal/simulated"
import { Nodes, TestCluster } from "synod/testing"
import { scaled } from "../scale.js"
import { it } from "../simulated.js"
import { ofLosses, overheard } from "./advice.js"
import { count, isReady, on, soon, Total, total } from "./support.js"

const sim = () => ({ seeds: scaled(1), timeout: 280_000 })

for (const journal of ["Total", "synod-past-data"]) {
  it.sim(
    `new members advise no loss while the only copy is at a node that is slow to open the journal ${journal}`,
    sim(),
    Effect.gen(function*() {
      const [said, cluster] = [new Set<string>(), yield* Nodes.make()]
      const a = yield* cluster.start("a", on(Total.layer))
      yield* a.run(Effect.andThen(count(7), Effect.sleep("2 seconds")))
      yield* a.stop
      const grown = on(Total.layer, { peers: ["a", "b", "c"], join: true })
      const [b] = yield* Effect.forEach(["b", "c"], (name) => cluster.start(name, overheard(grown, said)))
      const slowAt = (slow: string) =>
        Layer.provide(
          grown,
          Layer.effect(
            SimulatedNode,
            Effect.map(SimulatedNode, (node) => {
              const open: typeof node.storage.open = (options) =>
                Effect.delay(node.storage.open(options), options.journal === slow ? 4_000 : 0)
              return { ...node, storage: { ...node.storage, open } }
            })
          )
        )
      yield* a.restart({ layer: slowAt("Total") })
      yield* Effect.delay(a.kill, "3 seconds")
      yield* Effect.delay(a.restart({ layer: slowAt(journal) }), "3 seconds")
      expect(yield* soon(b!.run(total))).toBe(7)
      expect(ofLosses(said)).toEqual([])
    })
  )
}

it.sim(
  "a member is not added while a service with fixed members runs",
  sim(),
  Effect.gen(function*() {
    const cluster = yield* TestCluster.make(on(MutualExclusion.layerRicartAgrawala()), { nodes: ["a", "b"] })
    expect((yield* Effect.flip(cluster.add("c"))).message).toMatch(/mutual exclusion "lock" can never change/)
  })
)

describe("a service that can compute its data again", () => {
  const { grid, path } = GraphProtocol.Generators
  const graphOf = (graph = path(200)) => DistributedGraph.layer({ graph, checkpointEvery: 2, patience: "20 seconds" })
  const search = (onRound?: () => void) =>
    Effect.map(DistributedGraph.breadthFirstSearch(0, { onRound }), ({ distances }) => [...distances])
  const upTo = (length: number) => Array.from({ length }, (_, i) => i)

  it.sim(
    "follows the members, and repeats the job that a change interrupts",
    sim(),
    Effect.gen(function*() {
      const datasets = Datasets.memory()
      const bytes = new Uint8Array(Float64Array.from(upTo(300).toReversed()).buffer)
      yield* Effect.andThen(datasets.allocate("in", bytes.length), datasets.write("in", 0, bytes))
      const workers = Effect.map(
        DistributedSort.run({ kind: "float64", input: "in", output: "out" }),
        ({ counts }) => counts.length
      )
      const app = Layer.mergeAll(Total.layer, graphOf(), DistributedSort.layer({ datasets }))
      const cluster = yield* TestCluster.make(on(app), { nodes: ["a"], links: { loss: 0.002 } })
      const { a } = cluster.nodes
      expect(yield* a.run(Effect.zip(search(), workers))).toEqual([upTo(200), 1])
      const [b, c] = [yield* cluster.add("b"), yield* cluster.add("c")]
      yield* cluster.wipe(b)
      yield* soon(a.run(isReady))
      expect(yield* a.run(Effect.zip(search(), workers))).toEqual([upTo(200), 3])

      let rounds = 0
      const searching = yield* Effect.forkChild(a.run(search(() => rounds++)))
      yield* soon(Effect.sync(() => rounds > 4))
      yield* c.kill
      const sorting = yield* Effect.forkChild(
        b.run(Stream.runCollect(DistributedSort.stream("float64", Stream.make(bytes))))
      )
      yield* cluster.remove(c)
      expect(yield* Fiber.join(searching)).toEqual(upTo(200))
      expect(rounds).toBeGreaterThan(204)
      const [sorted] = yield* Fiber.join(sorting)
      expect([...new Float64Array(sorted!.slice().buffer)]).toEqual(upTo(300))
      for (const node of [a, b]) yield* soon(node.run(isReady))
    })
  )

  it.sim(
    "takes another graph, and mixes it neither with checkpoints nor with nodes of the former one",
    sim(),
    Effect.gen(function*() {
      const { nodes: { a, b } } = yield* TestCluster.make(on(graphOf(grid(2, 60))), { nodes: ["a", "b"] })
      const before = yield* a.run(search())
      let rounds = 0
      yield* Effect.forkChild(Effect.ignore(a.run(search(() => rounds++))))
      yield* TestCluster.eventually(Effect.sync(() => rounds > 6), { within: "1 minute", interval: 1 })
      const turned = on(graphOf(grid(60, 2))) // it has as many vertices and edges
      yield* a.restart({ layer: turned })
      expect(yield* Effect.flip(a.run(search()))).toMatchObject({ _tag: "NodesSilent", nodes: ["b"] })
      expect((yield* b.run(ClusterNode.health)).problems).toEqual([expect.stringContaining("has another graph")])
      yield* b.restart({ layer: turned })
      const alone = yield* TestCluster.make(turned, { nodes: ["z"] })
      const after = yield* alone.nodes.z.run(search())
      expect(after).not.toEqual(before)
      expect(yield* a.run(search())).toEqual(after)
      for (const node of [a, b]) yield* node.restart({ layer: on(graphOf(path(7))) })
      expect(yield* b.run(search())).toEqual(upTo(7))
    })
  )
})
