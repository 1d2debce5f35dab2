/** Keeps at most one current session with a gateway. All calls and streams share each attempt to open one. */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import type { Scope } from "effect/Scope"
import * as Semaphore from "effect/Semaphore"
import type * as EffectStream from "effect/Stream"
import * as Microtask from "../../../../fibers/Microtask.js"
import * as Requests from "../../../../fibers/Requests.js"
import * as Durations from "../../../../time/Durations.js"
import type { Payload } from "../rpc/group.js"
import type { Credential, Credentials } from "./Credentials.js"
import type { PresenceUpdate, Subscription, Update } from "./Inbox.js"
import { closed, isFull, isOtherRelease, isUnauthenticated, late, lost, type Setback } from "./setbacks.js"
import { bytesOf } from "./values.js"

/** The place of a call among those to its actor. */
export interface Place {
  /** What `onSent` has got for the call before it, unless that has ended. */
  readonly follows: unknown
  readonly hasSuccessor: boolean
  /** A session calls this if it can queue another call behind this one. */
  readonly onSent: (id: unknown) => void
}

/** A stream of presence, and the way to change its value. */
export interface Attending {
  readonly updates: EffectStream.Stream<PresenceUpdate, Setback>
  readonly send: (version: number, json: string) => void
}

/** A gateway that has accepted the credentials. */
export interface Session {
  readonly user: string
  isOpen(): boolean
  /** Returns the JSON of the answer. */
  call(call: Payload<"Call">, place: Place): Effect.Effect<string, Setback>
  follow(request: Subscription): EffectStream.Stream<Update, Setback>
  /** Only a socket has presence. */
  attend?(request: Payload<"Presence">): Attending
  /** Takes no more requests. Those that are open continue. */
  retire(): void
}

export interface Gateways {
  readonly urls: ReadonlyArray<string>
  readonly credentials: Credentials
  readonly scope: Scope
  readonly now: () => number
  readonly isClosed: () => boolean
}

/** Waits longer after each failure in a row, and at least as long as the gateway has asked. */
export const backOff = (failures: number, setback?: Setback, most = 5_000): Effect.Effect<void> =>
  Effect.flatMap(Random.next, (random) => {
    const asked = setback?._tag === "GatewayRefused" ? Math.min(setback.retryAfter ?? 0, 60_000) : 0
    return Durations.sleep(Math.ceil(asked + Math.min(100 * 2 ** failures, most) * (1 + random) / 2))
  })

/** A session looks for silence at this interval. An answer has as long to travel after the gateway has given up. */
export const tickMillis = 2_000

/** `fetch` does not tell how far an upload has come, so it gets the time that it needs at 1 kB a second. */
export const ticksToUpload = (body: string): number => Math.floor(bytesOf(body) / tickMillis)

/** Waits for the answer to a call as long as its gateway does, and then as long as bytes arrive. */
export const inTime = <A>(
  answer: Effect.Effect<A, Setback>,
  { timeout = 0 }: Payload<"Call">,
  isArriving: () => boolean
): Effect.Effect<A, Setback> => {
  const wait = (millis: number): Effect.Effect<never, Setback> =>
    Effect.flatMap(Durations.sleep(millis), () => isArriving() ? wait(tickMillis) : Effect.fail(late))
  return Effect.flatten(Effect.raceFirst(Effect.exit(answer), Effect.exit(wait(timeout + tickMillis))))
}

export const tokenInTime = (credential: Effect.Effect<Credential, Setback>, duration: number) =>
  Effect.timeoutOrElse(credential, { duration, orElse: () => Effect.fail(lost("the token has not come in time")) })

/** All gateways may be full, so a client leaves at most one for that in this time. */
const stayMillis = 10_000

export class Dialer {
  /** Calls that have met a limit take turns. A gateway admits as many by default. */
  readonly permits = Semaphore.makeUnsafe(64)
  readonly #identifying = Semaphore.makeUnsafe(1)
  readonly #closed = new Microtask.Latch()
  /** Waits until the client has closed. */
  readonly closed: Effect.Effect<void> = this.#closed.await
  #current: Session | undefined
  /** The number of the credential with which the latest session has opened. */
  #number = 0
  #url = ""
  #opening: Deferred.Deferred<Session, Setback> | undefined
  #attempts = 0
  #failures = 0
  #staysUntil = 0
  #proxyErrors = 0
  #needsFreshToken = false

  constructor(
    private readonly gateways: Gateways,
    private readonly open: (url: string, token: string | undefined) => Effect.Effect<Session, Setback>,
    private readonly report: (status: "Connecting" | "Connected" | "Disconnected") => void = () => {}
  ) {}

