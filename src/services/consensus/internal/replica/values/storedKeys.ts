/**
 * The keys of a state that its filters refuse, because a wider filter has admitted them. A command may move or copy those.
 *
 * The answer must depend only on the value of the state, although replicas share different objects between its parts. So it may
 * need a visit of the whole state. That happens at the first refusal after a start, and afterwards only for a key that was found
 * then.
 *
 * @internal
 */
import * as Result from "effect/Result"
import type { Codec } from "../../../../../network/Codec.js"
import { conform } from "../../../../../network/codec/conformance/conformance.js"
import { type Referee, withReferee } from "../../../../../network/codec/conformance/keyReferee.js"
import { KeyCensus, Misfit, nothing, Walk } from "../../../../../network/codec/conformance/Walk.js"

/** The ids of `KeyQuestion`. */
type Keys = ReadonlySet<number>

export class StoredKeys<S> {
  /** For a state, at least its refused keys. A command that the filters have checked adds none. */
  private readonly bounds = new WeakMap<object, { readonly keys: Keys; readonly isExact: boolean }>()

  constructor(private readonly codec: Codec<S>) {}

  /** Returns the refused keys that the earlier state has, as far as the check of `after` against `base` meets them. */
  find(after: S, base: S | typeof nothing, before: S): Keys {
    const near = this.storedIn(before, after)
    const others = [...this.askedIn(after, base)].filter((key) => !near.has(key))
    const bound = this.bounds.get(Object(before))
    if (others.length === 0 || (bound !== undefined && !others.some((key) => bound.keys.has(key)))) return near
    if (bound?.isExact === true) return bound.keys
    const keys = this.storedIn(before, nothing)
    this.bounds.set(Object(before), { keys, isExact: true })
    return keys
  }

  /** Call it if the filters of this release have checked the step from one state to the other, and it has met no stored key. */
  passOn(before: S, after: S): void {
    const keys = this.bounds.get(Object(before))?.keys
    if (keys !== undefined && after !== before) this.bounds.set(Object(after), { keys, isExact: false })
  }

  /** The refused keys that records have, in the parts of a value that it does not share with the other one. */
  private storedIn(value: S, other: S | typeof nothing): Keys {
    const walk = new Walk("state").keepingKeys()
    const census = walk.census = new KeyCensus()
    census.classes = 1 // so that all records count
    this.visit(value, other, walk)
    return new Set(census.refused)
  }

  /** At least the refused keys about which a check asks. That includes valid ones, which a union tries with its other members. */
  private askedIn(value: S, other: S | typeof nothing): Keys {
    const refused = new Set<number>()
    const keeping: Referee = ({ id, isAccepted, isAlwaysStorable }) => {
      if (!isAlwaysStorable) return isAccepted()
      if (!Result.getOrElse(Result.try(isAccepted), () => false)) refused.add(id)
      return true
    }
    withReferee(keeping, () => this.visit(value, other, new Walk("state")))
    return refused
  }

  private visit(value: S, other: S | typeof nothing, walk: Walk): void {
    walk.hidesEarlierKeys = true
    try {
      conform(this.codec, value, other, walk)
    } catch (error) {
      if (!(error instanceof Misfit)) throw error
    }
  }
}
