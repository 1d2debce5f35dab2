/**
 * A leadership based on a lease that an engine manages by its own clock.
 *
 * The holder renews the lease after each third of its duration. The duration counts from before the last confirmed
 * request was sent, and the holder gives up a tenth earlier than the engine does. So it knows of its loss before
 * another candidate can lead, unless the speeds of the clocks differ by more than that or the process is paused.
 *
 * @internal
 */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type * as Scope from "effect/Scope"
import * as Microtask from "../../../../fibers/Microtask.js"
import * as Durations from "../../../../time/Durations.js"
import * as Standstill from "../../../../time/Standstill.js"
import type { LogError, LogRefused } from "../../SharedLogError.js"
import type { Leadership } from "./types.js"

/** The lease at the engine. */
interface Lease {
  readonly millis: number
  /** Takes the lease if it is free, and returns its term. Returns `undefined` while another candidate has it. */
  readonly acquire: Effect.Effect<number | undefined, LogError>
  /** Extends the lease. Returns false if it is lost. */
  readonly renew: (term: number) => Effect.Effect<boolean, LogError>
  readonly release: (term: number) => Effect.Effect<void, LogError>
}

const heldPart = 0.9

/** Waits until the lease is free, takes it, and keeps it while the Scope is open. */
export const campaign = (
  { acquire, millis, release, renew }: Lease
): Effect.Effect<Leadership, LogRefused, Scope.Scope> =>
  Effect.gen(function*() {
    const now = yield* Durations.makeStopwatch
    const pause = Effect.interruptible(Durations.sleep(millis / 3))
    const attempt: Effect.Effect<{ readonly term: number; readonly begun: number }, LogRefused> = Effect.suspend(() => {
      const begun = now()
      return acquire.pipe(
        Effect.catch((error) => error._tag === "LogRefused" ? Effect.fail(error) : Effect.succeed(undefined)),
        Effect.flatMap((term) => term === undefined ? Effect.andThen(pause, attempt) : Effect.succeed({ term, begun }))
      )
    })
    const { begun, term } = yield* Effect.acquireRelease(
      attempt,
      (held) => Standstill.finalizer(Effect.ignore(release(held.term)))
    )
    const lost = yield* Deferred.make<void>()
    const hold = Effect.gen(function*() {
      for (let asked = begun, until = begun + heldPart * millis;;) {
        yield* Durations.sleep(Math.max(0, Math.min(asked + millis / 3, until) - now()))
        asked = now()
        if (asked >= until) return
        const answer = yield* Effect.option(Effect.timeout(renew(term), until - asked))
        if (Option.isNone(answer)) continue
        if (!answer.value) return
        until = asked + heldPart * millis
      }
    })
    yield* Microtask.forkScoped(Effect.andThen(hold, Deferred.succeed(lost, undefined)))
    return { term, lost: Microtask.awaitDeferred(lost) }
  })
