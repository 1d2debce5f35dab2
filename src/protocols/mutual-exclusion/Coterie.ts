/**
 * Sets of nodes, one for each node, of which any two intersect. A node that has the votes of its whole set is the only
 * one that does.
 *
 * Laws, each a property test: any two sets intersect. Each node is in its own set. All sets have the same size, and
 * each node is in the same number of sets, so all have the same load. The size is at most one and a half times the root
 * of N (measured for all N up to 200). For N = 3, 7 and 13 it is that of a projective plane, which is the minimum.
 * Source: Maekawa 1985; cyclic sets: Luk and Wong, "Two new quorum based algorithms for distributed mutual exclusion",
 * ICDCS 1997.
 *
 * @since 0.1.0
 */

/**
 * Returns the set of a node, beginning with the node itself.
 *
 * @since 0.1.0
 * @category constructors
 */
export const coterie = <A>(nodes: ReadonlyArray<A>, node: A): ReadonlyArray<A> => {
  const at = nodes.indexOf(node)
  return cover(nodes.length).map((distance) => nodes[(at + distance) % nodes.length]!)
}

/**
 * Returns distances on a circle of n places such that every distance is the difference of two of them. Then the sets
 * that begin at any two places intersect. Each distance is chosen greedily to give the most new differences.
 */
const cover = (n: number): ReadonlyArray<number> => {
  const chosen = [0]
  const open = new Set(Array.from({ length: n - 1 }, (_, i) => i + 1))
  const differences = (distance: number): ReadonlyArray<number> =>
    chosen.flatMap((other) => [(distance - other + n) % n, (other - distance + n) % n])
  while (open.size > 0) {
    let best = 0
    let most = 0
    for (let distance = 1; distance < n; distance++) {
      const gain = new Set(differences(distance).filter((difference) => open.has(difference))).size
      if (gain > most) [best, most] = [distance, gain]
    }
    for (const difference of differences(best)) open.delete(difference)
    chosen.push(best)
  }
  return chosen
}
