/**
 * The deltas of values with dots.
 *
 * @internal
 */
import type { NodeId } from "../../../core/NodeId.js"
import * as Numbers from "../../../core/Numbers.js"

type Live<A> = ReadonlyMap<NodeId, ReadonlyMap<number, A>>
type Seen = ReadonlyMap<NodeId, Numbers.Numbers>

/** Returns the delta that removes the dots that `find` chooses among those of each node. */
export const removal = <A>(
  live: Live<A>,
  find: (values: ReadonlyMap<number, A>) => ReadonlyArray<number>
): { readonly live: Live<A>; readonly seen: Seen } => {
  const seen = new Map<NodeId, Numbers.Numbers>()
  for (const [node, values] of live) {
    const numbers = find(values)
    if (numbers.length > 0) seen.set(node, Numbers.union(Numbers.none, { next: 0, beyond: new Set(numbers) }))
  }
  return { live: new Map(), seen }
}

/** Returns the delta that gives a value the next dot of a node after those `seen`, and removes the dots `replaced`. */
export const addition = <A>(
  seen: Seen,
  node: NodeId,
  value: A,
  replaced: Seen
): { readonly live: Live<A>; readonly seen: Seen } => {
  const number = seen.get(node)?.next ?? 0
  return {
    live: new Map([[node, new Map([[number, value]])]]),
    seen: new Map(replaced).set(node, Numbers.including(replaced.get(node) ?? Numbers.none, number))
  }
}
