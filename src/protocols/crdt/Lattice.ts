/**
 * Join semilattices, which make replicas converge. All data types of this folder are composed of them.
 *
 * Laws: `join` is associative, commutative and idempotent, and `empty` is neutral. If the second value adds nothing,
 * `join` returns the first one itself, so a replica sees that a message changes nothing.
 * Cost: a join of sets or maps takes amortised time for the smaller one, and shares the rest with the larger one. That
 * one is copied once if it was decoded, and each time that it is changed again after a newer value was made from it.
 * From 64 entries on, a result may be a read-only view that acts as a `Map` or `Set`. `structuredClone` refuses it, and
 * `node:assert` tells it from a real one, so copy it with `new Map` or `new Set` for those.
 * Source: Shapiro, Preguica, Baquero and Zawirski, "Conflict-free replicated data types", SSS 2011.
 *
 * @since 0.1.0
 */
import { changedMap, changedSet, isLarge, isShared } from "./internal/collections.js"

/**
 * @since 0.1.0
 * @category models
 */
export interface Lattice<S> {
  readonly empty: S
  readonly join: (one: S, other: S) => S
}

/**
 * The greater of two non-negative numbers.
 *
 * @since 0.1.0
 * @category lattices
 */
export const greatest: Lattice<number> = { empty: 0, join: (one, other) => Math.max(one, other) }

/**
 * Returns the lattice of sets. It joins two sets by their union.
 *
 * @example
 * ```ts
 * import { Crdt } from "synod"
 * Crdt.Lattice.union<string>().join(new Set(["a"]), new Set(["b"])) // a and b
 * ```
 *
 * @since 0.1.0
 * @category lattices
 */
export const union = <A>(): Lattice<ReadonlySet<A>> => ({
  empty: new Set(),
  join: (one, other) => {
    const [base, delta] = isLarge(other) && other.size > one.size ? [other, one] : [one, other]
    const joined = changedSet(base, [...delta].filter((member) => !base.has(member)))
    return joined === one || joined !== other || isShared(other) ? joined : new Set(other)
  }
})

/**
 * Returns the lattice of maps whose values are in a lattice. It joins two maps key by key. A missing key has the empty
 * value.
 *
 * @example
 * ```ts
 * import { Crdt } from "synod"
 * const scores = Crdt.Lattice.map<string, number>(Crdt.Lattice.greatest)
 * scores.join(new Map([["a", 1], ["b", 5]]), new Map([["a", 3]])) // a has 3, and b has 5
 * ```
 *
 * @since 0.1.0
 * @category lattices
 */
export const map = <K, S>({ empty, join }: Lattice<S>): Lattice<ReadonlyMap<K, S>> => ({
  empty: new Map(),
  join: (one, other) => {
    const [base, delta] = isLarge(other) && other.size > one.size ? [other, one] : [one, other]
    const changed: Array<readonly [K, S]> = []
    for (const key of delta.keys()) {
      const both = join(one.get(key) ?? empty, other.get(key) ?? empty)
      if (both !== base.get(key)) changed.push([key, both])
    }
    const joined = changedMap(base, changed)
    return joined === one || joined !== other || isShared(other) ? joined : new Map(other)
  }
})

/**
 * Returns the lattice of pairs. It joins each half in its own lattice.
 *
 * @example
 * ```ts
 * import { Crdt } from "synod"
 * const { greatest, pair, union } = Crdt.Lattice
 * pair(greatest, union<string>()).join([1, new Set(["a"])], [2, new Set(["b"])]) // 2, with a and b
 * ```
 *
 * @since 0.1.0
 * @category lattices
 */
export const pair = <A, B>(first: Lattice<A>, second: Lattice<B>): Lattice<readonly [A, B]> => ({
  empty: [first.empty, second.empty],
  join: (one, other) => {
    const both = [first.join(one[0], other[0]), second.join(one[1], other[1])] as const
    return both[0] === one[0] && both[1] === one[1] ? one : both
  }
})
