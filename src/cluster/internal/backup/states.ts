/** Reads the services of a backup, as a new cluster must have them. */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import * as Queue from "effect/Queue"
import * as Stream from "effect/Stream"
import { encodeSync } from "../../../network/Codec.js"
import type { ServiceHeader } from "../../../services/internal/cluster-node/backup.js"
import { definition as locks } from "../../../services/internal/lock/machine.js"
import type { ActorArchiveError } from "./error.js"
import { Decoder, decoding } from "./format.js"
import type { Manifest } from "./manifest.js"

export type Bytes = Stream.Stream<Uint8Array, ActorArchiveError>

/**
 * Revisions and terms are fencing tokens, and the old cluster has gone on after the backup. So each skips a margin, and as
 * many as a cluster can have used since. A second restore of one file is therefore above the first one too. The limits
 * keep a wrong clock from exhausting the 44 bits that the token of a lock has for its revision, or the rounds of a ballot.
 */
const skips = {
  revision: { margin: 1e9, perSecond: 100_000, limit: 2 ** 41 },
  term: { margin: 100_000, perSecond: 1, limit: 30_000_000 }
}

const skipOf = ({ limit, margin, perSecond }: typeof skips.term, seconds: number): number =>
  margin + Math.min(limit, Math.ceil(perSecond * Math.max(0, seconds)))

/** Calls `write` for one service after the other. It must read its `state` to the end, and only once. */
export const forEachService = <E, R>(
  { services, takenAt }: Manifest,
  file: Bytes,
  write: (header: ServiceHeader, state: Bytes) => Effect.Effect<void, E, R>
) =>
  Effect.scoped(Effect.gen(function*() {
    const seconds = ((yield* Clock.currentTimeMillis) - takenAt) / 1_000
    const pieces = yield* Queue.bounded<Exit.Exit<Uint8Array, Option.Option<ActorArchiveError>>>(1)
    const decoder = new Decoder()
    yield* Stream.runForEach(file, (bytes) =>
      Effect.gen(function*() {
        for (const frame of yield* decoding(() => decoder.push(bytes))) {
          if (frame._tag === "State") yield* Queue.offer(pieces, Exit.succeed(frame.bytes))
          if (frame._tag === "StateEnd") yield* Queue.offer(pieces, Exit.fail(Option.none()))
        }
      })).pipe(
        Effect.zipRight(decoding(() => decoder.end())),
        Effect.mapError(Option.some),
        Effect.catchAllCause((cause) => Queue.offer(pieces, Exit.failCause(cause))),
        Effect.forkScoped
      )
    const state: Bytes = Stream.repeatEffectOption(Effect.flatten(Queue.take(pieces)))
    for (const header of services) {
      const revision = header.revision + (header.hasFencingRevisions ? skipOf(skips.revision, seconds) : 0)
      const unlocked = header.kind === "locks" ? [encodeSync(locks.state, { ...locks.initial, revision })] : []
      yield* write(
        { ...header, revision, term: header.term + skipOf(skips.term, seconds) },
        Stream.concat(state, Stream.fromIterable(unlocked))
      )
    }
  }))
