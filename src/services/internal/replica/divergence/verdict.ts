/**
 * The last record of a node that must never start from its data again, because they differ from those of the majority.
 * No protocol has such a record, so a release that does not know it refuses the data too.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import { Reader, Writer } from "../../../../network/Codec.js"
import { cut } from "../../../../node/internal/Fragments.js"
import { NodeHalted } from "../../../../node/NodeError.js"
import type { OpenOptions } from "../../../../storage/Storage.js"
import { Storage } from "../../../../storage/Storage.js"
import type { AppendError, OpenError } from "../../../../storage/StorageError.js"

/** Origins use 253 to 255 (`../origin.ts`). */
const VERDICT = 252

/** Writes the verdict after all other records. The node has ended. */
export const condemn = (journal: OpenOptions, detail: string): Effect.Effect<void, AppendError | OpenError, Storage> =>
  Effect.scoped(Effect.gen(function*() {
    const writer = new Writer()
    writer.u8(VERDICT)
    writer.string(detail)
    const record = writer.finish()
    const { append } = yield* Effect.flatMap(Storage, (storage) => storage.open(journal))
    yield* append(cut(record, 0, record.length))
  }))

/** Throws the verdict if the data contain one. */
export const refuseCondemned = (frames: ReadonlyArray<Uint8Array>): void => {
  const verdict = frames.find((frame) => frame[0] === VERDICT)
  if (verdict !== undefined) throw new NodeHalted({ detail: new Reader(verdict, 1).string() })
}
