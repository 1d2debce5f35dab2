/**
 * Effect 4 keeps no set of fibers, and hashes plain objects by their content. Its counter of fibers is private, so
 * `scheduling` numbers the fibers of a run. Effect reads none of the values here.
 */
import * as MutableRef from "effect/MutableRef"

/** Effect keeps each fiber without a parent in a global set until it ends. The fibers of a killed process never end. */
export const globalScope = () => ({ roots: new Set<unknown>() })

/** The id of Effect's next fiber. */
export const fiberIds = MutableRef.make(0)

/** The hashes of the objects that Effect compares by identity. */
export const hashes = new WeakMap<object, number>()

/** The default `Random` of Effect 4 calls `Math.random`. */
export const generator: object = { number: () => 0 }
