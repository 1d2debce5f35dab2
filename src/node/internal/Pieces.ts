/**
 * Encodes a durable state in pieces, each on request. So the checkpoint of a large state neither blocks the node nor is
 * in memory as a whole. The state is immutable, so later changes do not affect it.
 *
 * @internal
 */
import type { Vocabulary } from "../../core/Protocol.js"
import type { Codec } from "../../network/Codec.js"
import { Writer } from "../../network/Codec.js"
import type { Frame } from "../../storage/Storage.js"
import { cut } from "./Fragments.js"
import type { NodeOptions } from "./NodeOptions.js"

/** A piece ends with the step with which it reaches this size. */
const pieceBytes = 262_144

/** @internal */
export class Pieces<A> implements Iterable<Uint8Array> {
  /** The number of bytes in the pieces so far. */
  written = 0

  constructor(
    private readonly codec: Codec<A> & { readonly steps?: ((value: A, writer: Writer) => Iterable<void>) | undefined },
    private readonly value: A
  ) {}

  *[Symbol.iterator](): Iterator<Uint8Array> {
    const { codec, value } = this
    const writer = new Writer(pieceBytes + pieceBytes / 2)
    if (codec.steps === undefined) codec.encode(value, writer)
    else {
      for (const _ of codec.steps(value, writer)) if (writer.length >= pieceBytes) yield this.take(writer)
    }
    yield this.take(writer)
  }

  /** Returns what was written since the last piece. The next piece uses the same buffer. */
  private take(writer: Writer): Uint8Array {
    const piece = writer.bytes.subarray(0, writer.length)
    this.written += piece.length
    writer.reset()
    return piece
  }
}

/**
 * Returns frames with what the checkpoint of a durable state does not contain. They are written before the checkpoint,
 * and are the pieces of one frame, of at most `maxBytes` each.
 */
export const framesBeside = <P extends Vocabulary>(
  { isNote, record, uncheckpointed }: NodeOptions<P>["codecs"],
  durable: P["durable"],
  maxBytes: number
): ReadonlyArray<Frame> => {
  const records = uncheckpointed?.(durable) ?? []
  if (records.length === 0) return []
  const [plain, noted] = [new Writer(), new Writer()]
  for (const one of records) record.encode(one, isNote?.(one) === true ? noted : plain)
  const [bytes, notes] = [plain.finish(), noted.finish()]
  return Array.from(
    { length: Math.max(1, Math.ceil(bytes.length / maxBytes)) },
    (_, i) => cut(bytes, i * maxBytes, Math.min(bytes.length, (i + 1) * maxBytes), notes)
  )
}
