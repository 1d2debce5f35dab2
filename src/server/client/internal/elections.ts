/**
 * Elections. The leader is the holder of the lock with the same name. Others can read its `value`, such as an address.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import type { Holder } from "../../../cluster/contract/locks.js"
import { Leading } from "../../../cluster/contract/locks.js"
import { clampedMillis } from "../../../fibers/clamping.js"
import * as ObservedLog from "../../../fibers/ObservedLog.js"
import * as Durations from "../../../time/Durations.js"
import type { BadRequest, Forbidden, LockTimeout, ReadError, Unauthorized, WriteError } from "../ClientError.js"
import { LockLost, Unavailable } from "../ClientError.js"
import { serverEvents } from "./events.js"
import { isRetryable } from "./failures.js"
import type { Lock, LockOptions, Locks } from "./locks.js"
import { holding, nameOf } from "./locks.js"
import type { Members } from "./members.js"

/** The leader of an election, as others see it. `token` is its fencing token. */
export type Leader = typeof Holder.Type

export type CampaignOptions = Omit<LockOptions, "value">

export interface Elections {
  /** Waits until this client leads, also during an outage. It then leads until the Scope closes. Others can read `value`. */
  readonly campaign: (
    key: string,
    value: string,
    options?: CampaignOptions
  ) => Effect.Effect<Lock, LockTimeout | WriteError, Scope.Scope>
  /**
   * Runs an effect while this client leads. If the leadership is lost, the effect is interrupted, and starts again when
   * this client leads again. Succeeds when the effect has ended during one leadership.
   */
  readonly whileLeading: <A, E, R>(
    key: string,
    value: string,
    body: Effect.Effect<A, E, R> | ((lock: Lock) => Effect.Effect<A, E, R>),
    options?: CampaignOptions
  ) => Effect.Effect<A, E | LockTimeout | WriteError, R>
  /** Returns the leader. */
  readonly leader: (key: string) => Effect.Effect<Option.Option<Leader>, ReadError>
  /** Emits the present leader, and then each new one. Short leaderships may be missing. */
  readonly observe: (key: string) => Stream.Stream<Option.Option<Leader>, BadRequest | Forbidden | Unauthorized>
}

const readLeading = Schema.decodeEffect(Schema.fromJsonString(Leading))

/** The pause of a candidate that the cluster could not serve. */
const pauseMillis = 500

/** A full store may drain. */
const passing: ReadonlySet<unknown> = new Set(["Full"])

/** Acquires the lock of an election. Only its timeout and a refusal that lasts end the candidacy. */
const campaign = ({ acquire }: Locks, key: string, value: string, options: CampaignOptions = {}) =>
  Effect.gen(function*() {
    const now = yield* Durations.makeStopwatch
    const limit = options.timeout === undefined ? Infinity : clampedMillis(options.timeout)
    for (let failures = 0;; failures++) {
      const outcome = yield* Effect.result(acquire(key, { ...options, value, timeout: Math.max(0, limit - now()) }))
      if (Result.isSuccess(outcome)) return outcome.success
      const error = outcome.failure
      const mayPass = isRetryable(error, true) || (error instanceof Unavailable && passing.has(error.reason))
      if (!mayPass || now() >= limit) return yield* error
      if (failures === 0) yield* ObservedLog.warning(`the candidate for ${JSON.stringify(key)} waits: ${error.message}`)
      yield* Effect.sleep(Math.min(pauseMillis, limit - now()))
    }
  })

export const make = (members: Members, locks: Locks): Elections => ({
  campaign: (key, value, options) => campaign(locks, key, value, options),
  whileLeading: <A, E, R>(
    key: string,
    value: string,
    body: Effect.Effect<A, E, R> | ((lock: Lock) => Effect.Effect<A, E, R>),
    options?: CampaignOptions
  ) => {
    const lead: Effect.Effect<A, E | LockTimeout | WriteError, R> = Effect.catchIf(
      holding(campaign(locks, key, value, options), body),
      (error): error is LockLost => error instanceof LockLost && error.key === key, // the body may hold other locks
      () => lead
    )
    return lead
  },
  leader: (key) => Effect.map(locks.look(key), ({ holder }) => Option.fromNullishOr(holder)),
  observe: (key) =>
    Stream.unwrap(
      Effect.map(
        nameOf(key),
        (name) =>
          serverEvents(members, () => ({ path: `/elections/${encodeURIComponent(name)}/watch` })).pipe(
            Stream.filter((event) => event.name === "leader"),
            Stream.mapEffect(({ data }) => Effect.orDie(readLeading(data))), // the contract has these data
            Stream.map(({ leader }) => Option.fromNullishOr(leader)),
            Stream.changesWith((one, other) => Option.getOrNull(one)?.token === Option.getOrNull(other)?.token)
          )
      )
    )
})
