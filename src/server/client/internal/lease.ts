/**
 * Grants leases, and keeps them alive until a Scope closes.
 *
 * @internal
 */
import * as Deferred from "effect/Deferred"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import type { Leased } from "../../../cluster/contract/keys.js"
import { LeaseOptions } from "../../../cluster/contract/keys.js"
import { clampedSeconds } from "../../../fibers/clamping.js"
import * as Microtask from "../../../fibers/Microtask.js"
import * as Durations from "../../../time/Durations.js"
import type { WriteError } from "../ClientError.js"
import { invalid } from "./failures.js"
import type { Members } from "./members.js"

/** The part of a lease that is used, because clocks may differ by a twentieth. */
const trusted = 0.95

const readLease = Schema.decodeEffect(LeaseOptions)

/** Returns the time of a lease, which is in whole seconds. */
export const secondsOf = (ttl: Duration.Input): number => Math.max(1, Math.ceil(clampedSeconds(ttl)))

/** Grants a lease of `ttl` seconds. `onAsk` is called before each request. */
export const grant = (members: Members, ttl: number, onAsk = () => {}): Effect.Effect<Leased, WriteError> =>
  members.askForChange(({ api }) => {
    onAsk()
    return Effect.flatMap(
      Effect.mapError(readLease({ ttl }), invalid),
      (payload) => api.keys.grantLease({ payload, urlParams: {} })
    )
  }) // an unused lease ends after its time

/** How long one request for a renewal may take. The lease then outlasts a silent member. */
export const renewalMillis = (ttl: number): number => Math.ceil(ttl * 1_000 / 4)

export interface Lease {
  readonly lease: number
  /** Ends when the lease may be over. */
  readonly lost: Effect.Effect<void>
}

/** Grants a lease of `ttl` seconds, and ends it with the Scope. */
export const hold = (members: Members, ttl: number): Effect.Effect<Lease, WriteError, Scope.Scope> =>
  Effect.gen(function*() {
    const now = yield* Durations.makeStopwatch
    const limitMillis = renewalMillis(ttl)
    const urlParams = { timeout: Math.min(limitMillis, 60_000) }
    let sent = 0
    /** The time of a lease begins when the last request was sent, or later. */
    const onAsk = (): void => {
      sent = now()
    }
    const { lease } = yield* grant(members, ttl, onAsk)
    yield* Effect.addFinalizer(() =>
      members.ask(({ api }) => api.keys.revokeLease({ path: { lease }, urlParams: {} }), { isRepeatable: true }).pipe(
        Effect.interruptible,
        Effect.timeout(ttl * 1_000), // it has ended then
        Effect.ignore
      )
    )
    const lost = yield* Deferred.make<void>()
    const renewed = members.ask(({ api }) => {
      onAsk()
      return api.keys.keepAlive({ path: { lease }, urlParams })
    }, { isRepeatable: true, limitMillis }).pipe(
      Effect.retry({ while: (error) => error._tag !== "LeaseNotFound", schedule: Schedule.spaced("200 millis") }),
      Effect.isSuccess
    )
    const renew: Effect.Effect<void> = Effect.suspend(() => {
      const end = sent + trusted * ttl * 1_000
      return Effect.delay(renewed, Math.max(0, sent + ttl * 1_000 / 3 - now())).pipe(
        Effect.timeoutOrElse({ duration: Math.max(0, end - now()), orElse: () => Effect.succeed(false) }),
        Effect.flatMap((isRenewed) => isRenewed ? renew : Effect.asVoid(Deferred.succeed(lost, undefined)))
      )
    })
    yield* Microtask.forkScoped(renew)
    return { lease, lost: Microtask.awaitDeferred(lost) }
  })
