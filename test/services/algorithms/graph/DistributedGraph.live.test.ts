/** Parts of a graph on actor nodes: in memory on virtual time, over TCP with files on real time. */
import { describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Scope from "effect/Scope"
import * as Choices from "synod/core/Choice"
import * as FaultInjection from "synod/network/FaultInjection"
import { joined, run } from "synod/protocols/graph/Computation"
import * as Generators from "synod/protocols/graph/Generators"
import * as Match from "synod/protocols/graph/Match"
import { cut } from "synod/protocols/graph/Partition"
import type { Library } from "synod/protocols/graph/Tasks"
import { max, vertexProgram } from "synod/protocols/graph/VertexProgram"
import type { Options } from "synod/services/DistributedGraph"
import * as DistributedGraph from "synod/services/DistributedGraph"
import { compute, valuesOf } from "../../../protocols/graph/support.js"
import type { Grounds, Name } from "../../support.js"
import { fileLayer, going, memoryGrounds, names, quiet, tcpGrounds } from "../../support.js"

const graph = Generators.rMat({ scale: 6, edgeFactor: 6, seed: 1, isDirected: true, isWeighted: true })

/** The widest bottleneck on a path from the first vertex, as an example of a custom algorithm. */
const programs: Library = {
  widest: ({ source }) => ({
    initial: ({ index }) => index === source ? Infinity : 0,
    along: (width, weight) => Math.min(width, weight),
    combine: max,
    apply: (width, heard) => Math.max(width, heard)
  })
}

const widest = valuesOf(joined(run([vertexProgram(cut(graph, 1)[0]!, programs["widest"]!({ source: 0 }))])))

const start = (ground: Effect.Success<Grounds>[Name], node: Name, options: Partial<Options> = {}) =>
  Effect.provide(DistributedGraph.make({ node, nodes: names, graph, programs, ...options }), ground)

const cluster = (grounds: Effect.Success<Grounds>, options: Partial<Options> = {}) =>
  Effect.forEach(names, (name) => start(grounds[name], name, options))

const expected = (name: string, parameters = {}) => valuesOf(compute(graph, name, parameters, 1))

/** Every algorithm, asked at a node. */
const all = (node: DistributedGraph.DistributedGraphService) =>
  Effect.gen(function*() {
    const { distances, parents } = yield* node.breadthFirstSearch(0)
    const search = compute(graph, "bfs", { source: 0 }, 1)
    expect([distances, parents]).toEqual([search["distances"], search["parents"]])
    expect([...(yield* node.shortestPaths(0))]).toEqual(expected("sssp", { source: 0 }))
    expect([...(yield* node.components())]).toEqual(expected("wcc"))
    expect(Match.within(1e-12)(yield* node.pageRank({ rounds: 3 }), expected("pagerank", { rounds: 3 })))
      .toBeUndefined()
    expect([...(yield* node.communities({ rounds: 3 }))]).toEqual(expected("cdlp", { rounds: 3 }))
    expect([...(yield* node.clustering())]).toEqual(expected("lcc"))
    expect([...(yield* node.run("widest", { source: 0 }))]).toEqual(widest)
  })

const faults = { loss: 0.05, duplication: 0.05, reordering: { probability: 0.1 } }

describe("a graph in parts", () => {
  it.effect("law: each node gives the answer of a single machine, with any faults of the network", () =>
    going(
      Effect.gen(function*() {
        const grounds = yield* memoryGrounds({ choice: Choices.random(1) }, undefined, { serialise: true })
        const nodes = yield* cluster(grounds)
        yield* Context.get(grounds.a, FaultInjection.FaultInjection).setFaults(faults)
        yield* Effect.forEach(nodes, all, { concurrency: "unbounded" })
        const { duplicated, lost, reordered } = yield* Context.get(grounds.a, FaultInjection.FaultInjection).stats
        expect(Math.min(duplicated, lost, reordered)).toBeGreaterThan(5)
      }),
      200
    ))

  it.effect("law: a job survives the crash of any node, with checkpoints and without", () =>
    quiet(going(
      Effect.gen(function*() {
        for (const checkpointEvery of [undefined, 2]) {
          const nodes = yield* cluster(yield* memoryGrounds(), { checkpointEvery, name: `g${checkpointEvery}` })
          const ranks = expected("pagerank", { rounds: 40 })
          for (const victim of nodes) {
            let isDown = false
            const onRound = ({ round }: DistributedGraph.Progress): void => {
              if (round < 20 || isDown) return
              isDown = true
              Effect.runFork(victim.crash("on purpose"))
            }
            const found = yield* nodes[0]!.pageRank({ rounds: 40, onRound })
            expect([isDown, Match.within(1e-12)(found, ranks)]).toEqual([true, undefined])
          }
        }
      }),
      200
    )))

  it.effect("a job fails with the name of a node that never answers, and a later job succeeds when the node is up", () =>
    quiet(going(
      Effect.gen(function*() {
        const grounds = yield* memoryGrounds()
        const [a, b] = yield* Effect.all([start(grounds.a, "a", { patience: "5 seconds" }), start(grounds.b, "b")])
        const error = yield* Effect.flip(a.components())
        expect(error.message).toBe("c did not answer for 5000 ms")
        const waiting = yield* Effect.forkChild(b.pageRank())
        yield* Effect.sleep("1 second")
        yield* Fiber.interrupt(waiting) // an interrupted caller cancels the job
        yield* start(grounds.c, "c")
        expect([...(yield* b.components())]).toEqual(expected("wcc"))
      }),
      500
    )))

  it.effect("refuses unknown vertices and programs", () =>
    going(Effect.gen(function*() {
      const [a] = yield* cluster(yield* memoryGrounds())
      expect(yield* Effect.flip(a!.breadthFirstSearch(-1))).toEqual(new DistributedGraph.UnknownVertex({ vertex: -1 }))
      expect(yield* Effect.flip(a!.run("toString"))).toEqual(
        new DistributedGraph.UnknownProgram({ program: "toString" })
      )
    })))

  it("throws at once for invalid options", () => {
    expect(() => DistributedGraph.make({ node: "x", nodes: names, graph })).toThrow(RangeError)
    expect(() => DistributedGraph.make({ node: "a", nodes: ["a", "a"], graph })).toThrow(RangeError)
  })
})

describe("a graph in parts over TCP, with files", () => {
  it.live("answers, also after the node that has the job was restarted from its files", () =>
    quiet(Effect.gen(function*() {
      const grounds = yield* tcpGrounds(fileLayer)
      yield* start(grounds.b, "b")
      yield* start(grounds.c, "c")
      const first = yield* Scope.fork(yield* Effect.scope, "sequential")
      yield* all(yield* Scope.provide(start(grounds.a, "a", { checkpointEvery: 2 }), first))
      yield* Scope.close(first, Exit.void)
      yield* all(yield* start(grounds.a, "a", { checkpointEvery: 2 }))
    })))
})
