/**
 * Witnesses of 6.3.1: breadth-first search on a partitioned graph, with the files that run in production and with a
 * naive version.
 *
 * @since 0.2.0
 */
import type { Column } from "../../../protocols/graph/Computation.js"
import { joined, run } from "../../../protocols/graph/Computation.js"
import { make as makeGraph } from "../../../protocols/graph/Graph.js"
import { cut } from "../../../protocols/graph/Partition.js"
import type { Words } from "../../../protocols/graph/Words.js"
import type { SystemModel } from "../../model/SystemModel.js"
import { breadthFirstSearch } from "../checked/BreadthFirstSearch.js"
import type { Bug } from "../checked/BreadthFirstSearchBugs.js"
import { bugs, searchOf } from "../checked/BreadthFirstSearchBugs.js"
import type { Rules } from "./seed/BreadthFirstSearch.js"
import { asWritten, corrected, search as seedSearch } from "./seed/BreadthFirstSearch.js"
import type { Outcome, Row, Witness } from "./Witness.js"
import { decided, system } from "./Witness.js"

// ---- all small graphs

type Edge = readonly [from: number, to: number]

const vertices = 4

/** Every possible edge. */
const edges: ReadonlyArray<Edge> = Array.from({ length: vertices ** 2 }, (_, i): Edge => [
  Math.floor(i / vertices),
  i % vertices
]).filter(([from, to]) => from !== to)

/**
 * Returns why these are not the distances from the source, or nothing if they are. It only looks at edges, and does not
 * search.
 */
const fault = (graph: ReadonlyArray<Edge>, source: number, distances: ReadonlyArray<number>): string | undefined => {
  if (distances[source] !== 0) return `the source has the distance ${distances[source]}`
  const long = graph.find(([from, to]) =>
    distances[from]! >= 0 && (distances[to]! < 0 || distances[to]! > distances[from]! + 1)
  )
  if (long !== undefined) return `the edge from ${long[0]} to ${long[1]} is a shorter way`
  const short = distances.findIndex((distance, vertex) =>
    vertex !== source && distance >= 0 &&
    !graph.some(([from, to]) => to === vertex && distances[from]! >= 0 && distances[from] === distance - 1)
  )
  return short < 0 ? undefined : `no path of ${distances[short]} hops leads to ${short}`
}

/** Searches every directed graph of four vertices from its first vertex, on two partitions. */
const smallGraphs = (bug?: Bug): Outcome => {
  for (let set = 0; set < 2 ** edges.length; set++) {
    const chosen = edges.filter((_, i) => (set >> i & 1) === 1)
    const graph = makeGraph({
      vertices,
      isDirected: true,
      edges: {
        sources: Uint32Array.from(chosen, ([from]) => from),
        targets: Uint32Array.from(chosen, ([, to]) => to),
        weights: undefined
      }
    })
    const { distances } = joined(run(cut(graph, 2).map((partition) => searchOf(partition, 0, bug))))
    const found = fault(chosen, 0, [...distances as Column]) // the search returns this type
    if (found !== undefined) {
      return decided(false, `${chosen.map(([from, to]) => `${from} -> ${to}`).join(", ") || "no edge"}: ${found}`)
    }
  }
  return decided(true, `${2 ** edges.length} graphs: each distance is that of a shortest path`)
}

// ---- the end of a search

const noneOnTheWay = "no partition ends while a vertex is on its way to it"

/**
 * Builds the model of a breadth-first search on three partitions, whose messages may overtake each other.
 *
 * @since 0.2.0
 * @category constructors
 */
export const partitioned = (bug?: Bug): SystemModel<Words, ReadonlyArray<number>> => {
  const model = breadthFirstSearch({
    partitions: 3,
    every: 0,
    network: "unordered",
    durability: "atomic",
    duplicates: 0,
    drops: 0,
    crashes: 0,
    asks: 0
  }, bug)
  return {
    ...model,
    properties: [...model.properties, {
      name: noneOnTheWay,
      kind: "always",
      holds: ({ network, nodes }) =>
        network.every(({ message, to }) =>
          message._tag !== "Said" || message.said.counts[0] === 0 ||
          nodes[model.nodes.indexOf(to)]!.state.work.every(({ parts }) => parts[model.nodes.indexOf(to)] === undefined)
        )
    }]
  }
}

/**
 * The claim about the search in every order of messages.
 *
 * @since 0.2.0
 * @category constants
 */
export const right = "distances and parents are those of one machine"

const lacking = (rule: keyof Rules, words: string): Witness => ({
  claim: "the naive search: the distances are correct at the end",
  bounds: seedBounds,
  predicted: "Violated",
  without: words,
  run: () => system(seedSearch({ ...corrected, [rule]: false }), over)
})

const over = "the distances are right when the search is over"
const seedBounds = "4 vertices, a node each; asynchronous, every order of messages"
const graphs = "all 4,096 directed graphs of 4 vertices, 2 partitions"
const levels = "5 vertices in 3 partitions; asynchronous, every order of messages"

/**
 * @since 0.2.0
 * @category rows
 */
export const rows: ReadonlyArray<Row> = [
  {
    kind: "Def/Alg",
    number: "6.3.1",
    statement: "breadth-first search: a distance is the length of a shortest path, and an unreachable vertex has none",
    witnesses: [
      {
        claim: "every distance is that of a shortest path, according to a check of each edge",
        bounds: graphs,
        predicted: "Holds",
        run: () => smallGraphs()
      },
      {
        claim: "every distance is that of a shortest path",
        bounds: graphs,
        predicted: "Violated",
        without: "one hop for each edge",
        run: () => smallGraphs(bugs["distance-of-sender"])
      },
      {
        claim: "every distance is that of a shortest path",
        bounds: graphs,
        predicted: "Violated",
        without: "a value that marks unreachable vertices",
        run: () => smallGraphs(bugs["unreached-is-zero"])
      },
      {
        claim:
          "no partition ends while a message with a vertex is in flight to it, and the result is that of a single machine",
        bounds: levels,
        predicted: "Holds",
        run: () => system(partitioned(), [noneOnTheWay, right])
      },
      {
        claim: noneOnTheWay,
        bounds: levels,
        predicted: "Violated",
        without: "the counts of the other partitions: each partition ends when it has no new vertex itself",
        run: () => system(partitioned(bugs["own-end"]), noneOnTheWay)
      },
      {
        claim: "the naive search: the distances are correct at the end",
        bounds: seedBounds,
        predicted: "Violated",
        run: () => system(seedSearch(asWritten), over)
      },
      {
        claim: "the naive search, with the missing rules: it ends, and the distances are correct",
        bounds: seedBounds,
        predicted: "Holds",
        run: () => system(seedSearch(corrected), [over, "the search ends"])
      },
      lacking("inFlight", "the check that no message is in flight"),
      lacking("improvement", "shorter distances that arrive later")
    ]
  }
]
