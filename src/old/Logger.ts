import * as Effect from "effect/Effect"
import { dual } from "effect/Function"
import type * as LogLevel from "effect/LogLevel"
import * as References from "effect/References"

export * from "effect/Logger"

export const withMinimumLogLevel: {
  (level: LogLevel.LogLevel): <A, E, R>(self: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R>
  <A, E, R>(self: Effect.Effect<A, E, R>, level: LogLevel.LogLevel): Effect.Effect<A, E, R>
} = dual(
  2,
  (self: Effect.Effect<unknown>, level: LogLevel.LogLevel) =>
    Effect.provideService(self, References.MinimumLogLevel, level)
)
