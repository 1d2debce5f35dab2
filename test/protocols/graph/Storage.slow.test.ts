/** How graphs are read, stored and divided. */
import { describe, expect, it } from "@effect/vitest"
import * as FastCheck from "fast-check"
import * as Generators from "synod/protocols/graph/Generators"
import type { Graph } from "synod/protocols/graph/Graph"
import { indexOf, make } from "synod/protocols/graph/Graph"
import { cut } from "synod/protocols/graph/Partition"
import { edgesOf, transposed } from "synod/protocols/graph/Rows"
import type { ReaderOptions } from "synod/protocols/graph/Text"
import { EdgeReader, MalformedLine, VertexReader } from "synod/protocols/graph/Text"
import { graphs } from "./support.js"

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)

/** In pieces of some bytes, which may end anywhere. */
const read = (text: string, options: Partial<ReaderOptions> = {}, size = 1_000): Graph => {
  const reader = new EdgeReader({ isDirected: true, ...options })
  for (let at = 0; at < text.length; at += size) reader.push(bytes(text.slice(at, at + size)))
  return reader.finish()
}

const pairsOf = ({ leaving }: Graph): ReadonlyArray<string> => {
  const { sources, targets, weights } = edgesOf(leaving)
  return Array.from(sources, (from, i) => `${from}-${targets[i]}${weights === undefined ? "" : ` ${weights[i]}`}`)
}

const refusal = (run: () => unknown): string => {
  try {
    run()
  } catch (error) {
    if (error instanceof MalformedLine) return error.message
    throw error
  }
  return "taken"
}

describe("rows", () => {
  it("are sorted; on request they have no loops, and of parallel edges only the lightest", () => {
    const graph = read("2 1 5\n0 2 1\n2 1 3\n1 1 9\n2 0 4\n2 1 7\n", { keepsLoops: false, keepsParallel: false })
    expect(pairsOf(graph)).toEqual(["0-2 1", "2-0 4", "2-1 3"])
    expect(graph.edges).toBe(3)
  })

  it("keep loops and parallel edges; an undirected edge counts once", () => {
    const text = "0 1\n1 0\n1 1\n0 1\n"
    expect(pairsOf(read(text))).toEqual(["0-1", "0-1", "1-0", "1-1"])
    const both = read(text, { isDirected: false, keepsParallel: false })
    expect([pairsOf(both), both.edges]).toEqual([["0-1", "1-0", "1-1"], 2])
  })

  it("are unchanged after two transpositions", async () => {
    await FastCheck.assert(
      FastCheck.property(graphs, ({ leaving, vertices }) => {
        expect(edgesOf(transposed(transposed(leaving, vertices), vertices))).toEqual(edgesOf(leaving))
      }),
      { seed: 1 }
    )
  })

  it("refuse an edge to a missing vertex, and an invalid weight", () => {
    const edges = { sources: Uint32Array.of(0), targets: Uint32Array.of(2) }
    const made = (vertices: number, weights?: Float64Array) => () =>
      make({ vertices, isDirected: true, edges: { ...edges, weights } })
    expect(made(2)).toThrow(new RangeError("edge 0 joins 0 and 2, and there are 2 vertices"))
    expect(made(3, Float64Array.of(-1))).toThrow(new RangeError("edge 0 weighs -1"))
    expect(made(3, Float64Array.of(NaN))).toThrow(new RangeError("edge 0 weighs NaN"))
  })
})

describe("parts", () => {
  it("contain each vertex and each edge once, for any number of parts", async () => {
    await FastCheck.assert(
      FastCheck.property(graphs, FastCheck.integer({ min: 1, max: 20 }), (graph, count) => {
        const parts = cut(graph, count)
        expect(parts.reduce((sum, { size }) => sum + size, 0)).toBe(graph.vertices)
        const inwards = parts.flatMap(({ inwards }) => {
          const { sources, targets } = edgesOf(inwards)
          return Array.from(sources, (from, i) => `${from}-${targets[i]}`)
        })
        const { sources, targets } = edgesOf(graph.leaving)
        expect(inwards.sort()).toEqual(Array.from(sources, (from, i) => `${from}-${targets[i]}`).sort())
      }),
      { seed: 1 }
    )
  })

  it("have similar amounts of work", () => {
    const parts = cut(Generators.rMat({ scale: 12, seed: 1 }), 4)
    const work = parts.map(({ leaving, size }) => size + edgesOf(leaving).targets.length)
    expect(Math.max(...work) / Math.min(...work)).toBeLessThan(1.2)
  })
})

