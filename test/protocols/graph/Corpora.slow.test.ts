/** Compares the algorithms with published reference results, in 1, 2, 3 and 8 parts. */
import { describe, expect, it } from "@effect/vitest"
import type { Graph } from "synod/protocols/graph/Graph"
import * as Match from "synod/protocols/graph/Match"
import { edgesOf } from "synod/protocols/graph/Rows"
import * as Corpus from "./corpus.js"
import { compute, counts, valuesOf } from "./support.js"

const unreachable = 2 ** 63

const levelsOf = (distances: ReadonlyArray<number>): ReadonlyArray<number> =>
  Array.from(
    { length: Math.max(...distances) + 1 },
    (_, level) => distances.filter((distance) => distance === level).length
  )

describe.skipIf(!Corpus.isPresent)("the corpus of graphs (needs SYNOD_CORPORA)", () => {
  const expected = Corpus.isPresent ? JSON.parse(Corpus.textOf("expected.json")) : {}

  for (const direction of ["directed", "undirected"] as const) {
    describe.each(counts)(`example-${direction} in %i parts`, (count) => {
      const { graph, names, reference, source } = Corpus.isPresent ? Corpus.example(direction) : {} as never
      const of = (name: string, parameters = {}) => valuesOf(compute(graph, name, parameters, count))
      const named = (places: ReadonlyArray<number>) => places.map((place) => names[place]!)

      it("has all six reference outputs", () => {
        const hops = valuesOf(compute(graph, "bfs", { source }, count), "distances")
        expect(Match.exact(hops.map((hop) => hop === -1 ? unreachable : hop), reference("BFS"))).toBeUndefined()
        expect(Match.epsilon(of("sssp", { source }), reference("SSSP"))).toBeUndefined()
        expect(Match.equivalence(of("wcc"), reference("WCC"))).toBeUndefined()
        expect(Match.epsilon(of("pagerank", { rounds: 2 }), reference("PR"))).toBeUndefined()
        expect(Match.exact(named(of("cdlp", { rounds: 2 })), reference("CDLP"))).toBeUndefined()
        expect(Match.epsilon(of("lcc"), reference("LCC"))).toBeUndefined()
      })
    })
  }

  it.each(["4.el", "4.wel", "4.gr", "4.mtx", "4w.mtx", "4.graph", "4w.graph"])("GAP's %s is the same graph", (file) => {
    // vertex 5 has no edges, so a list of edges does not name it
    const names = Float64Array.from({ length: 14 }, (_, v) => v)
    const graph = Corpus.read(`gap/${file}`, { isDirected: true, names: file.endsWith("el") ? names : undefined })
    const reference = Corpus.read("gap/4.wel", { isDirected: true, names })
    expect([graph.vertices, graph.edges]).toEqual([14, expected["gap-4"].directedEdgesWithoutLoops])
    const { sources, targets, weights } = edgesOf(graph.leaving)
    expect({ sources, targets }).toEqual({
      sources: edgesOf(reference.leaving).sources,
      targets: reference.leaving.targets
    })
    if (weights === undefined) return
    const distances = valuesOf(compute(graph, "sssp", { source: 0 }, 3))
    const known = expected["gap-4"].ssspDirected
    expect(distances).toEqual(distances.map((_, v) => known[v] ?? Infinity))
  })

  const known = (graph: Graph, name: string, levels: string): void => {
    const of = expected[name]
    const distances = valuesOf(compute(graph, "bfs", { source: of.bfsRoot }, 3), "distances")
    expect(levelsOf(distances)).toEqual(of[levels])
    const labels = valuesOf(compute(graph, "wcc", {}, 3))
    expect(new Set(labels).size).toBe(of.weakComponents)
  }

  /** The coefficient of a vertex is twice its triangles by the pairs of its neighbours. */
  const triangles = (graph: Graph): number =>
    Math.round(
      valuesOf(compute(graph, "lcc", {}, 3)).reduce((sum, coefficient, v) => {
        const k = graph.leaving.ends[v]! - graph.leaving.begins[v]!
        return sum + coefficient * k * (k - 1) / 2
      }, 0) / 3
    )

  it("karate and email-Eu-core have the published levels, components and triangles", () => {
    const karate = Corpus.read("karate/karate.txt", { isDirected: false })
    known(karate, "zachary-karate", "bfsLevelsUndirected")
    expect(triangles(karate)).toBe(expected["zachary-karate"].triangles)
    const email = Corpus.read("email-eu-core/email-Eu-core.txt", { isDirected: false })
    known(email, "email-Eu-core", "bfsLevelsUndirected")
    expect([email.edges, triangles(email)]).toEqual([
      expected["email-Eu-core"].undirectedEdgesWithoutLoops,
      expected["email-Eu-core"].triangles
    ])
    known(Corpus.read("email-eu-core/email-Eu-core.txt", { isDirected: true }), "email-Eu-core", "bfsLevelsDirected")
  })

  it("PageRank converges to the ranks of networkx, also with loops", () => {
    const karate = Corpus.read("karate/karate.txt", { isDirected: false })
    const email = Corpus.read("email-eu-core/email-Eu-core.txt", { isDirected: true, keepsLoops: true })
    for (const [graph, file] of [[karate, "karate"], [email, "email-eu-core"]] as const) {
      const ranks = valuesOf(compute(graph, "pagerank", { rounds: 150 }, 2))
      const reference = Corpus.valuesOf(`${file}/pagerank-085.txt`)
      expect(Match.within(1e-6)(ranks, ranks.map((_, v) => reference.get(v)!))).toBeUndefined()
    }
  })
})
