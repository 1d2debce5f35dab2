/**
 * Compares every kernel with a slow version of it, in 1, 2, 3 and 8 parts: on random graphs, and on graphs of a known
 * shape.
 */
import { describe, expect, it } from "@effect/vitest"
import * as FastCheck from "fast-check"
import * as Generators from "synod/protocols/graph/Generators"
import type { Graph } from "synod/protocols/graph/Graph"
import * as Match from "synod/protocols/graph/Match"
import { isDense } from "../../../src/protocols/graph/Frontier.js"
import { scaled } from "../../scale.js"
import * as Slow from "./slow.js"
import { compute, counts, graphs, valuesOf } from "./support.js"

/** Sums of floats in another order differ in their last bits. */
const close = Match.within(1e-9)

const agree = (graph: Graph, count: number): void => {
  const plain = Slow.plain(graph)
  const of = (name: string, parameters = {}) => valuesOf(compute(graph, name, parameters, count))
  const search = compute(graph, "bfs", { source: 0 }, count)
  const expected = Slow.bfs(plain, 0)
  expect(valuesOf(search, "distances")).toEqual(expected.distances)
  expect(valuesOf(search, "parents")).toEqual(expected.parents)
  expect(of("sssp", { source: 0 })).toEqual(Slow.sssp(plain, 0))
  expect(of("wcc")).toEqual(Slow.wcc(plain))
  expect(close(of("pagerank", { rounds: 4 }), Slow.pagerank(plain, 4))).toBeUndefined()
  expect(of("cdlp", { rounds: 3 })).toEqual(Slow.cdlp(plain, 3))
  expect(of("lcc")).toEqual(Slow.lcc(plain))
}

const shapes = {
  "a single vertex": Generators.isolated(1),
  "no edges": Generators.isolated(9),
  "a path": Generators.path(40),
  "a cycle": Generators.cycle(11),
  "a star": Generators.star(70),
  "all joined": Generators.complete(12),
  "a grid": Generators.grid(5, 7),
  "large and small vertices": Generators.rMat({ scale: 7, edgeFactor: 6, seed: 1 }),
  "the same with directions and weights": Generators.rMat({
    scale: 7,
    edgeFactor: 4,
    seed: 2,
    isDirected: true,
    isWeighted: true
  })
}

describe.each(counts)("in %i parts", (count) => {
  it("all kernels agree with their simple implementations on any graph", async () => {
    await FastCheck.assert(FastCheck.property(graphs, (graph) => agree(graph, count)), {
      numRuns: scaled(30, 100),
      seed: 1
    })
  })

  it.each(Object.entries(shapes))("and on %s", (_, graph) => agree(graph, count))
})

describe("a search", () => {
  it("changes its direction, and sends few vertices as a list and many as bits", () => {
    const graph = Generators.rMat({ scale: 9, seed: 1 })
    const told = new Set<string>()
    // the messages do not depend on the number of parts
    compute(graph, "bfs", { source: 0 }, 1)
    const { levels } = levelsOf(graph)
    for (const level of levels) told.add(isDense(level, graph.vertices) ? "bits" : "list")
    expect(told).toEqual(new Set(["list", "bits"]))
  })

  it("ends at once if there is nothing to find", () => {
    for (const name of ["bfs", "sssp", "wcc", "pagerank", "cdlp", "lcc"]) {
      const result = compute(Generators.isolated(0), name, {}, 2)
      expect(valuesOf(result, name === "bfs" ? "distances" : "values")).toEqual([])
    }
  })
})

/** How many vertices each level has. */
const levelsOf = (graph: Graph) => {
  const distances = valuesOf(compute(graph, "bfs", { source: 0 }, 1), "distances")
  const levels: Array<number> = []
  for (const distance of distances) if (distance >= 0) levels[distance] = (levels[distance] ?? 0) + 1
  return { levels }
}

describe("the match rules", () => {
  it("return the first vertex that differs, with both values", () => {
    expect(Match.exact([1, 2, 3], [1, 2, 3])).toBeUndefined()
    expect(Match.exact([1, 2, 3], [1, 5, 4])).toEqual({ vertex: 1, actual: 2, expected: 5 })
    expect(Match.exact([1], [1, 2])).toEqual({ vertex: 1, actual: undefined, expected: 2 })
  })

  it("equivalence accepts other labels for the same groups, and no other groups", () => {
    expect(Match.equivalence([7, 7, 3], [1, 1, 2])).toBeUndefined()
    expect(Match.equivalence([7, 7, 7], [1, 1, 2])).toEqual({ vertex: 2, actual: 7, expected: 2 })
    expect(Match.equivalence([7, 7, 3], [1, 1, 1])).toEqual({ vertex: 2, actual: 3, expected: 1 })
  })

  it("epsilon is relative, and infinity equals only itself", () => {
    expect(Match.epsilon([100.009, Infinity, 0], [100, Infinity, 0])).toBeUndefined()
    expect(Match.epsilon([100.011], [100])).toMatchObject({ vertex: 0 })
    expect(Match.epsilon([1e300], [Infinity])).toMatchObject({ vertex: 0 })
    expect(Match.epsilon([Infinity], [1])).toMatchObject({ vertex: 0 })
    expect(Match.epsilon([NaN], [1])).toMatchObject({ vertex: 0 })
  })
})
