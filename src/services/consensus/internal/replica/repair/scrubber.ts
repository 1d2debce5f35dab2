/**
 * Reads all that a replica has stored, slowly and again and again. So damage is found while a good copy exists: at the
 * other members for the state, and in the memory of the node for the journal.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import { PageLost } from "../../../../../core/Pages.js"
import { CurrentProblems } from "../../../../../node/internal/Problems.js"
import type { Scrub } from "../../../../../storage/internal/Salvage.js"
import { sliceBytes } from "../../../../../storage/internal/Salvage.js"
import { StorageCorrupt } from "../../../../../storage/StorageError.js"
import * as Durations from "../../../../../time/Durations.js"

/** 8 MiB a second. */
const bytesInMilli = 8_389

/** The first pass comes early, because a process may not live for a day. So does the pass after an error. */
const soonMillis = 600_000

export interface Part {
  readonly scrub: Scrub | undefined
  /** Absent if the part reports its damage itself. */
  readonly onDamage?: (damage: StorageCorrupt) => void
}

interface Port {
  /** The pause between two passes. Defaults to a day. */
  readonly scrubMillis: number | undefined
  readonly isUnderRepair: () => boolean
  readonly warn: (text: string) => void
}

/** Runs for one lifetime of a node. */
export const scrubbing = (
  parts: ReadonlyArray<Part>,
  { isUnderRepair, scrubMillis = 86_400_000, warn }: Port
): Effect.Effect<never> =>
  Effect.gen(function*() {
    const problems = yield* CurrentProblems
    yield* Effect.addFinalizer(() => Effect.sync(() => problems.set("scrub", undefined)))
    for (let isWhole = false;;) {
      yield* Durations.sleep(isWhole ? scrubMillis : Math.min(scrubMillis, soonMillis))
      isWhole = true
      for (const { onDamage, scrub } of parts) {
        if (isUnderRepair()) isWhole = false
        else if (scrub !== undefined) {
          yield* Effect.catchDefect(slowly(scrub), (error) =>
            Effect.sync(() => {
              isWhole = false
              if (error instanceof StorageCorrupt) {
                if (onDamage !== undefined) problems.set("scrub", error.message)
                onDamage?.(error)
              } else if (!(error instanceof PageLost)) {
                const text = `could not check its data, and tries again: ${String(error)}`
                problems.set("scrub", text)
                warn(text)
              }
            }))
        }
      }
      if (isWhole) problems.set("scrub", undefined)
    }
  }).pipe(Effect.scoped)

/** A scrub holds nothing between its slices. An interruption waits for a slice, because the files close afterwards. */
const slowly = (scrub: Scrub): Effect.Effect<void> =>
  Effect.gen(function*() {
    const steps = scrub()
    const slice = Effect.uninterruptible(Effect.promise(async () => {
      let bytes = 0
      while (bytes < sliceBytes) {
        const step = await steps.next()
        if (step.done === true) return undefined
        bytes += Math.max(step.value, 1_024)
      }
      return bytes
    }))
    for (let bytes = yield* slice; bytes !== undefined; bytes = yield* slice) {
      yield* Durations.sleep(Math.ceil(bytes / bytesInMilli))
    }
  })
