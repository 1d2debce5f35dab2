/** The calls of a store, as commands and reads of its machine. */
import * as Effect from "effect/Effect"
import type { Batch } from "../../../protocols/durable-actors/Rows.js"
import { briefly } from "../../../services/internal/replica/client/Reads.js"
import type { OutcomeUnknown, ReadOptions, Unavailable } from "../../../services/ReplicatedStateMachine.js"
import { bytesOf, checkCommit, checkCoordinate } from "./arguments.js"
import type { Command, Result } from "./commands.js"
import { pagesOf, type ReadonlyRows, valueOf, verdictOf, viewOf } from "./machine.js"
import { ActorStoreError, type ActorStoreService } from "./types.js"

/** The part of a replica that a store uses. */
export interface Backend {
  readonly propose: (command: Command) => Effect.Effect<Result, Unavailable | OutcomeUnknown>
  readonly read: <A>(f: (rows: ReadonlyRows) => A, options?: ReadOptions) => Effect.Effect<A, Unavailable>
}

export type Settings = Pick<ActorStoreService, "maxCommitBytes" | "network" | "node" | "partitions">

const latest = briefly({ level: "linearizable" })

/** It sees everything that an earlier command or read of this node has seen, and sends no message. */
export const local = briefly({ level: "sequential" })

/** For the read of one row. Longer reads let other fibers run. */
const eager = { ...local, isEager: true }

export const failure = ({ message }: Unavailable | OutcomeUnknown) => new ActorStoreError({ detail: message })

/**
 * Commits batches that have no room together. One command writes those that do not make the store grow. The others
 * follow one at a time from the smallest, until one is refused. So a full store gets few further commands.
 */
const commitWithoutRoom = (
  propose: Backend["propose"],
  batches: ReadonlyArray<Batch<Uint8Array>>
): Effect.Effect<Result, ActorStoreError> =>
  Effect.gen(function*() {
    const verdicts = [...yield* propose({ _tag: "Commit", batches, isFull: true })]
    if (batches.length === 1) return verdicts
    const refused = batches.filter((_, i) => verdicts[i] === "Full")
    for (const batch of refused.sort((a, b) => bytesOf(a.writes) - bytesOf(b.writes))) {
      const [verdict] = yield* Effect.catchTag(
        propose({ _tag: "Commit", batches: [batch], isFull: false }),
        "Unavailable",
        () => Effect.succeed<Result>(["Full"])
      )
      if (verdict === "Full") break
      verdicts[batches.indexOf(batch)] = verdict!
    }
    return verdicts
  }).pipe(Effect.mapError(failure))

export const serviceOf = ({ propose, read }: Backend, settings: Settings): ActorStoreService => {
  const view = (rows: ReadonlyRows) => viewOf(rows, settings.partitions)
  const commit = (batches: ReadonlyArray<Batch<Uint8Array>>): Effect.Effect<Result, ActorStoreError> =>
    Effect.catchAll(
      propose({ _tag: "Commit", batches, isFull: false }),
      (error) => error.reason === "Full" ? commitWithoutRoom(propose, batches) : Effect.fail(failure(error))
    )
  return {
    ...settings,
    // The view is not the result of the command, because every replica would keep it for a repetition.
    coordinate: (writes, claims) =>
      checkCoordinate(settings, writes, claims) ?? Effect.mapError(
        writes.length + claims.length === 0
          ? read(view, latest)
          : Effect.flatMap(propose({ _tag: "Coordinate", writes, claims }), () => read(view, local)),
        failure
      ),
    commit: (batches) =>
      checkCommit(settings, batches) ?? (batches.some(({ writes }) => writes.length > 0)
        ? commit(batches)
        : Effect.mapError(read((rows) => batches.map((batch) => verdictOf(rows, batch)), latest), failure)),
    get: (keys) =>
      Effect.mapError(
        read((rows) => keys.map((key) => valueOf(rows, key)), keys.length === 1 ? eager : local),
        failure
      ),
    scan: (ranges) => Effect.mapError(read((rows) => pagesOf(rows, ranges), local), failure)
  }
}
