/**
 * The last record of a node that must never start from its data again, because they differ from those of the majority.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import type * as Scope from "effect/Scope"
import * as ObservedLog from "../../../../../fibers/ObservedLog.js"
import { Reader, Writer } from "../../../../../network/Codec.js"
import { cut } from "../../../../../node/internal/Fragments.js"
import { NodeHalted } from "../../../../../node/NodeError.js"
import type { Journal } from "../../../../../storage/Storage.js"

/** Origins use 253 to 255 (`../origin.ts`). */
const VERDICT = 252

/**
 * Writes the verdict, if there is one, before the journal closes. The protocol has ended by then, so it follows all other
 * records. Opening the journal again instead would fail while a slow disk is still closing it.
 */
export const condemnAtClose = (
  journal: Journal,
  node: string,
  verdict: () => string | undefined
): Effect.Effect<void, never, Scope.Scope> =>
  Effect.addFinalizer(() => {
    const detail = verdict()
    if (detail === undefined) return Effect.void
    const writer = new Writer()
    writer.u8(VERDICT)
    writer.string(detail)
    const record = writer.finish()
    return journal.append(cut(record, 0, record.length)).pipe(
      // the queue only shrinks now
      Effect.retry({ while: ({ _tag }) => _tag === "StorageOverloaded", schedule: Schedule.spaced(20), times: 3_000 }),
      Effect.catch(({ message }) =>
        ObservedLog.error(`${node}: could not mark its data as unusable, so it may start from them again: ${message}`)
      )
    )
  })

/** Throws the verdict if the data contain one. */
export const refuseCondemned = (frames: ReadonlyArray<Uint8Array>): void => {
  const verdict = frames.find((frame) => frame[0] === VERDICT)
  if (verdict !== undefined) throw new NodeHalted({ detail: new Reader(verdict, 1).string() })
}
