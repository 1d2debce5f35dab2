import * as Effect from "effect/Effect"
import { dual } from "effect/Function"
import * as Logger from "effect/Logger"
import * as References from "effect/References"

export * from "effect/Logger"

export const withMinimumLogLevel = dual(
  2,
  (self, level) => Effect.provideService(self, References.MinimumLogLevel, level)
)

export const replace = (_replaced, logger) => Logger.layer([logger])

export const add = (logger) => Logger.layer([logger], { mergeWithExisting: true })
