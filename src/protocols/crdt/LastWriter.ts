/**
 * Last writer wins: a register that keeps the latest write, and a map of such registers.
 *
 * Guarantee: all replicas keep the same write: the one with the greatest time, and for equal times the one of the
 * greatest node id. A write is later than everything that its node had seen, even if its clock is behind. Size: one
 * value. A map also keeps the time of each removed key.
 * Cost: a write and the join of its delta take constant time, also in a map (see `Lattice`).
 * Non-goals: preserving concurrent writes. All but one are lost silently (`MultiValue` keeps them).
 * Source: Johnson and Thomas, RFC 677, 1975; Shapiro and others, INRIA 7506, 2011: LWW-register.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import type { Lattice } from "./Lattice.js"
import { map } from "./Lattice.js"

/**
 * `time` is that of the node's clock in any unit, such as milliseconds or a logical clock. The register is `undefined`
 * before the first write.
 *
 * @since 0.1.0
 * @category models
 */
export type Register<A> = { readonly time: number; readonly node: NodeId; readonly value: A } | undefined

/**
 * Returns the lattice of registers that keep the latest write.
 *
 * @example
 * ```ts
 * import { Crdt, NodeId } from "synod"
 * const { register, write } = Crdt.LastWriter
 * const { empty, join } = register<string>()
 * const red = write(empty, NodeId.make("a"), 1_000, "red")
 * join(red, write(empty, NodeId.make("b"), 2_000, "blue"))?.value // "blue"
 * ```
 *
 * @since 0.1.0
 * @category lattices
 */
export const register = <A>(): Lattice<Register<A>> => ({
  empty: undefined,
  join: (one, other) => {
    if (one === undefined || other === undefined) return one ?? other
    return other.time > one.time || (other.time === one.time && other.node > one.node) ? other : one
  }
})

/**
 * Returns the delta that writes a value at a node whose clock shows `now`.
 *
 * @example
 * ```ts
 * import { Crdt, NodeId } from "synod"
 * const { register, write } = Crdt.LastWriter
 * const { empty, join } = register<string>()
 * const first = write(empty, NodeId.make("a"), 1_000, "red")
 * const second = write(first, NodeId.make("b"), 400, "blue") // b saw red, and its clock is behind
 * join(second, first)?.value // "blue"
 * ```
 *
 * @since 0.1.0
 * @category changes
 */
export const write = <A>(register: Register<A>, node: NodeId, now: number, value: A): Register<A> => ({
  time: register === undefined ? now : Math.max(now, register.time + 1),
  node,
  value
})

/**
 * A register for each key. The value of a removed key is `undefined`.
 *
 * @since 0.1.0
 * @category models
 */
export type Registers<K, A> = ReadonlyMap<K, Register<A | undefined>>

/**
 * Returns the lattice of maps whose values are such registers.
 *
 * @example
 * ```ts
 * import { Crdt, NodeId } from "synod"
 * const { registers, set } = Crdt.LastWriter
 * const { empty, join } = registers<string, number>()
 * const pears = set(empty, NodeId.make("a"), 1_000, "pears", 3)
 * const stock = join(pears, set(empty, NodeId.make("b"), 1_000, "plums", 5)) // has both keys
 * ```
 *
 * @since 0.1.0
 * @category lattices
 */
export const registers = <K, A>(): Lattice<Registers<K, A>> => map(register<A | undefined>())

/**
 * Returns the delta that sets the value of a key. `undefined` removes the key.
 *
 * @example
 * ```ts
 * import { Crdt, NodeId } from "synod"
 * const { registers, set } = Crdt.LastWriter
 * const { empty, join } = registers<string, number>()
 * const a = NodeId.make("a")
 * const stock = set(empty, a, 1_000, "pears", 3)
 * join(stock, set(stock, a, 2_000, "pears", undefined)).get("pears")?.value // undefined: the key is removed
 * ```
 *
 * @since 0.1.0
 * @category changes
 */
export const set = <K, A>(
  registers: Registers<K, A>,
  node: NodeId,
  now: number,
  key: K,
  value: A | undefined
): Registers<K, A> => new Map([[key, write(registers.get(key), node, now, value)]])
