/** The routes for locks and elections. */
import * as Effect from "effect/Effect"
import * as Api from "../../cluster/contract/api.js"
import * as Microtask from "../../fibers/Microtask.js"
import type { OutcomeUnknown, ProposeOptions, Unavailable } from "../../services/consensus/ReplicatedStateMachine.js"
import type { KeyValueService, LeaseNotFound } from "../../services/key-value/KeyValue.js"
import { claimOf, failure, notExecuted } from "../http/refusals.js"
import { text } from "../http/requestText.js"
import type { Handlers, Headers, Request } from "../http/routing.js"
import type { LeaseAccess } from "../security/leaseAccess.js"
import { refusal } from "./keys.js"
import type { Claim, KeyTaken } from "./lockQueue.js"
import { LockQueue } from "./lockQueue.js"
import type { Source } from "./streams.js"
import { observe } from "./streams.js"

interface Options {
  readonly store: KeyValueService
  readonly maxValueBytes: number
  readonly source: Source
  readonly leases: LeaseAccess
}

type Failure = Unavailable | OutcomeUnknown | LeaseNotFound

/** The two groups of routes over one queue for each name. */
export const lockRoutes = (options: Options) => {
  const { leases, source, store } = options
  const queue = new LockQueue(store)
  const claim = claiming(queue, options)
  const look = (key: string, level: typeof Api.Reading.Type) =>
    Effect.mapBoth(queue.look(key, level), {
      onFailure: notExecuted,
      onSuccess: ([holder = null, ...waiting]) => new Api.LockState({ key, holder, waiting: waiting.length })
    })
  const leave = (key: string, lease: number, headers: Headers, options: ProposeOptions) =>
    leases.check(headers, [lease], options).pipe(
      Effect.flatMap(() => Effect.mapError(queue.leave(key, lease, options), failure)),
      Effect.catchTag("LeaseNotFound", () => Effect.succeed(false)),
      Effect.map((released) => new Api.Released({ key, released }))
    )
  const locks: Handlers<typeof Api.locks> = {
    acquire: ({ path: { key }, request, urlParams }) => claim(key, request, urlParams),
    look: ({ path: { key }, urlParams }) => look(key, urlParams),
    renew: ({ path: { key, lease }, request, urlParams }) =>
      Effect.gen(function*() {
        const [holder] = yield* Effect.mapError(queue.look(key, urlParams), notExecuted)
        if (holder?.lease !== lease) return yield* notHeld(key, lease)
        yield* Effect.mapError(
          leases.check(request.headers, [lease], urlParams),
          (error) => error._tag === "LeaseNotFound" ? notHeld(key, lease) : error
        )
        yield* Effect.mapError(
          store.leases.keepAlive(lease, urlParams),
          (error) => error._tag === "LeaseNotFound" ? notHeld(key, lease) : failure(error)
        )
        return new Api.Held({ key, ...holder })
      }),
    release: ({ path: { key, lease }, request, urlParams }) => leave(key, lease, request.headers, urlParams)
  }
  const elections: Handlers<typeof Api.elections> = {
    campaign: ({ path: { key }, request, urlParams }) => claim(key, request, urlParams),
    leader: ({ path: { key }, urlParams }) => look(key, urlParams),
    observe: ({ path: { key }, request }) => observe(source, request, queue, key),
    resign: ({ path: { key, lease }, request, urlParams }) => leave(key, lease, request.headers, urlParams)
  }
  return { locks, elections }
}

type Waiting = ProposeOptions & { readonly wait?: number }

/**
 * Claims a lock. What ends the waiting without the lock also ends the claim, unless it keeps its place. A claim whose
 * client never learns its lease is withdrawn too.
 */
