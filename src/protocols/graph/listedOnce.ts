/** Many files list each undirected edge in both directions, and METIS requires it. Such a pair is one edge. */
import type { Edges } from "./Rows.js"
import { edgesOf, fromEdges } from "./Rows.js"

/** Returns one edge of each pair if every edge has a reverse of the same weight, and otherwise all edges. */
export const listedOnce = (vertices: number, edges: Edges): Edges => {
  const { sources, targets, weights } = edges
  let balance = 0
  for (let i = 0; i < sources.length; i++) balance += Math.sign(targets[i]! - sources[i]!)
  if (balance !== 0) return edges

  const forward = ascending(edges)
  const backward = ascending({ sources: targets, targets: sources, weights })
  const one = edgesOf(fromEdges(vertices, forward))
  const other = edgesOf(fromEdges(vertices, backward))
  const isMirrored = one.sources.every((source, i) =>
    source === other.sources[i] && one.targets[i] === other.targets[i] && one.weights?.[i] === other.weights?.[i]
  )
  return isMirrored ? forward : edges
}

/** Returns the loops, and the edges that lead to a larger vertex. */
const ascending = ({ sources, targets, weights }: Edges): Edges => {
  const isKept = (_: number, i: number): boolean => sources[i]! <= targets[i]!
  return { sources: sources.filter(isKept), targets: targets.filter(isKept), weights: weights?.filter(isKept) }
}
