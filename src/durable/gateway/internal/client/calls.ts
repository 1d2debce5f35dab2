/**
 * Repeats a call under one key, and as one user, until it has an outcome. Once an attempt may have arrived without an
 * answer, the call is in doubt. Only a stored outcome settles that: the attempt could still run after any refusal.
 *
 * A call belongs to the user of the token that its client had when the call was made.
 */
import type * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Durations from "../../../../time/Durations.js"
import type { Payload } from "../rpc/group.js"
import type { Credential } from "./Credentials.js"
import { backOff, type Dialer, type Session, tokenInTime } from "./Dialer.js"
import { isFirst, type Lanes, mayLeave, predecessorOf, type Turn, waitUntil, wakeOthers } from "./Lanes.js"
import {
  closed,
  errorOf,
  isLimit,
  isOtherRelease,
  isOutOfTurn,
  isPassing,
  isUnauthenticated,
  late,
  lost,
  maxOtherReleases,
  outcomeUnknown,
  type Setback
} from "./setbacks.js"

interface Call {
  /** A view has no key, and is never in doubt. */
  readonly request: Omit<Payload<"Call">, "age" | "user" | "timeout" | "order">
  /** True if the client has drawn the key, so that an answer cannot be that of an earlier call. */
  readonly isNewKey: boolean
  readonly timeout: number
  readonly declared: (json: string) => unknown
  /** The first attempt waits for this. */
  readonly ready: Effect.Effect<void>
}

const behind = lost("an earlier call of this client to the actor has not ended in time")

const maxQueued = 10_000
const crowded: Setback = {
  _tag: "Refused",
  reason: "Overloaded",
  detail: `${maxQueued} calls already wait for the actor`
}
const otherUser: Setback = {
  _tag: "GatewayRefused",
  reason: "Forbidden",
  detail: "the call was made before the user of this client changed. Make it again if the present user wants it"
}
const overtaken = lost("the answer was lost, and the view may now show later calls of this client")

/** The gateway's share of the time that is left. The rest is for its refusal to arrive, or for another gateway. */
const shareOf = (left: number): number =>
  Math.max(1, Math.floor(Math.min(left * 0.9, Math.max(5_000, left / 2), 60_000)))

/** The monotonic clock stands still while a laptop sleeps, and the time of day can be set back. */
const ageOn = (clock: Clock.Clock): () => number => {
  const [elapsed, begin] = [Durations.stopwatch(clock), clock.currentTimeMillisUnsafe()]
  return () => Math.ceil(Math.max(elapsed(), clock.currentTimeMillisUnsafe() - begin))
}

class Attempts {
  readonly #elapsed: () => number
  readonly #age: () => number
  readonly #turn: Turn
  /** The user whom the client knew when the call was made. */
  readonly #knownUser: string | undefined
  /** The answer to the question for the token, which is put when the call is made. */
  readonly #asked: Effect.Effect<Credential, Setback>
  #user: string | undefined
  #credential: Credential | undefined
  /** The attempts that may have run. */
  #doubts = 0
  /** True if the refusals so far may have answered copies of an attempt that has run. */
  #mayBeCopy = false
  #last = late
  #otherReleases = 0
  #hasPermit = false
  #isSettled = false

