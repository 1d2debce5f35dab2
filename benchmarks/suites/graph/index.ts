/**
 * Breadth-first search on random graphs with a few large and many small vertices: edges per CPU second, and bytes
 * between two partitions. `path.ts` measures the memory of many rounds.
 */
import { versionOf } from "../../harness/Checkout.js"
import type { Group, Implementation, Started, Suite } from "../../harness/Suite.js"
import { path } from "./path.js"
import { checksumOf, graphOf, plainSearch, sourcesOf, summary } from "./workload.js"

/** Edges of the graph of a scale, so that a round is a whole number of searches without making the graph. */
const edges = { 16: 909_240, 18: 3_806_300 } as const
type Scale = keyof typeof edges

/** What the searches must find, by plain code, once. */
const expected = (scale: Scale): Group["expected"] => {
  let found: ReadonlyArray<readonly [number, number]> | undefined
  return (n) => {
    if (found === undefined) {
      const graph = graphOf(scale)
      found = sourcesOf(graph).map((source) => summary(plainSearch(graph, source)))
    }
    return checksumOf(n / edges[scale], (turn) => found![turn % found!.length]!)
  }
}

const one = (name: string, role: Implementation["role"], start: () => Promise<Started>): Implementation => ({
  name,
  role,
  version: versionOf("effect"),
  start
})

const searchers = () => import("./searchers.js")

const searching = (scale: Scale, searches: number, peers: ReadonlyArray<Implementation>): Group => ({
  name: `search, scale ${scale}`,
  unit: "edges per CPU second",
  basis: "cpu",
  operations: searches * edges[scale],
  quickOperations: (scale === 18 ? 20 : searches) * edges[scale], // at scale 16, a peer makes one search in 400
  expected: expected(scale),
  settings: { vertices: 2 ** scale, edges: edges[scale] },
  implementations: [
    one("kernel, one part", "ours", () => searchers().then(({ kernel }) => kernel(scale))),
    one("DistributedGraph, one node", "ours", () => searchers().then(({ service }) => service(scale, 1))),
    one(
      "DistributedGraph, two nodes in one process",
      "ours",
      () => searchers().then(({ service }) => service(scale, 2))
    ),
    one("plain queue on typed arrays", "floor", () => searchers().then(({ plain }) => plain(scale))),
    ...peers
  ]
})

export const graph: Suite = {
  name: "graph",
  about: "breadth-first search on a partitioned graph",
  usesDisk: false,
  groups: [
    searching(18, 40, []),
    searching(16, 400, [{
      name: "graphology",
      role: "peer",
      peer: "graphology",
      version: versionOf("graphology"),
      share: 1 / 400,
      start: () => searchers().then(({ graphology }) => graphology(16))
    }]),
    {
      name: "traffic between two parts, scale 18",
      unit: "bytes an edge",
      basis: "value",
      operations: 4 * edges[18],
      quickOperations: 4 * edges[18],
      expected: expected(18),
      settings: { vertices: 2 ** 18, edges: edges[18] },
      implementations: [
        one("DistributedGraph, two nodes", "ours", () => searchers().then(({ service }) => service(18, 2)))
      ]
    },
    path
  ]
}
