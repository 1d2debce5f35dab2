/** Asks the application who a client is, and what it may do. Only a clear yes in time allows anything. */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { HttpServerRequest } from "effect/http/HttpServerRequest"
import * as Semaphore from "effect/Semaphore"
import { errorsOf } from "../../../../fibers/Causes.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import * as Durations from "../../../../time/Durations.js"
import { type OnRead, Witness } from "../../../actors/internal/calls/Witness.js"
import { textOf } from "../../../actors/internal/errors.js"
import type { Tasks } from "../../../actors/internal/runtime/Tasks.js"
import { maxNameLength } from "../../../actors/internal/settings.js"
import { type Failures, overLimit, refusal } from "./failures.js"
import type { Lease } from "./Lease.js"
import type { Settings } from "./limits.js"
import type { Counts } from "./metrics.js"
import type { Failure, Session, Upload, Visitor } from "./types.js"

interface User {
  readonly id: string
  readonly expiresAt?: Date | number | undefined
}

export interface Attempt {
  readonly type: string
  readonly id: string
  readonly action: "call" | "watch" | "events" | "presence"
  readonly message: unknown
}

/** What a stream asks for. */
export interface Claim {
  readonly attempt: Attempt
  /** True for a watcher who can apply events to its view. Without the right to them it gets whole views. */
  readonly wantsEvents?: boolean
  /** Only a stream of events has one. */
  readonly lease?: Lease
}

/** What `authorize` allows a stream of the events of its actor. */
export interface Rights {
  readonly hasEvents: boolean
  /** Set if `authorize` has named the number after which they begin. */
  readonly eventsAfter?: number | undefined
}

export interface Rules {
  readonly authenticate: (credentials: Visitor["credentials"]) => unknown
  readonly authorize: (attempt: Attempt & { readonly user: User }) => unknown
}

const allowed = Effect.succeed(true)

const withoutEvents: Rights = { hasEvents: false }
const withEvents: Rights = { hasEvents: true }

/** Returns undefined unless a result of `authorize` is a clear yes. */
const rightsIn = (verdict: unknown): Rights | undefined => {
  if (verdict === true) return withEvents
  const { eventsAfter } = Object(verdict)
  return Number.isSafeInteger(eventsAfter) && eventsAfter >= 0 ? { hasEvents: true, eventsAfter } : undefined
}

const wrongVerdict = "must return a boolean or { eventsAfter: number }, or an Effect of one"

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
  "TimeoutError",
  "UnknownError" // what `Effect.tryPromise` fails with
]

const isUser = (value: unknown): value is User => {
  const { expiresAt = 0, id }: Partial<User> = Object(value)
  const time = expiresAt instanceof Date ? expiresAt.getTime() : expiresAt
  return typeof id === "string" && id !== "" && id.length <= maxNameLength && typeof time === "number" && !isNaN(time)
}

/** Fails when the credentials expire, unless they are renewed before. */
const expiryOf = (session: Session): Effect.Effect<never, Failure> =>
  Microtask.forever(Effect.suspend((): Effect.Effect<void, Failure> => {
    const left = session.expiresIn()
    return left > 0 ? Durations.sleep(Math.ceil(left)) : Effect.fail(expired)
  }))

/** The calls and streams of a socket share one session, and so each new check of its credentials. */
class RenewedSession implements Session {
  readonly credentials: Visitor["credentials"]
  readonly context: Visitor["context"]
  readonly upload: Visitor["upload"]
  private endsAt = 0
  private renewsAt = 0
  private verdict: Effect.Effect<never, Failure> | undefined = undefined
  private lock: Semaphore.Semaphore | undefined = undefined

  constructor(private readonly access: Access, visitor: Visitor, public user: User) {
    this.credentials = visitor.credentials
    this.context = visitor.context
    this.upload = visitor.upload
    this.accept(user)
  }

  dueAt(): number {
    return Math.min(this.endsAt, this.renewsAt)
  }

  expiresIn(): number {
    return this.endsAt - this.access.clocks.now()
  }

  check(): Effect.Effect<void, Failure> | undefined {
    const now = this.access.clocks.now()
    if (now >= this.endsAt) return Effect.fail(expired)
    if (now < this.renewsAt) return this.verdict
    return (this.lock ??= Semaphore.makeUnsafe(1)).withPermits(1)(Effect.suspend(() => this.renew()))
  }

  private renew(): Effect.Effect<void, Failure> {
    if (this.access.clocks.now() < this.renewsAt) return this.verdict ?? Effect.void
    return Effect.matchEffect(this.access.identify(this), {
      onSuccess: (fresh) =>
        fresh.id === this.user.id ? Effect.sync(() => this.accept(fresh)) : this.reject(denials.authenticate),
      onFailure: (failure) => this.reject(failure)
    })
  }

