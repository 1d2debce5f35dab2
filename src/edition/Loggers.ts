import * as Effect from "effect/Effect"
import * as FiberRef from "effect/FiberRef"
import * as HashSet from "effect/HashSet"
import * as Logger from "effect/Logger"

/** Sends the logs to standard error. */
export const toStandardError = Logger.replace(Logger.defaultLogger, Logger.withConsoleError(Logger.stringLogger))

/** Drops what an effect and the fibers that it starts log while `isMuted` returns true. */
export const mutedWhile = <A, E, R>(isMuted: () => boolean, effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.locallyWith(
    effect,
    FiberRef.currentLoggers,
    HashSet.map((logger) => Logger.make((entry) => isMuted() ? undefined : logger.log(entry)))
  )
