/** The calls of a store, as commands and reads of its machine. */
import * as Effect from "effect/Effect"
import { isFailure } from "effect/Result"
import { type Batch, hasWrites } from "../../../../protocols/durable-actors/Rows.js"
import { briefly, type BriefOptions } from "../../../../services/consensus/internal/replica/client/Reads.js"
import { type HasTail, type LogTail, readTail } from "../../../../services/consensus/internal/replica/logTail.js"
import type { OutcomeUnknown, Unavailable } from "../../../../services/consensus/ReplicatedStateMachine.js"
import { bytesOfBatch, checkCommit, checkCoordinate } from "./arguments.js"
import type { Command, Result } from "./commands.js"
import { pagesOf, partitionsOf, type ReadonlyRows, type Retained, valueOf, verdictOf, viewOf } from "./machine.js"
import type { WhileFull } from "./reopening.js"
import { bounded } from "./snapshots.js"
import { ActorStoreError, type ActorStoreService, type SnapshotLevel } from "./types.js"

/** The part of a replica that a store uses. */
export interface Backend extends HasTail<Command>, Partial<WhileFull<ReadonlyRows, Command>> {
  readonly propose: (command: Command) => Effect.Effect<Result, Unavailable | OutcomeUnknown>
  readonly read: <A>(f: (rows: ReadonlyRows) => A, options?: BriefOptions) => Effect.Effect<A, Unavailable>
}

export type Settings = Pick<
  ActorStoreService,
  "maxCommitBytes" | "network" | "node" | "partitions" | "takesForeignWrites"
>

const latest = briefly({ level: "linearizable" })

/** It sees everything that an earlier command or read of this node has seen, and sends no message. */
export const local = briefly({ level: "sequential" })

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
    for (const batch of refused.sort((a, b) => bytesOfBatch(a) - bytesOfBatch(b))) {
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

/** Each entry of the log may have been confirmed, also one that this replica has not applied. */
const withTail = (
  rows: ReadonlyRows,
  { batches, index, rehearse, term }: LogTail<Command>
): Effect.Effect<Retained> => {
  let retained: Retained | undefined
  rehearse(() => void (retained = rows.retain(batches.flatMap(({ commands }) => commands))))
  const line = `durable actors: a stale backup has the log of this replica up to term ${term}, index ${index}`
  return Effect.as(Effect.logInfo(line), retained!) // the rehearsal has not thrown
}

/** An operator can take a stale backup of each of two rivals, to compare them before the decision. */
const staleRows = (backend: Backend): Effect.Effect<Retained, ActorStoreError> => {
  const retain = (rows: ReadonlyRows): Effect.Effect<Retained, ActorStoreError> => {
    const tail = backend[readTail]?.()
    if (tail === undefined) return Effect.succeed(rows.retain([]))
    return isFailure(tail) ? new ActorStoreError({ detail: tail.failure }) : withTail(rows, tail.success)
  }
  return Effect.flatten(Effect.mapError(backend.read(retain, { level: "stale", despiteRival: true }), failure))
}

const latestRows = (backend: Backend): Effect.Effect<Retained, ActorStoreError> =>
  Effect.catch(
    backend.read((rows) => rows.retain([])),
    (error) =>
      Effect.flatMap(backend.isDiskFull ?? Effect.succeed(false), (isFull) => {
        const advice = isFull
          ? ". Until then, ask another replica, or take a backup of this one with the option stale (--stale)"
          : error.reason === "Stopped"
          ? ""
          : ". If the majority is lost, take a backup with the option stale"
        return Effect.fail(new ActorStoreError({ detail: error.message + advice }))
      })
  )

const unreadable = (cause: unknown) =>
  new ActorStoreError({ detail: `the disk is full, and the files of the replica cannot be read: ${String(cause)}` })

/** Returns the effect that retains the rows. The files of a replica whose disk is full stay open in this scope. */
const sourceOf = (backend: Backend, level: SnapshotLevel) =>
  Effect.gen(function*() {
    if (level !== "stale") return latestRows(backend)
    const stored = yield* Effect.mapError(backend.storedIfFull ?? Effect.succeed(undefined), unreadable)
    if (stored === undefined) return staleRows(backend)
    return Effect.flatten(Effect.try({ try: () => withTail(stored.state, stored.tail), catch: unreadable }))
  })

const snapshotOf = (backend: Backend, settings: Settings): ActorStoreService["snapshot"] => (level) =>
  Effect.gen(function*() {
    const taken = yield* sourceOf(backend, level)
    const { rows } = yield* Effect.acquireRelease(taken, ({ close }) => Effect.sync(close))
    // a state on disk throws when it is damaged or closed
    const reading = <A>(read: () => A) =>
      Effect.try({ try: read, catch: (error) => new ActorStoreError({ detail: String(error) }) })
    return {
      // a replica that has started without a majority may have guessed its number of partitions
      view: yield* reading(() => viewOf(rows, partitionsOf(rows) ?? settings.partitions)),
      scan: (ranges) => reading(() => pagesOf(rows, ranges))
    }
  })

export const serviceOf = (backend: Backend, settings: Settings): ActorStoreService => {
  const { propose, read } = backend
  const view = (rows: ReadonlyRows) => viewOf(rows, settings.partitions)
  const commit = (batches: ReadonlyArray<Batch<Uint8Array>>): Effect.Effect<Result, ActorStoreError> =>
    Effect.catch(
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
      checkCommit(settings, batches) ?? (batches.some(hasWrites)
        ? commit(batches)
        : Effect.mapError(read((rows) => batches.map((batch) => verdictOf(rows, batch)), latest), failure)),
    get: (keys) =>
      Effect.mapError(
        read((rows) => keys.map((key) => valueOf(rows, key)), local),
        failure
      ),
    scan: (ranges) => Effect.mapError(read((rows) => pagesOf(rows, ranges), local), failure),
    snapshot: bounded(snapshotOf(backend, settings))
  }
}
