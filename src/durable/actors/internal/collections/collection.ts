/** A collection, as a handler uses it. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type { Collection } from "../../../../actor/declare/internal/collections.js"
import { intervalOf } from "../rows/sortKeys.js"
import type { Recording } from "../step/Recording.js"
import type { Changes } from "./Changes.js"

/** `current` returns the changes of the running step, and throws outside of it. */
export const collectionOf = (
  name: string,
  current: () => Changes,
  recording: () => Recording | undefined
): Collection<unknown, unknown> => {
  /** A read that outlasts its step may have seen the rows of later ones. */
  const reading = <A>(read: (changes: Changes) => Effect.Effect<A>): Effect.Effect<A> =>
    Effect.suspend(() => Effect.map(read(current()), (result) => current() && result))
  const writing = (): Changes => Object.assign(current(), { hasOwnWrites: true })
  return {
    get: (key) =>
      reading((changes) => {
        const sortKey = changes.codecOf(name).sortKeyOf(key)
        return changes.reading(
          name,
          (decode) =>
            Effect.map(
              changes.of(name).get(sortKey),
              (row) => row === null ? Option.none() : Option.some(decode(sortKey, row)[1])
            )
        )
      }),
    set: (key, value) => {
      const changes = writing()
      const draft = changes.of(name)
      const { bytes, change, sortKey } = changes.codecOf(name).write(draft.before.generation, [key, value])
      draft.update(sortKey, bytes, change)
      recording()?.write(name, key, value)
      changes.footprint.check()
    },
    remove: (key) => {
      const changes = writing()
      const codec = changes.codecOf(name)
      const sortKey = codec.sortKeyOf(key)
      changes.of(name).remove(sortKey, (present) => codec.remove(sortKey, present))
      recording()?.write(name, key)
      changes.footprint.check()
    },
    clear: () => {
      writing().clear(name)
      recording()?.write(name)
    },
    size: reading((changes) => Effect.map(changes.of(name).load(), () => changes.of(name).head.size)),
    range: (options = {}) =>
      reading((changes) => changes.reading(name, (decode) => changes.of(name).range(intervalOf(options), decode)))
  }
}
