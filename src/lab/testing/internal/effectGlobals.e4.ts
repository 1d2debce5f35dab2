/**
 * Effect 4 keeps no set of fibers, and hashes plain objects by their content. Its counter of fibers is private, so
 * `scheduling` numbers the fibers of a run. Effect reads none of the values here.
 */
import * as MutableRef from "effect/MutableRef"

export const globalScope = () => ({ roots: new Set<unknown>() })

export const fiberIds = MutableRef.make(0)

export const hashes = new WeakMap<object, number>()

/** The default `Random` of Effect 4 calls `Math.random`. */
export const generator: object = { number: () => 0 }
