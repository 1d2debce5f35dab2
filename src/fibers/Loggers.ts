import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"

/** Sends the logs to standard error. */
export const toStandardError = Logger.layer([Logger.withConsoleError(Logger.formatSimple)])

/** Drops what an effect and the fibers that it starts log while `isMuted` returns true. */
export const mutedWhile = <A, E, R>(isMuted: () => boolean, effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.updateService(
    effect,
    Logger.CurrentLoggers,
    (loggers) =>
      new Set([...loggers].map((logger) => Logger.make((entry) => isMuted() ? undefined : logger.log(entry))))
  )
