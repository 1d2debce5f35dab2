/**
 * Finds the values with which a command breaks a filter of its state.
 *
 * A state of an earlier release may already have such values. A command may keep or move those, so each breach in the changed
 * parts of the new state is matched with one in the parts that they replace. The cost follows the change.
 *
 * @internal
 */
import type { Codec } from "../../../../../network/Codec.js"
import { conform } from "../../../../../network/codec/conformance/conformance.js"
import { type Breach, Misfit, Walk } from "../../../../../network/codec/conformance/Walk.js"
import { hintOn } from "../../../../../network/codec/schema/hints.js"

/** Describes the first breach that `after` has and `before` lacks, if there is one. */
export const newBreachIn = <S>(codec: Codec<S>, after: S, before: S): string | undefined => {
  const stored = new Map<string, number>()
  for (const key of breachesIn(codec, before, after).map(keyOf)) stored.set(key, (stored.get(key) ?? 0) + 1)

  for (const breach of breachesIn(codec, after, before)) {
    const left = stored.get(keyOf(breach)) ?? 0
    if (left === 0) return `${breach.path}: ${breach.reason}${hintOn(breach.value, breach.reason)}`
    stored.set(keyOf(breach), left - 1)
  }
  return undefined
}

/** An object that breaks a filter as a whole counts as the same one after a change of its fields. */
const keyOf = ({ reason, value }: Breach): string => typeof value === "object" ? reason : `${reason} ${String(value)}`

/** The breaches in the parts of a state that it does not share with the other one. */
const breachesIn = <S>(codec: Codec<S>, state: S, other: S): ReadonlyArray<Breach> => {
  const walk = new Walk("state").keepingKeys()
  walk.breaches = []
  try {
    conform(codec, state, other, walk)
  } catch (error) {
    if (!(error instanceof Misfit)) throw error
  }
  return walk.breaches
}
