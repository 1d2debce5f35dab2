/** The rate limiter of Effect, as far as a store needs it. Effect 3 has it in `@effect/experimental`. */
import { make, RateLimiter, RateLimiterStore, RateLimitStoreError } from "@effect/experimental/RateLimiter"
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type { RateLimitStore } from "./stores.js"

export type Services = RateLimiter | RateLimiterStore

const errorOf = (cause: Error) => new RateLimitStoreError({ message: cause.message, cause })

export const servicesOf = (own: RateLimitStore): Context.Context<Services> => {
  const store = RateLimiterStore.of({
    fixedWindow: ({ key, limit = null, refillRate, tokens }) => {
      const millis = tokens * Duration.toMillis(refillRate)
      return Effect.mapError(own.fixedWindow(key, { tokens, limit, opens: millis, extends: millis }), errorOf)
    },
    tokenBucket: ({ allowOverflow, key, limit, refillRate, tokens }) =>
      Effect.mapBoth(own.tokenBucket(key, { tokens, limit, interval: Duration.toMillis(refillRate), allowOverflow }), {
        onFailure: errorOf,
        // Effect derives the delay from the missing tokens alone
        onSuccess: ([left, , age]) =>
          left < 0 && allowOverflow ? Math.min(0, left + age / Duration.toMillis(refillRate)) : left
      })
  })
  const limiter = Effect.runSync(Effect.provideService(make, RateLimiterStore, store))
  return Context.add(Context.make(RateLimiterStore, store), RateLimiter, limiter)
}