  private accept(user: User): void {
    const now = this.access.clocks.now()
    this.user = user
    this.endsAt = now + this.access.lifetimeOf(user)
    this.renewsAt = now + this.access.limits.recheckAfter
    this.verdict = undefined
  }

  private reject(failure: Failure): Effect.Effect<never, Failure> {
    const now = this.access.clocks.now()
    if (failure._tag === "GatewayRefused" && failure.reason === "Unauthenticated") this.endsAt = now
    this.renewsAt = now + 1_000
    return this.verdict = Effect.fail(failure)
  }
}

/** Returns the result of a rule. An exception becomes an Effect that dies. */
const resultOf = <A>(rules: Rules, rule: (argument: A) => unknown, argument: A): unknown => {
  try {
    const result = rule.call(rules, argument)
    if (result instanceof Promise) result.catch(() => {}) // it is denied, and must not end the process
    return result
  } catch (error) {
    return Exit.die(error)
  }
}

/**
 * `authenticate`, `authorize` and `identify` call their rule at once, so that a plain result costs no step of a fiber. Call
 * them only where their Effect runs next.
 */
export class Access {
  /** The bodies that `authenticate` waits for. They count as bytes, so that slow ones use up no `maxUnauthenticated`. */
  readonly uploads = new Set<Upload>()
  private authenticating = 0

  constructor(
    private readonly rules: Rules,
    readonly limits: Settings,
    readonly clocks: Pick<Tasks, "now" | "wallClock">,
    private readonly failures: Failures,
    private readonly counts: Counts
  ) {}

  authenticate(visitor: Visitor): Effect.Effect<Session, Failure> {
    if (this.authenticating - this.uploads.size >= this.limits.maxUnauthenticated) return this.refuseCrowd()
    const user = this.identify(visitor)
    const session = Effect.map(user, (one) => new RenewedSession(this, visitor, one))
    if (Exit.isExit(user)) return session
    return Effect.acquireUseRelease(
      Effect.sync(() => ++this.authenticating - this.uploads.size),
      (count) => count > this.limits.maxUnauthenticated ? this.refuseCrowd() : session,
      () => Effect.sync(() => this.authenticating--)
    )
  }

  authorize(session: Session, attempt: Attempt): Effect.Effect<Rights, Failure> {
    const check = session.check()
    return check === undefined
      ? this.permit(session, attempt)
      : Effect.flatMap(check, () => this.permit(session, attempt))
  }

  /** Fails unless the stream is allowed. The witness sees what `authorize` reads. */
  authorizeStream(
    session: Session,
    { attempt, wantsEvents = false }: Claim,
    witness: OnRead
  ): Effect.Effect<Rights, Failure> {
    const rules = Effect.flatMap(
      Effect.suspend(() => this.permit(session, attempt)),
      (rights) =>
        wantsEvents
          ? this.rightsToEvents(session, attempt)
          : Effect.succeed(attempt.action === "events" ? rights : withoutEvents)
    )
    return Effect.andThen(
      Effect.suspend(() => session.check() ?? Effect.void),
      Effect.provideService(rules, Witness, witness)
    )
  }

  /** Checks an open stream again. A check that takes long does not extend the credentials. */
  confirm(session: Session, claim: Claim, witness: OnRead): Effect.Effect<Rights, Failure> {
    return Effect.suspend(() => {
      const check = Effect.catchDefect(this.authorizeStream(session, claim, witness), this.failures.broken)
      const rules = claim.wantsEvents === true ? 3 : 2
      const isSafe = session.expiresIn() > rules * this.limits.accessTimeout
      return isSafe ? check : Effect.flatten(Effect.raceFirst(Effect.exit(check), Effect.exit(expiryOf(session))))
    })
  }

  identify(visitor: Visitor): Effect.Effect<User, Failure> {
    const result = resultOf(this.rules, this.rules.authenticate, visitor.credentials)
    return Effect.isEffect(result)
      ? Effect.flatMap(this.settle("authenticate", visitor, result), (user) => this.admit(user))
      : this.admit(result)
  }

  lifetimeOf({ expiresAt }: User): number {
    return expiresAt === undefined ? Infinity : Number(expiresAt) - this.clocks.wallClock()
  }

  private noteDenial({ user }: Session, { action, id, message, type }: Attempt): Effect.Effect<void> {
    const what = `${Object(message)._tag ?? action} of ${type}`
    return this.failures.note(
      what,
      `authorize has denied ${what} ${JSON.stringify(id)} to the user ${JSON.stringify(user.id)}`
    )
  }

