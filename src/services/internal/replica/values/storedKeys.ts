/**
 * The keys of a state that its filters refuse, because a wider filter has admitted them. A command may move or copy those.
 *
 * The answer must depend only on the value of the state, although replicas share different objects between its parts. So it may
 * need a visit of the whole state. That happens at the first refusal after a start, and afterwards only for a key that was found
 * then.
 *
 * @internal
 */
import * as Either from "effect/Either"
import { conform } from "../../../../codec/conformance/conformance.js"
import { type Referee, withReferee } from "../../../../codec/conformance/keyReferee.js"
import { Misfit, nothing, Walk } from "../../../../codec/conformance/Walk.js"
import type { Codec } from "../../../../network/Codec.js"

/** The ids of `KeyQuestion`. */
type Keys = ReadonlySet<number>

export class StoredKeys<S> {
  /** For a state, at least its refused keys. A command that the filters have checked adds none. */
  private readonly bounds = new WeakMap<object, { readonly keys: Keys; readonly isExact: boolean }>()

  constructor(private readonly codec: Codec<S>) {}

  /** Returns the refused keys that the earlier state has, as far as the check of `after` against `base` meets them. */
  find(after: S, base: S | typeof nothing, before: S): Keys {
    const near = this.refusedIn(before, after)
    const others = [...this.refusedIn(after, base)].filter((key) => !near.has(key))
    const bound = this.bounds.get(Object(before))
    if (others.length === 0 || (bound !== undefined && !others.some((key) => bound.keys.has(key)))) return near
    if (bound?.isExact === true) return bound.keys
    const keys = this.refusedIn(before, nothing)
    this.bounds.set(Object(before), { keys, isExact: true })
    return keys
  }

  /** Call it if the filters of this release have checked the step from one state to the other. */
  passOn(before: S, after: S): void {
    const keys = this.bounds.get(Object(before))?.keys
    if (keys !== undefined && after !== before) this.bounds.set(Object(after), { keys, isExact: false })
  }

  /** The refused keys in the parts of a value that it does not share with the other one, as far as a record can keep them. */
  private refusedIn(value: S, other: S | typeof nothing): Keys {
    const refused = new Set<number>()
    const keeping: Referee = ({ id, isAccepted, isAlwaysStorable }) => {
      if (!isAlwaysStorable) return isAccepted()
      if (!Either.getOrElse(Either.try(isAccepted), () => false)) refused.add(id)
      return true
    }
    const walk = new Walk("state")
    walk.hidesEarlierKeys = true
    try {
      withReferee(keeping, () => conform(this.codec, value, other, walk))
    } catch (error) {
      if (!(error instanceof Misfit)) throw error
    }
    return refused
  }
}
