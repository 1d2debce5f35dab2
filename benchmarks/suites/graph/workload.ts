/**
 * Searches that any implementation can do, and what they must find: the graph, where they begin, and a plain search to
 * compare with.
 */
import { GraphProtocol } from "synod"

/** As the table of Graph500: 16 edges a vertex, symmetric, without loops and parallel edges. */
export const graphOf = (scale: number): GraphProtocol.Graph.Graph => GraphProtocol.Generators.rMat({ scale, seed: 1 })

/** The first vertices with edges. */
export const sourcesOf = (
  { leaving: { begins, ends } }: GraphProtocol.Graph.Graph,
  count = 4
): ReadonlyArray<number> => {
  const sources: Array<number> = []
  for (let v = 0; sources.length < count; v++) if (ends[v]! > begins[v]!) sources.push(v)
  return sources
}

/** How many vertices a search reached, and the sum of their distances; -1 stands for those that it did not. */
export const summary = (distances: Int32Array): readonly [reached: number, sum: number] => {
  let reached = 0
  let sum = 0
  for (let v = 0; v < distances.length; v++) {
    const distance = distances[v]!
    if (distance < 0) continue
    reached++
    sum += distance
  }
  return [reached, sum]
}

/** What a number of searches must find together. They take their sources in turn. */
export const checksumOf = (searches: number, found: (turn: number) => readonly [number, number]): string => {
  let [reached, sum] = [0, 0]
  for (let i = 0; i < searches; i++) {
    const one = found(i)
    reached += one[0]
    sum += one[1]
  }
  return `${reached} vertices, ${sum} hops`
}

/** A queue and rows of typed arrays, downwards only: what plain code does. */
export const plainSearch = (
  { leaving: { begins, ends, targets }, vertices }: GraphProtocol.Graph.Graph,
  source: number
): Int32Array => {
  const distances = new Int32Array(vertices).fill(-1)
  const queue = new Uint32Array(vertices)
  distances[source] = 0
  queue[0] = source
  for (let head = 0, tail = 1; head < tail; head++) {
    const u = queue[head]!
    for (let k = begins[u]!; k < ends[u]!; k++) {
      const v = targets[k]!
      if (distances[v]! >= 0) continue
      distances[v] = distances[u]! + 1
      queue[tail++] = v
    }
  }
  return distances
}