  /** If it fails with `Unauthenticated`, a fresh token has been refused too. */
  readonly session: Effect.Effect<Session, Setback> = Effect.suspend(() =>
    this.#current?.isOpen() && !this.gateways.isClosed()
      ? Effect.succeed(this.#current)
      : Effect.flatten(
        Effect.uninterruptible(Effect.flatMap(Deferred.make<Session, Setback>(), (one) => this.#join(one)))
      )
  )

  get credentials(): Credentials {
    return this.gateways.credentials
  }

  /** Like `session`, but it has opened with this credential or a later one. An older session keeps its open requests. */
  sessionFor(credential: Credential): Effect.Effect<Session, Setback> {
    return Effect.flatMap(this.session, (session) => {
      if (session === this.#current && this.#number >= credential.number) return Effect.succeed(session)
      session.retire()
      return this.sessionFor(credential)
    })
  }

  /** The first session of a stream, which must not be that of a user who has signed out. */
  readonly firstSession: Effect.Effect<Session, Setback> = Effect.suspend(() =>
    this.credentials.canChange && this.#current?.isOpen()
      ? Effect.flatMap(tokenInTime(this.credentials.ask(), 5_000), (credential) => this.sessionFor(credential))
      : this.session
  )

  /** Leaves the current session, unless it is that of this user. */
  keepOnly(user: string | undefined): void {
    if (this.#current?.user !== user) this.#current?.retire()
  }

  /** Leaves a session if another gateway or a fresh token could avoid its setback. */
  learn(session: Session, setback: Setback): void {
    if (!session.isOpen()) return
    this.#needsFreshToken ||= isUnauthenticated(setback)
    const { now, urls } = this.gateways
    if (isFull(setback) && urls.length > 1 && now() >= this.#staysUntil) {
      this.#staysUntil = now() + stayMillis
      return session.retire()
    }
    // behind a balancer that takes turns, each new session would use up the turn of the one gateway that works
    if (setback._tag === "Lost" && (setback.status ?? 0) >= 502 && urls.length === 1 && ++this.#proxyErrors % 4 > 0) {
      return
    }
    const isSuspect = isOtherRelease(setback) || setback._tag === "Lost" || setback._tag === "OutcomeUnknown" ||
      setback._tag === "Refused" && ["Unreachable", "Unsupported"].includes(setback.reason)
    if (isSuspect || this.#needsFreshToken) session.retire()
  }

  /** Returns the user of a credential that has been replaced. Its calls share one session, which only asks for that. */
  userOf(credential: Credential): Effect.Effect<string, Setback> {
    const ask = Effect.map(Effect.suspend(() => this.open(this.#url, credential.token)), (session) => {
      session.retire()
      if (this.#current?.isOpen()) this.report("Connected")
      credential.user = Effect.succeed(session.user)
      return session.user
    })
    const attempt = Effect.timeoutOrElse(ask, { duration: 15_000, orElse: () => Effect.fail(late) })
    return this.#identifying.withPermits(1)(
      Effect.suspend(() =>
        credential.user ?? Effect.tapError(attempt, (setback) =>
          Effect.sync(() => {
            if (isUnauthenticated(setback)) credential.user = Effect.fail(setback)
          }))
      )
    )
  }

  /** Like `backOff`, but it ends when the client closes. */
  pause(failures: number, setback?: Setback, most?: number): Effect.Effect<void> {
    return Effect.raceFirst(Effect.interruptible(backOff(failures, setback, most)), Effect.interruptible(this.closed))
  }

  readonly close = Effect.flatMap(
    this.#closed.open,
    () => this.#opening ? Deferred.fail(this.#opening, closed) : Effect.succeed(false)
  )

  /** Returns the wait for the attempt that is under way, which outlives the caller that has started it. */
  #join(opening: Deferred.Deferred<Session, Setback>): Effect.Effect<Effect.Effect<Session, Setback>> {
    if (this.gateways.isClosed()) return Effect.succeed(Effect.fail(closed))
    if (this.#current?.isOpen()) return Effect.succeed(Effect.succeed(this.#current))
    if (this.#opening !== undefined) return Effect.succeed(Microtask.awaitDeferred(this.#opening))
    this.#opening = opening
    if (this.#failures === 0) this.report("Connecting")
    const { scope, urls } = this.gateways
    const rounds = Math.floor(this.#failures / urls.length)
    const attempt = this.#dial(urls[this.#attempts++ % urls.length]!, rounds > 0 ? 15_000 : 5_000)
    return Effect.andThen(rounds > 0 ? backOff(Math.min(rounds - 1, 4)) : Effect.void, attempt).pipe(
      Effect.exit,
      Effect.flatMap((exit) => {
        this.#opening = undefined
        this.#current = exit._tag === "Success" ? exit.value : undefined
        this.#failures = this.#current ? 0 : this.#failures + 1
        this.report(this.#current ? "Connected" : "Disconnected")
        return Deferred.done(opening, exit)
      }),
      Effect.interruptible,
      Microtask.forkIn(scope),
      Requests.outside,
      Effect.as(Microtask.awaitDeferred(opening))
    )
  }

  #dial(url: string, duration: number): Effect.Effect<Session, Setback> {
    const refresh = this.#needsFreshToken
    this.#needsFreshToken = false
    this.#url = url
    const { credentials } = this
    let credential = credentials.latest
    const open = Effect.suspend(() => {
      credential = credentials.latest
      return this.open(url, credential.token)
    })
    // `authenticate` may throw for an old token
    const isStale = (one: Setback) => isUnauthenticated(one) || one._tag === "Refused" && this.#failures % 8 === 0
    const attempts = Effect.suspend(() => credentials.ask(refresh)).pipe(
      Effect.andThen(open),
      Effect.catch((one) =>
        !refresh && isStale(one) ? Effect.andThen(credentials.renew(credential), open) : Effect.fail(one)
      ),
      Effect.matchEffect({
        onSuccess: (session) => {
          this.#number = credential.number
          credentials.judge(credential, session.user)
          // another dialer has met the next user meanwhile
          if (credentials.latest.user !== undefined && credentials.user !== session.user) session.retire()
          return Effect.succeed(session)
        },
        onFailure: (setback) => {
          if (isUnauthenticated(setback)) credentials.judge(credential, undefined)
          return Effect.fail(setback)
        }
      })
    )
    return Effect.flatten(
      Effect.timeoutOrElse(Effect.exit(attempts), {
        duration,
        orElse: () => Effect.fail(lost(`the token or the answer of ${url} has not come in time`))
      })
    )
  }
}
