/** Checks an archive, and says what it has. */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { createHash } from "node:crypto"
import type { ActorArchiveError } from "../../../durable/internal/stores/archive/error.js"
import { clusterKey, Decoder, decoding } from "../../../durable/internal/stores/archive/format.js"
import { status } from "../../Output.js"

export interface Summary {
  /** The name of the source, if that was a Raft cluster. */
  readonly cluster: string | undefined
  readonly partitions: number
  readonly bytes: number
  readonly sha256: string
  /** The number of rows in each table of the partitions. */
  readonly rows: Readonly<Record<string, number>>
}

export const withProgress = <E>(pieces: Stream.Stream<Uint8Array, E>, text: (bytes: number) => string) =>
  Stream.suspend(() => {
    const line = status()
    let bytes = 0
    return pieces.pipe(
      Stream.tap((piece) => Effect.sync(() => line.show(text(bytes += piece.length)))),
      Stream.ensuring(Effect.sync(line.done))
    )
  })

export const summaryOf = <E>(pieces: Stream.Stream<Uint8Array, E>): Effect.Effect<Summary, ActorArchiveError | E> =>
  Effect.gen(function*() {
    const [decoder, hash] = [new Decoder(), createHash("sha256")]
    const rows: Record<string, number> = {}
    let [partitions, bytes] = [0, 0]
    let cluster: string | undefined
    const take = (piece: Uint8Array) => {
      bytes += piece.length
      hash.update(piece)
      for (const frame of decoder.push(piece)) {
        if (frame._tag === "Epochs") partitions = frame.epochs.length
        if (frame._tag !== "Rows") continue
        if (frame.table !== "schemas") rows[frame.table] = (rows[frame.table] ?? 0) + frame.rows.length
        else for (const [key, value] of frame.rows) if (key === clusterKey) cluster = new TextDecoder().decode(value)
      }
    }
    const shown = withProgress(pieces, (count) => `${count} bytes checked`)
    yield* Stream.runForEach(shown, (piece) => decoding(() => take(piece)))
    yield* decoding(() => decoder.end())
    return { cluster, partitions, bytes, sha256: hash.digest("hex"), rows }
  })

export const lineOf = (file: string, { bytes, partitions, rows }: Summary): string =>
  `${file}: ${bytes} bytes, ${partitions} partitions; rows: ` +
  (Object.entries(rows).map(([table, count]) => `${table} ${count}`).join(", ") || "none")
