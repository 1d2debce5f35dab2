import { Effect } from "effect"
import assert from "node:assert/strict"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { DistributedGraph, GraphProtocol } from "synod"
import { newFolder, onCluster, onDisk, timedCommand } from "../places.mjs"
import { linear, numbersOf, timed } from "../row.mjs"

/** Each vertex has an edge to the next, so all are connected, and three to random ones. */
const edgesOf = (vertices) =>
  Array.from(numbersOf(4 * vertices), (number, i) => [i >> 2, (i % 4 === 0 ? i / 4 + 1 : number) % vertices])

const computing = (name, size, computation, isRight, place = onDisk, through = "one node") =>
  linear(`${name}, by vertices`, { through }, size, function*(size) {
    const pairs = edgesOf(size)
    const edges = {
      sources: Uint32Array.from(pairs, ([from]) => from),
      targets: Uint32Array.from(pairs, ([, to]) => to)
    }
    const graph = GraphProtocol.Graph.make({ vertices: size, edges, isDirected: true })
    const result = yield* Effect.provide(timed(size, computation), place(DistributedGraph.layer({ graph })).layer)
    assert.ok(result.length === size && result.every(isRight))
  })

const search = Effect.map(DistributedGraph.breadthFirstSearch(0), ({ distances }) => distances)

export const rows = [
  computing("breadth-first search", 20_000, search, (distance) => distance >= 0),
  computing("breadth-first search", 20_000, search, (distance) => distance >= 0, onCluster, "three nodes"),
  computing("shortest paths", 5_000, DistributedGraph.shortestPaths(0), Number.isFinite),
  computing("components", 5_000, DistributedGraph.components(), (least) => least === 0),
  computing("PageRank", 5_000, DistributedGraph.pageRank({ rounds: 10 }), (rank) => rank > 0),
  computing("communities", 2_000, DistributedGraph.communities({ rounds: 5 }), Number.isInteger),
  computing("clustering", 2_000, DistributedGraph.clustering(), (share) => share >= 0 && share <= 1),
  linear("breadth-first search, by vertices", { through: "synod graph" }, 10_000, function*(size) {
    const folder = newFolder()
    writeFileSync(join(folder, "edges"), edgesOf(size).map((edge) => `${edge.join(" ")}\n`).join(""))
    yield* timedCommand(size, folder, ["graph", "bfs", "--edges", "edges", "--source", "0", "--output", "distances"])
    assert.equal(readFileSync(join(folder, "distances"), "utf8").match(/^\d+ \d{1,3}$/gm).length, size)
  })
]
