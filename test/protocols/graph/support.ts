/** Runs graph algorithms in several parts, in one thread. */
import * as FastCheck from "fast-check"
import type { Column, Data } from "synod/protocols/graph/Computation"
import { joined, run } from "synod/protocols/graph/Computation"
import type { Graph } from "synod/protocols/graph/Graph"
import { make } from "synod/protocols/graph/Graph"
import { cut } from "synod/protocols/graph/Partition"
import { computationOf } from "synod/protocols/graph/Tasks"
import type { Task } from "synod/protocols/graph/Words"

/** The numbers of parts. Some graphs have fewer vertices than parts. */
export const counts = [1, 2, 3, 8]

/** Runs a task on a graph in `count` parts, in one thread. */
export const compute = (graph: Graph, name: string, parameters: Task["parameters"], count: number): Data =>
  joined(run(cut(graph, count).map((part) => computationOf(part, { name, parameters })!)))

export const valuesOf = (data: Data, name = "values"): ReadonlyArray<number> => [...data[name] as Column]

/** Small graphs with loops and parallel edges, which are cleaned up, vertices without edges, and weights. */
export const graphs: FastCheck.Arbitrary<Graph> = FastCheck.integer({ min: 1, max: 14 }).chain((vertices) =>
  FastCheck.record({
    isDirected: FastCheck.boolean(),
    isWeighted: FastCheck.boolean(),
    edges: FastCheck.array(
      FastCheck.tuple(FastCheck.nat(vertices - 1), FastCheck.nat(vertices - 1), FastCheck.nat(9)),
      { maxLength: 40 }
    )
  }).map(({ edges, isDirected, isWeighted }) =>
    make({
      vertices,
      isDirected,
      edges: {
        sources: Uint32Array.from(edges, ([from]) => from),
        targets: Uint32Array.from(edges, ([, to]) => to),
        weights: isWeighted ? Float64Array.from(edges, ([, , weight]) => weight / 4) : undefined
      }
    })
  )
)
