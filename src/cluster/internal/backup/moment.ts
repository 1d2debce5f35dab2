/**
 * Finds one moment across services that each have a log of their own.
 *
 * ```
 * capture each machine --> snapshot of the actors --> decisions of transactions --> is each capture still current?
 * ```
 * All reads are linearizable. If no machine has changed between its two reads, each had its captured state when the
 * snapshot of the actors was taken. That is the moment, so the actors need not pause.
 *
 * A transaction that a store has prepared counts as committed if the log of decisions says so. All its stores had then
 * prepared it, and the log forgets a commit only after each store has applied it. Without such a log, a moment has no
 * prepared transaction.
 *
 * Source: the double collect of Afek et al., "Atomic Snapshots of Shared Memory", 1993.
 */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Scope from "effect/Scope"
import type * as Stream from "effect/Stream"
import * as Microtask from "../../../fibers/Microtask.js"
import type { TxId } from "../../../protocols/two-phase-commit/TxId.js"
import type { BackupFailed, BackupSource, Capture, Level } from "../../../services/internal/backup.js"
import type { Frame } from "./format.js"

export type Frames = Stream.Stream<Frame, BackupFailed>

/** Takes a snapshot of the durable actors. */
export type ActorSource = (level: Level) => Effect.Effect<Frames, BackupFailed, Scope.Scope>

export interface Sources {
  readonly services: ReadonlyArray<BackupSource>
  readonly actors: ActorSource | undefined
}

export interface Moment {
  readonly captures: ReadonlyArray<Capture & { readonly name: string }>
  readonly actors: Frames | undefined
  readonly commits: ReadonlySet<TxId>
}

/** Captures all services. Only `tryMoment` makes sure that they belong together. */
export const collect = (
  { actors, services }: Sources,
  level: Level
): Effect.Effect<Moment, BackupFailed, Scope.Scope> =>
  Effect.gen(function*() {
    const captureAll = (decides: boolean) =>
      forAll(
        services.filter(({ decidesTransactions }) => decidesTransactions === decides),
        ({ capture, name }) => Effect.map(capture(level), (found) => found === undefined ? [] : [{ ...found, name }])
      )
    const states = yield* captureAll(false)
    const frames = actors && (yield* actors(level))
    const captures = [...states, ...yield* captureAll(true)].flat()
    return { captures, actors: frames, commits: new Set(captures.flatMap(({ commits }) => commits)) }
  })

/** Returns a moment, or why this attempt has found none. Such an attempt keeps nothing open. */
export const tryMoment = (sources: Sources): Effect.Effect<Moment | string, BackupFailed, Scope.Scope> =>
  Effect.gen(function*() {
    const scope = yield* Effect.acquireRelease(Scope.make(), (one) => Scope.close(one, Exit.void))
    const moment = yield* Scope.provide(collect(sources, "latest"), scope)
    const hasDecisions = sources.services.some(({ decidesTransactions }) => decidesTransactions)
    const obstacles = yield* forAll(
      moment.captures,
      ({ isCurrent, name, prepared }) =>
        prepared.length > 0 && !hasDecisions
          ? Effect.succeed(`${name} waits for the outcome of the transaction ${prepared[0]}`)
          : Effect.map(isCurrent, (holds) => holds ? undefined : `${name} kept changing`)
    )
    const obstacle = obstacles.find((one) => one !== undefined)
    return obstacle === undefined ? moment : yield* Effect.as(Scope.close(scope, Exit.void), obstacle)
  })

/** `Effect.forEach` with `concurrency` never ends if it is interrupted before its first fiber has run. */
const forAll = <A, B, E, R>(items: ReadonlyArray<A>, f: (item: A) => Effect.Effect<B, E, R>) =>
  Effect.gen(function*() {
    const scope = yield* Scope.make()
    const results = Effect.forEach(
      items,
      (item) =>
        Effect.tap(Deferred.make<Exit.Exit<B, E>>(), (result) =>
          Microtask.forkIn(
            Effect.flatMap(Effect.exit(f(item)), (exit) => Deferred.succeed(result, exit)),
            scope
          ))
    )
    return yield* Effect.ensuring(
      Effect.flatMap(
        results,
        (all) => Effect.forEach(all, (result) => Effect.flatten(Microtask.awaitDeferred(result)))
      ),
      Scope.close(scope, Exit.void)
    )
  })
