/**
 * Locks. Each claim has its own lease. So every request may be repeated at another member, and two fibers of one client
 * also exclude each other.
 *
 * @internal
 */
import * as Deferred from "effect/Deferred"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import * as Scope from "effect/Scope"
import * as Semaphore from "effect/Semaphore"
import type { LockState } from "../../../cluster/contract/locks.js"
import { Claim, Held } from "../../../cluster/contract/locks.js"
import { pathProblem } from "../../../cluster/contract/terms.js"
import { clampedMillis } from "../../../fibers/clamping.js"
import * as Microtask from "../../../fibers/Microtask.js"
import * as Durations from "../../../time/Durations.js"
import type { ReadError, WriteError } from "../ClientError.js"
import { BadRequest, LeaseNotFound, LockLost, LockTimeout } from "../ClientError.js"
import * as check from "./arguments.js"
import { onlyRead } from "./failures.js"
import { type Fence, makeTurns, under } from "./fencing.js"
import { hold, secondsOf } from "./lease.js"
import type { Members } from "./members.js"
import { requestMillis } from "./members.js"
import type { Store } from "./store.js"

/** The longest wait of one request. The next request keeps the place in the queue, at any member. */
const longestWaitMillis = 10_000

/** The longest time between two checks of a holder's claim. The checks of all locks share their requests. */
const checkMillis = 1_000

export interface LockOptions {
  /** How long to wait for the lock. Defaults to no limit. */
  readonly timeout?: Duration.Input | undefined
  /** How long the lock is held after a crash of the client, in whole seconds. Defaults to 10 seconds. */
  readonly ttl?: Duration.Input | undefined
  /** A text that others can read, such as the name or address of the holder. */
  readonly value?: string | undefined
}

/** A lock that is held until its Scope closes. */
export interface Lock {
  readonly key: string
  /** The fencing token: larger than that of every earlier holder. */
  readonly token: number
  /** Completes when the lease could not be renewed in time, or when somebody has ended the claim. */
  readonly lost: Effect.Effect<LockLost>
}

export interface Locks {
  /** Holds a lock until the Scope closes. Locks are granted in the order of the requests. */
  readonly acquire: (key: string, options?: LockOptions) => Effect.Effect<Lock, LockTimeout | WriteError, Scope.Scope>
  /**
   * Runs an effect while it holds the lock. If the lock is lost, it interrupts the effect and fails with `LockLost`. The
   * store refuses the writes that the effect makes through this client after the claim has ended.
   */
  readonly withLock: <A, E, R>(
    key: string,
    body: Effect.Effect<A, E, R> | ((lock: Lock) => Effect.Effect<A, E, R>),
    options?: LockOptions
  ) => Effect.Effect<A, E | LockLost | LockTimeout | WriteError, R>
  /** Returns the holder of a lock, and the number of claims behind it. */
  readonly look: (key: string) => Effect.Effect<LockState, ReadError>
}

/** The claim behind each lock that was granted. */
const fences = new WeakMap<Lock, Fence>()

export const make = (members: Members, store: Pick<Store, "entry">): Locks => {
  const acquire: Locks["acquire"] = (key, options = {}) =>
    Effect.flatMap(
      Durations.makeStopwatch,
      (now) =>
        Effect.retry(apart(claim(members, store, key, options, now)), {
          while: (error): boolean => error._tag === "LeaseNotFound"
        })
    ).pipe(Effect.catchTag("LeaseNotFound", Effect.die)) // it was repeated
  return {
    acquire,
    withLock: (key, body, options) => holding(acquire(key, options), body),
    look: (key) =>
      Effect.flatMap(
        nameOf(key),
        (name) =>
          onlyRead(
            members.ask(({ api }) => api.locks.look({ path: { key: name }, urlParams: {} }), { isRepeatable: true })
          )
      )
  }
}

/** Runs a body while a lock is held. If the lock is lost, it interrupts the body and fails with `LockLost`. */
export const holding = <A, E, R, E2>(
  acquire: Effect.Effect<Lock, E2, Scope.Scope>,
  body: Effect.Effect<A, E, R> | ((lock: Lock) => Effect.Effect<A, E, R>)
): Effect.Effect<A, E | E2 | LockLost, R> =>
  Effect.scoped(Effect.flatMap(acquire, (lock) =>
    Effect.raceFirst(
      under(fences.get(lock)!, Effect.isEffect(body) ? body : body(lock)), // only `claim` makes locks
      Effect.flatMap(lock.lost, (error) => Effect.fail(error))
    )))

