/** Reads the services of a backup, as a new cluster must have them. */
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Queue from "effect/Queue"
import * as Stream from "effect/Stream"
import * as Microtask from "../../../fibers/Microtask.js"
import { encodeSync } from "../../../network/Codec.js"
import type { ServiceHeader } from "../../../services/internal/backup.js"
import { definition as locks } from "../../../services/lock/internal/machine.js"
import type { ActorArchiveError } from "./error.js"
import { Decoder, decoding } from "./format.js"
import type { Manifest } from "./manifest.js"
import { perSecond, reachedAt, usedIn } from "./tokens.js"

export type Bytes = Stream.Stream<Uint8Array, ActorArchiveError>

/** Calls `write` for one service after the other. It must read its `state` to the end, and only once. */
export const forEachService = <E, R>(
  { services, takenAt }: Manifest,
  file: Bytes,
  write: (header: ServiceHeader, state: Bytes) => Effect.Effect<void, E, R>
) =>
  Effect.scoped(Effect.gen(function*() {
    const now = yield* Clock.currentTimeMillis
    const skipped = (counter: number, rate: number): number =>
      Math.max(reachedAt(now, rate), counter + usedIn(now - takenAt, rate))
    const pieces = yield* Microtask.queue<Exit.Exit<Uint8Array, ActorArchiveError | Cause.Done>>({ capacity: 1 })
    const decoder = new Decoder()
    yield* Stream.runForEach(file, (bytes) =>
      Effect.gen(function*() {
        for (const frame of yield* decoding(() => decoder.push(bytes))) {
          if (frame._tag === "State") yield* Queue.offer(pieces, Exit.succeed(frame.bytes))
          if (frame._tag === "StateEnd") yield* Queue.offer(pieces, Exit.fail(Cause.Done()))
        }
      })).pipe(
        Effect.andThen(decoding(() => decoder.end())),
        Effect.catchCause((cause) => Queue.offer(pieces, Exit.failCause(cause))),
        Microtask.forkScoped
      )
    const state: Bytes = Stream.fromEffectRepeat(Effect.flatten(Queue.take(pieces)))
    for (const header of services) {
      const rate = header.kind === "locks" ? perSecond.lockRevision : perSecond.keyRevision
      const revision = header.hasFencingRevisions ? skipped(header.revision, rate) : header.revision
      const unlocked = header.kind === "locks" ? [encodeSync(locks.state, { ...locks.initial, revision })] : []
      yield* write(
        { ...header, revision, term: skipped(header.term, perSecond.term) },
        Stream.concat(state, Stream.fromIterable(unlocked))
      )
    }
  }))
