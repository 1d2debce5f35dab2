/**
 * The two-phase set: each member is added once and removed once.
 *
 * Guarantee: removal wins forever: a member that was removed anywhere never returns. For a grow-only set, do not
 * remove. Size: every member that was ever added or removed.
 * Cost: a change and the join of its delta take constant time (see `Lattice`). `members` visits all that were added.
 * Non-goals: adding a removed member again (`ObservedRemoveSet`).
 * Source: Shapiro and others, INRIA 7506, 2011: 2P-set.
 *
 * @since 0.1.0
 */
import type { Lattice } from "./Lattice.js"
import { pair, union } from "./Lattice.js"

/**
 * @since 0.1.0
 * @category models
 */
export type TwoPhaseSet<A> = readonly [added: ReadonlySet<A>, removed: ReadonlySet<A>]

/**
 * Returns the lattice of these sets. Members are compared as in a `Set`, so strings and numbers are suitable.
 *
 * @example
 * ```ts
 * import { Crdt } from "synod"
 * const { add, lattice, members } = Crdt.TwoPhaseSet
 * members(lattice<string>().join(add("ticket 7"), add("ticket 8"))) // both tickets
 * ```
 *
 * @since 0.1.0
 * @category lattices
 */
export const lattice = <A>(): Lattice<TwoPhaseSet<A>> => pair(union<A>(), union<A>())

/**
 * Returns the delta that adds a member.
 *
 * @example
 * ```ts
 * import { Crdt } from "synod"
 * const { add, lattice } = Crdt.TwoPhaseSet
 * const { empty, join } = lattice<string>()
 * const tickets = join(empty, add("ticket 7"))
 * ```
 *
 * @since 0.1.0
 * @category changes
 */
export const add = <A>(member: A): TwoPhaseSet<A> => [new Set([member]), new Set()]

/**
 * Returns the delta that removes a member, even one that is not in the set yet.
 *
 * @example
 * ```ts
 * import { Crdt } from "synod"
 * const { add, lattice, members, remove } = Crdt.TwoPhaseSet
 * const { join } = lattice<string>()
 * members(join(remove("ticket 7"), add("ticket 7"))) // none: it was used elsewhere
 * ```
 *
 * @since 0.1.0
 * @category changes
 */
export const remove = <A>(member: A): TwoPhaseSet<A> => [new Set(), new Set([member])]

/**
 * Returns the members that were added and not removed.
 *
 * @example
 * ```ts
 * import { Crdt } from "synod"
 * Crdt.TwoPhaseSet.members([new Set(["ticket 7", "ticket 8"]), new Set(["ticket 7"])]) // ticket 8
 * ```
 *
 * @since 0.1.0
 * @category reading
 */
export const members = <A>([added, removed]: TwoPhaseSet<A>): ReadonlySet<A> =>
  new Set([...added].filter((member) => !removed.has(member)))
