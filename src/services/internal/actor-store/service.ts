/** The calls of a store, as commands and reads of its machine. */
import * as Effect from "effect/Effect"
import type { Batch } from "../../../protocols/durable-actors/Rows.js"
import type { OutcomeUnknown, ReadOptions, Unavailable } from "../../ReplicatedStateMachine.js"
import { briefly } from "../replica/client/Reads.js"
import { checkCommit, checkCoordinate } from "./arguments.js"
import type { Command, Result } from "./commands.js"
import { pageOf, type ReadonlyRows, valueOf, verdictOf, viewOf } from "./machine.js"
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

export const failure = ({ message }: Unavailable | OutcomeUnknown) => new ActorStoreError({ detail: message })

export const serviceOf = ({ propose, read }: Backend, settings: Settings): ActorStoreService => {
  const view = (rows: ReadonlyRows) => viewOf(rows, settings.partitions)
  /** If the batches have no room together, each is tried alone. The machine judges one that has no room alone. */
  const commit = (batches: ReadonlyArray<Batch<Uint8Array>>): Effect.Effect<Result, ActorStoreError> =>
    Effect.catchAll(propose({ _tag: "Commit", batches, isFull: false }), (error) => {
      if (error.reason !== "Full") return Effect.fail(failure(error))
      if (batches.length === 1) return Effect.mapError(propose({ _tag: "Commit", batches, isFull: true }), failure)
      return Effect.map(
        Effect.forEach(batches, (one) => commit([one]), { concurrency: "unbounded" }),
        (all) => all.flat()
      )
    })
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
    get: (keys) => Effect.mapError(read((rows) => keys.map((key) => valueOf(rows, key)), local), failure),
    scan: (ranges) => Effect.mapError(read((rows) => ranges.map((range) => pageOf(rows, range)), local), failure)
  }
}
