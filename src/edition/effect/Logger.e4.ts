import * as Effect from "effect/Effect"
import type * as LogLevel from "effect/LogLevel"
import * as References from "effect/References"

export * from "effect/Logger"

export const withMinimumLogLevel = <A, E, R>(
  self: Effect.Effect<A, E, R>,
  level: LogLevel.LogLevel
): Effect.Effect<A, E, R> => Effect.provideService(self, References.MinimumLogLevel, level)
