/**
 * Repeats a call under one key, and as one user, until it has an outcome. Once an attempt may have arrived without an
 * answer, the call is in doubt. Only a stored outcome settles that: the attempt could still run after any refusal.
 */
import type * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Clocks from "../../../edition/Clocks.js"
import * as Durations from "../../../time/Durations.js"
import type { Payload } from "../rpc/group.js"
import { backOff, type Dialer, type Session } from "./Dialer.js"
import {
  errorOf,
  isLimit,
  isOtherRelease,
  isPassing,
  isUnauthenticated,
  late,
  maxOtherReleases,
  outcomeUnknown,
  type Setback
} from "./setbacks.js"

/** A view has no key, and is never in doubt. */
type Call = Omit<Payload<"Call">, "age" | "user" | "timeout">

/** The gateway's share of the time that is left. The rest is for its refusal to arrive, or for another gateway. */
const shareOf = (left: number): number =>
  Math.max(1, Math.floor(Math.min(left * 0.9, Math.max(5_000, left / 2), 60_000)))

/** The monotonic clock stands still while a laptop sleeps, and the time of day can be set back. */
const ageOn = (clock: Clock.Clock): () => number => {
  const [elapsed, begin] = [Durations.stopwatch(clock), Clocks.timeOfDay(clock)]
  return () => Math.ceil(Math.max(elapsed(), Clocks.timeOfDay(clock) - begin))
}

/** Returns the JSON of the answer. The first attempt waits for `ready`. */
export const call = (
  dialer: Pick<Dialer<Session>, "session" | "learn" | "turns">,
  request: Call,
  timeout: number,
  declared: (json: string) => unknown,
  ready: Effect.Effect<void>
): Effect.Effect<string, unknown> =>
  Effect.clockWith((clock) => {
    const [{ key }, elapsed, age] = [request, Durations.stopwatch(clock), ageOn(clock)]
    let user: string | undefined
    /** The attempts that may have run. */
    let doubts = 0
    let last = late
    let otherReleases = 0
    let hasTurn = false

    const giveUp = (reason: "Deadline" | "SessionExpired" | "Stopped") =>
      key !== undefined && doubts > 0 && last._tag !== "Declared"
        ? outcomeUnknown(reason, key, last)
        : errorOf(last, declared)

    const recover = (failures: number, setback: Setback, mayPass: boolean): Effect.Effect<string, unknown> => {
      last = setback
      if (!mayPass) {
        return Effect.fail(
          giveUp("reason" in setback && setback.reason === "SessionExpired" ? "SessionExpired" : "Stopped")
        )
      }
      return Effect.flatMap(backOff(failures, setback), () => {
        if (hasTurn || !isLimit(setback)) return attempt(failures + 1)
        hasTurn = true
        return dialer.turns.withPermits(1)(attempt(failures + 1))
      })
    }

    const send = (session: Session) => {
      user ??= session.user
      const share = shareOf(timeout - elapsed())
      const isRepeated = doubts++ > 0 && key !== undefined
      return session.call({ ...request, user, timeout: share, ...isRepeated && { age: age() } })
    }

    const attempt = (failures: number): Effect.Effect<string, unknown> =>
      Effect.matchEffect(dialer.session, {
        // the dialer has its own pauses
        onFailure: (setback) => recover(0, setback, isPassing(setback)),
        onSuccess: (session) =>
          Effect.catchAll(send(session), (setback) => {
            if (setback._tag !== "Lost" && setback._tag !== "OutcomeUnknown") doubts--
            const mayPass = isPassing(setback) || isUnauthenticated(setback) ||
              isOtherRelease(setback) && otherReleases++ < maxOtherReleases
            return Effect.zipRight(dialer.learn(session, setback), recover(failures, setback, mayPass))
          })
      })

    // the verdict waits until the attempts have stopped, so that none leaves after it
    return Effect.flatMap(
      Effect.timeoutOption(Effect.interruptible(Effect.exit(Effect.zipRight(ready, attempt(0)))), timeout),
      (answer) => answer._tag === "Some" ? answer.value : Effect.fail(giveUp("Deadline"))
    )
  })