  constructor(
    private readonly dialer: Dialer,
    private readonly lanes: Lanes,
    private readonly given: Call,
    clock: Clock.Clock
  ) {
    const { id, key, type } = given.request
    const { credentials } = dialer
    this.#knownUser = credentials.user
    this.#asked = credentials.ask()
    if (!credentials.canChange) this.#user = credentials.user
    this.#elapsed = Durations.stopwatch(clock)
    this.#age = ageOn(clock)
    this.#turn = lanes.enter(type, id, key === undefined)
    if (!isFirst(this.#turn)) this.#last = behind
  }

  /** The verdict waits until the attempts have stopped, so that none leaves after it. */
  run(): Effect.Effect<string, unknown> {
    const { ready, timeout } = this.given
    if (this.#turn.lane.length > maxQueued) return this.#recover(0, crowded, false)
    const start = this.#user === undefined ? Effect.andThen(this.#learnToken(this.#asked, 0), ready) : ready
    const end = Effect.map(Effect.timeoutOption(this.dialer.closed, timeout), ({ _tag }) =>
      Effect.suspend(() => {
        if (_tag === "Some") this.#last = closed
        return this.#giveUp(_tag === "Some" ? "Stopped" : "Deadline")
      }))
    return Effect.flatMap(
      Effect.raceFirst(
        Effect.interruptible(Effect.exit(Effect.andThen(start, this.#attempt(0)))),
        Effect.interruptible(end)
      ),
      (verdict): Effect.Effect<string, unknown> => verdict
    )
  }

  leave(): void {
    this.lanes.leave(
      this.#turn,
      this.#isSettled ? this.given.isNewKey ? "Executed" : undefined : this.#mayHaveRun ? "InDoubt" : undefined
    )
  }

  get #mayHaveRun(): boolean {
    return !this.#turn.isView && (this.#doubts > 0 || this.#mayBeCopy)
  }

  #giveUp(reason: "Deadline" | "SessionExpired" | "Stopped"): Effect.Effect<never, unknown> {
    const [{ declared, request }, last] = [this.given, this.#last]
    return Effect.fail(
      this.#mayHaveRun && last._tag !== "Declared"
        ? outcomeUnknown(reason, request.key!, last)
        : errorOf(last, declared)
    )
  }

  /** A token that comes only after a failure may be that of the next user, so it must be that of the known one. */
  #learnToken(asked: Effect.Effect<Credential, Setback>, failures: number): Effect.Effect<void, unknown> {
    return Effect.matchEffect(tokenInTime(asked, failures > 0 ? 15_000 : 5_000), {
      onSuccess: (credential) => {
        this.#credential = credential
        return Effect.flatMap(this.#bind(credential), () => {
          const mayBeNextUser = failures > 0 && this.#user !== (this.#knownUser ?? this.#user)
          return mayBeNextUser ? Effect.asVoid(this.#recover(0, otherUser, false)) : Effect.void
        })
      },
      onFailure: (setback) => {
        this.#last = setback
        return Effect.flatMap(backOff(failures), () => this.#learnToken(this.dialer.credentials.ask(), failures + 1))
      }
    })
  }

  /** Waits until a gateway has named the user of the call. */
  #bind(credential: Credential): Effect.Effect<void, unknown> {
    const { dialer } = this
    const user = Effect.suspend(() =>
      credential.user ??
        Effect.flatMap(dialer.sessionFor(credential), () => credential.user ?? dialer.userOf(credential))
    )
    return Effect.matchEffect(user, {
      onSuccess: (id) =>
        Effect.sync(() => {
          this.#user = id
        }),
      onFailure: (setback) => {
        this.#last = setback
        return isPassing(setback)
          ? Effect.andThen(backOff(0, setback), this.#bind(credential))
          : this.#giveUp("Stopped")
      }
    })
  }

  #attempt(failures: number): Effect.Effect<string, unknown> {
    const connect = this.#credential === undefined ? this.dialer.session : this.dialer.sessionFor(this.#credential)
    return Effect.matchEffect(Effect.andThen(waitUntil(this.#turn, mayLeave), connect), {
      // the dialer has its own pauses
      onFailure: (setback) => this.#recover(0, setback, isPassing(setback)),
      onSuccess: (session) =>
        session.user === this.#user ? this.#send(failures, session) : this.#recover(0, otherUser, false)
    })
  }

  #send(failures: number, session: Session): Effect.Effect<string, unknown> {
    const [{ request, timeout }, turn, sentAt] = [this.given, this.#turn, this.#elapsed()]
    const [predecessor, { lane }] = [predecessorOf(turn), turn]
    if (predecessor !== undefined) turn.missed = predecessor
    if (!isFirst(turn) && predecessor?.session !== session) return this.#attempt(failures)
    // in a long queue each call would otherwise leave just before its deadline, and none would get its answer
    if (!this.#mayHaveRun && timeout - sentAt < Math.min(1.2 * (lane.roundTrip ?? 0), timeout / 10)) {
      return this.#recover(0, behind, false)
    }
    const keyed = !turn.isView && { order: this.lanes.orderOf(turn), ...this.#mayHaveRun && { age: this.#age() } }
    if (!turn.isView) { for (const one of lane.slice(0, lane.indexOf(turn))) one.isFollowed = one.isView }
    this.#doubts++
    if (this.#last === behind) this.#last = late
    const answer = session.call({
      ...request,
      user: session.user,
      timeout: shareOf(timeout - sentAt),
      ...keyed
    }, {
      follows: predecessor?.id,
      hasSuccessor: lane.length > 1,
      onSent: (id) => {
        turn.sent = { session, id }
        wakeOthers(turn)
      }
    })
    return Effect.matchEffect(answer, {
      onSuccess: (json) => {
        this.#isSettled = true
        lane.roundTrip = turn.sent === undefined ? this.#elapsed() - sentAt : 0
        return Effect.succeed(json)
      },
      onFailure: (setback) => this.#onSetback(failures, session, setback)
    })
  }

  #onSetback(failures: number, session: Session, setback: Setback): Effect.Effect<string, unknown> {
    this.#turn.sent = undefined
    this.#isSettled = setback._tag === "Declared"
    if (setback._tag !== "Lost" && setback._tag !== "OutcomeUnknown") this.#doubts--
    const mayPass = isPassing(setback) || isUnauthenticated(setback) || isOutOfTurn(setback)
    this.#mayBeCopy = "mayBeCopy" in setback || this.#mayBeCopy && mayPass
    if (this.#turn.isFollowed && (setback._tag === "Lost" || "mayBeCopy" in setback)) {
      this.dialer.learn(session, setback)
      return this.#recover(failures, overtaken, false)
    }
    this.#turn.isFollowed = false
    if (isOutOfTurn(setback)) return this.#attempt(failures)
    this.dialer.learn(session, setback)
    return this.#recover(
      failures,
      setback,
      mayPass || isOtherRelease(setback) && this.#otherReleases++ < maxOtherReleases
    )
  }

  #recover(failures: number, setback: Setback, mayPass: boolean): Effect.Effect<string, unknown> {
    this.#last = setback
    if (!mayPass) {
      return this.#giveUp("reason" in setback && setback.reason === "SessionExpired" ? "SessionExpired" : "Stopped")
    }
    // a call that is not the first has its pause while it waits for the others
    if (!isFirst(this.#turn)) return this.#attempt(failures)
    return Effect.flatMap(backOff(failures, setback), () => {
      if (this.#hasPermit || !isLimit(setback)) return this.#attempt(failures + 1)
      this.#hasPermit = true
      return this.dialer.permits.withPermits(1)(this.#attempt(failures + 1))
    })
  }
}

/** Returns the JSON of the answer. */
export const call = (dialer: Dialer, lanes: Lanes, given: Call): Effect.Effect<string, unknown> =>
  Effect.acquireUseRelease(
    Effect.clockWith((clock) => Effect.succeed(new Attempts(dialer, lanes, given, clock))),
    (attempts) => attempts.run(),
    (attempts) => Effect.sync(() => attempts.leave())
  )
