/**
 * Divides the reads of a store that is far away into portions, which are read one after the other. A portion has a
 * budget of bytes for its request and for its answer, and covers at least one row.
 *
 * The budget shrinks when a portion fails or is slow. It grows only when it has cut a portion that was quick, so small
 * reads never bring back a size that the link cannot carry.
 */
import * as Effect from "effect/Effect"
import { overheadBytes } from "../../../../protocols/durable-actors/Rows.js"
import type { ActorStoreError, ActorStoreService, Page, Range, RowKey } from "./types.js"

/** Returns the results for one or more of the first elements. */
type Ask<A, B> = (first: ReadonlyArray<A>, bytes: number) => Effect.Effect<ReadonlyArray<B>, ActorStoreError>

interface Settings {
  readonly maxBytes: number
  /** A portion that takes longer is slow. One that takes less than half of it is quick. */
  readonly slowMillis: number
  readonly now: () => number
}

const minBytes = 4_096
const firstBytes = 1_048_576

/** A store looks up all elements of a request, also those that its answer has no room for. */
const minCount = 16

export const readsInPortions = (
  ask: { readonly get: Ask<RowKey, Uint8Array | undefined>; readonly scan: Ask<Range, Page> },
  settings: Settings
): Pick<ActorStoreService, "get" | "scan"> => ({
  get: inPortions(settings, ask.get, ({ key }) => key.length, () => false),
  scan: scanInPortions(ask.scan, settings)
})

export const scanInPortions = (ask: Ask<Range, Page>, settings: Settings): ActorStoreService["scan"] =>
  inPortions(
    settings,
    ask,
    ({ after, before = "" }) => after.length + before.length,
    ({ limit }, { hasMore, rows }) => hasMore && rows.length < limit
  )

/** Returns the first elements that fit together, and at least one. */
export const fitting = <A>(all: ReadonlyArray<A>, room: number, bytesOf: (one: A) => number): ReadonlyArray<A> => {
  let bytes = 0
  const end = all.findIndex((one, i) => (bytes += overheadBytes + bytesOf(one)) > room && i > 0)
  return end < 0 ? all : all.slice(0, end)
}

const inPortions = <A, B>(
  { maxBytes, now, slowMillis }: Settings,
  ask: Ask<A, B>,
  bytesOf: (one: A) => number,
  isCut: (one: A, result: B) => boolean
): (all: ReadonlyArray<A>) => Effect.Effect<ReadonlyArray<B>, ActorStoreError> => {
  const bounded = (bytes: number) => Math.min(maxBytes, Math.max(minBytes, Math.floor(bytes)))
  let budget = bounded(firstBytes)
  return (all) =>
    Effect.suspend(() => {
      const found: Array<B> = []
      let count = all.length
      /** A failure after a success is repeated here, because the caller would begin with the first element. */
      let mayRepeat = false
      const portion = Effect.suspend(() => {
        const [bytes, begun] = [budget, now()]
        const rest = all.slice(found.length, found.length + count)
        return Effect.matchEffect(ask(fitting(rest, bytes, bytesOf), bytes), {
          onFailure: (error) => {
            budget = Math.min(budget, bounded(bytes / 4))
            if (!mayRepeat) return Effect.fail(error)
            mayRepeat = false
            return Effect.void
          },
          onSuccess: (results) => {
            const millis = now() - begun
            const isFull = results.length < rest.length || results.some((result, i) => isCut(rest[i]!, result))
            if (millis > slowMillis) budget = Math.min(budget, bounded(bytes / 2))
            else if (isFull && millis < slowMillis / 2 && budget === bytes) budget = bounded(2 * bytes)
            for (const result of results) found.push(result)
            count = Math.max(minCount, 2 * results.length)
            mayRepeat = true
            return Effect.void
          }
        })
      })
      return Effect.as(
        Effect.whileLoop({ while: () => found.length < all.length, body: () => portion, step() {} }),
        found
      )
    })
}
