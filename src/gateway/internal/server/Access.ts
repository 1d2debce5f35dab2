/** Asks the application who a client is, and what it may do. Only a clear yes in time allows anything. */
import type { HttpServerRequest } from "@effect/platform/HttpServerRequest"
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { textOf } from "../../../durable/internal/errors.js"
import type { Tasks } from "../../../durable/internal/runtime/Tasks.js"
import { maxNameLength } from "../../../durable/internal/settings.js"
import * as Durations from "../../../time/Durations.js"
import { type Failures, overLimit, refusal } from "./failures.js"
import type { Settings } from "./limits.js"
import type { Counts } from "./metrics.js"
import type { Failure, Session } from "./types.js"

interface User {
  readonly id: string
  readonly expiresAt?: Date | number | undefined
}

interface Credentials {
  readonly token: string | undefined
  readonly request: HttpServerRequest
}

export interface Attempt {
  readonly type: string
  readonly id: string
  readonly action: "call" | "watch" | "events"
  readonly message: unknown
}

export interface Rules {
  readonly authenticate: (credentials: Credentials) => unknown
  readonly authorize: (attempt: Attempt & { readonly user: User }) => unknown
}

const denials = {
  authenticate: refusal("Unauthenticated", "the credentials are missing or not valid"),
  authorize: refusal("Forbidden", "the user may not do this")
}

const expired = refusal("Unauthenticated", "the credentials have expired")

/** A client tries again after this, so a slow database of users signs nobody out. */
const late: Failure = { _tag: "Refused", reason: "Unreachable", detail: "access could not be checked in time" }

const undecided: Failure = { ...late, detail: "access could not be checked" }

/** A call or a wait within a rule has failed, so the rule has not decided. */
const outages = [
  "Refused",
  "OutcomeUnknown",
  "StepFailed",
  "ActorStoreError",
  "QueryRefused",
  "TimeoutException",
  "TimeoutError"
]

/** What `Effect.tryPromise` fails with, in each edition. */
const isRejection = (error: unknown): boolean => ["UnknownException", "UnknownError"].includes(Object(error)._tag)

const isUser = (value: unknown): value is User => {
  const { expiresAt = 0, id }: Partial<User> = Object(value)
  const time = expiresAt instanceof Date ? expiresAt.getTime() : expiresAt
  return typeof id === "string" && id !== "" && id.length <= maxNameLength && typeof time === "number" && !isNaN(time)
}

/** Fails when the credentials expire, unless they are renewed before. */
const expiryOf = (session: Session): Effect.Effect<never, Failure> =>
  Effect.forever(Effect.suspend((): Effect.Effect<void, Failure> => {
    const left = session.expiresIn()
    return left > 0 ? Durations.sleep(Math.ceil(left)) : Effect.fail(expired)
  }))

export class Access {
  private authenticating = 0

  constructor(
    private readonly rules: Rules,
    private readonly limits: Settings,
    private readonly clocks: Pick<Tasks, "now" | "wallClock">,
    private readonly failures: Failures,
    private readonly counts: Counts
  ) {}

  authenticate(credentials: Credentials): Effect.Effect<Session, Failure> {
    const session = Effect.flatMap(
      Effect.context<never>(),
      (context) => Effect.map(this.identify(credentials, context), (user) => this.sessionOf(user, credentials, context))
    )
    return Effect.acquireUseRelease(
      Effect.sync(() => ++this.authenticating),
      (count) => {
        if (count <= this.limits.maxUnauthenticated) return session
        this.counts.limited++
        return Effect.fail(overLimit("too many requests wait for authentication (maxUnauthenticated)", 1_000))
      },
      () => Effect.sync(() => this.authenticating--)
    )
  }

  authorize(session: Session, attempt: Attempt): Effect.Effect<void, Failure> {
    const verdict = this.ask(
      "authorize",
      session.context,
      () => this.rules.authorize({ ...attempt, user: session.user }),
      () => `authorize of ${JSON.stringify([session.user.id, attempt.action, attempt.type, attempt.id])}`
    )
    return Effect.flatMap(Effect.zipRight(session.check, verdict), (result) =>
      result === true
        ? Effect.void
        : Effect.zipRight(
          this.noteDenial(session, attempt),
          this.deny("authorize", result ? "must return a boolean, or an Effect of one" : undefined)
        ))
  }

  authorizeAll(session: Session, attempts: ReadonlyArray<Attempt>): Effect.Effect<void, Failure> {
    return Effect.forEach(attempts, (attempt) => this.authorize(session, attempt), { discard: true })
  }

  /** Waits until `time`, and checks again. A check that takes long does not extend the credentials. */
  review(session: Session, attempts: ReadonlyArray<Attempt>, time: number): Effect.Effect<void, Failure> {
    return Effect.flatMap(Durations.sleep(Math.max(1, Math.ceil(time - this.clocks.now()))), () => {
      const check = Effect.catchAllDefect(this.authorizeAll(session, attempts), this.failures.broken)
      const isSafe = session.expiresIn() > (attempts.length + 1) * this.limits.accessTimeout
      return isSafe ? check : Effect.flatten(Effect.raceFirst(Effect.exit(check), Effect.exit(expiryOf(session))))
    })
  }

