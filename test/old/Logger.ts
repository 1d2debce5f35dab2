import * as Effect from "effect/Effect"
import { dual } from "effect/Function"
import * as HashMap from "effect/HashMap"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as References from "effect/References"

export * from "effect/Logger"

export const withMinimumLogLevel = dual(
  2,
  (self, level) => Effect.provideService(self, References.MinimumLogLevel, level)
)

/** In Effect 3 a level is an object, and an entry has the annotations. */
export const make = (log) =>
  Logger.make((entry) => {
    const annotations = HashMap.fromIterable(Object.entries(entry.fiber.getRef(References.CurrentLogAnnotations)))
    return log({ ...entry, annotations, logLevel: levelOf(entry.logLevel) })
  })

const levelOf = (level: string) => ({ _tag: level === "Warn" ? "Warning" : level, label: level.toUpperCase() })

export const replace = (_replaced, logger) => Logger.layer([logger])

export const remove = () => Logger.layer([])

export const add = (logger) => Logger.layer([logger], { mergeWithExisting: true })

export const minimumLogLevel = (level) => Layer.succeed(References.MinimumLogLevel, level)