  private refuseCrowd(): Effect.Effect<never, Failure> {
    this.counts.limited++
    return Effect.fail(overLimit("too many requests wait for authentication (maxUnauthenticated)", 1_000))
  }

  private admit(user: unknown): Effect.Effect<User, Failure> {
    if (!user) return this.deny("authenticate")
    if (!isUser(user)) return this.deny("authenticate", "must return { id: string, expiresAt? }, or an Effect of it")
    if (this.lifetimeOf(user) > 0) return Effect.succeed(user)
    const isSeconds = Number(user.expiresAt) * 1_000 > this.clocks.wallClock() && Number(user.expiresAt) < 1e10
    return isSeconds ? this.failures.hide(expired, "expiresAt takes milliseconds, not seconds") : Effect.fail(expired)
  }

  private permit(session: Session, attempt: Attempt): Effect.Effect<Rights, Failure> {
    const asked = this.verdictOn(session, attempt)
    if (asked === allowed) return Effect.succeed(withEvents)
    return Effect.flatMap(asked, (verdict) => {
      const rights = rightsIn(verdict)
      if (rights !== undefined) return Effect.succeed(rights)
      return Effect.andThen(
        this.noteDenial(session, attempt),
        this.deny("authorize", verdict ? wrongVerdict : undefined)
      )
    })
  }

  /** A no refuses no request, so it is neither logged nor counted. A rule that cannot decide allows nothing. */
  rightsToEvents(session: Session, { id, type }: Attempt): Effect.Effect<Rights> {
    return Effect.match(this.verdictOn(session, { type, id, action: "events", message: undefined }), {
      onSuccess: (verdict) => rightsIn(verdict) ?? withoutEvents,
      onFailure: () => withoutEvents
    })
  }

  private verdictOn(session: Session, { action, id, message, type }: Attempt): Effect.Effect<unknown, Failure> {
    const result = resultOf(this.rules, this.rules.authorize, { type, id, action, message, user: session.user })
    if (result === true) return allowed
    const subject = () => `authorize of ${JSON.stringify([session.user.id, action, type, id])}`
    return this.settle("authorize", session, result, subject)
  }

  /** Runs the result of a rule if it is an Effect. */
  private settle(
    name: keyof Rules,
    { context, credentials, upload }: Visitor,
    result: unknown,
    subject = (): string => name
  ): Effect.Effect<unknown, Failure> {
    const deny = (cause: Cause.Cause<unknown>) => {
      const error = Cause.squash(cause)
      if (errorsOf(cause).length > 0 && !outages.includes(Object(error)._tag)) {
        return Effect.andThen(
          this.failures.note(name, `${subject()} has denied by failing: ${textOf(cause)}`),
          this.deny(name)
        )
      }
      const thrown = Cause.isUnknownError(error) ? error.cause : error
      return this.failures.hide(undecided, `${subject()} has thrown`, Cause.fail(thrown))
    }
    if (!Effect.isEffect(result)) return Effect.succeed(result)
    if (Exit.isExit(result)) return Effect.catchCause(result, deny)
    // the type of the app requires the services of its rules
    return Effect.scoped(result as Effect.Effect<unknown, unknown>).pipe(
      Effect.updateContext((own: Context.Context<never>) =>
        Context.add(Context.merge(own, context), HttpServerRequest, credentials.request)
      ),
      Effect.exit,
      Effect.raceFirst(this.timeout(upload, this.limits.accessTimeout, this.timeWithout(upload))),
      Effect.interruptible,
      Effect.flatMap((exit) => {
        // whatever the rule has made of a refused body, its client must learn the cause
        if (upload?.failure !== undefined) return Effect.fail(upload.failure)
        return exit === undefined
          ? this.failures.hide(late, `${subject()} has exceeded accessTimeout`)
          : Effect.catchCause(exit, deny)
      })
    )
  }

  /** Reads a clock that stands still while the body arrives. */
  private timeWithout(upload: Upload | undefined): number {
    return this.clocks.now() - (upload?.millis() ?? 0)
  }

  private timeout(upload: Upload | undefined, wait: number, begunAt: number): Effect.Effect<undefined> {
    return Effect.flatMap(Durations.sleep(wait), () => {
      const left = Math.floor(begunAt + this.limits.accessTimeout - this.timeWithout(upload))
      return left > 0 ? this.timeout(upload, Math.max(left, 100), begunAt) : Effect.succeed(undefined)
    })
  }

  private deny(name: keyof Rules, mistake?: string): Effect.Effect<never, Failure> {
    this.counts.denied++
    return mistake === undefined ? Effect.fail(denials[name]) : this.failures.hide(denials[name], `${name} ${mistake}`)
  }
}
