/** The rate limiter of Effect, as far as a store needs it. */
/* oxlint-disable house/use-fibers -- a store gets the durations as Effect has given them */
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import {
  make,
  RateLimiter,
  RateLimiterError,
  RateLimiterStore,
  RateLimitStoreError
} from "effect/persistence/RateLimiter"
import type { RateLimitStore } from "../stores.js"

export type Services = RateLimiter | RateLimiterStore

const errorOf = (cause: Error) =>
  new RateLimiterError({ reason: new RateLimitStoreError({ message: cause.message, cause }) })

/** As in Effect's own stores. */
const maxCooldownMillis = 3_600_000

export const servicesOf = (own: RateLimitStore): Context.Context<Services> => {
  const coolDown = (key: string, millis: number) => Effect.mapError(own.coolDown(key, millis), errorOf)
  const store = RateLimiterStore.of({
    fixedWindow: ({ key, limit = null, refillRate, tokens }) => {
      const interval = Duration.toMillis(refillRate)
      const times = limit === null
        ? { opens: tokens * interval, extends: tokens * interval }
        : { opens: tokens > 0 ? limit * interval : 0, extends: 0 }
      return Effect.mapError(own.fixedWindow(key, { tokens, limit, ...times }), errorOf)
    },
    tokenBucket: ({ allowOverflow, key, limit, refillRate, tokens }) =>
      Effect.mapError(
        Effect.map(
          own.tokenBucket(key, { tokens, limit, interval: Duration.toMillis(refillRate), allowOverflow }),
          ([left, millis, age]) => [left, millis + age] as const
        ),
        errorOf
      ),
    // all nodes obey a Retry-After, and learn no rate from it
    adaptiveConsume: ({ key }) =>
      Effect.map(coolDown(key, 0), (left) => (
        { delay: Duration.millis(left), epoch: 0, phase: left > 0 ? "cooldown" : "inactive" }
      )),
    adaptiveFeedback: ({ key, retryAfter, status }) =>
      status !== 429 || retryAfter === undefined
        ? Effect.void
        : Effect.asVoid(coolDown(key, Math.min(Duration.toMillis(retryAfter), maxCooldownMillis)))
  })
  const limiter = Effect.runSync(Effect.provideService(make, RateLimiterStore, store))
  return Context.add(Context.make(RateLimiterStore, store), RateLimiter, limiter)
}
