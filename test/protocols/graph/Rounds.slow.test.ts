/** The number of rounds for the components of a graph. It does not grow with the graph. */
import { describe, expect, it } from "@effect/vitest"
import { run } from "synod/protocols/graph/Computation"
import * as Generators from "synod/protocols/graph/Generators"
import type { Graph } from "synod/protocols/graph/Graph"
import { cut } from "synod/protocols/graph/Partition"
import { computationOf } from "synod/protocols/graph/Tasks"
import { counts } from "./support.js"

const rounds = (graph: Graph, name: string, count: number): number => {
  let rounds = 0
  run(cut(graph, count).map((part) => computationOf(part, { name, parameters: {} })!), () => rounds++)
  return rounds
}

describe.each(counts)("in %i parts", (count) => {
  it("components take as many rounds on a long path and on a large grid as on a single edge", () => {
    const short = rounds(Generators.path(2), "wcc", count)
    expect(short).toBeLessThan(5)
    expect(rounds(Generators.path(5_000), "wcc", count)).toBe(short)
    expect(rounds(Generators.grid(60, 60), "wcc", count)).toBe(short)
  })
})
