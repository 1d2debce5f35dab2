import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"

export const toStandardError = Logger.layer([Logger.withConsoleError(Logger.formatSimple)])

export const mutedWhile = <A, E, R>(isMuted: () => boolean, effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.updateService(
    effect,
    Logger.CurrentLoggers,
    (loggers) =>
      new Set([...loggers].map((logger) => Logger.make((entry) => isMuted() ? undefined : logger.log(entry))))
  )
