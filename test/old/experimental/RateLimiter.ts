export * from "effect/persistence/RateLimiter"