const claiming = (queue: LockQueue, { leases, maxValueBytes, source: { freshness, gate }, store }: Options) => {
  const refused = (error: Failure) => refusal(error, maxValueBytes)

  /** Waits for the turn of a lease. A lease that was made for this request is renewed meanwhile. */
  const waiting = (key: string, lease: number, ttl: number | undefined, wait: number) =>
    Effect.raceFirst(
      Effect.as(queue.turn(key, lease), "held" as const),
      Effect.raceAll([
        Effect.as(gate.draining, stopping),
        freshness.lost,
        Effect.as(Effect.sleep(wait), "late" as const),
        ttl === undefined
          ? Effect.never
          : Microtask.forever(Effect.delay(Effect.ignore(store.leases.keepAlive(lease)), ttl * 1_000 / 3))
      ])
    )

  const attempt = (key: string, asked: Api.Claim, headers: Headers, { wait = 0, ...options }: Waiting) =>
    Effect.gen(function*() {
      const { keepPlace = false, lease: own, ttl, value = "" } = asked
      yield* leases.check(headers, [own], options)
      const lease = own ?? (yield* leases.grant(headers, ttl ?? 1, options)).lease
      const position = Effect.map(
        Effect.mapError(queue.look(key, { level: "sequential" }), notExecuted),
        (claims) => claims.findIndex((one) => one.lease === lease)
      )
      let isWaiting = false
      const answer = (claim: Claim) =>
        Effect.gen(function*() {
          const holds = new Api.Held({ key, ...claim })
          if ((yield* position) === 0) return holds
          isWaiting = true
          const end = wait === 0 ? "late" : yield* Effect.mapError(waiting(key, lease, ttl, wait), refused)
          if (end === "held") return holds
          if (keepPlace) return new Api.Queued({ key, lease, ahead: yield* position })
          return yield* end === "late" ? late(key, wait) : end
        })
      const withdraw = Effect.suspend((): Effect.Effect<unknown, Failure> => {
        if (own === undefined) return store.leases.revoke(lease) // without an answer, the client does not know it
        return isWaiting && !keepPlace ? queue.leave(key, lease) : Effect.void // it may have held the lock before
      }).pipe(Effect.catch((error) => error._tag === "LeaseNotFound" ? Effect.void : stillThere))
      const entered = Effect.tapError(queue.enter(key, lease, value, options), ({ _tag }) => {
        if (_tag === "KeyTaken") return Effect.andThen(Effect.ignore(withdraw), queue.skipTaken(key, options))
        // the claim may exist, or may yet: the answer does not wait for its end
        return _tag === "OutcomeUnknown" && own === undefined
          ? Microtask.forkDetach(Effect.ignore(withdraw))
          : Effect.void
      })
      return yield* Effect.uninterruptibleMask((restore) =>
        Effect.flatMap(
          Effect.mapError(entered, (error) => error._tag === "KeyTaken" ? error : refused(error)),
          (claim) =>
            restore(answer(claim)).pipe(
              Effect.onInterrupt(() => Effect.ignore(withdraw)),
              Effect.catch((error) => Effect.andThen(withdraw, Effect.fail(error)))
            )
        )
      )
    })

  return (key: string, request: Request, options: Waiting) =>
    Effect.gen(function*() {
      const asked = yield* Effect.fromResult(claimOf(yield* text(request, maxValueBytes, maxValueBytes)))
      return yield* attempt(key, asked, request.headers, options).pipe(
        Effect.retry({ while: ({ _tag }) => _tag === "KeyTaken" && asked.lease === undefined && !gate.isDraining }),
        Effect.catchTag("KeyTaken", (error) => Effect.fail(asked.lease === undefined ? stopping : unusable(error)))
      )
    })
}

/** The client tries a new lease after this error. */
const unusable = ({ key }: KeyTaken) =>
  new Api.LeaseNotFound({
    executed: false,
    message: `this lease cannot claim the lock, because ${JSON.stringify(key)} is an ordinary key: use a new lease; ` +
      "nothing was executed"
  })

const late = (key: string, wait: number) =>
  new Api.LockTimeout({
    executed: false,
    message: `${JSON.stringify(key)} was not free within ${wait} ms; nothing was executed`
  })

const stopping = new Api.NotExecuted({
  executed: false,
  reason: "Stopped",
  message: "this node is stopping; nothing was executed"
})

const stillThere = new Api.MaybeExecuted({
  executed: "unknown",
  reason: "Deadline",
  message: "the claim could not be withdrawn, so it may still get the lock before its lease ends"
})

const notHeld = (key: string, lease: number) =>
  new Api.LockNotHeld({ executed: false, message: `lease ${lease} does not hold ${JSON.stringify(key)}` })
