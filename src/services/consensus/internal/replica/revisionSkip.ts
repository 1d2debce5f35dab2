/**
 * A restored cluster skips the revisions that the cluster of its backup may have used since. Fencing tokens and the
 * numbers of leases are revisions, so none of them is given out twice.
 *
 * ```
 * leader: skip from the revision of the backup to that of its clock --(log)--> every member; the first such entry counts
 * ```
 * The members are restored at different times, so they agree on the number through the log. Calls wait until then.
 * Assumption: the clock is right, and no cluster uses more than a million revisions per second on average.
 *
 * @internal
 */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type * as Scope from "effect/Scope"
import * as Microtask from "../../../../fibers/Microtask.js"
import type { Batch } from "./batch.js"
import { anyLower, controlBatch } from "./controlEntries.js"

/** Provided to the replica of a member that may have been restored. */
export class Restore extends Context.Service<Restore, {
  /** The revision of the backup. `undefined` if the cluster began empty. */
  readonly revision: () => number | undefined
  readonly onSkip: (revision: number) => void
  /** Set if the revision of the backup is unknown, and `revision` is a bound. Any node then skips to the next one. */
  readonly isBound?: boolean
}>()("synod/internal/Restore") {}

/** Revisions are microseconds since the beginning of 2025. They are safe integers for 285 years. */
const epochMillis = Date.UTC(2025, 0, 1)

/** The skip of a leader whose clock has fallen behind the backup since its start, which refuses such a clock. */
const blindSkip = 1e12

const lookMillis = 20

export interface RevisionSkip {
  /** Whether the state of this node may still have the revision of the backup. */
  readonly isDue: () => boolean
  readonly onSkip: (revision: number) => void
}

interface Port {
  readonly state: () => { readonly machine: { readonly revision: number } } | undefined
  readonly isLeader: () => boolean
}

/** Orders the skip while this node leads. Returns `undefined` without a `Restore`. */
export const make = (
  { isLeader, state }: Port,
  order: (entry: Batch<never>) => boolean
): Effect.Effect<RevisionSkip | undefined, never, Scope.Scope> =>
  Effect.gen(function*() {
    const restore = Option.getOrUndefined(yield* Effect.serviceOption(Restore))
    if (restore === undefined) return undefined
    let isDone = false
    const isDue = (): boolean => {
      const from = isDone ? undefined : restore.revision()
      if (from === undefined) return false
      isDone = (state()?.machine.revision ?? 0) > from
      return !isDone
    }
    yield* Microtask.forkScoped(Effect.gen(function*() {
      // a member that learns of the backup later was admitted by a leader, and may succeed it
      for (;;) {
        if (isDone) return // `isDue` sets it
        const from = restore.revision()
        yield* Effect.sleep(from === undefined ? 50 * lookMillis : lookMillis)
        if (from === undefined || !isDue()) continue
        if (restore.isBound === true) {
          order(controlBatch({ _tag: "Skip", from: anyLower, to: from + 1 }))
          continue
        }
        if (!isLeader()) continue
        const byClock = 1_000 * ((yield* Clock.currentTimeMillis) - epochMillis)
        order(controlBatch({ _tag: "Skip", from, to: byClock > from ? byClock : from + blindSkip }))
      }
    }))
    return { isDue, onSkip: restore.onSkip }
  })
