/**
 * The position of the last snapshot that each release has begun to save. `Receipts` explains who needs it.
 *
 * Announcements have a log of their own, so that a snapshot adds no entry to the log that it covers. The snapshot of their
 * log has the highest announcement of each release.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import { Reader, Writer } from "../../../../network/Codec.js"
import { type LogCompacted, type LogError, type LogOutcomeUnknown, LogUnavailable } from "../../SharedLogError.js"
import type { Schemas } from "./schemas.js"
import type { Log } from "./types.js"

const compactEvery = 32

/** What this node has read of the log. A release is named by the position of its Schemas. */
interface View {
  readonly log: Log
  readonly byRelease: Map<number, number>
  through: number
  uncompacted: number
}

const encode = ([release, position]: readonly [number, number]): Uint8Array => {
  const writer = new Writer(16)
  writer.varint(release)
  writer.varint(position)
  return writer.finish()
}

const note = ({ byRelease }: View, data: Uint8Array): void => {
  const reader = new Reader(data)
  const release = reader.varint()
  byRelease.set(release, Math.max(reader.varint(), byRelease.get(release) ?? 0))
}

const read = (view: View): Effect.Effect<void, LogCompacted | LogError> =>
  Effect.flatMap(view.log.read(view.through, 2 * compactEvery), ({ entries, through }) => {
    for (const { data } of entries) note(view, data)
    view.through = Math.max(view.through, through)
    view.uncompacted += entries.length
    return entries.length === 0 ? Effect.void : read(view)
  })

const catchUp = (view: View) =>
  Effect.catchTag(read(view), "LogCompacted", () =>
    Effect.gen(function*() {
      const found = yield* view.log.snapshot.load
      if (Option.isSome(found)) {
        yield* Stream.runForEach(found.value.pieces, (piece) => Effect.sync(() => note(view, piece)))
        view.through = Math.max(view.through, found.value.position)
      }
      yield* read(view)
    }))

export class Announcements {
  private view: View | undefined

  constructor(private readonly open: Effect.Effect<Log, LogError>, private readonly schemas: Schemas) {}

  add(position: number): Effect.Effect<void, LogError> {
    const entry = encode([this.schemas.own, position])
    return this.using((view) =>
      Effect.gen(function*() {
        yield* view.log.append([entry])
        yield* catchUp(view)
        const { byRelease, log, through, uncompacted } = view
        if (uncompacted < compactEvery) return
        yield* log.snapshot.save({ position: through, pieces: Stream.fromIterable([...byRelease].map(encode)) })
        yield* log.compact(through)
        view.uncompacted = 0
      })
    )
  }

  /** Returns the highest position that a release with a wanted text has announced, or 0. */
  highest(isWanted: (text: string) => boolean) {
    return Effect.gen({ self: this }, function*() {
      const { byRelease } = yield* this.using((view) => Effect.as(catchUp(view), view))
      let highest = 0
      for (const [release, position] of byRelease) {
        if (position > highest && isWanted(yield* this.schemas.textAt(release))) highest = position
      }
      return highest
    })
  }

  /** The trouble of this log must not be taken for that of the commands. If it has lost entries, it is read anew. */
  private using<A>(use: (view: View) => Effect.Effect<A, LogCompacted | LogError | LogOutcomeUnknown>) {
    return Effect.gen({ self: this }, function*() {
      this.view ??= { log: yield* this.open, byRelease: new Map(), through: 0, uncompacted: 0 }
      return yield* use(this.view)
    }).pipe(Effect.mapError((cause): LogError => {
      if (cause._tag === "LogRefused" || cause._tag === "LogUnavailable") return cause
      if (cause._tag === "LogWentBack") this.view = undefined
      return new LogUnavailable({ engine: "The shared log", detail: cause.message, cause })
    }))
  }
}
