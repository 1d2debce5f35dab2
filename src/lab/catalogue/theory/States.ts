/**
 * Returns every reachable state of a small model by its plain transitions. It is the slow counterpart of the checker,
 * for claims about all states together.
 *
 * @since 0.1.0
 */
import { encode } from "../../../core/Canonical.js"
import type { Vocabulary } from "../../../core/Protocol.js"
import type { System, SystemModel } from "../../model/SystemModel.js"
import * as Transitions from "../../model/Transitions.js"

/**
 * Returns the states in the order of a breadth-first search. Throws a `RangeError` for more than 20,000.
 *
 * @since 0.1.0
 * @category running
 */
export const statesOf = <P extends Vocabulary, H>(model: SystemModel<P, H>): ReadonlyArray<System<P, H>> => {
  const found = new Map<string, System<P, H>>()
  const add = (system: System<P, H>): void => {
    if (!Transitions.isInside(model, system)) return
    // messages in flight on an unordered network have no order
    const key = encode({ ...system, network: system.network.map(encode).toSorted() })
    if (!found.has(key)) found.set(key, system)
  }
  for (const system of Transitions.initial(model)) add(system)
  // the iteration includes entries that are added during it
  for (const system of found.values()) {
    if (found.size > 20_000) throw new RangeError(`${model.name} has too many states`)
    for (const { after } of Transitions.successors(model, system)) add(after)
  }
  return [...found.values()]
}
