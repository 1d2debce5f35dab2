/** What a search covered of its model. */
import type { Space } from "../space/Space.js"

/**
 * What a search covered of its model. A model in which something never happens may be wrong, and a claim that no state
 * puts to the test says nothing.
 *
 * @since 0.2.0
 * @category models
 */
export interface Coverage {
  /**
   * The number of steps of each kind, such as `deliver Vote`, `crash`, or the name of an action without its parameters.
   * It is 0 for an action that was never enabled, for a message or timer that never had an effect, and for a fault that
   * the model allows and that never happened.
   */
  readonly steps: { readonly [kind: string]: number }
  /** The claims about whole runs that no state puts to the test. */
  readonly idle: ReadonlyArray<{ readonly property: string; readonly reason: string }>
}

/** Adds up the steps by kind. */
export const stepsByKind = (space: Space, steps: ReadonlyMap<number, number>): Coverage["steps"] => {
  const kinds = new Map<string, number>()
  for (const kind of space.kinds?.() ?? []) kinds.set(kind, 0)
  for (const [label, count] of steps) {
    const kind = space.kindOf?.(label) ?? ""
    kinds.set(kind, (kinds.get(kind) ?? 0) + count)
  }
  return Object.fromEntries([...kinds].toSorted(([a], [b]) => a < b ? -1 : 1))
}
