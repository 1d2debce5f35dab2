/**
 * The sizes of the rows that a step deletes. Memory does not know those of events, reminders and the like, and usually nobody
 * needs them. But in a full store they decide whether the step fits, so there the stage `load` reads them.
 */
import * as Effect from "effect/Effect"
import * as Microtask from "../../../../fibers/Microtask.js"
import { nextCount } from "../runtime/Reads.js"
import { type Draft, rowIdOf } from "./Draft.js"

/** Returns the read that fills `draft.storedBytes`, unless that has all that the check of capacity needs. */
export const loadRemovals = (draft: Draft): Effect.Effect<void> | undefined => {
  const { epoch, epoch: { env: { capacity, reads }, partition } } = draft.actor
  if (!capacity.isTight) return undefined
  const sizes = draft.storedBytes ??= new Map()
  const rows = [...draft.rows, ...draft.parts.flatMap((part) => part?.removals?.() ?? [])].filter((row) =>
    row.value === undefined && row.table !== "counters" && draft.bytesReplacedBy(row) === undefined
  )
  if (rows.length === 0) return undefined
  const read = Effect.gen(function*() {
    // an earlier step may have written one of the rows
    yield* Microtask.callback<void>((resume) => void epoch.step({ onCommitted: () => resume(Effect.void) }))
    for (let count = 16; rows.length > 0;) {
      const next = rows.splice(0, count)
      const values = yield* reads.patient.get(next.map(({ key, table }) => ({ table, partition, key })))
      for (const [i, row] of next.entries()) sizes.set(rowIdOf(row), values[i]?.length ?? 0)
      count = nextCount(values)
    }
  })
  return Effect.orDie(read) // a patient read does not fail
}