  private noteDenial({ user }: Session, { action, id, message, type }: Attempt): Effect.Effect<void> {
    const what = `${Object(message)._tag ?? action} of ${type}`
    return this.failures.note(
      what,
      `authorize has denied ${what} ${JSON.stringify(id)} to the user ${JSON.stringify(user.id)}`
    )
  }

  private identify(credentials: Credentials, context: Context.Context<never>): Effect.Effect<User, Failure> {
    return Effect.flatMap(this.ask("authenticate", context, () => this.rules.authenticate(credentials)), (user) => {
      if (!user) return this.deny("authenticate")
      if (!isUser(user)) return this.deny("authenticate", "must return { id: string, expiresAt? }, or an Effect of it")
      if (this.lifetimeOf(user) > 0) return Effect.succeed(user)
      const isSeconds = Number(user.expiresAt) * 1_000 > this.clocks.wallClock() && Number(user.expiresAt) < 1e10
      return isSeconds ? this.failures.hide(expired, "expiresAt takes milliseconds, not seconds") : Effect.fail(expired)
    })
  }

  private lifetimeOf({ expiresAt = Infinity }: User): number {
    return Number(expiresAt) - this.clocks.wallClock()
  }

  /** The calls and streams of a socket share one session, and so each new check of its credentials. */
  private sessionOf(user: User, credentials: Credentials, context: Context.Context<never>): Session {
    const { clocks: { now }, limits: { recheckAfter } } = this
    let [endsAt, dueAt] = [now() + this.lifetimeOf(user), now() + recheckAfter]
    let verdict: Effect.Effect<void, Failure> = Effect.void
    let lock: Effect.Semaphore | undefined
    const onSuccess = (fresh: User) => {
      if (fresh.id !== user.id) return onFailure(denials.authenticate)
      session.user = fresh
      endsAt = now() + this.lifetimeOf(fresh)
      dueAt = now() + recheckAfter
      return verdict = Effect.void
    }
    const onFailure = (failure: Failure) => {
      if (failure._tag === "GatewayRefused") endsAt = now()
      dueAt = now() + 1_000
      return verdict = Effect.fail(failure)
    }
    const renew = () =>
      now() < dueAt ? verdict : Effect.matchEffect(this.identify(credentials, context), { onSuccess, onFailure })
    const session = {
      user,
      context,
      expiresIn: () => endsAt - now(),
      dueAt: () => Math.min(endsAt, dueAt),
      check: Effect.suspend((): Effect.Effect<void, Failure> => {
        if (now() >= endsAt) return Effect.fail(expired)
        return now() < dueAt ? verdict : (lock ??= Effect.unsafeMakeSemaphore(1)).withPermits(1)(Effect.suspend(renew))
      })
    }
    return session
  }

  /** A rule that returns a plain value needs no timer. */
  private ask(
    name: keyof Rules,
    context: Context.Context<never>,
    rule: () => unknown,
    subject = (): string => name
  ): Effect.Effect<unknown, Failure> {
    const deny = (cause: Cause.Cause<unknown>) => {
      const error = Cause.squash(cause)
      if ([...Cause.failures(cause)].length > 0 && !isRejection(error) && !outages.includes(Object(error)._tag)) {
        return Effect.zipRight(
          this.failures.note(name, `${subject()} has denied by failing: ${textOf(cause)}`),
          this.deny(name)
        )
      }
      const thrown = isRejection(error) ? Object(error).cause : error
      return this.failures.hide(undecided, `${subject()} has thrown`, Cause.fail(thrown))
    }
    return Effect.matchCauseEffect(Effect.sync(rule), {
      onFailure: deny,
      onSuccess: (result) => {
        if (result instanceof Promise) result.catch(() => {}) // it is denied, and must not end the process
        if (!Effect.isEffect(result)) return Effect.succeed(result)
        if (Exit.isExit(result)) return Effect.catchAllCause(result, deny)
        // the type of the app requires the services of its rules
        return Effect.scoped(result as Effect.Effect<unknown, unknown>).pipe(
          Effect.mapInputContext((own: Context.Context<never>) => Context.merge(own, context)),
          Effect.exit,
          Effect.timeoutTo({
            duration: this.limits.accessTimeout,
            onSuccess: (exit) => Effect.catchAllCause(exit, deny),
            onTimeout: () => this.failures.hide(late, `${subject()} has exceeded accessTimeout`)
          }),
          Effect.interruptible,
          Effect.flatten
        )
      }
    })
  }

  private deny(name: keyof Rules, mistake?: string): Effect.Effect<never, Failure> {
    this.counts.denied++
    return mistake === undefined ? Effect.fail(denials[name]) : this.failures.hide(denials[name], `${name} ${mistake}`)
  }
}
