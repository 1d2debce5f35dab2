/**
 * Partitions as data. A grudge states for each receiver which senders it does not hear, as in Jepsen. So it can also
 * cut one direction only.
 *
 * @internal
 */
import type { Choice } from "../../../core/Choice.js"
import type { NodeId } from "../../../core/NodeId.js"

/**
 * The cut links among n nodes: 1 at `to * n + from` if `to` does not hear `from`.
 *
 * @internal
 */
export type Grudge = Uint8Array

/**
 * Draws a partition of n nodes. `leader` is the index of a node that claims to be the leader, if there is one.
 *
 * @internal
 */
export const draw = (n: number, leader: number | undefined, choice: Choice): Grudge => {
  const all = Array.from({ length: n }, (_, i) => i)
  const one = choice.below(n, "one")
  const others = all.filter((i) => i !== one)
  switch (choice.below(7, "shape")) {
    case 0: // one node alone
      return between(n, [[[one], others], [others, [one]]])
    case 1: { // two halves
      const isLeft = all.map(() => choice.below(2, "side") === 1)
      const left = all.filter((i) => isLeft[i])
      const right = all.filter((i) => !isLeft[i])
      return between(n, [[left, right], [right, left]])
    }
    case 2: // one node receives nothing
      return between(n, [[others, [one]]])
    case 3: // one node's messages reach no other node
      return between(n, [[[one], others]])
    case 4: { // a bridge: two halves, and one node that is connected to both
      const left = others.slice(0, others.length >> 1)
      const right = others.slice(others.length >> 1)
      return between(n, [[left, right], [right, left]])
    }
    // a ring: each node hears its nearest neighbours, which are a majority together with itself; from five nodes on, no
    // two nodes hear the same ones
    case 5: {
      const reach = Math.ceil((n >> 1) / 2)
      const distance = (a: number, b: number): number => Math.min((a - b + n) % n, (b - a + n) % n)
      return between(n, all.map((i) => [[i], all.filter((j) => distance(i, j) > reach)] as const))
    }
    default: { // the leader alone
      const primary = leader ?? one
      const rest = all.filter((i) => i !== primary)
      return between(n, [[[primary], rest], [rest, [primary]]])
    }
  }
}

/**
 * Returns the senders that each node does not hear. Nodes that hear all others are omitted.
 *
 * @internal
 */
export const named = (grudge: Grudge, ids: ReadonlyArray<NodeId>): ReadonlyMap<NodeId, ReadonlySet<NodeId>> =>
  new Map(ids.flatMap((id, to) => {
    const unheard = ids.filter((_, from) => grudge[to * ids.length + from] === 1)
    return unheard.length === 0 ? [] : [[id, new Set(unheard)]]
  }))

/**
 * Returns the grudge of a partition that names its nodes.
 *
 * @internal
 */
export const ofCut = (unheard: ReadonlyMap<NodeId, ReadonlySet<NodeId>>, ids: ReadonlyArray<NodeId>): Grudge =>
  Uint8Array.from(ids.flatMap((to) => ids.map((from) => unheard.get(to)?.has(from) === true ? 1 : 0)))

type Cut = readonly [senders: ReadonlyArray<number>, receivers: ReadonlyArray<number>]

const between = (n: number, cuts: ReadonlyArray<Cut>): Grudge => {
  const grudge = new Uint8Array(n * n)
  for (const [senders, receivers] of cuts) {
    for (const to of receivers) for (const from of senders) grudge[to * n + from] = 1
  }
  return grudge
}
