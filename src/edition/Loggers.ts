import * as Logger from "effect/Logger"

/** Sends the logs to standard error. */
export const toStandardError = Logger.replace(Logger.defaultLogger, Logger.withConsoleError(Logger.stringLogger))
