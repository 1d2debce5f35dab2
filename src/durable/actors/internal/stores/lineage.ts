/**
 * The notes of `members` that tell a restored store from its source. All are 0 in a store that was never restored.
 *
 * ```
 * #store     its identity. Nodes refuse the messages of another one, and the store refuses its commits
 * #copied/N  N is when it was last restored, recovered or copied. A rename and a failover keep it
 * #events    what new events add to their numbers, so that none gets the number of a lost one
 * ```
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import { copiedPrefix } from "../../../../cluster/internal/backup/tokens.js"
import type { View, Write } from "../../../../protocols/durable-actors/Rows.js"
import { stored } from "../rows/records.js"

export const identityKey = "#store"
export const eventOffsetKey = "#events"

export const numberOf = (value: Uint8Array | undefined): number => {
  const row = value && stored.decode(value)
  return row?._tag === "Counter" ? row.value : 0
}

export const noteIn = ({ members }: Pick<View<Uint8Array>, "members">, key: string): number =>
  numberOf(members.find(([other]) => other === key)?.[1])

export const identityIn = (view: View<Uint8Array>): number => noteIn(view, identityKey)

/** Returns the write that sets a note, or that deletes a row of `members` if `value` is undefined. */
export const note = (key: string, value: number | undefined): Write<Uint8Array> => ({
  table: "members",
  key,
  value: value === undefined ? undefined : stored.encode({ _tag: "Counter", value })
})

/**
 * Returns the next value of a note. It is the time in microseconds, because two restores of one backup know nothing of
 * each other. If the clock is behind, it lies well above the previous value.
 */
export const successorOf = (previous: number): Effect.Effect<number> =>
  Effect.gen(function*() {
    const micros = 1_000 * Math.floor(yield* Clock.currentTimeMillis)
    return (micros > previous ? micros : previous + 2 ** 32) +
      (yield* Random.nextIntBetween(0, 1_000, { halfOpen: true }))
  })

export const keysIn = ({ members }: Pick<View<unknown>, "members">, prefix: string): ReadonlyArray<string> =>
  members.map(([key]) => key).filter((key) => key.startsWith(prefix))

export const copiedAt = (view: Pick<View<unknown>, "members">): number =>
  Math.max(0, ...keysIn(view, copiedPrefix).map((key) => Number(key.slice(copiedPrefix.length))))

/** Returns the writes which record that the store has just been restored, recovered or copied. */
export const markCopied = (view: Pick<View<unknown>, "members">): Effect.Effect<ReadonlyArray<Write<Uint8Array>>> =>
  Effect.map(successorOf(copiedAt(view)), (time) => [
    ...keysIn(view, copiedPrefix).map((key) => note(key, undefined)),
    note(copiedPrefix + time, 1)
  ])