/** Runs an effect with its own Scope, which closes immediately if the effect fails. */
const apart = <A, E>(effect: Effect.Effect<A, E, Scope.Scope>): Effect.Effect<A, E, Scope.Scope> =>
  Effect.uninterruptibleMask((restore) =>
    Effect.gen(function*() {
      const scope = yield* Scope.fork(yield* Effect.scope, "sequential")
      return yield* Effect.onError(
        restore(Scope.provide(effect, scope)),
        (cause) => Scope.close(scope, Exit.failCause(cause))
      )
    })
  )

/** Waits in the queue. `LeaseNotFound` means that the place in the queue was lost. */
const claim = (
  members: Members,
  store: Pick<Store, "entry">,
  key: string,
  { timeout, ttl = "10 seconds", value = "" }: LockOptions,
  now: () => number
) =>
  Effect.gen(function*() {
    const path = { key: yield* nameOf(key) }
    yield* check.text("value", value) ?? Effect.void
    const limit = timeout === undefined ? Infinity : clampedMillis(timeout)
    const { lease, lost } = yield* hold(members, secondsOf(ttl))
    const payload = new Claim({ lease, keepPlace: true, value })
    const ask = (wait: number) =>
      // it can be repeated, because the same lease keeps its place
      members.askForChange(({ api }) => api.locks.acquire({ path, payload, urlParams: { wait } }), wait + requestMillis)
    const isOver = Effect.andThen(lost, new LeaseNotFound({ executed: false, message: "the lease was not renewed" }))
    for (;;) {
      const left = Math.max(0, limit - now())
      const answer = yield* Effect.raceFirst(ask(Math.ceil(Math.min(left, longestWaitMillis))), isOver)
      if (answer instanceof Held) {
        const gone = removal(store, answer, Math.min(checkMillis, secondsOf(ttl) * 1_000 / 3))
        return yield* granted(members, key, answer, Effect.raceFirst(lost, gone))
      }
      if (now() >= limit) {
        return yield* new LockTimeout({
          executed: false,
          message: `${
            JSON.stringify(key)
          } was not free in time; the number of claims before this one was ${answer.ahead}`
        })
      }
    }
  })

/** Returns the lock of a claim. It is lost when `ended` completes, or when the store refuses a write under it. */
const granted = (members: Members, key: string, held: Held, ended: Effect.Effect<void>) =>
  Effect.gen(function*() {
    const { token } = held
    const end = yield* Deferred.make<LockLost>()
    let isLost = false
    const lose = Effect.suspend(() => {
      const error = new LockLost({ key, token })
      isLost = true
      return Effect.andThen(Deferred.succeed(end, error), Effect.fail(error))
    })
    yield* Microtask.forkScoped(Effect.interruptible(Effect.andThen(ended, Effect.ignore(lose))))

    const lock: Lock = { key, token, lost: Microtask.awaitDeferred(end) }
    fences.set(lock, {
      members,
      key: keyOf(held),
      token,
      inTurn: makeTurns(),
      alone: Semaphore.makeUnsafe(1).withPermit,
      isLost: () => isLost,
      lose
    })
    return lock
  })

/** The key of the store that is a claim. */
const keyOf = ({ key, lease }: Held): string => `${key}/${lease}`

/** Completes when a claim is gone. Its lease may continue, so the renewals do not show that. */
const removal = (store: Pick<Store, "entry">, held: Held, millis: number): Effect.Effect<void> =>
  store.entry(keyOf(held)).pipe(
    Effect.match({
      onFailure: () => false, // without a member that answers, the lease ends
      onSuccess: (entry) => !Option.exists(entry, (one) => one.modRevision === held.token)
    }),
    Effect.delay(millis),
    Effect.repeat({ until: (isGone) => isGone }),
    Effect.asVoid
  )

/** Returns a name that can be a segment of a path. The routes of the contract encode it. */
export const nameOf = (key: string): Effect.Effect<string, BadRequest> => {
  const refusal = check.text("the name of a lock", key)
  if (refusal !== undefined) return refusal
  const problem = pathProblem(key)
  return problem === undefined
    ? Effect.succeed(key)
    : new BadRequest({
      executed: false,
      message: `${JSON.stringify(key)} cannot be the name of a lock, because ${problem}`
    })
}
