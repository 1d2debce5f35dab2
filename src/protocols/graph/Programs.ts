/**
 * The Graphalytics algorithms that are vertex programs, with the semantics of its specification (Iosup et al., "LDBC
 * Graphalytics", 2016).
 *
 * @since 0.1.0
 */
import type { VertexProgram } from "./VertexProgram.js"
import { min, sum } from "./VertexProgram.js"

/**
 * Computes the weight of the lightest path from the source to each vertex, or `Infinity` if there is no path. `source`
 * is a position in the graph. Weights are not negative.
 *
 * @since 0.1.0
 * @category programs
 */
export const shortestPaths = (source: number): VertexProgram => ({
  initial: ({ index }) => index === source ? 0 : Infinity,
  along: (distance, weight) => distance + weight,
  combine: min,
  apply: (distance, heard) => heard < distance ? heard : distance
})

/**
 * For each vertex the smallest vertex of its component. Directions are ignored.
 *
 * @since 0.1.0
 * @category programs
 */
export const components: VertexProgram = {
  initial: ({ index }) => index,
  hears: "both",
  combine: min,
  apply: (smallest, heard) => heard < smallest ? heard : smallest
}

/**
 * Computes the PageRank after a number of rounds. `damping` is the probability of following an edge, usually 0.85. The
 * ranks sum to 1, and those of vertices without leaving edges are distributed over all vertices.
 *
 * @since 0.1.0
 * @category programs
 */
export const pageRank = (
  { damping, rounds }: { readonly damping: number; readonly rounds: number }
): VertexProgram => ({
  initial: ({ vertices }) => 1 / vertices,
  tells: (rank, { degree }) => degree === 0 ? 0 : rank / degree,
  total: (rank, { degree }) => degree === 0 ? rank : 0,
  combine: sum,
  apply: (_, heard, { vertices }, dangling) => (1 - damping) / vertices + damping * (heard + dangling / vertices),
  rounds
})

/**
 * Finds communities by label propagation. In each round every vertex takes the most frequent label of its neighbours,
 * and the smallest of them in case of a tie. A neighbour that is connected in both directions counts twice.
 *
 * @since 0.1.0
 * @category programs
 */
export const communities = ({ rounds }: { readonly rounds: number }): VertexProgram => ({
  initial: ({ index }) => index,
  hears: "both",
  combine: { all: mostFrequent },
  apply: (label, heard) => heard < 0 ? label : heard,
  rounds
})

/** Returns the smallest of the most frequent labels, or -1 without labels. */
const mostFrequent = (labels: Float64Array): number => {
  labels.sort()
  let best = -1
  let most = 0
  for (let i = 0; i < labels.length;) {
    const label = labels[i]!
    const begin = i
    while (i < labels.length && labels[i] === label) i++
    if (i - begin > most) {
      most = i - begin
      best = label
    }
  }
  return best
}
