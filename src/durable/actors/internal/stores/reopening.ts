/**
 * A replica ends when its disk is full, because it cannot know what was written. This one then starts again from its
 * files, as a new process would, until the disk has room. Any other failure of a disk is final.
 *
 * A backup can read the files meanwhile. The replica does not start again until that backup has ended.
 */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Result from "effect/Result"
import * as Scope from "effect/Scope"
import * as Semaphore from "effect/Semaphore"
import * as Stream from "effect/Stream"
import * as Microtask from "../../../../fibers/Microtask.js"
import * as ObservedLog from "../../../../fibers/ObservedLog.js"
import { type HasRest, readRest } from "../../../../services/consensus/internal/replica/logRest.js"
import {
  type HasStored,
  type HasTail,
  readStored,
  readTail,
  type Stored
} from "../../../../services/consensus/internal/replica/logTail.js"
import { isDiskFull } from "../../../../services/consensus/internal/replica/status/obstacle.js"
import { type Replica, type StartError, Unavailable } from "../../../../services/consensus/ReplicatedStateMachine.js"
import * as Durations from "../../../../time/Durations.js"

export type Reopening<S, C, R> =
  & Pick<Replica<S, C, R>, "changeMembership" | "propose" | "read" | "status">
  & HasRest
  & HasTail<C>
  & WhileFull<S, C>

export interface WhileFull<S, C> {
  readonly isDiskFull: Effect.Effect<boolean>
  /** Returns the data in the files if the disk is full, and `undefined` if the replica can be asked. */
  readonly storedIfFull: Effect.Effect<Stored<S, C> | undefined, string, Scope.Scope>
}

/** A start may read a large journal before its first write fails, so the pauses grow. */
const firstMillis = 1_000
const longestMillis = 8_000

/**
 * A replica often opens on a disk that is nearly full, and ends at its first larger write. That would also end a backup.
 * So a backup waits this long after such a start, to see whether the replica lasts.
 */
const trialMillis = 5_000
const lookMillis = 100

/** How long a backup waits for another one, or for a start. */
const turnMillis = 20_000
const busy = "another backup or a start of the replica is reading them; try again when it has ended"

/** The replica says that its node has stopped. Here that is not so, because the replica starts again. */
const whileFull = (problem = ""): string =>
  `this node cannot serve, because ${problem.replace(/^the node has stopped: /, "")}. Make room on the disk, and ` +
  "leave the process running: it continues by itself when it can write again"

/** Holds a mutex until the scope closes. */
const holding = (mutex: Semaphore.Semaphore["withPermit"]): Effect.Effect<void, string, Scope.Scope> =>
  Effect.gen(function*() {
    const held = yield* Deferred.make<void>()
    yield* Microtask.forkScoped(
      Effect.interruptible(mutex(Effect.andThen(Deferred.succeed(held, undefined), Effect.never)))
    )
    yield* Effect.timeoutOrElse(Effect.interruptible(Microtask.awaitDeferred(held)), {
      duration: turnMillis,
      orElse: () => Effect.fail(busy)
    })
  })

export const reopening = <S, C, R, Needs>(
  start: Effect.Effect<Replica<S, C, R> & HasRest & HasStored<S, C> & HasTail<C>, StartError, Needs>
): Effect.Effect<Reopening<S, C, R>, StartError, Needs | Scope.Scope> =>
  Effect.gen(function*() {
    const lifetimes = yield* Scope.fork(yield* Effect.scope, "sequential")
    const open = Effect.flatMap(Scope.fork(lifetimes, "sequential"), (scope) => {
      const close = Effect.uninterruptible(Scope.close(scope, Exit.void))
      const started = Effect.tapError(Scope.provide(start, scope), () => close)
      return Effect.map(started, (replica) => ({ close, replica, isCurrent: false }))
    })
    let present = { ...yield* open, isCurrent: true }
    /** Why the replica cannot start again. */
    let problem: string | undefined
    /** Held while the files are closed, opened, or read by a backup. */
    const files = Semaphore.makeUnsafe(1).withPermit
    const now = yield* Durations.makeStopwatch
    let trialEnd = -Infinity
    const reopen = files(Effect.map(open, (next) => {
      present = next
      trialEnd = now() + trialMillis
    }))
    const watch = Effect.gen(function*() {
      for (;;) {
        yield* Stream.runDrain(present.replica.statusChanges)
        const ended = yield* present.replica.status
        if (ended.isDiskFull !== true) return
        yield* ObservedLog.error(`${ended.node}: the disk is full; the actor store continues when it has room again`)
        yield* files(present.close)
        for (let millis = firstMillis;; millis = Math.min(2 * millis, longestMillis)) {
          yield* Durations.sleep(millis)
          const next = yield* Effect.result(reopen)
          if (Result.isSuccess(next)) break
          if (isDiskFull(next.failure)) continue
          problem = `the node has stopped: ${next.failure.message}`
          return yield* ObservedLog.error(`${ended.node}: ${problem}`)
        }
        yield* Effect.logInfo(`${ended.node}: the actor store has opened its files again`)
      }
    })
    yield* Microtask.forkScoped(Effect.interruptible(watch))
    const status = Effect.map(Effect.suspend(() => present.replica.status), (own) =>
      problem !== undefined
        ? { ...own, problem, isDiskFull: undefined }
        : own.isDiskFull === true
        ? { ...own, problem: whileFull(own.problem) }
        : own)
    const isFull = Effect.map(status, (own) => own.isDiskFull === true)
    const storedIfFull = Effect.gen(function*() {
      const turn = yield* Scope.fork(yield* Effect.scope, "sequential")
      yield* Scope.provide(holding(files), turn)
      while (now() < trialEnd && !(yield* isFull)) yield* Durations.sleep(lookMillis)
      const read = present.replica[readStored]
      if (read === undefined || !(yield* isFull)) return yield* Effect.as(Scope.close(turn, Exit.void), undefined)
      yield* present.close
      return yield* Scope.provide(read, turn)
    })
    const withCause = <A, E>(call: () => Effect.Effect<A, E>) =>
      Effect.catch(
        Effect.suspend(call),
        (error): Effect.Effect<never, E | Unavailable> =>
          error instanceof Unavailable && error.reason === "Stopped"
            ? Effect.flatMap(status, (own) => Effect.fail(new Unavailable({ reason: "Stopped", detail: own.problem })))
            : Effect.fail(error)
      )
    return {
      propose: (command, options) => withCause(() => present.replica.propose(command, options)),
      read: (f, options) =>
        withCause(() => {
          const own = present
          if (own.isCurrent || options?.level !== "sequential") return own.replica.read(f, options)
          // a new replica does not know what the earlier one has shown
          return Effect.andThen(own.replica.read(() => own.isCurrent = true), own.replica.read(f, options))
        }),
      changeMembership: (changes, options) => Effect.suspend(() => present.replica.changeMembership(changes, options)),
      status,
      isDiskFull: isFull,
      storedIfFull,
      [readRest]: () => present.replica[readRest]?.(),
      ...present.replica[readTail] && { [readTail]: () => present.replica[readTail]!() }
    }
  })