describe("text", () => {
  it("reads the same graph from pieces of any size, with comments, tabs, and a last line without a line end", () => {
    const text = "# a comment\n10 20\t1.5\r\n20 30 2e0\n\n% another\n30 10 0.25"
    const names = Float64Array.of(10, 20, 30)
    for (const size of [1, 2, 3, 7, 1_000]) {
      expect(pairsOf(read(text, { names }, size))).toEqual(["0-1 1.5", "1-2 2", "2-0 0.25"])
    }
  })

  it("refuses a line that cannot be read, with its number and its text", () => {
    const names = Float64Array.of(1, 2)
    expect(refusal(() => read("1 2\n1 x\n"))).toBe(
      "line 2: expected vertices that are integers from 0 to 2^64 - 1, found \"1 x\""
    )
    expect(refusal(() => read("1 2\n\n1\n"))).toBe(
      "line 3: expected a source, a target and perhaps a weight, found \"1\""
    )
    expect(refusal(() => read("1 2\n1 3\n", { names }))).toBe(
      "line 2: expected vertices of the list, and 3 is not in it, found \"1 3\""
    )
    expect(refusal(() => read("1 2 1\n2 1\n"))).toBe(
      "line 2: expected a weight at every edge, or at none, found \"2 1\""
    )
    expect(refusal(() => read("1 2 -1\n"))).toBe("line 1: expected a weight that is not negative, found \"1 2 -1\"")
    for (const id of ["2.5", "-2", "1.2E+15", "18446744073709551616"]) {
      expect(refusal(() => read(`1 ${id}\n`))).toMatch(
        /^line 1: expected vertices that are integers from 0 to 2\^64 - 1/
      )
    }
    expect(refusal(() => read("2 1 011\n1 1 1 1\n", { format: "metis" }))).toMatch(
      /^line 1: expected vertices without weights/
    )
    expect(refusal(() => read("1 0\n\n1\n", { format: "metis" }))).toMatch(/^line 3: expected the neighbours of/)
  })

  it("completes a symmetric matrix from one half", () => {
    const text = "%%MatrixMarket matrix coordinate real symmetric\n3 3 2\n2 1 0.5\n3 3 1\n"
    expect(pairsOf(read(text, { format: "matrix-market" }))).toEqual(["0-1 0.5", "1-0 0.5", "2-2 1"])
  })

  it("sorts vertices, and refuses one that is listed twice", () => {
    const vertices = (text: string) => {
      const reader = new VertexReader()
      reader.push(bytes(text))
      return reader.finish()
    }
    expect(vertices("30\n7\n100\n")).toEqual(Float64Array.of(7, 30, 100))
    expect(vertices("")).toEqual(new Float64Array(0))
    expect(refusal(() => vertices("3\n4\n3\n"))).toBe("line 3: expected each vertex once, and 3 is there twice")
    expect(refusal(() => vertices("3 4\n"))).toMatch(/^line 1: expected one vertex, an integer from 0 /)
  })

  it("finds a vertex by its name, with gaps and without", () => {
    const names = Float64Array.of(3, 4, 9, 2 ** 53 - 1)
    expect([3, 4, 9, 2 ** 53 - 1, 5, 2, 1e300, NaN].map((name) => indexOf({ names }, name))).toEqual(
      [0, 1, 2, 3, -1, -1, -1, -1]
    )
  })
})

describe("a random graph", () => {
  it("is the same for the same seed, and has a few large vertices", () => {
    const graph = Generators.rMat({ scale: 10, seed: 7 })
    expect(edgesOf(Generators.rMat({ scale: 10, seed: 7 }).leaving)).toEqual(edgesOf(graph.leaving))
    expect(Generators.rMat({ scale: 10, seed: 8 }).edges).not.toBe(graph.edges)
    const degrees = Array.from(graph.leaving.ends, (end, v) => end - graph.leaving.begins[v]!).sort((a, b) => b - a)
    expect(degrees[0]).toBeGreaterThan(10 * degrees[512]!)
  })

  it("refuses an invalid scale", () => {
    expect(() => Generators.rMat({ scale: 29, seed: 1 })).toThrow(RangeError)
  })
})
