/** Checks an archive, and says what it has. */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { createHash } from "node:crypto"
import { ActorArchiveError } from "../../../cluster/internal/backup/error.js"
import { Decoder, decoding } from "../../../cluster/internal/backup/format.js"
import { type Manifest, warningsOf } from "../../../cluster/internal/backup/manifest.js"
import {
  clusterKey,
  hasPause,
  isOfInbox,
  omittedKey,
  outlivedKey
} from "../../../durable/actors/internal/stores/archive/notes.js"
import { omissionOf } from "../../../durable/actors/internal/stores/archive/omitted.js"
import { status } from "../../Output.js"
import { safe } from "./text.js"

export interface Summary {
  /** The name of the source, if that was a Raft cluster. */
  readonly cluster: string | undefined
  readonly partitions: number
  readonly bytes: number
  readonly sha256: string
  /** The number of rows in each table of the partitions. */
  readonly rows: Readonly<Record<string, number>>
  /** The other services of the source's node, whose data the archive does not hold. */
  readonly omitted: ReadonlyArray<string>
  /** Whether the jobs and reminders of the source were paused. */
  readonly paused: boolean
  /** Whether the source uses the SQL inbox, and may have gone on working after the backup. */
  readonly mayRepeatSqlChanges: boolean
  /** Absent if the archive has only durable actors. */
  readonly manifest: Manifest | undefined
}

/** The fields that `--json` prints. */
export const fieldsOf = (file: string, { manifest, ...summary }: Summary) => ({
  file,
  ...summary,
  ...manifest && {
    takenAt: new Date(manifest.takenAt).toISOString(),
    isOneMoment: manifest.isOneMoment,
    services: manifest.services.map(({ name, revision, term }) => ({ name, term, revision }))
  }
})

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
    let paused = false
    let hasInbox = false
    let isOutlived = false
    let manifest = undefined as Manifest | undefined
    const notes = new Map<string, string>()
    const take = (piece: Uint8Array) => {
      bytes += piece.length
      hash.update(piece)
      for (const frame of decoder.push(piece)) {
        if (frame._tag === "Manifest") manifest = frame.manifest
        if (frame._tag === "Epochs") partitions = frame.epochs.length
        if (frame._tag !== "Rows") continue
        paused ||= hasPause(frame)
        if (frame.table !== "schemas") rows[frame.table] = (rows[frame.table] ?? 0) + frame.rows.length
        else {
          for (const [key, value] of frame.rows) {
            hasInbox ||= isOfInbox(key)
            isOutlived ||= key === outlivedKey
            if (key === clusterKey || key === omittedKey) notes.set(key, new TextDecoder().decode(value))
          }
        }
      }
    }
    const shown = withProgress(pieces, (count) => `${count} bytes checked`)
    yield* Stream.runForEach(shown, (piece) => decoding(() => take(piece)))
    yield* decoding(() => decoder.end())
    const omitted = manifest?.omitted ?? (yield* namesIn(notes.get(omittedKey) ?? "[]"))
    const cluster = manifest?.cluster ?? notes.get(clusterKey)
    const mayRepeatSqlChanges = hasInbox && isOutlived
    return {
      cluster,
      partitions,
      bytes,
      sha256: hash.digest("hex"),
      rows,
      omitted,
      paused,
      mayRepeatSqlChanges,
      manifest
    }
  })

const namesIn = (note: string): Effect.Effect<ReadonlyArray<string>, ActorArchiveError> =>
  Effect.try({
    try: () => Schema.decodeUnknownSync(Schema.Array(Schema.String))(JSON.parse(note)),
    catch: () =>
      new ActorArchiveError({
        reason: "Version",
        detail: `this release cannot read the note ${omittedKey} of the archive; use the release that has written it`
      })
  })

export const linesOf = (file: string, summary: Summary): ReadonlyArray<string> => {
  const { bytes, manifest, omitted, partitions, rows } = summary
  const total = Object.values(rows).reduce((sum, count) => sum + count, 0)
  const ofActors = `${total} stored ${total === 1 ? "record" : "records"} in ${partitions} partitions`
  const warnings = manifest ? warningsOf(manifest) : omitted.length === 0 ? [] : [`the backup ${omissionOf(omitted)}`]
  return [
    ...manifest === undefined ? [`${file}: ${bytes} bytes, ${ofActors}`] : [
      `${file}: ${bytes} bytes, taken at ${new Date(manifest.takenAt).toISOString()}`,
      ...partitions === 0 ? [] : [`  durable actors: ${ofActors}`],
      ...manifest.services.map(({ kind, name, revision, term }) =>
        `  ${safe(name)}: ${kind === "local store" ? "a transactional store" : `term ${term}, revision ${revision}`}`
      )
    ],
    ...warnings.map((warning) => `WARNING: ${safe(warning)}.`)
  ]
}
